/**
 * The JSON of /api/v1/memory, shared with the dashboard and `kv memory`. docs/reference/api.md
 * lists its parameters.
 */
import type { KeyType } from '../collections/types.ts';

export const MEMORY_PATH = '/api/v1/memory';

/** Longer prefixes are not told apart, and the names of large keys are cut here. */
export const NAME_BYTES_MAX = 200;
export const LARGEST_MAX = 20;

/** What a list is ranked by. The parameter `by` names it, and the default is `bytes`. */
export type Measure = 'bytes' | 'memoryBytes';

/** All keys with a prefix, also those of its longer prefixes. Bytes are what the quota counts. */
export interface PrefixUsage {
  readonly db: number;
  /** Percent-encoded. */
  readonly prefix: string;
  readonly keys: number;
  readonly bytes: number;
  /** What they take in the memory of the node that has counted them. Values on disk are left out. */
  readonly memoryBytes: number;
  /** Of the keys without expiry. */
  readonly lastingBytes: number;
  readonly typeBytes: Readonly<Partial<Record<KeyType, number>>>;
}

export interface LargeKey {
  readonly db: number;
  /** Percent-encoded. */
  readonly key: string;
  readonly isCut: boolean;
  readonly type: KeyType;
  readonly bytes: number;
  readonly memoryBytes: number;
  readonly isLasting: boolean;
}

/** What search indexes count towards the quota. */
export interface IndexUsage {
  readonly bytes: number;
  /** The largest first. A name is percent-encoded, like a key. */
  readonly largest: readonly { readonly name: string; readonly bytes: number }[];
}

/** What some keys take. Both lists are largest first. */
export interface Usage {
  /** With each prefix it has the shorter ones, down to the one that was asked for. */
  readonly prefixes: readonly PrefixUsage[];
  readonly largest: readonly LargeKey[];
  /** Only without a prefix, and with database 0. Older versions omit it. */
  readonly indexes?: IndexUsage;
}

/** The keys in one range of hashes. */
export interface UsagePage extends Usage {
  /** This page and those before it cover that share of all keys, up to 1. */
  readonly covered: number;
  /** Null: this is the last page. */
  readonly cursor: string | null;
  /** What counts for the quota and is in no database and no search index, such as etcd's keys. 0 with a prefix or a database. */
  readonly otherBytes: number;
}
