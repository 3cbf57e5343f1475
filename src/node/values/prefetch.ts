/**
 * Reads the cold values of named keys before their requests run, so that the store need not wait.
 *
 * 1. A client's request waits for its values before it is routed, and other clients go on. It waits only
 *    while it is its connection's last, so the order of a pipeline stays as it is.
 * 2. The entries in a replica's log are read ahead while they wait for their commit. They never wait
 *    for that themselves.
 * 3. It is all a hint, with limits. What it misses, such as an element of a list or a key that a script
 *    did not name, the store reads by itself (core/engine/cold/values.ts).
 */
import { logIndex } from '../../base/units.ts';
import { type CommandView, readCommand } from '../../core/command.ts';
import type { Arguments } from '../../core/commands/arguments.ts';
import { type Command, SHALLOW, someKey } from '../../core/commands/row.ts';
import type { DiskCompletion } from '../../core/disk.ts';
import { storedBytesOf } from '../../core/engine/cold/file-format.ts';
import { idOfPlace } from '../../core/engine/cold/values.ts';
import type { StoreState } from '../../core/engine/state.ts';
import {
  fileOfStub,
  HEAD_ONLY,
  newRecordView,
  offsetOfStub,
  readRecord,
} from '../../core/engine/table/record.ts';
import { NEEDS_NO_VALUE } from '../../core/engine/transactions/run.ts';
import { ENTRY_KIND, entryKind } from '../../core/entry.ts';
import { entryAt, lastIndex } from '../../core/raft/log.ts';
import type { TxReader } from '../../core/transaction-reader.ts';
import { isCommandList, isRead, isTransaction, OPERATION } from '../../core/types.ts';
import type { Connection } from '../clients/connection.ts';
import { isLeading } from '../group.ts';
import type { RoutedRequest } from '../requests/batch.ts';
import type { RequestVisitor } from '../requests/summary.ts';
import type { Route } from '../route.ts';
import type { HeldRequest, Prefetch } from './state.ts';
import type { PrefetchView } from './view.ts';

const READS_MAX = 256;
/** The bytes that are being read, and those that wait for their requests. */
const BYTES_MAX = 32 * 1024 * 1024;
const KEPT_MS = 500;
/** After this long a request goes on without its values, so that its usual timeout covers a hung disk. */
const HELD_MS = 100;
/** One turn looks at so many bytes of entries, and then at no further entry. */
const ENTRY_BYTES_MAX = 256 * 1024;
const PENDING = new Uint8Array(0);

/** Starts the reads for the keys that it is shown. */
class Fetcher implements RequestVisitor {
  /** The reads that those keys wait for. */
  readonly awaited: Prefetch[] = [];
  readonly #node: PrefetchView;
  readonly #store: StoreState;
  readonly #record = newRecordView();

  constructor(node: PrefetchView, store: StoreState) {
    this.#node = node;
    this.#store = store;
  }

  plain(source: Uint8Array, { operation, database, keyAt, keyBytes }: CommandView): void {
    const needsNone = operation === OPERATION.PUT || operation === OPERATION.DELETE;
    if (!needsNone && keyBytes > 0) this.#fetch(database, source, keyAt, keyBytes);
  }

  step({ operation, bytes, keyAt, keyBytes }: TxReader, database: number): void {
    if (NEEDS_NO_VALUE[operation] === 0) this.#fetch(database, bytes, keyAt, keyBytes);
  }

  words(command: Command, args: Arguments, database: number): void {
    const { flags, run, replaces } = command;
    if (run === null && ((flags & SHALLOW) !== 0 || replaces !== null)) return;
    someKey(command, args, ({ source, at, bytes }, word) => {
      this.#fetch(database, source, at[word]!, bytes[word]!);
      return false;
    });
  }

