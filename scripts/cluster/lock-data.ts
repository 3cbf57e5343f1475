/**
 * `lock-data.ts FOLDER [--remove]`: fails if a process uses a data directory of the development
 * cluster. With --remove, it removes the directories once it holds all their locks.
 */
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorRow } from '../../src/base/errors.ts';
import { type DataDirectory, openDataDirectory } from '../../src/runtime/disk/data-directory.ts';
import { nodes } from './nodes.ts';

/** An exiting process loses its command line before it releases its locks, so wait a little. */
const TRIES_MAX = 20;
const RETRY_AFTER_MS = 100;

async function lock(folder: string, id: number): Promise<DataDirectory> {
  for (let tries = 1; ; tries++) {
    const result = openDataDirectory(folder, id);
    if (!('code' in result)) return result;
    const isLocked = result.code === 'DATA_DIR_LOCKED';
    if (!isLocked || tries === TRIES_MAX) {
      const remedy = isLocked ? 'Stop that process first.' : errorRow(result.code).remedy;
      process.stderr.write(`${result.code}: ${result.detail}. ${remedy}\n`);
      process.exit(1);
    }
    await sleep(RETRY_AFTER_MS);
  }
}

const folder = process.argv[2]!;
const present = nodes.filter(({ id }) => existsSync(join(folder, `apex-${id}`)));
const directories = await Promise.all(present.map(({ id }) => lock(folder, id)));
for (const { path, release } of directories) {
  if (process.argv[3] === '--remove') rmSync(path, { recursive: true });
  release();
}
