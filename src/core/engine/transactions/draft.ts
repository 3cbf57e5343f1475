/**
 * The keys as a running transaction sees them: the table, with the transaction's changes on top.
 *
 * 1. Commands change only the draft. So the exact size of the data and of the result is known
 *    before the table changes, and a transaction that does not fit needs no undo.
 * 2. A key's value is a range of other bytes: of the entry, of a record, or of a new array. A large
 *    one may have edits on top (draft-values.ts).
 * 3. Key objects are reused, so that a small transaction allocates none. A large one packs its small
 *    arrays (packed-bytes.ts).
 * 4. The pages of collections are the exception. They change in place, and `end` restores them
 *    unless they were committed (collections/page-table.ts).
 */

import { assert } from '../../../base/assert.ts';
import { KeyIndex, NO_ROW, ROWS_KEPT } from '../../../base/key-index.ts';
import { ZERO_DOUBLE } from '../../../base/units.ts';
import { type Budget, WORK } from '../../budget/budget.ts';
import { TYPE } from '../../commands/collection.ts';
import { TX_WORK_BYTES_MAX } from '../../transaction.ts';
import {
  CATALOG,
  DATABASES,
  KEY_OVERHEAD_BYTES,
  type Settings,
  STAGED_MARK,
  STORED_KEY_BYTES_MAX,
  TABLES,
  VALUE_BYTES_MAX,
} from '../../types.ts';
import { BorrowedValues, type Lender } from '../cold/borrowed.ts';
import { expiresWithoutValue } from '../cold/stubs.ts';
import { DraftCollections } from '../collections/draft-collections.ts';
import { dropDatabase } from '../collections/garbage.ts';
import type { OpenCollection } from '../collections/open-collection.ts';
import {
  endOfHash,
  HAS_FIELD_DEADLINES,
  ownDeadlineOf,
  TYPED,
} from '../collections/typed-value.ts';
import { tableOf } from '../databases.ts';
import type { Notifier } from '../notifier.ts';
import { workBytesMaxOf } from '../quota/request-memory.ts';
import { removalId } from '../removals.ts';
import type { StoreState } from '../state.ts';
import {
  HEAD_ONLY,
  isLarge,
  isLease,
  NO_DEADLINE,
  newRecordView,
  readRecord,
} from '../table/record.ts';
import { logicalBytesOf, type Table } from '../table/table.ts';
import type { ChangeBuckets } from './change-buckets.ts';
import { DraftKey, isNamed, makeMissing } from './draft-key.ts';
import { PackedBytes } from './packed-bytes.ts';
import { PHASE } from './progress.ts';

const NONE = new Uint8Array(0);
/** The work of visiting one key object. */
const VISIT_WORK = 8 * WORK.STEP;

