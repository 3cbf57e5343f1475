/** The reply of /api/v1/delete-matching. That of /api/v1/audit is in client/trail-types.ts. */

/** The numbers are those of one step. */
export interface MatchStep {
  readonly matched: number;
  readonly deleted: number;
  /** For the next step. Null: this was the last. */
  readonly cursor: string | null;
  /** The first keys that matched, percent-encoded. */
  readonly sample: readonly string[];
}
