/**
 * A node's data directory: `<wal-dir>/apex-<id>/`, made if it is not there, used by one process.
 *
 * 1. The lock is one that the kernel keeps: on a file (POSIX, fcntl), taken by SQLite, since Node has
 *    no call for it. Taking it is atomic; it reaches every process of the machine, in whatever
 *    container; it stays with an owner that is paused or whose disk stalls, and goes when that dies.
 * 2. The file stays, empty, for good: without it, or with a new one in its place, two could hold "the"
 *    lock. It needs no room, so a node that stopped on a full disk starts again.
 * 3. This process opens the file by SQLite only: whoever closes a file lets go of all its POSIX locks.
 * 4. The file `owner` names the owner, for people; nothing is decided by it.
 *
 * Rejected: a file that its owner freshens (who was paused for long enough writes beside its
 * successor, and clocks jump), an abstract socket (another network namespace has its own).
 */
import fs from 'node:fs';
import { hostname } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { type Failure, failure } from '../base/errors.ts';

export const LOCK_FILE = 'lock.sqlite';
const OWNER_FILE = 'owner';
const SQLITE_BUSY = 5;

export interface DataDirectory {
  /** Absolute. */
  readonly path: string;
  release(): void;
}

export function openDataDirectory(walDirectory: string, id: number): DataDirectory | Failure {
  let path = join(walDirectory, `apex-${id}`);
  try {
    // Throws if the working directory has been removed.
    path = resolve(path);
    makeDirectory(path);
    // SQLite would not say why it cannot write.
    fs.accessSync(path, fs.constants.W_OK);
    const lock = takeLock(join(path, LOCK_FILE));
    if (lock === null) return failure('DATA_DIR_LOCKED', `${path} is used${byWhom(path)}`);
    nameOwner(path);
    return { path, release: () => lock.close() };
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const why =
      code === undefined || code === 'ERR_SQLITE_ERROR' ? `${LOCK_FILE}: ${message}` : code;
    return failure('DATA_DIR_UNWRITABLE', `${path}: ${why}`);
  }
}

/** Not by `recursive`: where a file system makes no directories (/proc), Node tries again for ever. */
function makeDirectory(path: string): void {
  const isThere = (): boolean =>
    fs.statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
  if (isThere()) return;
  makeDirectory(dirname(path));
  try {
    fs.mkdirSync(path);
  } catch (error) {
    // Nodes that share what lies above their directories may start at once.
    if (!isThere()) throw error;
  }
  syncDirectory(dirname(path));
}

/** A directory whose own name is not durable is lost with all that was synced in it. */
function syncDirectory(path: string): void {
  const directory = fs.openSync(path, 'r');
  try {
    fs.fsyncSync(directory);
  } finally {
    fs.closeSync(directory);
  }
}

/**
 * Null: another one has it. A transaction that writes nothing and never ends holds the lock. IMMEDIATE,
 * not EXCLUSIVE: of two that want the latter at once, each may be in the other's way.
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
  try {
    fs.writeFileSync(join(path, OWNER_FILE), text);
  } catch {
    // A full disk has no room for the name, and the lock holds without it.
  }
}

function byWhom(path: string): string {
  try {
    const { pid, host } = JSON.parse(fs.readFileSync(join(path, OWNER_FILE), 'utf8'));
    return ` by process ${pid} on ${host}`;
  } catch {
    return '';
  }
}
