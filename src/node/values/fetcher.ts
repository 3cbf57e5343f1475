/**
 * Reads the cold values of a request's keys, and of the cells that its words name, before it needs them.
 *
 * It is all a hint, with limits. What it misses, such as the elements that LREM visits or a key that a
 * script did not name, the store reads by itself (core/engine/cold/values.ts).
 */
import { accessOf } from '../../core/access/check.ts';
import { ACCESS } from '../../core/access/rights.ts';
import { type CommandView, readCommand } from '../../core/command.ts';
import type { Arguments } from '../../core/commands/arguments.ts';
import type { Collection } from '../../core/commands/collection.ts';
import { COMMAND, type Command, hasFlag, someKey } from '../../core/commands/row.ts';
import { nameOfType } from '../../core/commands/value-types.ts';
import type { DiskCompletion } from '../../core/disk.ts';
import { CellsAhead } from '../../core/engine/cold/cells-ahead.ts';
import { storedBytesOf } from '../../core/engine/cold/file-format.ts';
import { idOfPlace } from '../../core/engine/cold/values.ts';
import { HAS_FIELD_DEADLINES, TYPED } from '../../core/engine/collections/typed-value.ts';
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

/** A command, and the word of one of its keys. */
interface Use {
  readonly command: Command;
  readonly args: Arguments;
  readonly word: number;
}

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
    someKey(command, args, ({ source, at, bytes }, word) => {
      const use = command.cellsAhead === null ? null : { command, args, word };
      this.#key(database, source, at[word]!, bytes[word]!, use);
      return false;
    });
  }

  #key(database: number, source: Uint8Array, at: number, bytes: number, use: Use | null = null) {
    const table = this.#store.tables.find((each) => each.database === database);
    if (!table?.locate(source, at, at + bytes)) return;
    this.#record(table.address);
    if (use !== null && RECORD.isTyped) this.#cells(use);
    RECORD.bytes = PENDING;
  }

  /** Reads the cells of the collection in RECORD that the command needs. */
  #cells({ command, args, word }: Use): void {
    const { bytes, valueAt } = RECORD;
    const hasTrees = (bytes[valueAt + TYPED.TREES]! & ~HAS_FIELD_DEADLINES) !== 0;
    if (!hasTrees || nameOfType(bytes[valueAt]!) !== command.group) return;
    const { cellsAhead } = this.#node.values;
    const ahead = cellsAhead.get(this.#store) ?? new CellsAhead(this.#store);
    cellsAhead.set(this.#store, ahead);
    const walk = (collection: Collection) => command.cellsAhead!(collection, args, word);
    for (const address of ahead.blobsOf(RECORD, walk)) this.#record(address);
  }

  /** Decodes the record into RECORD, and reads its value if it is a stub. */
  #record(address: number): void {
    const { slab } = this.#store;
    readRecord(slab.bytesAt(address), slab.offsetAt(address), RECORD, HEAD_ONLY);
    if (RECORD.isCold) this.#read(fileOfStub(RECORD), offsetOfStub(RECORD), storedBytesOf(RECORD));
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
