/**
 * Reads the cold values of named keys and of named fields before a request needs them.
 *
 * It is all a hint, with limits. What it misses, such as an element of a list or a key that a script
 * did not name, the store reads by itself (core/engine/cold/values.ts).
 */
import { accessOf } from '../../core/access/check.ts';
import { ACCESS } from '../../core/access/rights.ts';
import { type CommandView, readCommand } from '../../core/command.ts';
import type { Arguments } from '../../core/commands/arguments.ts';
import { TYPE } from '../../core/commands/collection.ts';
import { COMMAND, type Command, hasFlag, someKey } from '../../core/commands/row.ts';
import type { DiskCompletion } from '../../core/disk.ts';
import { addFieldBlobs } from '../../core/engine/cold/field-blobs.ts';
import { storedBytesOf } from '../../core/engine/cold/file-format.ts';
import { idOfPlace } from '../../core/engine/cold/values.ts';
import { PAGED_KEY_BYTES_MAX } from '../../core/engine/collections/page.ts';
import { firstRootOfTyped } from '../../core/engine/collections/typed-value.ts';
import type { StoreState } from '../../core/engine/state.ts';
import {
  fileOfStub,
  HEAD_ONLY,
  newRecordView,
  offsetOfStub,
  readRecord,
} from '../../core/engine/table/record.ts';
import { NEEDS_NO_VALUE } from '../../core/engine/transactions/run.ts';
import type { TxReader } from '../../core/transaction-reader.ts';
import { isCommandList, isTransaction, OPERATION } from '../../core/types.ts';
import type { RoutedRequest } from '../requests/batch.ts';
import type { RequestVisitor } from '../requests/summary.ts';
import type { Prefetch } from './state.ts';
import type { PrefetchView } from './view.ts';

/** After this long nothing waits for a read any more, so that the usual timeouts cover a hung disk. */
export const AWAITED_MS = 100;
const KEPT_MS = 500;
export const READS_MAX = 256;
/** The bytes that are being read, and those that wait for their requests. */
const BYTES_MAX = 32 * 1024 * 1024;
const PENDING = new Uint8Array(0);
/** It holds nothing between calls. */
const RECORD = newRecordView();

/** Starts the reads for the requests that it is shown. The store must have no paused job. */
export class Fetcher implements RequestVisitor {
  /** The reads that those requests wait for. */
  readonly awaited: Prefetch[] = [];
  /** A limit has kept it from starting a read. */
  lacksRoom = false;
  readonly #node: PrefetchView;
  readonly #store: StoreState;

  constructor(node: PrefetchView, store: StoreState) {
    this.#node = node;
    this.#store = store;
  }

  request(request: RoutedRequest): this {
    const { source, at, bytes, operation } = request;
    const { summary, head } = this.#node.values;
    if (isTransaction(operation) || isCommandList(operation)) summary.visitRequest(request, this);
    else if (readCommand(source, at, at + bytes, head)) this.plain(source, head);
    summary.release();
    return this;
  }

  plain(source: Uint8Array, { operation, database, keyAt, keyBytes }: CommandView): void {
    const needsNone = operation === OPERATION.PUT || operation === OPERATION.DELETE;
    if (!needsNone && keyBytes > 0) this.#key(database, source, keyAt, keyBytes);
  }

  step({ operation, bytes, keyAt, keyBytes }: TxReader, database: number): void {
    if (NEEDS_NO_VALUE[operation] === 0) this.#key(database, bytes, keyAt, keyBytes);
  }

  words(command: Command, args: Arguments, database: number): void {
    const isScript = hasFlag(command, COMMAND.SCRIPT);
    const isShallow = hasFlag(command, COMMAND.SHALLOW);
    if (isScript) this.#node.values.scriptDatabase = database;
    // A command without `run` becomes steps on whole keys, such as those of EXISTS, DEL and SET.
    if (command.run === null && !isScript) {
      const access = accessOf(command, args);
      if (access === ACCESS.WRITE || (access === ACCESS.READ && isShallow)) return;
    }
    someKey(command, args, ({ source, at, bytes, count }, word) => {
      const root = this.#key(database, source, at[word]!, bytes[word]!);
      if (root !== 0 && command.group === 'hash' && (count > 2 || !isShallow))
        this.#fields(root, args);
      return false;
    });
  }

