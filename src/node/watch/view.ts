/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { SharedFields } from '../common.ts';
import type { BarrierView, ProgressView } from '../feeds/view.ts';
import type { PubsubFields } from '../pubsub/view.ts';
import type { WatchState } from './state.ts';

export interface WatchFields {
  readonly watch: WatchState;
  /** While it is false, `watch` is idle and the turn skips its step. */
  usesWatch: boolean;
}

export type WatchView = WatchFields &
  Pick<SharedFields, 'cluster' | 'givenConfig' | 'ports'> &
  Pick<PubsubFields, 'pubsub'> &
  ProgressView &
  BarrierView;
