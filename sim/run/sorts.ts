/**
 * The two sorts of seeds, which a seed's number tells apart.
 *
 * A *wide* seed has all workloads and many faults, and tests the protocols. A *dense* seed has a few
 * workloads at a high rate and few faults, and tests the features of data at a fraction of the cost.
 */

/** Every run of CI has these seeds, and most mutants of the protocols die on them. */
const FIRST_WIDE_SEEDS = 12n;
const WIDE_EVERY = 5n;

export const isDenseSeed = (seed: string): boolean =>
  BigInt(seed) > FIRST_WIDE_SEEDS && BigInt(seed) % WIDE_EVERY !== 0n;

/** Consecutive dense seeds take the rows in turn, so that a short range has each of them. */
export function rowFor<Row>(seed: string, rows: readonly Row[]): Row {
  const ordinal = BigInt(seed) - BigInt(seed) / WIDE_EVERY;
  return rows[Number(ordinal % BigInt(rows.length))]!;
}
