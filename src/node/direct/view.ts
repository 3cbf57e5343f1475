/** The parts of the node's state that this folder may touch. */

import type { ForwardingView } from '../forwarding/view.ts';
import type { DirectReads } from './state.ts';

interface Owned {
  readonly direct: DirectReads;
}

export type DirectView = Owned & ForwardingView;
