/** What the commands that a node answers can ask it. */

import { FEATURE_LEVEL_MAX } from '../../capabilities.ts';
import type { Capacity, RoomLimit } from '../../capacity.ts';
import type { Stager } from '../upload.ts';
import type { CrossingCounter } from './crossings.ts';
import { type Directory, NO_DIRECTORY } from './directory.ts';
import { NO_PUBSUB, type PubSub } from './pubsub.ts';
import type { RespState } from './state.ts';
import { NO_WATCHING, type Watching } from './watching.ts';

/** How a node meets Redis clients while it cannot serve them. node/routing/outage.ts keeps it current. */
export interface Outage {
  /** The setting `outage-reply` is `loading`, and `cluster-mode` is off. */
  saysLoading: boolean;
  /** The node has not caught up with its leaders since its start. */
  isStarting: boolean;
}

export interface Server {
  /** The cluster's feature level. 0: this node does not know it yet. */
  level(): number;
  /** Commands above this feature level are unknown to clients. */
  offeredLevel(): number;
  /** The highest level that this node has seen, even while `level` is 0. 0: it has seen none. */
  leastLevel(): number;
  status(): ServerStatus;
  members(): readonly ListedMember[];
  /** Returns 32 bits that nobody can guess. Null: the machine runs without a node. */
  readonly secretWord: (() => number) | null;
  readonly outage: Outage;
  readonly directory: Directory;
  readonly pubsub: PubSub;
  readonly watching: Watching;
  /** Missing: it runs without a node. */
  readonly crossings?: CrossingCounter;
  /** Missing: it runs without a node, and stages no words. */
  readonly stager?: Stager;
}

export interface ListedMember {
  readonly id: number;
  readonly address: string;
  readonly role: 'voter' | 'learner';
  readonly state: 'active' | 'joining' | 'leaving';
}

/** The node's client connections. */
export interface Clients {
  /** The ids here number one node's connections. Clients see them plus this (directory.ts). */
  readonly idOffset: number;
  /** Oldest first. */
  list(): ClientStatus[];
  status(id: number): ClientStatus | null;
  /** Some reads are answered outside the turns. This adds them to all figures. */
  updateCounts(): void;
  addressOf(id: number): string;
  /** Whether the node has opened the connection itself, for a request over HTTP. */
  isInternal(id: number): boolean;
  /** Lets the commands run that CLIENT PAUSE has postponed. */
  resumePostponed(): void;
  /** The caller's own connection gets its replies first. */
  kill(id: number, isCaller: boolean): void;
}

export interface ClientStatus {
  readonly id: number;
  readonly address: string;
  /** The node's address that the client has connected to. It is empty without a socket. */
  readonly localAddress: string;
  /** Empty: it has not logged in, and must. */
  readonly user: string;
  /** Null: a native client, or one that has sent nothing. */
  readonly resp: RespState | null;
  /** Not null: a client of etcd's API, with its last method. */
  readonly etcd: { readonly protocol: string; readonly method: string | null } | null;
  readonly isClosing: boolean;
  readonly ageMs: number;
  readonly idleMs: number;
  readonly database: number;
  /** Its number in activity/counts.ts. */
  readonly lastCommand: number;
  readonly requests: number;
  readonly openRequests: number;
  readonly unparsedBytes: number;
  readonly unsentBytes: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
}

/** Its place in a list is its number. */
export interface DatabaseStatus {
  readonly keys: number;
  readonly expiringKeys: number;
}

export interface DataSizes {
  readonly databases: readonly DatabaseStatus[];
  readonly storeBytes: number;
  /** The highest `storeBytes` since the node started. */
  readonly peakBytes: number;
  /** What each group holds, in the order of their ids. */
  readonly groupBytes: readonly number[];
}

