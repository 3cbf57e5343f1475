/** What a daemon needs from its disk, plain or native, beyond the disk port. */
import type { DiskCompletion, DiskOperation } from '../../core/disk.ts';
import type { DiskPort } from '../../ports/disk.ts';
import type { WakeUps } from '../turn-loop.ts';

export interface DiskOptions {
  readonly directory: string;
  readonly deliver: (completion: DiskCompletion) => void;
  readonly wakeUps?: WakeUps;
  /** Receives the system's own error when an operation fails. */
  readonly report: (operation: DiskOperation, error: unknown) => void;
}

export interface DaemonDisk extends DiskPort {
  /** Called with the duration of each data sync, in seconds. */
  onSynced: ((seconds: number) => void) | null;
  /** When a sync last succeeded, by `performance.now()`; null: never. */
  readonly lastSyncedAt: number | null;
  /** Whether the disk threads run. Once they do not, every operation fails with EIO. */
  isUp(): boolean;
  /** Waits for what is in flight, completes nothing more, and closes all files. */
  close(): Promise<void>;
}
