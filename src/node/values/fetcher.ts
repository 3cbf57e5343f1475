/**
 * Reads the cold values of a request's keys, and of the cells that its words name, before it needs them.
 *
 * It is all a hint, with limits. What it misses, such as the elements that LREM visits or a key that a
 * script did not name, the store reads by itself (core/engine/cold/values.ts). It checks what it reads, so that
 * damage shows before a write is logged (admission.ts).
 */

import { equalBytes } from '../../base/bytes.ts';
import { accessOf } from '../../core/access/check.ts';
import { ACCESS } from '../../core/access/rights.ts';
import { type CommandView, operationAt, readCommand } from '../../core/command.ts';
import { type Arguments, latin1 } from '../../core/commands/arguments.ts';
import { passCells } from '../../core/commands/cells/words.ts';
import { type Collection, TYPE } from '../../core/commands/collection.ts';
import { COMMAND, type Command, hasFlag, someKey } from '../../core/commands/row.ts';
import { nameOfType } from '../../core/commands/value-types.ts';
import type { DiskCompletion } from '../../core/disk.ts';
import { CellsAhead } from '../../core/engine/cold/cells-ahead.ts';
import { isLost, noteDamage } from '../../core/engine/cold/damage.ts';
import { checkStored, type Place, storedBytesOf } from '../../core/engine/cold/file-format.ts';
import { hasTrees, needsNoValue } from '../../core/engine/cold/hot-requests.ts';
import { expiresWithoutValue } from '../../core/engine/cold/stubs.ts';
import type { KeyName } from '../../core/engine/cold/value-id.ts';
import { type Damage, holdsValue, idOfPlace } from '../../core/engine/cold/values.ts';
import type { StubAhead } from '../../core/engine/moments/keeper.ts';
import type { StoreState } from '../../core/engine/state.ts';
import {
  fileOfStub,
  HEAD_ONLY,
  newRecordView,
  offsetOfStub,
  readRecord,
} from '../../core/engine/table/record.ts';
import { NEEDS_NO_VALUE } from '../../core/engine/transactions/run.ts';
import { CONDITION, TX } from '../../core/transaction.ts';
import type { TxReader } from '../../core/transaction-reader.ts';
import { isCommandList, isTransaction, PAGES } from '../../core/types.ts';
import { requestHousekeeping } from '../common.ts';
import type { RequestBytes } from '../group-state/batch.ts';
import type { RequestVisitor } from '../requests/summary.ts';
import type { Prefetch } from './state.ts';
import type { PrefetchView } from './view.ts';

/** After this long nothing waits for a read any more, so that the usual timeouts cover a hung disk. */
export const AWAITED_MS = 100;
const KEPT_MS = 500;
export const READS_MAX = 256;
/** The bytes that are being read, and those that wait for their requests. */
const BYTES_MAX = 32 * 1024 * 1024;
/** A turn reads so much at once, and each read counts as at least the second number. */
const READ_NOW_BYTES = { MAX: 16 * 1024 * 1024, EACH: 4096 } as const;
/** A store remembers so many pops that are not applied yet. */
const TAKES_MAX = 4096;
const PENDING = new Uint8Array(0);
const INVALID = new Uint8Array(0);
/** It holds nothing between calls. */
const RECORD = newRecordView();

/** A command, and the word of one of its keys. */
interface Use {
  readonly command: Command;
  readonly args: Arguments;
  readonly word: number;
}

/** Whether a fetcher starts reads, looks only for known damage, or also waits for what was not read ahead. */
type Way = 'read ahead' | 'known' | 'read now';

/** Finds the cold values of the requests that it is shown. While the store has a paused job, it finds no cells. */
export class Fetcher implements RequestVisitor {
  /** The reads that those requests wait for. */
  readonly awaited: Prefetch[] = [];
  /** A limit has kept it from starting a read. */
  lacksRoom = false;
  /** A damaged value that they need, and if possible one that is overdue. */
  damage: Damage | null = null;
  /** For the way 'read now': the index of the entry that the requests are about to join. */
  nextIndex = 0;
  readonly #way: Way;
  readonly #node: PrefetchView;
  readonly #store: StoreState;

  constructor(node: PrefetchView, store: StoreState, way: Way = 'read ahead') {
    this.#way = way;
    this.#node = node;
    this.#store = store;
  }

  request(request: RequestBytes): this {
    const { source, at, bytes } = request;
    const operation = operationAt(source, at);
    const { summary, head } = this.#node.values;
    if (isTransaction(operation) || isCommandList(operation)) summary.visitRequest(request, this);
    else if (readCommand(source, at, at + bytes, head)) this.plain(source, head);
    summary.release();
    return this;
  }