  #fetch(database: number, source: Uint8Array, at: number, bytes: number): void {
    const { values, diskRouter, now } = this.#node;
    const { slab, tables } = this.#store;
    const table = tables.find((each) => each.database === database);
    if (!table?.coldBytes || !table.locate(source, at, at + bytes)) return;
    const record = this.#record;
    readRecord(slab.bytesAt(table.address), slab.offsetAt(table.address), record, HEAD_ONLY);
    if (!record.isCold) return;
    const { cold } = slab;
    const [number, offset] = [fileOfStub(record), offsetOfStub(record)];
    const [id, length] = [idOfPlace(number, offset), storedBytesOf(record)];
    if (cold.prefetched.has(id)) return;
    if (values.reads.size >= READS_MAX || !hasRoomFor(this.#node, length)) return;
    const prefetch = { cold, id, length, isDone: false, until: now + KEPT_MS };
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
function hasRoomFor({ values, now }: PrefetchView, length: number): boolean {
  for (const prefetch of values.prefetched) {
    if (now < prefetch.until && values.prefetchedBytes + length <= BYTES_MAX) break;
    values.prefetched.delete(prefetch);
    values.prefetchedBytes -= prefetch.length;
    prefetch.cold.prefetched.delete(prefetch.id);
  }
  return values.prefetchedBytes + length <= BYTES_MAX;
}

/** False: the completion is not that of a prefetch. */
export function takePrefetched(
  { values }: PrefetchView,
  { ticket, bytes }: DiskCompletion,
): boolean {
  const prefetch = values.reads.get(ticket);
  if (prefetch === undefined) return false;
  values.reads.delete(ticket);
  values.prefetched.add(prefetch);
  prefetch.isDone = true;
  prefetch.cold.prefetched.set(prefetch.id, bytes);
  return true;
}

/** Rule 1. Returns whether the request waits. */
export function holdForValues(
  node: PrefetchView,
  route: Route,
  connection: Connection,
  request: RoutedRequest,
): boolean {
  const { replica: group } = route;
  if (group === null || group.store.slab.cold.stubs === 0 || group.store.paused !== null)
    return false;
  const runsHere = isLeading(group) || (isRead(request.operation) && group.rebuild === null);
  if (!runsHere || connection.slots.pending > 1) return false;
  const fetcher = new Fetcher(node, group.store);
  const { source, at, bytes, operation } = request;
  const { summary, head } = node.values;
  if (isTransaction(operation) || isCommandList(operation)) summary.visitRequest(request, fetcher);
  else if (readCommand(source, at, at + bytes, head)) fetcher.plain(source, head);
  summary.release();
  if (fetcher.awaited.length === 0) return false;
  const copy = { ...request, source: Uint8Array.from(source.subarray(at, at + bytes)), at: 0 };
  const held = { route, request: copy, awaited: fetcher.awaited, until: node.now + HELD_MS };
  node.values.held.set(connection, held);
  return true;
}

/** Removes and returns the requests that need wait no longer. */
export function takeReady({ values, now }: PrefetchView): HeldRequest[] {
  const ready: HeldRequest[] = [];
  for (const [connection, held] of values.held) {
    if (now < held.until && held.awaited.some(({ isDone }) => !isDone)) continue;
    values.held.delete(connection);
    ready.push(held);
  }
  return ready;
}

/** Rule 2. Call it after the turn has applied what it could. */
export function prefetchEntries(node: PrefetchView): void {
  hasRoomFor(node, 0);
  for (const group of node.awake) {
    const { store, raft } = group;
    if (store.slab.cold.stubs === 0 || store.paused !== null || group.rebuild !== null) continue;
    const last = lastIndex(raft.log);
    const { appliedIndex } = store;
    let index = Math.max(
      Math.min(group.prefetchedIndex, last),
      appliedIndex,
      raft.log.unloadedIndex,
    );
    for (let bytes = 0; index < last && bytes < ENTRY_BYTES_MAX; ) {
      const entry = entryAt(raft.log, logIndex(++index));
      bytes += entry.length;
      if (entryKind(entry) === ENTRY_KIND.COMMANDS)
        node.values.summary.visit(entry, new Fetcher(node, store));
    }
    group.prefetchedIndex = index;
  }
  node.values.summary.release();
}
