/** What a node tells operators about its memory, its value files and its limits. */

export interface Limit {
  readonly name: 'quota' | 'maxmemory' | 'memory' | 'disk';
  readonly usedBytes: number;
  /** Writes that add data are refused at this size. */
  readonly limitBytes: number;
}

/** A limit as it holds once the cluster is open, also while a tool has closed it. */
export interface RoomLimit extends Sizes {
  readonly name: Limit['name'] | 'cache';
  /** The groups whose new keys count against it. A cache of only some keys has none. */
  readonly groups: readonly number[];
  /** The setting for all groups together, of which `limitBytes` is a part. */
  readonly totalBytes: number;
  /** Whether it is the quota or the `maxmemory` of the one group that has the keys which are not spread. */
  readonly isHome: boolean;
  readonly evicts: boolean;
}

type Sizes = Omit<Limit, 'name'>;

export const shareOf = ({ usedBytes, limitBytes }: Sizes): number =>
  usedBytes / Math.max(1, limitBytes);

export const byShare = (left: Sizes, right: Sizes): number => shareOf(right) - shareOf(left);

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
