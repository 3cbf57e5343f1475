/**
 * The disk port on plain Node: one data directory under the rules of core/disk.ts.
 *
 * 1. Operations on one file run one at a time, in submission order. Different files run in parallel
 *    in Node's thread pool. A rename waits for, and blocks, both of its names.
 * 2. Every operation completes exactly once.
 * 3. Errors are mapped to a few codes (codes.ts). The original error goes to `report`.
 * 4. A failed sync is reported like any failure and never retried. The node then stops.
 * 5. The lock file (data-directory.ts) is not listed.
 *
 * It does not know what the files mean.
 */

import fs from 'node:fs';
import { readdir, stat, statfs } from 'node:fs/promises';
import { unreachable } from '../../base/assert.ts';
import type { DiskCode, DiskFile, DiskOperation } from '../../core/disk.ts';
import type { DiskWrite } from '../../ports/disk.ts';
import { diskCodeOf } from './codes.ts';
import type { DaemonDisk, DiskOptions, SyncWay } from './contract.ts';
import { LOCK_FILE } from './data-directory.ts';
import { readPastCache } from './direct-reads.ts';
import {
  extendWithZeros,
  readBytes,
  statFile,
  syncData,
  syncPath,
  writeParts,
  writePartsNow,
} from './file-io.ts';
import { freeBytesOf } from './free-space.ts';
import { FileHandles } from './handles.ts';

const HANDLES_MAX = 64;
const FREE_REFRESH_MS = 1000;
const NO_BYTES = new Uint8Array(0);
const NO_FILES: readonly DiskFile[] = [];

export class PlainDisk implements DaemonDisk {
  readonly #directory: string;
  readonly #options: DiskOptions;
  readonly #handles: FileHandles;
  /** The last operation of each file that has any. */
  readonly #lastOperations = new Map<string, Promise<void>>();
  readonly #inFlight = new Set<Promise<void>>();
  readonly #freeTimer: NodeJS.Timeout;
  #freeBytes: number;
  #isClosed = false;
  #lastSyncMicros = 0;
  onSynced: ((seconds: number) => void) | null = null;
  lastSyncedAt: number | null = null;
  readonly syncs = { thread: 0, aio: 0, turn: 0 };

  constructor(options: DiskOptions) {
    this.#directory = options.directory;
    this.#options = options;
    this.#handles = new FileHandles(options.directory, HANDLES_MAX);
    this.#freeBytes = freeBytesOf(fs.statfsSync(options.directory));
    this.#freeTimer = setInterval(() => void this.#refreshFree(), FREE_REFRESH_MS);
    this.#freeTimer.unref();
  }

