/** What the commands that a node answers can ask it. */

export interface Server {
  /** The cluster's feature level. 0: this node does not know it yet. */
  level(): number;
  status(): ServerStatus;
}

/** Its place in a list is its number. */
export interface DatabaseStatus {
  readonly keys: number;
  readonly expiringKeys: number;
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
  /** The node is starting or stopping, and refuses commands. */
  readonly isLoading: boolean;
  /** The node has no leader, and not just because of an election. */
  readonly isCutOff: boolean;
  readonly wallMs: number;
  readonly uptimeMs: number;
  readonly connections: number;
  readonly connectionsMax: number;
  readonly connectionsRefused: number;
  readonly commands: number;
  /** The next three describe this node's replica, which may lag behind. */
  readonly databases: readonly DatabaseStatus[];
  readonly storeBytes: number;
  readonly quotaBytes: number;
}

/** For a protocol machine that runs without a node, as in the self-test. */
export const NO_SERVER: Server = {
  level: () => 0,
  status: () => ({
    server: '',
    nodeId: 0,
    leaderId: 0,
    syncedReplicas: 0,
    isLoading: true,
    isCutOff: true,
    wallMs: 0,
    uptimeMs: 0,
    connections: 0,
    connectionsMax: 0,
    connectionsRefused: 0,
    commands: 0,
    databases: [],
    storeBytes: 0,
    quotaBytes: 0,
  }),
};