export class Draft {
  /** The database that steps act on. */
  database = 0;
  logTime = ZERO_DOUBLE;
  /** Log time minus the clocks' time. */
  clockOffset = 0;
  /** The revision that the transaction gets if it changes anything. */
  revision = 0;
  isChanged = false;
  /** A changed key has had a name or a value that no record can hold (long-keys.ts). */
  mayBeOversized = false;
  /** One bit for each database whose stored keys are gone. */
  flushed = 0;
  /** What the commit adds to the group's logical bytes. */
  addedBytes = 0;
  /** The part of it that belongs to loaded scripts, which have their own rule. */
  scriptBytes = 0;
  /** The request drains a queue, so it may add a little to a full quota or disk. */
  hasMargin = false;
  /** The request has the flag AFTER_POP. */
  isAfterPop = false;
  /** What a request with the flag RECORDS_JOB, or a piece of a removal, may add in spite of the quota. Otherwise it is 0. */
  recordBytesMax = 0;
  /** The request brings data that another cluster has accepted, so a standby's limit holds (../quota/margins.ts). */
  copiesCluster = false;
  /** The part of `addedBytes` that is derived data. */
  derivedBytes = 0;
  /** The earliest deadline of the stored keys that were found or counted. */
  earliestDeadline = NO_DEADLINE;
  /** See TX_WORK_BYTES_MAX. */
  workBytes = 0;
  /** The limit on `workBytes`. Below the highest `request-memory`, each further key of a large request lowers it. */
  workBytesMax = TX_WORK_BYTES_MAX;
  hits = 0;
  misses = 0;
  /** The running command has the trait `isUse`. */
  isUsing = false;
  /** Those that the commit puts into force. */
  settings: Settings | null = null;
  /** The keys that were found in a table, and have not expired. Each counts once. */
  foundKeys = 0;
  /** The first `changedCount` are the changed keys, in the order of their first change. */
  readonly changed: DraftKey[] = [];
  changedCount = 0;
  /** A script of level 5 or later runs. Its fuel bounds its listings, so they count no `workBytes`. */
  isInLongScript = false;
  /** Its listings make and use it. */
  changeBuckets: ChangeBuckets | null = null;
  /** How many changed keys the commit has prepared, and how many it has stored. */
  preparedCount = 0;
  committedCount = 0;
  /** The records that the commit took from renamed keys, by origin. 0: it is stored again. */
  readonly taken = new Map<DraftKey, number>();
  /** The ids (removals.ts) of the keys that it has changed and then flushed. Null: there are none. */
  flushedChanges: number[] | null = null;
  /** Null: the request has used too few keys for packing to pay. */
  packed: PackedBytes | null = null;
  notifier: Notifier | null = null;
  /** The key that `hold` has kept. Null: the draft has ended, or the running request has taken it over. */
  held: DraftKey | null = null;
  #state: StoreState | null = null;
  #collections: DraftCollections | null = null;
  /** By row of the index. Those beyond its count are spare. */
  readonly #keys: DraftKey[] = [];
  readonly #index = new KeyIndex();
  /** One bit for each database that may have a key in `#keys`, and that has one in `changed`. */
  #usedDatabases = 0;
  #changedDatabases = 0;
  /** By database: keys created minus keys removed. */
  readonly #addedKeys = new Int32Array(TABLES);
  /** By database: the unexpired keys in its table, if it has its bit in `#counted`. */
  readonly #tableKeys = new Uint32Array(TABLES);
  #counted = 0;
  readonly #record = newRecordView();
  borrowed: Lender = new BorrowedValues();

  readonly budget: Budget;

  constructor(budget: Budget) {
    this.budget = budget;
  }

  get store(): StoreState {
    return this.#state!;
  }

