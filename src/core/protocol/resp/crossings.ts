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

export interface CrossingCounter {
  /** Null stands for the cluster's own patterns. False: the cluster has not just one group. */
  start(forMs: number, tagPatterns: string | null): boolean;
  readonly requests: number;
  readonly kinds: ReadonlyMap<string, Crossing>;
  /** The requests for whose kind there was no room. */
  readonly unlisted: number;
}
