/** The parts of the node's state that this folder may touch. */
import type { FeedsView } from '../feeds/view.ts';
import type { PubSubState } from './state.ts';

interface Owned {
  readonly pubsub: PubSubState;
}

export type PubsubView = Owned & FeedsView;
