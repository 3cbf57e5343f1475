/**
 * A node's data directory, `<wal-dir>/apex-<id>/`: created if missing, used by one process.
 *
 * 1. The lock is a POSIX file lock (fcntl), taken through SQLite because Node has no call for it.
 *    It is atomic and covers every process on the machine, in any container. An owner keeps it
 *    while paused or stalled on its disk, and loses it when it dies.
 * 2. The empty lock file is never removed or replaced, or two processes could each hold a lock. It
 *    needs no space, so a node that stopped on a full disk can restart.
 * 3. Only SQLite opens the file in this process: closing any descriptor releases its POSIX locks.
 * 4. The file `owner` names the owner for operators. No decision depends on it.
 * 5. Only the node's own user can read the directory and its files, also if an earlier version made them.
 * 6. A directory in memory is refused, because its syncs keep nothing. Tests may have one in a folder for
 *    temporary files, where nobody expects data to last.
 *
 * Rejected: a file that its owner refreshes (after a long pause the old owner writes beside the new
 * one, and clocks jump), and an abstract socket (each network namespace has its own).
 */

import fs from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { dirname, join, resolve, sep } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { attempt } from '../../base/attempt.ts';
import { type Failure, failure } from '../../base/errors.ts';

export const LOCK_FILE = 'lock.sqlite';
const OWNER_FILE = 'owner';
const SQLITE_BUSY = 5;
/** The bits of a file's mode for its group and for everybody. */
const OF_OTHERS = 0o077;
/** The numbers by which Linux' statfs names tmpfs and ramfs. */
const MEMORY_FILE_SYSTEMS = [0x0102_1994, 0x8584_58f6];

export interface DataDirectory {
  /** Absolute. */
  readonly path: string;
  /** Says why other users may be able to read the files. */
  readonly warning?: string | null;
  release(): void;
}

export function openDataDirectory(walDirectory: string, id: number): DataDirectory | Failure {
  let path = join(walDirectory, `apex-${id}`);
  try {
    // Throws if the working directory has been removed.
    path = resolve(path);
    makeDirectory(path);
    if (isInMemory(path) && !isTemporary(path)) {
      return failure('DATA_DIR_IN_MEMORY', `${path} is on tmpfs or ramfs`);
    }
    // SQLite would not say why it cannot write.
    fs.accessSync(path, fs.constants.W_OK);
    const lock = takeLock(join(path, LOCK_FILE));
    if (lock === null) return failure('DATA_DIR_LOCKED', `${path} is used${describeOwner(path)}`);
    nameOwner(path);
    return { path, warning: makePrivate(path), release: () => lock.close() };
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const why =
      code === undefined || code === 'ERR_SQLITE_ERROR' ? `${LOCK_FILE}: ${message}` : code;
    return failure('DATA_DIR_UNWRITABLE', `${path}: ${why}`);
  }
}

/**
 * Says that a node uses the directory, or that this is unknown. Null: none does. It changes no file,
 * but holds a free lock for a moment, because SQLite has no other test.
 */
export function useOf(path: string): string | null {
  const file = join(path, LOCK_FILE);
  if (!fs.existsSync(file)) return null;
  try {
    const lock = takeLock(file);
    lock?.close();
    return lock === null ? `${path} is in use${describeOwner(path)}` : null;
  } catch (error) {
    return `${path} may be in use: its lock cannot be tested (${(error as Error).message})`;
  }
}

const isInMemory = (path: string): boolean =>
  MEMORY_FILE_SYSTEMS.includes(fs.statfsSync(path).type);

const isTemporary = (path: string): boolean =>
  [tmpdir(), '/tmp', '/dev/shm'].some((folder) => path.startsWith(resolve(folder) + sep));

/** Avoids `recursive`: Node retries forever where directories cannot be created (/proc). */
function makeDirectory(path: string): void {
  const isThere = (): boolean =>
    fs.statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
  if (isThere()) return;
  makeDirectory(dirname(path));
  try {
    fs.mkdirSync(path);
  } catch (error) {
    // Nodes that share a parent directory may start at the same time.
    if (!isThere()) throw error;
  }
  syncDirectory(dirname(path));
}

/** Rule 5. It opens no file, because of rule 3. Returns a warning, or null. */
function makePrivate(path: string): string | null {
  const isShared = (it: string): boolean => (fs.statSync(it).mode & OF_OTHERS) !== 0;
  // This fails for another owner, and has no effect on a file system without modes.
  const restrict = (it: string) =>
    attempt(() => isShared(it) && fs.chmodSync(it, fs.statSync(it).mode & 0o700));
  restrict(path);
  for (const entry of fs.readdirSync(path, { withFileTypes: true })) {
    if (entry.isFile()) restrict(join(path, entry.name));
  }
  return isShared(path)
    ? `other users of this machine may read ${path}, and the node cannot change that. Make the node's user its owner`
    : null;
}

/** Until its entry is durable, a crash can lose a directory with all its synced files. */
function syncDirectory(path: string): void {
  const directory = fs.openSync(path, 'r');
  try {
    fs.fsyncSync(directory);
  } finally {
    fs.closeSync(directory);
  }
}

/**
 * Returns null if the lock is taken. An empty transaction that never ends holds the lock. It is
 * IMMEDIATE because two concurrent EXCLUSIVE attempts may both fail.
 */
function takeLock(file: string): DatabaseSync | null {
  checkWritable(file);
  const lock = new DatabaseSync(file, { timeout: 0 });
  try {
    lock.exec('PRAGMA journal_mode = MEMORY; BEGIN IMMEDIATE');
    return lock;
  } catch (error) {
    lock.close();
    if ((error as { errcode?: number }).errcode === SQLITE_BUSY) return null;
    throw error;
  }
}

/** SQLite opens a file that it cannot write read-only, and then lets every process take the lock. */
function checkWritable(file: string): void {
  try {
    fs.accessSync(file, fs.constants.R_OK | fs.constants.W_OK);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== 'ENOENT') throw new Error(code, { cause: error });
  }
}

function nameOwner(path: string): void {
  const text = `${JSON.stringify({ pid: process.pid, host: hostname() })}\n`;
  // The disk may be full. The lock works without this file.
  attempt(() => fs.writeFileSync(join(path, OWNER_FILE), text, { mode: 0o600 }));
}

function describeOwner(path: string): string {
  const owner = attempt(() => JSON.parse(fs.readFileSync(join(path, OWNER_FILE), 'utf8')));
  return owner === null ? '' : ` by process ${owner.pid} on ${owner.host}`;
}
