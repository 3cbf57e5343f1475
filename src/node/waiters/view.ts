/** The parts of the node's state that this folder may touch. */
import type { ForwardingView } from '../forwarding/view.ts';
import type { Waiters } from './state.ts';

interface Owned {
  readonly waiters: Waiters;
}

export type WaitersView = Owned & ForwardingView;
