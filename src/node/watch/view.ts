/** The parts of the node's state that this folder may touch. */
import type { PubsubView } from '../pubsub/view.ts';
import type { WatchState } from './state.ts';

interface Owned {
  readonly watch: WatchState;
}

export type WatchView = Owned & PubsubView;
