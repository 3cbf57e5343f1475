/** The distribution in which a node counts durations. */
import { Distribution } from './distribution.ts';

/** The buckets' edges in microseconds, from a tenth of a millisecond to ten seconds. */
export const DURATION_EDGES: readonly number[] = [
  100, 200, 500, 1_000, 2_000, 5_000, 10_000, 20_000, 50_000, 100_000, 200_000, 500_000, 1_000_000,
  2_000_000, 5_000_000, 10_000_000,
];

export const newDurations = (): Distribution => new Distribution(DURATION_EDGES);
