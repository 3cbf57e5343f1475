/**
 * The settings that a cluster needs in order to replace a Redis or an etcd. `kv config translate`
 * applies these rules to a file and `kv import --check` to a live server, so the two agree.
 * Only the check knows what the keys count, so it may ask for more memory, but never for less.
 */
import { findSetting, type Setting } from '../core/setting-table.ts';
import { DEFAULT_SETTINGS } from '../core/settings.ts';

const MIB = 1024 * 1024;
const GIB = 1024 * MIB;

/** Room for growth, and for the error of the estimate. */
const REDIS_HEADROOM = 1.5;
/** It leaves as much room again for the history. */
const ETCD_HEADROOM = 2;

/** What etcd takes if `quota-backend-bytes` is 0. */
export const ETCD_DEFAULT_QUOTA_BYTES = 2 * GIB;

/** Redis' options whose values a setting takes as they are. Each has the same default in both. */
export const SETTINGS_OF_REDIS: ReadonlyMap<string, Setting> = new Map(
  Object.entries({
    'maxmemory-policy': 'maxmemory-policy',
    'notify-keyspace-events': 'notify-keyspace-events',
    timeout: 'timeout',
    maxclients: 'maxclients',
    'cluster-enabled': 'cluster-mode',
  }).map(([option, name]) => [option, findSetting(name)!]),
);

export const EVICTS_AT_QUOTA =
  'Without maxmemory Redis never evicts, but with this maxmemory-policy a cluster evicts at its quota, or when the cache fills its memory';

export interface MemoryLimits {
  /** 0: there is no limit besides the quota. */
  readonly maxmemory: number;
  /** The least quota of all groups together. A cluster refuses a `maxmemory` above its quota. */
  readonly quota: number;
}

const roundedUp = (bytes: number, unit: number): number => Math.ceil(bytes / unit) * unit;

/**
 * `keyBytes` is what the keys count in a cluster. That may be much more than in Redis, so Redis' own
 * `maxmemory` could evict or refuse them. `heldBytes`, which the cluster has already, count as well.
 */
export function limitsForRedis(maxmemory: number, keyBytes = 0, heldBytes = 0): MemoryLimits {
  const quota = Math.max(maxmemory, roundedUp(REDIS_HEADROOM * keyBytes + heldBytes, MIB));
  return { maxmemory: maxmemory === 0 ? 0 : quota, quota };
}

/** The least quota of the group that holds etcd's keys. `ownQuota` is 0 if etcd has its default. */
export const quotaForEtcd = (ownQuota: number, keyBytes = 0): number =>
  Math.max(ownQuota, roundedUp(ETCD_HEADROOM * keyBytes, MIB));

export const exceedsDefaultQuota = (bytes: number): boolean => bytes > DEFAULT_SETTINGS.quotaBytes;
