/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { ProposalsView } from '../proposals/view.ts';
import type { SpreadingView } from '../spreading/view.ts';

interface Owned {
  /** The number of forwarding streams opened so far. */
  streams: number;
}

export type ForwardingView = Owned & ProposalsView & SpreadingView;
