/**
 * Counts work in units that are the same on every machine. One unit is one byte copied or hashed.
 *
 * Code adds its work to `spent`, and asks `isSpent` wherever it can stop. The work between two such
 * places is a slice. A turn's budget decides only when work is done, never its result.
 *
 * A script pays for its commands with the work that they count on the draft. So that count must be
 * equal on all replicas, and changing it needs a new feature level.
 */

export const WORK = {
  /** Finding, storing or removing one key. */
  KEY: 512,
  /** Moving to the next cell of a collection. */
  CELL: 64,
  /** One step of an inner loop, as in matching a pattern. */
  STEP: 4,
  /** One unit of a script's fuel. */
  FUEL: 2,
  /** Building a report, such as the reply to INFO. */
  REPORT: 512 * 512,
} as const;

export class Budget {
  spent = 0;
  limit: number;

  constructor(limit = Number.POSITIVE_INFINITY) {
    this.limit = limit;
  }

  get isSpent(): boolean {
    return this.spent >= this.limit;
  }

  /** Runs `work` without a limit, and does not count it. */
  exempt(work: () => void): void {
    const { spent, limit } = this;
    this.limit = Number.POSITIVE_INFINITY;
    try {
      work();
    } finally {
      this.limit = limit;
      this.spent = spent;
    }
  }
}
