/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { ProposalsView } from '../proposals/view.ts';
import type { DiskProgress } from './stalled-disk.ts';

interface Owned {
  readonly diskProgress: DiskProgress;
}

export type LeadershipView = Owned & ProposalsView;
