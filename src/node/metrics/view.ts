/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { Millis } from '../../base/units.ts';
import type { CommonView } from '../common.ts';
import type { Timings } from './stages.ts';

export interface MetricsFields {
  /** The most data that all groups have held since this node started, as of the last sweep. */
  peakBytes: number;
  /** When every group last had a leader that this node heard. Null: not since the start. */
  leaderContactAt: Millis | null;
  readonly timings: Timings;
}

/** What it takes to measure a stage of a request (stages.ts). */
export type TimingView = Pick<MetricsFields, 'timings'> & CommonView;

/** What it takes to tell whether the node is cut off, and the peak of its data. */
export type StatusView = Pick<MetricsFields, 'leaderContactAt' | 'peakBytes'> & CommonView;

export type MetricsView = MetricsFields & CommonView;