  get table(): Table {
    return tableOf(this.#state!, this.database);
  }

  get collections(): DraftCollections {
    this.#collections ??= new DraftCollections(this.#state!, this);
    return this.#collections;
  }

  /** The time that a time to live counts from. */
  get now(): number {
    return this.#state!.scratch.transaction.now;
  }

  /** How many keys it has looked up. */
  get keyCount(): number {
    return this.#index.count;
  }

  /** A long command must pause now, or stop for good. */
  get isDue(): boolean {
    return this.budget.isSpent || this.workBytes > this.workBytesMax;
  }

  /** Starts in the store's selected database, at the log time of its context. */
  begin(state: StoreState): void {
    assert(this.held === null, 'internal', 'a key is still held');
    this.#state = state;
    this.notifier = state.notifier;
    this.database = state.table.database;
    this.logTime = state.scratch.transaction.logTime;
    this.clockOffset = state.clockOffset;
    this.revision = state.revision + 1;
    this.isChanged = false;
    this.mayBeOversized = false;
    this.flushed = 0;
    this.addedBytes = 0;
    this.scriptBytes = 0;
    this.hasMargin = false;
    this.isAfterPop = false;
    this.recordBytesMax = 0;
    this.copiesCluster = false;
    this.derivedBytes = 0;
    this.earliestDeadline = NO_DEADLINE;
    this.workBytes = 0;
    this.workBytesMax = state.workBytesMax;
    this.hits = 0;
    this.misses = 0;
    this.foundKeys = 0;
    this.preparedCount = 0;
    this.committedCount = 0;
    this.#usedDatabases = 0;
    this.#changedDatabases = 0;
    this.#counted = 0;
  }

  /**
   * In place of `end`, after a request that is committed or has changed nothing: keeps its only key and
   * that key's collection for the next request. False: the draft has anything else.
   */
  hold(): boolean {
    if (this.#index.count !== 1) return false;
    const key = this.#keys[0]!;
    if (!key.exists || !key.isInSlab || key.isCold || key.type === TYPE.LEASE) return false;
    if (key.type !== TYPE.STRING && this.#collections?.hold(key) !== true) return false;
    key.isCarried = true;
    key.isChanged = false;
    key.storedBytes = key.logicalBytes;
    this.changedCount = 0;
    this.held = key;
    return true;
  }

  /** Drops all references, so that the draft keeps no entry, region or table alive. */
  end(): void {
    if (this.#keys.length > ROWS_KEPT) {
      this.#keys.length = 0;
      this.changed.length = 0;
      this.#addedKeys.fill(0);
    }
    for (let row = Math.min(this.#index.count, this.#keys.length) - 1; row >= 0; row--) {
      const key = this.#keys[row]!;
      this.#addedKeys[key.database] = 0;
      key.key = NONE;
      key.value = NONE;
      key.edits = null;
      key.origin = null;
      key.collection = null;
      key.isCarried = false;
    }
    if (this.borrowed.bytes > 0) this.borrowed.clear();
    this.#collections?.end();
    this.notifier?.endRequest();
    this.#state?.pages.rollBack();
    if (this.taken.size > 0) this.#freeTaken();
    this.#index.clear();
    this.changedCount = 0;
    this.changeBuckets = null;
    this.flushedChanges = null;
    this.packed = null;
    this.settings = null;
    this.#state?.hooks.derived?.endDraft(this);
    this.held = null;
    this.#state = null;
    this.#record.bytes = NONE;
  }

  /** In place of `end`, for a second draft that has only read one key. A request may be running. */
  endLookup(): void {
    const key = this.#keys[0]!;
    key.value = NONE;
    key.origin = null;
    key.collection = null;
    if (this.borrowed.bytes > 0) this.borrowed.clear();
    this.#collections?.release();
    this.#index.clear();
    this.#record.bytes = NONE;
  }

  isFlushed(database: number): boolean {
    return (this.flushed & (1 << database)) !== 0;
  }

  /** The key in `bytes`, which must not change until `end`. With HEAD_ONLY, its value may be unread. */
  find(bytes: Uint8Array, keyAt: number, keyBytes: number, database: number, isHeadOnly = false) {
    const first = this.#keys[0];
    const isHeld = first?.isCarried === true && first.key === bytes && first.keyAt === keyAt;
    if (isHeld && first.keyBytes === keyBytes && first.database === database) {
      return this.#takeOver(first);
    }
    const table = tableOf(this.#state!, database);
    const isStored = table.locate(bytes, keyAt, keyAt + keyBytes) && !this.isFlushed(database);
    for (let row = this.#index.first(table.hashLow); row !== NO_ROW; row = this.#index.next(row)) {
      const key = this.#keys[row]!;
      const isCandidate = key.keyBytes === keyBytes && key.database === database;
      if (!isCandidate || !isNamed(key, bytes, keyAt)) continue;
      if (key.isUnread && !isHeadOnly) this.borrowed.add(table.slab, key);
      return key.isCarried ? this.#takeOver(key) : key;
    }
    const key = this.#newKey(table, bytes, keyAt, keyBytes);
    if (isStored) this.#load(table, key);
    if (key.isUnread && !isHeadOnly) this.borrowed.add(table.slab, key);
    return key;
  }

  /** Call it after each command that runs from its words. */
  endCommand(): void {
    this.#collections?.endCommand();
    this.notifier?.endCommand();
    if (this.borrowed.bytes > 0) this.trimBorrowed();
  }

  trimBorrowed(): void {
    this.borrowed.trim(this.store.slab, this.store.settings!.named.requestMemoryBytes);
  }

  countLookup(key: DraftKey): void {
    if (key.exists) this.hits++;
    else this.misses++;
    if (this.isUsing) this.#state!.hooks.uses?.found(this.#state!, key);
  }

  /** Sets the value to bytes [at, at + count) of `bytes`, which must not change afterwards. */
  setValue(key: DraftKey, bytes: Uint8Array, at: number, count: number): void {
    this.#discard(key);
    if (!key.exists) key.deadline = NO_DEADLINE;
    key.value = bytes;
    key.valueAt = at;
    key.valueBytes = count;
    key.edits = null;
    key.isInSlab = false;
    key.origin = null;
    this.packed?.packValue(key);
    this.#noteChange(key, true);
  }

  /** Notes a change by `key.edits`. */
  setLength(key: DraftKey, valueBytes: number): void {
    key.valueBytes = valueBytes;
    this.#noteChange(key, true);
  }

  /** Notes a change of the key's collection. */
  noteCells(key: DraftKey, collection: OpenCollection): void {
    if (!key.exists) key.deadline = NO_DEADLINE;
    key.type = collection.type.code;
    key.edits = null;
    key.origin = null;
    this.#noteChange(key, true);
  }

  /** Gives the key a collection that has no other. */
  setCollection(key: DraftKey, collection: OpenCollection, deadline: number): void {
    this.#discard(key);
    collection.attach(key);
    key.collection = collection;
    key.isInSlab = false;
    collection.touch();
    key.deadline = deadline;
  }

  /** The key must exist. */
  setDeadline(key: DraftKey, deadline: number): void {
    const isSameValue = !key.isChanged || key.hasOnlyNewDeadline;
    if (key.isUnread && !expiresWithoutValue(this.table.level, key))
      this.borrowed.add(this.store.slab, key);
    key.deadline = deadline;
    this.#noteChange(key, true);
    key.hasOnlyNewDeadline = isSameValue;
  }

  /** The source is a string. */
  copy(source: DraftKey, target: DraftKey): void {
    const { edits, valueBytes } = source;
    if (edits === null) this.#share(source, target);
    else this.setValue(target, edits.read(0, valueBytes), 0, valueBytes);
    target.deadline = source.deadline;
  }

  rename(source: DraftKey, target: DraftKey): void {
    if (source.type === TYPE.STRING) {
      this.#share(source, target);
      target.edits = source.edits;
      target.origin = source.origin;
      target.deadline = source.deadline;
    } else {
      if (source.type === TYPE.LEASE) this.collections.endLease(source);
      this.setCollection(target, this.collections.of(source), source.deadline);
      source.collection = null;
      source.type = TYPE.STRING;
    }
    this.remove(source);
  }

  remove(key: DraftKey): void {
    this.#discard(key);
    this.#noteChange(key, false);
    const { hooks, scratch } = this.#state!;
    // Derived data has followed the draft before its commit began.
    if (scratch.transaction.progress.phase === PHASE.COMMIT)
      hooks.derived?.noteRemoved(key.database, key);
  }

  /** Empties the database, unless the transaction has found it empty and changed nothing. */
  flush(database: number): void {
    const table = tableOf(this.#state!, database);
    if (this.isChanged || table.keys > 0) this.#flush(1 << database);
    if (database === 0) this.#state!.hooks.derived?.flush(this);
  }

  flushAll(): void {
    // Tables that only this replica has are empty, so they must not count as work or as changes.
    let databases = this.#changedDatabases;
    for (const { database, keys } of this.#state!.tables) if (keys > 0) databases |= 1 << database;
    databases &= (1 << DATABASES) - 1;
    if (databases !== 0) this.#flush(databases);
    this.#state!.hooks.derived?.flush(this);
  }

  /** False: `count` needs `noteTableKeys` first. */
  get isCounted(): boolean {
    return ((this.#counted | this.flushed) & (1 << this.database)) !== 0;
  }

  /** Takes the number of unexpired keys in the current database's table. */
  noteTableKeys(keys: number): void {
    this.#counted |= 1 << this.database;
    this.#tableKeys[this.database] = keys;
    this.noteDeadline(this.table.earliestDeadline());
  }

  /** The number of keys that exist in the current database. */
  count(): number {
    const { database } = this;
    const stored = this.isFlushed(database) ? 0 : this.#tableKeys[database]!;
    return stored + this.#addedKeys[database]!;
  }

  noteDeadline(deadline: number): void {
    if (deadline < this.earliestDeadline) this.earliestDeadline = deadline;
  }

  #discard(key: DraftKey): void {
    key.isUnread = false;
    if (key.type !== TYPE.STRING || key.collection !== null) this.collections.discard(key);
  }

  #share(source: DraftKey, target: DraftKey): void {
    this.setValue(target, source.value, source.valueAt, source.valueBytes);
    target.isInSlab = source.isInSlab;
  }

  /** Only a commit that was abandoned leaves records here. */
  #freeTaken(): void {
    for (const address of this.taken.values()) if (address !== 0) this.#state!.slab.free(address);
    this.taken.clear();
  }

  #noteChange(key: DraftKey, exists: boolean): void {
    this.notifier?.noteChange(key);
    const isString = key.type === TYPE.STRING;
    const valueBytes = isString ? key.valueBytes : this.collections.bytesOf(key);
    const logicalBytes = exists ? key.keyBytes + valueBytes + KEY_OVERHEAD_BYTES : 0;
    // A full quota must not keep an operator from changing users.
    if (key.database !== CATALOG || key.key[key.keyAt] === STAGED_MARK)
      this.addedBytes += logicalBytes - key.logicalBytes;
    this.#addedKeys[key.database]! += Number(exists) - Number(key.exists);
    if (exists && isString) this.workBytes += valueBytes;
    if (key.keyBytes > STORED_KEY_BYTES_MAX || (isString && valueBytes > VALUE_BYTES_MAX)) {
      this.mayBeOversized = true;
    }
    if (!key.isChanged) this.changed[this.changedCount++] = key;
    this.#changedDatabases |= 1 << key.database;
    this.isChanged = true;
    key.isChanged = true;
    key.hasOnlyNewDeadline = false;
    key.wasTouched = true;
    key.exists = exists;
    key.logicalBytes = logicalBytes;
    key.revision = exists ? this.revision : 0;
  }

  /** Counts a held key as `#newKey` and `#load` would. */
  #takeOver(key: DraftKey): DraftKey {
    key.isCarried = false;
    this.#usedDatabases |= 1 << key.database;
    this.foundKeys++;
    if (key.deadline < this.earliestDeadline) this.earliestDeadline = key.deadline;
    return key;
  }

  /** A missing key with the hash that the table located last. */
  #newKey(table: Table, bytes: Uint8Array, keyAt: number, keyBytes: number): DraftKey {
    const row = this.#index.count;
    if (row === this.#keys.length) this.#keys.push(new DraftKey());
    const key = this.#keys[row]!;
    key.database = table.database;
    key.key = bytes;
    key.keyAt = keyAt;
    key.keyBytes = keyBytes;
    if (row === ROWS_KEPT) this.packed ??= new PackedBytes();
    if (row >= ROWS_KEPT)
      this.workBytesMax = workBytesMaxOf(this.#state!.settings!, row - ROWS_KEPT);
    this.packed?.packName(key);
    key.hashHigh = table.hashHigh;
    key.hashLow = table.hashLow;
    key.wasTouched = false;
    key.isObserved = false;
    makeMissing(key);
    this.#index.add(key.hashLow);
    this.#usedDatabases |= 1 << key.database;
    return key;
  }

  /** Fills `key` from the record that the table located last. */
  #load({ slab, address, leaseClock, level }: Table, key: DraftKey): void {
    const record = this.#record;
    readRecord(slab.bytesAt(address), slab.offsetAt(address), record, HEAD_ONLY);
    key.logicalBytes = logicalBytesOf(record, level);
    key.storedBytes = key.logicalBytes;
    // No call takes or returns the deadline of an ordinary key, because V8 would box it.
    key.deadline = record.deadline;
    key.storedDeadline = record.deadline;
    key.address = address;
    if (isLease(record)) key.deadline = leaseClock.deadlineOf(record);
    key.wasExpired = this.logTime > key.deadline;
    const { bytes, valueAt } = record;
    const hasFieldDeadlines =
      record.isTyped && bytes[valueAt + TYPED.TREES]! >= HAS_FIELD_DEADLINES;
    if (hasFieldDeadlines) key.wasExpired = this.logTime > endOfHash(bytes, valueAt);
    if (key.wasExpired) return;
    this.foundKeys++;
    if (key.deadline < this.earliestDeadline) this.earliestDeadline = key.deadline;
    if (hasFieldDeadlines) key.deadline = ownDeadlineOf(bytes, valueAt);
    key.exists = true;
    key.wasTouched = true;
    key.value = record.bytes;
    key.valueAt = record.valueAt;
    key.valueBytes = record.valueBytes;
    key.isInSlab = true;
    key.isCold = record.isCold;
    key.isUnread = record.isCold;
    if (record.isTyped) key.type = record.bytes[record.valueAt]!;
    if (isLarge(record.valueBytes)) key.origin = key;
    key.revision = record.revision;
  }

  /** `databases` has one bit for each. */
  #flush(databases: number): void {
    let keptKeys = this.#index.count;
    const forgotten = this.#forgetKeys(databases);
    for (const { database, logicalBytes } of this.#state!.tables) {
      if ((databases & (1 << database)) === 0) continue;
      if (database < DATABASES) dropDatabase(this.#state!.pages, database);
      if (!this.isFlushed(database)) this.addedBytes -= logicalBytes;
      keptKeys -= forgotten[database]!;
      this.workBytes += KEY_OVERHEAD_BYTES * keptKeys;
      this.#addedKeys[database] = 0;
    }
    this.isChanged = true;
    this.flushed |= databases;
  }

  /** Takes the keys of flushed databases out of the draft. Returns their numbers by database. */
  #forgetKeys(databases: number): Int32Array {
    const forgotten = new Int32Array(TABLES);
    if ((databases & this.#usedDatabases) === 0) return forgotten;
    const keys = this.#keys;
    let kept = 0;
    this.changeBuckets = null;
    this.budget.spent += VISIT_WORK * (this.#index.count + this.changedCount);
    this.#index.filter((row) => {
      const key = keys[row]!;
      if ((databases & (1 << key.database)) !== 0) {
        this.addedBytes -= key.logicalBytes - key.storedBytes;
        if (key.isChanged) {
          this.flushedChanges ??= [];
          this.flushedChanges.push(removalId(key.database, key.hashHigh));
        }
        makeMissing(key);
        if (!key.isObserved) {
          forgotten[key.database]!++;
          return false;
        }
      }
      keys[kept++] = key;
      return true;
    });
    keys.length = kept;
    this.#changedDatabases &= ~databases;
    const count = this.#changedDatabases === 0 ? 0 : this.changedCount;
    this.changedCount = 0;
    for (let row = 0; row < count; row++) {
      const key = this.changed[row]!;
      if (key.isChanged) this.changed[this.changedCount++] = key;
    }
    this.changed.length = this.changedCount;
    return forgotten;
  }
}