  /** Returns the root of the key's fields if it is a hash in pages, and otherwise 0. */
  #key(database: number, source: Uint8Array, at: number, bytes: number): number {
    const table = this.#store.tables.find((each) => each.database === database);
    return table?.locate(source, at, at + bytes) ? this.#record(table.address) : 0;
  }

  /** It takes each short word for a field. A command without any gets the first fields. */
  #fields(root: number, { source, at, bytes, count }: Arguments): void {
    const { pages, tables } = this.#store;
    const { hash } = tables[0]!;
    const ids: number[] = [];
    if (count === 2) addFieldBlobs(ids, pages, root, null);
    for (let word = 2; word < Math.min(count, READS_MAX); word++) {
      if (bytes[word]! > PAGED_KEY_BYTES_MAX) continue;
      hash.hash(source, at[word]!, at[word]! + bytes[word]!);
      addFieldBlobs(ids, pages, root, hash.high >>> 1);
    }
    for (const id of ids) this.#record(pages.addressOf(id));
  }

  /** Reads the value if the record is a stub, and returns what `#key` does. */
  #record(address: number): number {
    const { slab } = this.#store;
    readRecord(slab.bytesAt(address), slab.offsetAt(address), RECORD, HEAD_ONLY);
    const { bytes, valueAt, isTyped, isCold } = RECORD;
    if (isCold) this.#read(fileOfStub(RECORD), offsetOfStub(RECORD), storedBytesOf(RECORD));
    RECORD.bytes = PENDING;
    return isTyped && bytes[valueAt] === TYPE.HASH ? firstRootOfTyped(bytes, valueAt) : 0;
  }

  #read(number: number, offset: number, length: number): void {
    const { values, diskRouter, now } = this.#node;
    const { cold } = this.#store.slab;
    const id = idOfPlace(number, offset);
    const known = cold.prefetched.get(id);
    if (known === PENDING)
      this.awaited.push(values.reads.values().find((it) => it.id === id && it.cold === cold)!);
    if (known !== undefined) return;
    this.lacksRoom ||= values.reads.size >= READS_MAX || !hasRoomFor(this.#node, length);
    if (this.lacksRoom) return;
    const prefetch = { cold, id, length, since: now, isDone: false, entryIndex: 0 };
    const ticket = values.nextTicket++;
    const { name: file } = cold.files.get(number)!;
    // An empty item fails its check, so until the read ends it only keeps others from starting.
    cold.prefetched.set(id, PENDING);
    values.reads.set(ticket, prefetch);
    values.prefetchedBytes += length;
    this.awaited.push(prefetch);
    const operation = { kind: 'read', file, offset, length, fresh: false } as const;
    diskRouter.submit('values', cold.group, [{ ticket, operation }]);
  }
}

/** Drops the items that are old, and the oldest others until `length` more bytes fit. */
export function hasRoomFor({ values, now }: PrefetchView, length: number): boolean {
  for (const prefetch of values.prefetched) {
    if (now < prefetch.since + KEPT_MS && values.prefetchedBytes + length <= BYTES_MAX) break;
    values.prefetched.delete(prefetch);
    values.prefetchedBytes -= prefetch.length;
    prefetch.cold.prefetched.delete(prefetch.id);
  }
  return values.prefetchedBytes + length <= BYTES_MAX;
}

/** False: the completion is not that of a prefetch. */
export function takePrefetched({ values }: PrefetchView, { ticket, bytes }: DiskCompletion) {
  const prefetch = values.reads.get(ticket);
  if (prefetch === undefined) return false;
  values.reads.delete(ticket);
  values.prefetched.add(prefetch);
  prefetch.isDone = true;
  prefetch.cold.prefetched.set(prefetch.id, bytes);
  return true;
}