/** What the node knows about itself, for INFO, HELLO, TIME and WAIT. */
export interface ServerStatus {
  /** The product's name and version. */
  readonly server: string;
  readonly nodeId: number;
  /** 0: unknown. */
  readonly leaderId: number;
  /** The followers that have synced a write before it is acknowledged. */
  readonly syncedReplicas: number;
  /** False: the cluster acknowledges writes without a sync. */
  readonly isDurable: boolean;
  /** The last entry of group 0 that this node has applied. */
  readonly appliedIndex: number;
  /** The node is starting or stopping, and refuses commands. */
  readonly isLoading: boolean;
  /** The node is starting, or it has no leader, and not just because of an election. */
  readonly isCutOff: boolean;
  /** The time since the node last heard from a leader. Null: it has not since its start. */
  readonly leaderSilenceMs: number | null;
  /** Why a copy of the databases would lack keys, or `no`. Null: this node lacks a group, and cannot tell. */
  readonly incompleteness: () => string | null;
  /** The counts of the holdings that are data, by their fields of INFO. It has none that this node cannot tell. */
  readonly holdings: () => Readonly<Record<string, number>>;
  /** The highest feature level that each member knows. Null: this node cannot tell. */
  readonly memberLevels: () => readonly (readonly [member: number, level: number | null])[];
  /** It asks a port. The slow log takes a status at times that a replay does not repeat. */
  readonly arePeersProtected: () => boolean;
  /** It asks a port too. Null: the node is simulated. */
  readonly process: () => ProcessFacts | null;
  /** The cluster's id. It is empty until the node knows its cluster. */
  readonly cluster: string;
  readonly wallMs: number;
  readonly uptimeMs: number;
  readonly connections: number;
  readonly connectionsMax: number;
  readonly connectionsRefused: number;
  /** Closed because all clients together left too much unread. */
  readonly connectionsEvicted: number;
  readonly slowReadersClosed: number;
  readonly blockedClients: number;
  readonly trackingClients: number;
  readonly trackedKeys: number;
  /** The channels, patterns and shard channels that this node's clients have subscribed to. */
  readonly topics: readonly number[];
  /** The rest describes this node's replica, which may lag behind. */
  readonly usersRevision: number;
  readonly revocationsRevision: number;
  readonly expiredKeys: number;
  readonly evictedKeys: number;
  /** The elements of held pops: now, put back so far, and dropped so far. */
  readonly heldElements: number;
  readonly returnedElements: number;
  readonly droppedElements: number;
  /** It adds up all groups and databases, which most callers do not need. */
  readonly sizes: () => DataSizes;
  /** Null: no node stands behind this server. */
  readonly capacity: () => Capacity | null;
  readonly room: () => readonly RoomLimit[] | null;
  /** The number of groups that share the keys, the quota and `maxmemory`. */
  readonly dataGroups: number;
  readonly quotaBytes: number;
}

/** These two are for a protocol machine that runs without a node, as in the self-test. */
export const NO_CLIENTS: Clients = {
  idOffset: 0,
  list: () => [],
  status: () => null,
  updateCounts: () => {},
  addressOf: () => '',
  isInternal: () => false,
  resumePostponed: () => {},
  kill: () => {},
};

export const NO_SERVER: Server = {
  level: () => 0,
  offeredLevel: () => FEATURE_LEVEL_MAX,
  leastLevel: () => 0,
  members: () => [],
  secretWord: null,
  outage: { saysLoading: false, isStarting: false },
  directory: NO_DIRECTORY,
  pubsub: NO_PUBSUB,
  watching: NO_WATCHING,
  status: () => ({
    server: '',
    nodeId: 0,
    leaderId: 0,
    syncedReplicas: 0,
    isDurable: false,
    appliedIndex: 0,
    isLoading: true,
    isCutOff: true,
    leaderSilenceMs: null,
    holdings: () => ({}),
    incompleteness: () => null,
    memberLevels: () => [],
    arePeersProtected: () => true,
    process: () => null,
    cluster: '',
    wallMs: 0,
    uptimeMs: 0,
    connections: 0,
    connectionsMax: 0,
    connectionsRefused: 0,
    connectionsEvicted: 0,
    slowReadersClosed: 0,
    blockedClients: 0,
    trackingClients: 0,
    trackedKeys: 0,
    topics: [0, 0, 0],
    usersRevision: 0,
    revocationsRevision: 0,
    expiredKeys: 0,
    evictedKeys: 0,
    heldElements: 0,
    returnedElements: 0,
    droppedElements: 0,
    sizes: () => ({ databases: [], storeBytes: 0, peakBytes: 0, groupBytes: [] }),
    capacity: () => null,
    room: () => null,
    dataGroups: 1,
    quotaBytes: 0,
  }),
};

/** What the system says about a node's process, for INFO. */
export interface ProcessFacts {
  /** 40 hexadecimal digits, drawn when the node starts. */
  readonly runId: string;
  readonly id: number;
  /** The kernel, its release and the processor. */
  readonly system: string;
  readonly httpPort: number;
  /** Where it listens for clients. */
  readonly port: number;
  readonly residentBytes: number;
  readonly systemMemoryBytes: number;
  /** CPU time of all its threads. */
  readonly userMicros: number;
  readonly systemMicros: number;
  /** Whether small flushes may use Linux AIO: `on`, `off`, or why they cannot. */
  readonly aio: string;
  /** The successful syncs since the start, by who waited for them. */
  readonly syncs: { readonly thread: number; readonly aio: number; readonly turn: number };
}
