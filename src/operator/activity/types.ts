/** The JSON of /api/v1/activity, shared with the dashboard. Text from clients is percent-encoded. */
import type { ErrorBody } from '../status/types.ts';

/** The most rows of each list that one node reports. */
export const ACTIVITY_MAX = { HOT_KEYS: 30, SLOW: 32, CLIENTS: 100 } as const;

export interface HotKeyRates {
  readonly db: number;
  readonly key: string;
  readonly isCut: boolean;
  /** Requests a second. A node counts the reads that it ran, and the writes of its replicas. */
  readonly reads: number;
  readonly writes: number;
}

/** Since the node started, or since CONFIG RESETSTAT. */
export interface CommandTotals {
  readonly name: string;
  readonly calls: number;
  /** The sum of the calls' times from arrival to reply. */
  readonly micros: number;
  /** The calls that were rejected or have failed. */
  readonly errors: number;
}

export interface SlowCommand {
  readonly id: number;
  /** Unix ms, by the node's clock. */
  readonly time: number;
  readonly micros: number;
  readonly words: readonly string[];
  /** Further words were left out. */
  readonly isCut: boolean;
  readonly address: string;
  readonly name: string;
  readonly stage: string;
}

export interface ClientRow {
  /** As CLIENT KILL ID takes it. */
  readonly id: number;
  readonly address: string;
  readonly name: string;
  readonly library: string;
  readonly user: string;
  readonly db: number;
  readonly ageMs: number;
  readonly idleMs: number;
  /** The client's last command. Empty: it has sent none. */
  readonly command: string;
  readonly requests: number;
  readonly unsentBytes: number;
}

export interface NodeActivity {
  readonly node: number;
  readonly uptimeMs: number;
  /** Hottest first. */
  readonly hotKeys: readonly HotKeyRates[];
  readonly commands: readonly CommandTotals[];
  /** Negative: the slow log is off. */
  readonly slowMicros: number;
  /** Newest first. */
  readonly slow: readonly SlowCommand[];
  readonly connections: number;
  /** The clients that were active most recently. */
  readonly clients: readonly ClientRow[];
}

export interface ClusterActivity {
  /** Of the whole cluster, hottest first. */
  readonly hotKeys: readonly HotKeyRates[];
  readonly nodes: readonly (NodeActivity | { readonly node: number; readonly error: ErrorBody })[];
}
