/** What the routes of backups and `kv backup` share. docs/reference/api.md describes them. */

import type { RoomLimit } from '../../core/capacity.ts';
import type { Incompleteness, KeysByApi } from '../../core/features/follow/public.ts';
import type { Evidence } from '../../core/lineage.ts';

export const BACKUP_PATH = '/api/v1/backup';

/** The header `x-apex-kv` names it. A standby repeats every mistake, so it counts as no backup. */
export type BackupReader = 'backup' | 'standby';

/** The answer of a node that has compared the stamp of the entry before a log's stream has this header. */
export const STAMP_CHECKED_HEADER = 'x-apex-kv-stamp-checked';

/** The log's stream is a series of chunks: this many bytes of length, then whole entries. */
export const CHUNK_HEAD_BYTES = 4;

export interface BackupSource {
  readonly cluster: string;
  readonly node: number;
  /** A random id that changes with each start of the node. */
  readonly process: string;
  /** By group: whether this node leads it, and whether it can send its snapshot and log. */
  readonly leads: readonly boolean[];
  readonly holds: readonly boolean[];
  /** The client addresses of the other members. A node that does not serve names them too. */
  readonly members: readonly string[];
  readonly room?: readonly RoomLimit[] | null;
}

/** The log through `index` is committed, and has every entry from before `time`. */
export interface LogPosition {
  readonly index: number;
  readonly term: number;
  /** Log time, and how far that is ahead of the clocks. */
  readonly time: number;
  readonly offset: number;
}

export interface PositionAnswer extends LogPosition {
  /** Why a copy of the group at this position would lack keys. Missing: it would not, or the node is older. */
  readonly incomplete?: Incompleteness | undefined;
  readonly apis?: KeysByApi;
  /** The number of the group's values that are lost. Missing: none is. */
  readonly lostValues?: number;
  /** What the leader knows of the `entry` that was asked for. Null: its log ends before it. */
  readonly entry?: Evidence | null;
}

/** How long ago a reader got a whole snapshot, and had all of the log. Null: no node remembers one. */
export interface GroupFetches {
  readonly group: number;
  readonly snapshotAgeMs: number | null;
  readonly logAgeMs: number | null;
}

export interface ClusterFetches {
  readonly groups: readonly GroupFetches[];
  /** These nodes did not say what they have sent. */
  readonly silent: readonly number[];
}
