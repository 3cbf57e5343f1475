/** What the node, the command line and the dashboard share about the fill of a group. */

export interface GroupFill {
  readonly group: number;
  /** node/storage/fill.ts defines these two. */
  readonly pinnedBytes: number;
  readonly limitBytes: number;
  readonly ratio: number;
  /** The setting that the limit comes from. */
  readonly limit: 'quota' | 'maxmemory';
}

/** deploy/prometheus/alerts.yml has the same threshold. */
export const FILL_WARNING = 0.8;
/** The same for the resident memory of a node, as a share of its limit. */
export const RESIDENT_WARNING = 0.85;
/** A write that does not fit is refused whole, so a full group stays a little below 1. */
export const FILL_FULL = 0.99;

export const FILL_REMEDIES = {
  QUOTA_NEARLY_FULL:
    'Delete keys, let more of them be evicted, or raise the limit with `kv config set quota` or `maxmemory`. `kv memory` shows what takes the room.',
  MEMORY_NEARLY_FULL: 'Give every node more memory, or delete keys.',
  DISK_NEARLY_FULL: 'Enlarge the disk, remove other files from it, or delete keys.',
  EVICTION_SCOPE_EMPTY:
    'If the store is full, other keys may have pushed the whole cache out. Otherwise compare `maxmemory-prefixes`, `maxmemory-databases` and `maxmemory-policy` with the keys that `kv memory` shows.',
} as const;

export const fillText = (ratio: number): string => `${Math.round(100 * ratio)} %`;
