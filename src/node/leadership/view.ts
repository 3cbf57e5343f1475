/** The parts of the node's state that this folder may touch. */

import type { ProposalsView } from '../proposals/view.ts';
import type { DiskProgress } from './stalled-disk.ts';

interface Owned {
  readonly diskProgress: DiskProgress;
}

export type LeadershipView = Owned & ProposalsView;
