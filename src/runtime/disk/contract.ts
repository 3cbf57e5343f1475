/** What a daemon needs from its disk, plain or native, beyond the disk port. */
import type { DiskCompletion, DiskOperation } from '../../core/disk.ts';
import type { BlockingDiskPort, DiskPort } from '../../ports/disk.ts';
import type { WakeUps } from '../turn-loop.ts';

/** Who waits for a sync. `Way` in native/disk/operation.h has the same order. */
export const SYNC_WAYS = ['thread', 'aio', 'turn'] as const;
export type SyncWay = (typeof SYNC_WAYS)[number];

export interface DiskOptions {
  readonly directory: string;
  /** Whether the native disk gives small flushes to Linux AIO, where the kernel allows it. */
  readonly usesAio?: boolean;
  readonly deliver: (completion: DiskCompletion) => void;
  readonly wakeUps?: WakeUps;
  /** Receives the system's own error when an operation fails. */
  readonly report: (operation: DiskOperation, error: unknown) => void;
}

export interface DaemonDisk extends DiskPort, BlockingDiskPort {
  /** Called with the duration of each data sync, in seconds. */
  onSynced: ((seconds: number) => void) | null;
  /** When a sync last succeeded, by `performance.now()`; null: never. */
  readonly lastSyncedAt: number | null;
  /** The number of successful syncs. */
  readonly syncs: Readonly<Record<SyncWay, number>>;
  /** `on`, `off`, or `unavailable` with the system's error, as in `unavailable (EPERM)`. */
  aioState(): string;
  /** Whether the disk threads run. Once they do not, every operation fails with EIO. */
  isUp(): boolean;
  /** Waits for what is in flight, completes nothing more, and closes all files. */
  close(): Promise<void>;
}
