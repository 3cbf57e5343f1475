/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { FeedsView } from '../feeds/view.ts';
import type { PubSubState } from './state.ts';

interface Owned {
  readonly pubsub: PubSubState;
}

export type PubsubView = Owned & FeedsView;
