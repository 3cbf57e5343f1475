/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { FeedsView } from '../feeds/view.ts';
import type { PubSubState } from './state.ts';

interface Owned {
  readonly pubsub: PubSubState;
  /** While it is false, `pubsub` is idle and the turn skips its step. */
  usesPubSub: boolean;
}

export type PubsubView = Owned & FeedsView;