  submit(ticket: number, operation: DiskOperation): void {
    const names = namesOf(operation);
    const before = names.flatMap((name) => this.#lastOperations.get(name) ?? []);
    const run =
      before.length === 0
        ? this.#complete(ticket, operation)
        : Promise.all(before).then(() => this.#complete(ticket, operation));
    for (const name of names) this.#lastOperations.set(name, run);
    this.#inFlight.add(run);
    void run.then(() => this.#leave(names, run));
  }

  writeNow(write: DiskWrite): DiskCode | null {
    const fd = this.#lastOperations.has(write.file) ? null : this.#handles.find(write.file);
    if (fd === null) return null;
    try {
      writePartsNow(fd, write.offset, write.parts);
      if (!write.sync) return 'OK';
      const begun = performance.now();
      fs.fdatasyncSync(fd);
      this.#noteSync(begun, 'turn');
      return 'OK';
    } catch (error) {
      this.#options.report(write, error);
      return codeOf(error);
    }
  }

  lastSyncMicros(): number {
    return this.#lastSyncMicros;
  }

  aioState(): string {
    return 'off';
  }

  freeBytes(): number {
    return this.#freeBytes;
  }

  /** Node's own threads do not end before Node does. */
  isUp(): boolean {
    return true;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    clearInterval(this.#freeTimer);
    while (this.#inFlight.size > 0) await Promise.all(this.#inFlight);
    await this.#handles.closeAll();
  }

  #leave(names: readonly string[], run: Promise<void>): void {
    this.#inFlight.delete(run);
    for (const name of names)
      if (this.#lastOperations.get(name) === run) this.#lastOperations.delete(name);
  }

  /** Never rejects: a failure is a completion too. */
  async #complete(ticket: number, operation: DiskOperation): Promise<void> {
    let code: DiskCode = 'OK';
    let [bytes, files]: [Uint8Array, readonly DiskFile[]] = [NO_BYTES, NO_FILES];
    try {
      if (operation.kind === 'read') bytes = await this.#read(operation);
      else if (operation.kind === 'list') files = await this.#list();
      else await this.#change(operation);
    } catch (error) {
      code = codeOf(error);
      this.#options.report(operation, error);
    }
    if (!this.#isClosed) this.#options.deliver({ ticket, code, bytes, files });
  }

  #change(operation: Exclude<DiskOperation, { kind: 'read' | 'list' }>): Promise<void> {
    switch (operation.kind) {
      case 'create':
        return this.#handles.use(operation.file, true, (fd) => this.#create(fd, operation.bytes));
      case 'write':
        return this.#handles.use(operation.file, false, (fd) => this.#write(fd, operation));
      case 'sync':
        return this.#handles.use(operation.file, false, (fd) => this.#sync(fd));
      case 'rename':
        return this.#handles.rename(operation.source, operation.target);
      case 'remove':
        return this.#handles.remove(operation.file);
      case 'sync-directory':
        return syncPath(this.#directory);
      default:
        return unreachable(operation);
    }
  }

  /** All or nothing: filling the disk with zeros would leave no space for other writers. */
  async #create(fd: number, bytes: number): Promise<void> {
    const { size } = await statFile(fd);
    await this.#refreshFree();
    if (bytes - size > this.#freeBytes) {
      throw Object.assign(new Error(`no space for ${bytes} bytes`), { code: 'ENOSPC' });
    }
    await extendWithZeros(fd, bytes);
  }

  async #write(fd: number, write: DiskWrite): Promise<void> {
    await writeParts(fd, write.offset, write.parts);
    if (write.sync) await this.#sync(fd);
  }

  async #sync(fd: number): Promise<void> {
    const begun = performance.now();
    await syncData(fd);
    this.#noteSync(begun, 'thread');
  }

  #noteSync(begun: number, way: SyncWay): void {
    this.lastSyncedAt = performance.now();
    this.#lastSyncMicros = Math.ceil((this.lastSyncedAt - begun) * 1000);
    this.syncs[way]++;
    this.onSynced?.((this.lastSyncedAt - begun) / 1000);
  }

  #read(operation: DiskOperation & { kind: 'read' }): Promise<Uint8Array> {
    const { file, offset, length, fresh } = operation;
    if (fresh) return readPastCache(this.#handles.pathOf(file), offset, length);
    return this.#handles.use(file, false, (fd) => readBytes(fd, offset, length));
  }

  async #list(): Promise<DiskFile[]> {
    const files: DiskFile[] = [];
    for (const name of await readdir(this.#directory)) {
      if (name === LOCK_FILE) continue;
      const found = await this.#statIfThere(name);
      if (found?.isFile() === true) files.push({ name, bytes: found.size });
    }
    return files;
  }

  /** A file may be removed between readdir and stat. */
  async #statIfThere(name: string): Promise<fs.Stats | null> {
    try {
      return await stat(this.#handles.pathOf(name));
    } catch (error) {
      if (codeOf(error) === 'ENOENT') return null;
      throw error;
    }
  }

  /** Keeps the last value on failure: it is only advisory, and writes report their own errors. */
  async #refreshFree(): Promise<void> {
    try {
      this.#freeBytes = freeBytesOf(await statfs(this.#directory));
    } catch (error) {
      this.#options.report({ kind: 'list' }, error);
    }
  }
}

/** The files on which an operation must wait for earlier ones. */
function namesOf(operation: DiskOperation): readonly string[] {
  switch (operation.kind) {
    case 'rename':
      return [operation.source, operation.target];
    case 'sync-directory':
    case 'list':
      return [];
    default:
      return [operation.file];
  }
}

function codeOf(error: unknown): DiskCode {
  return diskCodeOf((error as NodeJS.ErrnoException).code);
}
