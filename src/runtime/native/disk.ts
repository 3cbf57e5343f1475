/**
 * The disk port on the native helper: one data directory under the rules of core/disk.ts.
 *
 * 1. A submission goes to the addon at once, so the disk works while the turn continues. It holds a
 *    whole log flush, so there is about one per turn.
 * 2. The threads use a submission's memory directly, so it is kept alive here until it completes.
 *    Read buffers are allocated here.
 * 3. Every operation completes exactly once. If the threads die, it fails with EIO: its result is
 *    unknown, as after a failed sync.
 * 4. native/disk defines the order of operations, the write paths and the effect of a failed sync.
 *
 * It does not know what the files mean.
 */
import { performance } from 'node:perf_hooks';
import { getSystemErrorName } from 'node:util';
import { assert, unreachable } from '../../base/assert.ts';
import { InFlight } from '../../base/in-flight.ts';
import type { DiskCode, DiskFile, DiskOperation } from '../../core/disk.ts';
import type { DiskWrite } from '../../ports/disk.ts';
import { diskCodeOf } from '../disk/codes.ts';
import { type DaemonDisk, type DiskOptions, SYNC_WAYS } from '../disk/contract.ts';
import { LOCK_FILE } from '../disk/data-directory.ts';
import type { Addon, DiskHandle } from './addon.ts';

/** native/disk/operation.h has the same numbers. */
const KINDS = {
  create: 0,
  write: 1,
  read: 2,
  sync: 3,
  rename: 4,
  remove: 5,
  'sync-directory': 6,
  list: 7,
} as const;
const CALLS = [
  'none',
  'open',
  'read',
  'write',
  'sync',
  'stat',
  'rename',
  'unlink',
  'list',
  'none: an earlier sync failed',
];

/** native/addon/disk.cc has the same columns. */
const COLUMNS = 6;
const ROWS = 64;

const NO_BYTES = new Uint8Array(0);
const NO_FILES: readonly DiskFile[] = [];

interface Submitted {
  readonly operation: DiskOperation;
  /** What a read fills. */
  readonly into: Uint8Array;
}

interface Ending {
  /** An errno; 0: none. */
  readonly error: number;
  readonly call: number;
  readonly foundBytes: number;
  readonly files: readonly DiskFile[];
}

const LOST: Ending = { error: 5, call: 0, foundBytes: 0, files: NO_FILES };

export class NativeDisk implements DaemonDisk {
  readonly #addon: Addon;
  readonly #options: DiskOptions;
  readonly #handle: DiskHandle;
  readonly #results = new Float64Array(ROWS * COLUMNS);
  readonly #ownResult = new Float64Array(COLUMNS);
  readonly #inFlight = new InFlight<Submitted>();
  #isClosed = false;
  #isLost = false;
  #freeBytes = 0;
  #lastSyncMicros = 0;
  #drained: () => void = () => {};
  onSynced: ((seconds: number) => void) | null = null;
  lastSyncedAt: number | null = null;
  readonly syncs = { thread: 0, aio: 0, turn: 0 };

  /** Throws when the directory cannot be opened or a thread does not start. */
  constructor(addon: Addon, options: DiskOptions) {
    this.#addon = addon;
    this.#options = options;
    const handle = addon.diskOpen(options.directory, LOCK_FILE, this.#results, (count, files) =>
      this.#deliver(count, files),
    );
    if (typeof handle === 'number') throw errorOf(handle, 'start');
    this.#handle = handle;
    if (options.usesAio === true) addon.diskStartAio(handle);
    this.#freeBytes = addon.diskFreeBytes(handle);
  }

