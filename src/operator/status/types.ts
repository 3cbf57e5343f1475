/** The JSON of /api/v1/status and /api/v1/cluster, shared with the dashboard. docs/reference/api.md lists the routes. */
import type { Capacity } from '../../core/capacity.ts';
import type { Role } from '../../core/raft/state.ts';
import type { Durability } from '../../core/types.ts';
import type { Stage } from '../../node/metrics/stages.ts';
import type { GroupsView } from '../groups/types.ts';
import type { StandbyView } from '../standby/view.ts';

export interface ErrorBody {
  readonly code: string;
  readonly detail: string;
  readonly remedy: string;
}

export interface Problem extends ErrorBody {
  readonly severity: 'error' | 'warning';
  /** The nodes that have it. Empty: the cluster as a whole. */
  readonly nodes: readonly number[];
}

/** Durations since the node started, by the buckets of `DURATION_EDGES`, without trailing zeros. */
export interface Histogram {
  readonly counts: readonly number[];
  readonly sumMicros: number;
}

export interface Latency {
  readonly reads: Histogram;
  readonly writes: Histogram;
  readonly stages: Readonly<Record<Stage, Histogram>>;
}

/** What a node did in some period. */
export interface LatencyChange extends Omit<Latency, 'stages'> {
  readonly stages: Partial<Latency['stages']>;
}

export interface SettingsStatus {
  /** It is left out if it is empty. */
  readonly redeliverPrefixes?: readonly string[];
  /** The quota of each group, in bytes. */
  readonly quota: number;
  readonly durability: Durability;
  /** The number of groups with keys. */
  readonly groups: number;
  /** Missing: there are none. */
  readonly tagPatterns?: string;
  /** Missing: there are none. */
  readonly spreadPrefixes?: string;
  /** Missing: the cluster has no name. */
  readonly clusterName?: string;
  /** Older nodes leave it out, like the counts of hits, misses and evicted keys. */
  readonly eviction?: EvictionStatus;
}

export interface EvictionStatus {
  /** The memory limit of the whole cluster. 0: the quota is the limit. */
  readonly maxmemory: number;
  /** The limit of the keys that may be evicted, if it is set. */
  readonly cacheSize?: number;
  readonly policy: string;
  readonly prefixes: readonly string[];
  readonly databases: readonly number[];
}

export interface GroupStatus {
  readonly group: number;
  readonly role: Role;
  readonly leader: number | null;
  readonly term: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly voters: readonly number[];
  readonly learners: readonly number[];
  /** The keys that this replica has evicted since its node started. */
  readonly evictedKeys?: number;
  /** The popped elements that it holds, and that it has put back since its node started. */
  readonly heldElements?: number;
  readonly returnedElements?: number;
  /** Its pinned data as a share of its limit. Writes fail at 1. Older nodes leave it out. */
  readonly fill?: number;
  /** Committed entries that each member lacks. Only the leader knows them. */
  readonly lags: Readonly<Record<number, number>>;
}

/** A node's resident bytes by purpose (docs/operate/sizing.md#memory-by-purpose). */
export type MemoryByPurpose = Readonly<
  Record<'data' | 'log' | 'history' | 'snapshots' | 'clients' | 'heap' | 'other', number>
>;

/** What both /api/v1/status and /api/v1/cluster say about a node that answers. */
export interface NodeFigures {
  readonly version: string;
  readonly ready: boolean;
  readonly phase: string;
  /** Milliseconds since 1970. It changes with each restart. */
  readonly startedAt: number;
  readonly uptimeMs: number;
  /** The keys and bytes of the groups that the node holds. */
  readonly keys: number;
  readonly bytes: number;
  /** The highest fill of those groups. Older nodes leave it out. */
  readonly fill?: number;
  readonly connections: number;
  /** Keys that its clients' reads have found and not found, as in INFO. */
  readonly hits?: number;
  readonly misses?: number;
  readonly memoryBytes: number;
  /** An older node does not send it. It is null in an event that would otherwise be too large. */
  readonly memory?: MemoryByPurpose | null;
  /** It is missing or null in the same cases as `memory`. */
  readonly capacity?: Capacity | null;
  readonly diskFreeBytes: number;
  /** Peers that this node cannot reach, or that gossip has declared dead. */
  readonly peersDown: readonly number[];
  /** Null only in an event that would otherwise be too large. */
  readonly latency: Latency | null;
}

export interface NodeStatus extends NodeFigures {
  readonly node: number;
  readonly cluster: string | null;
  readonly settings: SettingsStatus | null;
  readonly groups: readonly GroupStatus[];
  /** Null: the cluster takes writes. Older versions omit it. */
  readonly standby?: StandbyView | null;
  readonly problems: readonly Problem[];
}

export interface NodeAddress {
  readonly node: number;
  /** `host:port` for clients. */
  readonly address: string;
  /** Where a browser reaches its HTTP port, without a final slash. */
  readonly url: string;
}

export interface NodeView extends NodeAddress {
  /** silent: it is connected to its peers, but its HTTP port gave no status. */
  readonly state: 'up' | 'silent' | 'down';
  /** Role and term are those of group 0. */
  readonly role: Role | null;
  readonly term: number | null;
  /** Committed entries that it lacks, over its groups. Null if no leader knows. */
  readonly lag: number | null;
  readonly figures: NodeFigures | null;
}

export type GroupView = Omit<GroupStatus, 'role' | 'appliedIndex' | 'lags'>;

export interface ClusterView {
  /** The node that gathered this view. */
  readonly self: number;
  readonly cluster: string | null;
  readonly settings: SettingsStatus | null;
  readonly edgesMicros: readonly number[];
  readonly groups: readonly GroupView[];
  /** Null: the node does not know the groups yet. */
  readonly placement: GroupsView | null;
  /** Null: the cluster takes writes. Older versions omit it. */
  readonly standby?: StandbyView | null;
  readonly nodes: readonly NodeView[];
  readonly problems: readonly Problem[];
}

/** The dashboard sends the token of its login in this header. */
export const TOKEN_HEADER = 'x-apex-login';
