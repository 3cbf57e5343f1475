/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { ProposingView } from '../proposals/view.ts';
import type { DiskProgress } from './stalled-disk.ts';

export interface LeadershipFields {
  readonly diskProgress: DiskProgress;
}

export type LeadershipView = LeadershipFields & ProposingView;
