/** The messages between a benchmark and the node process that it starts. */
import type { StoreFootprint } from '../../src/core/engine/table/footprint.ts';

export interface NodeOptions {
  readonly walDirectory: string;
  /** The cluster's quota, if this node bootstraps it. */
  readonly quotaBytes: number;
}

export interface NodeFigures {
  readonly residentBytes: number;
  /** The peak that the kernel reports; null without /proc. */
  readonly residentBytesPeak: number | null;
  readonly heapBytes: number;
  /** All array buffers: reserved regions, tables and data in flight. */
  readonly bufferBytes: number;
  readonly store: StoreFootprint;
  /** From the cluster's settings. */
  readonly durability: string;
  /** Digest of all records and sessions. */
  readonly digest: string;
  readonly revision: number;
  /** Entries kept in memory for followers and for the next snapshot. */
  readonly raftLogBytes: number;
  readonly raftLogEntries: number;
  readonly appliedIndex: number;
  /** The index of the newest durable snapshot. */
  readonly snapshotIndex: number;
  readonly snapshotsBegun: number;
  readonly flushes: number;
  readonly walWrittenBytes: number;
}

/** Milliseconds since the process began; in this order. */
export const MILESTONES = ['listening', 'recovered', 'ready'] as const;
export type Milestone = (typeof MILESTONES)[number];

export type NodeMessage =
  | { readonly kind: 'milestone'; readonly milestone: Milestone; readonly ms: number }
  | { readonly kind: 'port'; readonly port: number }
  | { readonly kind: 'figures'; readonly figures: NodeFigures }
  | { readonly kind: 'ended'; readonly reason: string };
