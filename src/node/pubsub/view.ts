/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { CommonView, SharedFields } from '../common.ts';
import type { ProgressView, ReadIndexView } from '../feeds/view.ts';
import type { RequestsFields } from '../requests/view.ts';
import type { PubSubState } from './state.ts';

export interface PubsubFields {
  readonly pubsub: PubSubState;
  /** While it is false, `pubsub` is idle and the turn skips its step. */
  usesPubSub: boolean;
}

/** What it takes to add the counts of subscribers to a script's call (script-counts.ts). */
export type CountingView = Pick<PubsubFields, 'pubsub'> &
  Pick<RequestsFields, 'summary'> &
  CommonView;

export type PubsubView = PubsubFields &
  Pick<SharedFields, 'givenConfig'> &
  ProgressView &
  ReadIndexView &
  CountingView;
