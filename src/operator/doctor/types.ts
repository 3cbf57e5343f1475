/** The JSON of /api/v1/doctor: facts, which `kv doctor` judges. Types only. */

import type { Capacity } from '../../core/capacity.ts';
import type { TlsMode } from '../../runtime/tls/node-tls.ts';
import type { GroupsView } from '../groups/types.ts';
import type { GroupFill } from '../health/fill-texts.ts';
import type { StandbyView } from '../standby/view.ts';
import type { Problem } from '../status/types.ts';

export interface SyncTimes {
  readonly count: number;
  readonly medianMs: number;
  readonly p99Ms: number;
}

/** What a process finds on its machine. */
export interface MachineFacts {
  readonly directory: string;
  /** Null: the system does not say. */
  readonly fileSystem: { readonly type: string; readonly options: readonly string[] } | null;
  readonly freeBytes: number;
  /** Null: nothing was synced. */
  readonly syncs: SyncTimes | null;
  readonly memoryBytes: number;
  readonly cores: number;
  /** Null: no limit. */
  readonly openFiles: number | null;
  readonly addressSpaceBytes: number | null;
  readonly fileSizeBytes: number | null;
}

export interface TlsFacts {
  readonly mode: TlsMode;
  readonly lifetimes: readonly { readonly path: string; readonly daysLeft: number }[];
  /** Why the files on disk are not in use. */
  readonly problem: string | null;
  /** The name under which clients are sent to the node, if its certificate lacks that. */
  readonly missingName: string | null;
}

export interface ClosedPort {
  readonly address: string;
  readonly reason: string;
}

/** How one member reaches another. */
export interface Reach {
  readonly node: number;
  readonly closed: readonly ClosedPort[];
  /** Why the link between them is refused. */
  readonly refusal: string | null;
  /** The address of the other's gossip, if it does not answer pings there. */
  readonly silentGossip: string | null;
}

export interface Examination {
  readonly node: number;
  readonly cluster: string | null;
  readonly version: string;
  /** The highest feature level that the node knows. */
  readonly levelMax: number;
  /** Null: the node has no settings yet. */
  readonly settings: { readonly featureLevel: number; readonly quotaBytes: number } | null;
  /** The setting `outage-reply` would make it say LOADING, but is `clusterdown`. Older versions omit it. */
  readonly couldSayLoading?: boolean;
  /** The groups with keys that it holds, at least 1. Each has the quota. Older versions omit it. */
  readonly groups?: number;
  readonly storedBytes: number;
  /** One for each of its replicas. Older versions omit this field and the next. */
  readonly fills?: readonly GroupFill[];
  /** The warning that the scope of eviction has none of its keys, or null. */
  readonly emptyScope?: string | null;
  /** The search indexes whose rebuild waits for room. Older versions omit it. */
  readonly waitingRebuilds?: readonly string[];
  /** Older versions omit it. */
  readonly capacity?: Capacity | null;
  readonly machine: MachineFacts;
  readonly tls: TlsFacts | null;
  readonly reach: readonly Reach[];
  /** Null: the cluster takes writes. Older versions omit it. */
  readonly standby?: StandbyView | null;
  /** Why it is not ready. */
  readonly problems: readonly Problem[];
  /** What is wrong although it may be ready. Older versions omit it. */
  readonly warnings?: readonly Problem[];
  /** By its clock: when the request came, and when the answer left. */
  readonly times: readonly [number, number];
}

export interface ClockOffset {
  readonly aheadMs: number;
  /** The true offset is at most this far from `aheadMs`. */
  readonly errorMs: number;
}

export interface ExaminedMember {
  readonly node: number;
  readonly address: string;
  /** Null: it gave none. */
  readonly examination: Examination | null;
  /** The id of the other cluster that it belongs to, if it does. Older versions omit it. */
  readonly foreignCluster?: string;
  /** Its clock against that of the node that asked. */
  readonly clock: ClockOffset | null;
}

export interface ClusterExamination {
  readonly self: number;
  readonly isMember: boolean;
  readonly members: readonly ExaminedMember[];
  /** Null: the node does not know them yet. Older versions omit it. */
  readonly groups?: GroupsView | null;
}
