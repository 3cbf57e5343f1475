/** The JSON of /api/v1, shared with the dashboard. docs/reference/api.md lists the routes. */
import type { Role } from '../../core/raft/state.ts';
import type { Durability } from '../../core/types.ts';
import type { Stage } from '../../node/metrics/stages.ts';
import type { RecentLine } from '../../runtime/log/recent-lines.ts';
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

/** A node keeps this much history, in steps of `STEP_MS`. */
export const HISTORY_MS = 15 * 60_000;
export const STEP_MS = 5000;

export interface HistoryStep {
  /** How long ago it ended. */
  readonly ageMs: number;
  readonly spanMs: number;
  /** Only the steps of the last minute have stages. */
  readonly latency: LatencyChange;
}

/** An election of group 0. */
export interface Election {
  readonly ageMs: number;
  readonly term: number;
  readonly leader: number;
}

/** Both lists are oldest first. */
export interface NodeHistory {
  readonly node: number;
  readonly steps: readonly HistoryStep[];
  readonly elections: readonly Election[];
}

export interface ClusterHistory {
  readonly nodes: readonly NodeHistory[];
}

export interface SettingsStatus {
  /** It is left out if it is empty. */
  readonly redeliverPrefixes?: readonly string[];
  /** Of each group. */
  readonly quota: number;
  readonly durability: Durability;
  /** Those with keys. */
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
  /** Of the whole cluster. 0: the quota is the limit. */
  readonly maxmemory: number;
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
  /** By this replica, since its node started. */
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
  /** Of the groups that it holds. */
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

export interface LogPage {
  readonly node: number;
  /** Pass it as `after` to get the next lines. */
  readonly cursor: string;
  readonly lines: readonly RecentLine[];
}

export interface ClusterLogs {
  readonly nodes: readonly (LogPage | { readonly node: number; readonly error: ErrorBody })[];
}

export interface KeyPage {
  /** Percent-encoded, in no order. */
  readonly keys: readonly string[];
  /** Null: the scan is complete. */
  readonly cursor: string | null;
}

/** The data of the event `change` of /api/v1/watch: one revision. */
export interface WatchChange {
  readonly cursor: string;
  readonly group: number;
  readonly revision: number;
  readonly events: readonly WatchEvent[];
}

export interface WatchEvent {
  readonly kind: 'put' | 'delete' | 'expire' | 'flush';
  /** Percent-encoded. It is empty for a flush. */
  readonly key: string;
  /** Only for a put. A value that is not UTF-8 comes as base64. */
  readonly type?: string;
  readonly value?: string;
  readonly valueBase64?: string;
}

export interface DatabaseCounts {
  /** By database. Below feature level 4 there is only database 0. */
  readonly keys: readonly number[];
}

/** The dashboard sends the token of its login in this header. */
export const TOKEN_HEADER = 'x-apex-login';

export interface LoginReply {
  readonly token: string;
}

/** A key or a prefix that a user may read. */
export interface Readable {
  /** Percent-encoded. */
  readonly name: string;
  readonly isPrefix: boolean;
  /** Null: in every database. */
  readonly db: number | null;
}

export interface Me {
  readonly user: string;
  readonly proof: 'none' | 'token' | 'password' | 'certificate';
  readonly isAdmin: boolean;
  readonly readable: readonly Readable[];
  /** False: the cluster has only the user `default`, unchanged. */
  readonly hasUsers: boolean;
}

export interface CommandHelp {
  readonly name: string;
  readonly words: string;
  readonly does: string;
  readonly group: string;
}

export interface ConsoleHelp {
  readonly commands: readonly CommandHelp[];
  /** The words that can replace `typed`, the end of the given line. */
  readonly completions: readonly string[];
  readonly typed: string;
}

export interface ConsoleOutput {
  /** What a terminal would show, without the last line end. */
  readonly text: string;
  readonly isError: boolean;
  readonly remedy: string | null;
  readonly prompt: string;
}

export interface ConsoleReply extends ConsoleOutput {
  /** Pass it with the next line, to continue a MULTI or WATCH. */
  readonly session: string;
}
