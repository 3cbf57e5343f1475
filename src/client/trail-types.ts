/** The audit trail as `kv audit` and /api/v1/audit give it. Types only. */

export interface GroupRevision {
  readonly group: number;
  readonly revision: number;
}

export interface TrailEntry {
  /** Unix time in milliseconds. */
  readonly time: number;
  readonly kind: string;
  readonly user: string;
  readonly address: string;
  /** The node that got the request. */
  readonly node: number;
  /** Its words as a line of text, without values and secrets. */
  readonly change: string;
  /** Null: it is not about one database. */
  readonly database: number | null;
  /** One for each group in which it took effect. */
  readonly revisions: readonly GroupRevision[];
  /** The command that brings deleted keys back, or null. */
  readonly undo: string | null;
}

export interface Trail {
  /** Newest first. */
  readonly entries: readonly TrailEntry[];
  /** The trail has older actions than the query's `count` has let through. */
  readonly hasMore: boolean;
  /** The groups that gave no answer. Their records are missing. */
  readonly silentGroups: readonly number[];
}