  submit(ticket: number, operation: DiskOperation): void {
    assert(!this.#isClosed, 'internal', 'a submission to a closed disk');
    const into = operation.kind === 'read' ? new Uint8Array(operation.length) : NO_BYTES;
    this.#inFlight.add(ticket, { operation, into });
    if (this.#isLost) queueMicrotask(() => this.#complete(ticket, LOST));
    else this.#addon.diskSubmit(this.#handle, encoded(ticket, operation, into));
  }

  writeNow(write: DiskWrite): DiskCode | null {
    if (this.#isClosed || this.#isLost) return null;
    const row = this.#ownResult;
    if (this.#addon.diskWriteNow(this.#handle, encoded(0, write, NO_BYTES), row) === 0) return null;
    this.#noteSync(row[4]!, row[5]!);
    if (row[1] === 0) return 'OK';
    const failure = errorOf(row[1]!, CALLS[row[2]!]!);
    this.#options.report(write, failure);
    return diskCodeOf(failure.code);
  }

  lastSyncMicros(): number {
    return this.#lastSyncMicros;
  }

  aioState(): string {
    if (this.#options.usesAio !== true || this.#isClosed) return 'off';
    const error = this.#addon.diskAioError(this.#handle);
    return error === 0 ? 'on' : `unavailable (${getSystemErrorName(-error)})`;
  }

  freeBytes(): number {
    if (!this.#isClosed) this.#freeBytes = this.#addon.diskFreeBytes(this.#handle);
    return this.#freeBytes;
  }

  isUp(): boolean {
    if (this.#isClosed || this.#isLost) return !this.#isLost;
    if (this.#addon.diskIsUp(this.#handle) === 1) return true;
    this.#isLost = true;
    this.#loseAll();
    return false;
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (this.#inFlight.size > 0 && !this.#isLost) {
      await new Promise<void>((resolve) => {
        this.#drained = resolve;
      });
    }
    this.#addon.diskClose(this.#handle);
  }

  #deliver(count: number, files: readonly (string | number)[]): void {
    const results = this.#results;
    const lists = files.length === 0 ? null : readLists(files);
    this.#options.wakeUps?.beginWakeUp();
    for (let row = 0; row < count; row++) {
      const at = row * COLUMNS;
      const ticket = results[at]!;
      const ending: Ending = {
        error: results[at + 1]!,
        call: results[at + 2]!,
        foundBytes: results[at + 3]!,
        files: lists?.get(ticket) ?? NO_FILES,
      };
      this.#noteSync(results[at + 4]!, results[at + 5]!);
      this.#complete(ticket, ending);
    }
    this.#options.wakeUps?.endWakeUp();
  }

  #noteSync(seconds: number, way: number): void {
    if (seconds < 0) return;
    this.lastSyncedAt = performance.now();
    this.#lastSyncMicros = Math.ceil(seconds * 1e6);
    this.syncs[SYNC_WAYS[way]!]++;
    this.onSynced?.(seconds);
  }

  #loseAll(): void {
    for (const ticket of this.#inFlight.tickets()) this.#complete(ticket, LOST);
  }

  /** Ignores the late completion of an operation that was already failed as lost. */
  #complete(ticket: number, { error, call, foundBytes, files }: Ending): void {
    const found = this.#inFlight.take(ticket);
    if (found === null) return;
    if (this.#isClosed && this.#inFlight.size === 0) this.#drained();
    const { operation, into } = found;
    const failure = error === 0 ? null : errorOf(error, CALLS[call]!);
    if (failure !== null) this.#options.report(operation, failure);
    if (this.#isClosed) return;
    const code = failure === null ? 'OK' : diskCodeOf(failure.code);
    const bytes = failure === null && into.length > 0 ? into.subarray(0, foundBytes) : NO_BYTES;
    this.#options.deliver({ ticket, code, bytes, files: failure === null ? files : NO_FILES });
  }
}

/** Flat, as native/addon/disk.cc reads it. */
function encoded(ticket: number, operation: DiskOperation, into: Uint8Array): unknown[] {
  const kind = KINDS[operation.kind];
  switch (operation.kind) {
    case 'create':
      return [kind, ticket, operation.file, operation.bytes];
    case 'write': {
      const { file, offset, sync, parts } = operation;
      // Most flushes have one part, and a spread allocates several arrays.
      if (parts.length === 1) return [kind, ticket, file, offset, Number(sync), 1, parts[0]];
      return [kind, ticket, file, offset, Number(sync), parts.length, ...parts];
    }
    case 'read':
      return [kind, ticket, operation.file, operation.offset, Number(operation.fresh), into];
    case 'sync':
    case 'remove':
      return [kind, ticket, operation.file];
    case 'rename':
      return [kind, ticket, operation.source, operation.target];
    case 'sync-directory':
    case 'list':
      return [kind, ticket];
    default:
      return unreachable(operation);
  }
}

/** Flat: for each list its ticket, how many files, then name and size of each. */
function readLists(flat: readonly (string | number)[]): ReadonlyMap<number, readonly DiskFile[]> {
  const lists = new Map<number, readonly DiskFile[]>();
  let at = 0;
  while (at < flat.length) {
    const ticket = flat[at++] as number;
    const end = at + 1 + 2 * (flat[at] as number);
    const files: DiskFile[] = [];
    for (at++; at < end; at += 2) {
      files.push({ name: flat[at] as string, bytes: flat[at + 1] as number });
    }
    lists.set(ticket, files);
  }
  return lists;
}

function errorOf(number: number, call: string): NodeJS.ErrnoException {
  const code = getSystemErrorName(-number);
  return Object.assign(new Error(`${code} in ${call}`), { code, errno: -number, syscall: call });
}
