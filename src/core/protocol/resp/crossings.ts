/** What CROSSSLOT asks of the node. */

/** Requests that differ only in the numbers in their keys. */
export interface Crossing {
  /** It is the same on all nodes. */
  readonly name: string;
  readonly command: string;
  /** Of the first such request: two keys with different tags. None: it acts on all keys. */
  readonly keys: readonly string[];
  count: number;
}

/** A node keeps a bit for each. */
export const CANDIDATES_MAX = 30;

export interface CrossingRules {
  /** For both, null stands for the cluster's own setting. */
  readonly tagPatterns: string | null;
  readonly spreadPrefixes: string | null;
  /** Prefixes for which the caller wants to know whether they could be spread. */
  readonly candidates: readonly string[];
}

export interface CrossingCounter {
  /** False: the cluster has not just one group. */
  start(forMs: number, rules: CrossingRules): boolean;
  /** The candidates whose keys some request has combined with others. Null: there are no candidates. */
  readonly combined: readonly string[] | null;
  readonly requests: number;
  readonly kinds: ReadonlyMap<string, Crossing>;
  /** The requests for whose kind there was no room. */
  readonly unlisted: number;
}
