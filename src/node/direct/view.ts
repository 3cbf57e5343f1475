/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { ForwardingView } from '../forwarding/view.ts';
import type { DirectReads } from './state.ts';

interface Owned {
  readonly direct: DirectReads;
}

export type DirectView = Owned & ForwardingView;
