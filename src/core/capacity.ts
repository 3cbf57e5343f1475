/** What a node tells operators about its memory, its value files and its limits. */

export interface Limit {
  readonly name: 'quota' | 'maxmemory' | 'memory' | 'disk';
  readonly usedBytes: number;
  /** Writes that add data are refused at this size. */
  readonly limitBytes: number;
}

export const shareOf = ({ usedBytes, limitBytes }: Limit): number =>
  usedBytes / Math.max(1, limitBytes);

export const byShare = (left: Limit, right: Limit): number => shareOf(right) - shareOf(left);

/** node/storage/memory-use.ts explains the fields that have no comment. */
export interface Capacity {
  /** The limit of the whole process. Older nodes leave it out, and it is 0 if the node has none. */
  readonly memoryLimitBytes?: number;
  readonly memoryBytes: number;
  /** Values move to disk while `memoryBytes` is above this. */
  readonly budgetBytes: number;
  readonly coldValues: number;
  readonly coldBytes: number;
  readonly fileBytes: number;
  readonly coldReads: number;
  readonly blockingReads: number;
  readonly damagedFiles: number;
  /** The values of which no member had a good copy. A node of an earlier version does not report it. */
  readonly lostValues: number;
  /** The data that may be evicted. */
  readonly cacheBytes: number;
  /** The size at which the cache evicts. It is 0 if only `maxmemory` or the quota limits the cache. */
  readonly cacheLimitBytes: number;
  /** The limit with the highest used share comes first. The list is empty unless the node serves. */
  readonly limits: readonly Limit[];
}
