/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { ProposalsView } from '../proposals/view.ts';
import type { Requester } from '../requester.ts';
import type { SpreadingView } from '../spreading/view.ts';
import type { ServedStreams } from './leader.ts';

interface Owned {
  /** The number of forwarding streams opened so far. */
  streams: number;
  readonly served: ServedStreams;
}

/** Fields that later folders own. */
interface Needed {
  readonly waiters: { readonly requests: Requester };
  readonly etcd: { readonly writes: Requester } | null;
  readonly userWatch: { readonly hasJustLearnt: boolean };
  readonly direct: { readonly mandate: { noteUncertainForward(round: number): void } };
}

export type ForwardingView = Owned & Needed & ProposalsView & SpreadingView;
