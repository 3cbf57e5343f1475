/** Measures the size of a running node's data directory. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

export interface DiskUsage {
  readonly logBytes: number;
  readonly snapshotBytes: number;
}

const LOOK_EVERY_MS = 50;

export function diskUsage(directory: string): DiskUsage {
  let logBytes = 0;
  let snapshotBytes = 0;
  for (const name of readdirSync(directory)) {
    const bytes = sizeOf(join(directory, name));
    if (name.startsWith('wal-')) logBytes += bytes;
    if (name.startsWith('snapshot-')) snapshotBytes += bytes;
  }
  return { logBytes, snapshotBytes };
}

/** A file may be deleted between the listing and the stat. */
const sizeOf = (file: string): number => statSync(file, { throwIfNoEntry: false })?.size ?? 0;

/** Polls the directory. `end` returns the peak of each size. */
export function watchDiskUsage(directory: string): { end(): DiskUsage } {
  let most = diskUsage(directory);
  const look = (): void => {
    const now = diskUsage(directory);
    most = {
      logBytes: Math.max(most.logBytes, now.logBytes),
      snapshotBytes: Math.max(most.snapshotBytes, now.snapshotBytes),
    };
  };
  const timer = setInterval(look, LOOK_EVERY_MS);
  return {
    end() {
      clearInterval(timer);
      look();
      return most;
    },
  };
}
