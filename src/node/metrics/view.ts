/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { Millis } from '../../base/units.ts';
import type { CommonView } from '../common.ts';
import type { Timings } from './stages.ts';

interface Owned {
  /** The most data that all groups have held since this node started, as of the last sweep. */
  peakBytes: number;
  /** When every group last had a leader that this node heard. Null: not since the start. */
  leaderContactAt: Millis | null;
  readonly timings: Timings;
}

export type MetricsView = Owned & CommonView;
