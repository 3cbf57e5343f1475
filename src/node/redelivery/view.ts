/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { ForwardingView } from '../forwarding/view.ts';
import type { Redelivery } from './state.ts';

interface Owned {
  readonly redelivery: Redelivery;
}

export type RedeliveryView = Owned & ForwardingView;
