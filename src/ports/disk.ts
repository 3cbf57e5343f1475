/** The disk port: one node's data directory, under the rules of core/disk.ts. Types only. */
import type { DiskCode, DiskOperation } from '../core/disk.ts';

export interface DiskPort {
  submit(ticket: number, operation: DiskOperation): void;
  /** Free bytes as last known; refreshed by the port at least once a second. */
  freeBytes(): number;
}

export type DiskWrite = Extract<DiskOperation, { readonly kind: 'write' }>;

/** The same disk, for a caller that waits for it (node/replication/sync-in-turn.ts). */
export interface BlockingDiskPort {
  /**
   * Returns when the write is complete, with the code of its completion. Null means that nothing
   * was done, because another operation has the file, for example. The caller then submits the write.
   */
  writeNow(write: DiskWrite): DiskCode | null;
  /** How long the last successful sync took, whether it was submitted or waited for. */
  lastSyncMicros(): number;
}