  /** The values that a streamed read will need next. No member can repair one that only its moment has. */
  stubs(stubs: readonly StubAhead[]): this {
    for (const find of stubs) {
      const { record, database } = find();
      readRecord(record.source, record.at, RECORD, HEAD_ONLY);
      if (database !== null) this.#stub(database);
      else if (!isLost(RECORD))
        this.#read({ file: fileOfStub(RECORD), offset: offsetOfStub(RECORD) });
    }
    RECORD.bytes = PENDING;
    return this;
  }

  plain(source: Uint8Array, { operation, database, keyAt, keyBytes }: CommandView): void {
    if (!needsNoValue(operation) && keyBytes > 0) this.#key(database, source, keyAt, keyBytes);
  }

  step({ operation, condition, bytes, keyAt, keyBytes }: TxReader, database: number): void {
    if (NEEDS_NO_VALUE[operation] === 1) return;
    const changesExpiry = operation === TX.EXPIRE || operation === TX.PERSIST;
    const comparesValue = condition === CONDITION.EQUALS || condition === CONDITION.DIFFERS;
    this.#key(database, bytes, keyAt, keyBytes, changesExpiry && !comparesValue ? 'expiry' : null);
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
      this.#key(database, source, at[word]!, bytes[word]!, command.changesExpiry ? 'expiry' : use);
      return false;
    });
  }

  #key(
    database: number,
    source: Uint8Array,
    at: number,
    bytes: number,
    use: Use | 'expiry' | null = null,
  ) {
    const table = this.#store.tables.find((each) => each.database === database);
    if (!table?.locate(source, at, at + bytes)) return;
    const { paused, slab } = this.#store;
    if (use === 'expiry') {
      readRecord(slab.bytesAt(table.address), slab.offsetAt(table.address), RECORD, HEAD_ONLY);
      const { bytes: value, valueAt, valueBytes, isTyped } = RECORD;
      const type = isTyped ? value[valueAt]! : TYPE.STRING;
      RECORD.bytes = PENDING;
      if (expiresWithoutValue(table.level, { type, value, valueAt, valueBytes })) return;
    }
    this.#record(table.address, database);
    const { isTyped } = RECORD;
    const name = isTyped ? { database, key: source.subarray(at, at + bytes) } : null;
    if (name !== null && use !== null && use !== 'expiry' && paused === null)
      this.#cells(use, name);
    if (name !== null && this.#way !== 'read ahead' && slab.cold.damaged.size > 0)
      this.#elementsOf(name);
    RECORD.bytes = PENDING;
  }

  /** A write may meet any element of its collection. */
  #elementsOf({ database, key }: KeyName): void {
    for (const damage of this.#store.slab.cold.damaged.values()) {
      const { owner, isOverdue } = damage;
      const isRefused = isOverdue || this.#way === 'read now';
      if (isRefused && owner?.database === database && equalBytes(owner.key, key))
        this.damage = damage;
    }
  }

  /** Reads the cells of the collection in RECORD that the command needs. */
  #cells({ command, args, word }: Use, owner: KeyName): void {
    const { bytes, valueAt } = RECORD;
    const isBitmap = command.group === 'bitmap';
    const wanted = isBitmap ? 'string' : command.group;
    if (!hasTrees(bytes, valueAt) || nameOfType(bytes[valueAt]!) !== wanted) return;
    const { cellsAhead } = this.#node.values;
    const ahead = cellsAhead.get(this.#store) ?? new CellsAhead(this.#store);
    cellsAhead.set(this.#store, ahead);
    const walk = (collection: Collection): void => {
      command.cellsAhead!(collection, args, word);
      if (this.#way === 'read now' && command.group !== 'hash' && !isBitmap && ahead.cells > 0)
        this.#passTaken(collection, `${owner.database} ${latin1(owner.key)}`, ahead.cells);
    };
    for (const address of ahead.blobsOf(RECORD, walk)) {
      const damage = this.#record(address, PAGES);
      if (damage !== null) damage.owner ??= { ...owner, key: owner.key.slice() };
    }
  }

  /** Pops that are not applied yet will take the cells that this one has seen. So it also passes those that it will get. */
  #passTaken({ cells, type }: Collection, name: string, count: number): void {
    const { values } = this.#node;
    const store = this.#store;
    const takes = (values.takes.get(store) ?? []).filter(({ index }) => index > store.appliedIndex);
    const taken = takes.reduce((sum, it) => sum + (it.name === name ? it.count : 0), 0);
    if (takes.length < TAKES_MAX) takes.push({ index: this.nextIndex, name, count });
    values.takes.set(store, takes);
    const isDown = type.code === TYPE.LIST && cells.rank === cells.count - count;
    const rank = isDown ? cells.count - 1 - taken : cells.rank + 1 - count + taken;
    if (taken > 0) passCells(cells, { rank, count, isDown });
  }

  /** Decodes the record into RECORD, and reads its value if it is a stub. Returns its damage, if that is known by now. */
  #record(address: number, database: number): Damage | null {
    const { slab } = this.#store;
    readRecord(slab.bytesAt(address), slab.offsetAt(address), RECORD, HEAD_ONLY);
    return this.#stub(database);
  }

  #stub(database: number): Damage | null {
    const { slab } = this.#store;
    if (!RECORD.isCold || isLost(RECORD)) return null;
    const place = { file: fileOfStub(RECORD), offset: offsetOfStub(RECORD) };
    const id = idOfPlace(place.file, place.offset);
    const early = slab.cold.prefetched.get(id);
    const isUnread = this.#way === 'read now' && (early === undefined || early === PENDING);
    if (early === INVALID || slab.cold.damaged.has(id) || (isUnread && !this.#readNow(place)))
      return this.#noteDamage(database);
    if (this.#way === 'read ahead') this.#read(place);
    return null;
  }

  #noteDamage(database: number): Damage {
    const damage = noteDamage(this.#store, RECORD, database);
    if (this.damage?.isOverdue !== true) this.damage = damage;
    if (damage.isOverdue) return damage;
    this.#node.values.isUrgent = true;
    requestHousekeeping(this.#node);
    return damage;
  }

  /** False: the value of the stub in RECORD is damaged. Otherwise it is kept for its entry. */
  #readNow(place: Place): boolean {
    const { values, now } = this.#node;
    const { cold } = this.#store.slab;
    if (values.readNow.at !== now) Object.assign(values.readNow, { at: now, bytes: 0 });
    if (values.readNow.bytes >= READ_NOW_BYTES.MAX) return true;
    const [{ name }, item] = [cold.files.get(place.file)!, new Uint8Array(storedBytesOf(RECORD))];
    const isRight = () => cold.readNow!(name, place.offset, item) && holdsValue(item, RECORD);
    values.readNow.bytes += Math.max(item.length, READ_NOW_BYTES.EACH);
    if (!isRight() && !isRight()) return false;
    cold.blockingReads++;
    const prefetch = this.#newPrefetch(place);
    if (cold.prefetched.has(prefetch.id) || !hasRoomFor(this.#node, item.length)) return true;
    cold.prefetched.set(prefetch.id, item);
    values.prefetched.add(prefetch);
    values.prefetchedBytes += item.length;
    return true;
  }

  /** For the stub in RECORD. */
  #newPrefetch(place: Place): Prefetch {
    const { cold } = this.#store.slab;
    const [id, length] = [idOfPlace(place.file, place.offset), storedBytesOf(RECORD)];
    const since = this.#node.now;
    return { cold, id, place, length, since, isDone: false, isInvalid: false, entryIndex: 0 };
  }

  #read(place: Place): void {
    const { values, diskRouter } = this.#node;
    const prefetch = this.#newPrefetch(place);
    const { cold, id, length } = prefetch;
    const known = cold.prefetched.get(id);
    if (known === PENDING)
      this.awaited.push(values.reads.values().find((it) => it.id === id && it.cold === cold)!);
    if (known !== undefined) return;
    this.lacksRoom ||= values.reads.size >= READS_MAX || !hasRoomFor(this.#node, length);
    if (this.lacksRoom) return;
    const ticket = values.nextTicket++;
    const { name: file } = cold.files.get(place.file)!;
    // An empty item fails its check, so until the read ends it only keeps others from starting.
    cold.prefetched.set(id, PENDING);
    values.reads.set(ticket, prefetch);
    values.prefetchedBytes += length;
    this.awaited.push(prefetch);
    const operation = { kind: 'read', file, offset: place.offset, length, fresh: false } as const;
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
  prefetch.isInvalid = checkStored(bytes, 0, prefetch.place, RECORD) <= 0;
  RECORD.bytes = PENDING;
  prefetch.cold.prefetched.set(prefetch.id, prefetch.isInvalid ? INVALID : bytes);
  return true;
}
