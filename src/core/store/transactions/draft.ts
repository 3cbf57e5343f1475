/**
 * The keys as a running transaction sees them: the table, with the transaction's changes on top.
 *
 * 1. Commands change only the draft. So the exact size of the data and of the result is known
 *    before the table changes, and a transaction that does not fit needs no undo.
 * 2. A key's value is a range of other bytes: of the entry, of a record, or of a new array. Nothing
 *    is copied until the commit.
 * 3. Key objects are reused, so that a small transaction allocates none.
 */
import { KEY_OVERHEAD_BYTES } from '../../types.ts';
import { hasPassed, NO_DEADLINE, newRecordView, readRecord } from '../record.ts';
import type { Table } from '../table.ts';

const NONE = new Uint8Array(0);
/** More key objects and buckets than this are freed after their transaction. */
const KEYS_KEPT = 1024;

export class DraftKey {
  /** The key is in the transaction's payload. */
  keyAt = 0;
  keyBytes = 0;
  hashHigh = 0;
  hashLow = 0;
  /** False for a key that has expired. The next five fields mean nothing then. */
  exists = false;
  value: Uint8Array = NONE;
  valueAt = 0;
  valueBytes = 0;
  deadline = NO_DEADLINE;
  /** `value` is a region of the slab, which the commit may overwrite. */
  isInSlab = false;
  /** 0 if the key does not exist. */
  revision = 0;
  /** What the key counts towards the quota. An expired key counts until it is removed. */
  logicalBytes = 0;
  isChanged = false;
  nextInBucket: DraftKey | null = null;
}

export class Draft {
  payload: Uint8Array = NONE;
  logTime = 0;
  /** The revision that the transaction gets if it changes anything. */
  revision = 0;
  isChanged = false;
  /** The table's keys are gone. */
  isFlushed = false;
  /** The group's logical bytes after the commit. */
  logicalBytes = 0;
  /** The earliest deadline of the stored keys that were found or counted. */
  earliestDeadline = NO_DEADLINE;
  /** See TX_WORK_BYTES_MAX. */
  workBytes = 0;
  /** The first `changedCount` are the changed keys, in the order of their first change. */
  readonly changed: DraftKey[] = [];
  changedCount = 0;
  #table: Table | null = null;
  readonly #keys: DraftKey[] = [];
  #count = 0;
  #buckets = newBuckets(KEYS_KEPT);
  /** Keys created minus keys removed. */
  #addedKeys = 0;
  /** The table's keys that have not expired; -1 until they are counted. */
  #tableKeys = -1;
  readonly #record = newRecordView();

  get table(): Table {
    return this.#table!;
  }

  /** `payload` holds every key that will be passed to `find`. */
  begin(table: Table, payload: Uint8Array, logTime: number, revision: number): void {
    this.#table = table;
    this.payload = payload;
    this.logTime = logTime;
    this.revision = revision;
    this.isChanged = false;
    this.isFlushed = false;
    this.logicalBytes = table.logicalBytes;
    this.earliestDeadline = NO_DEADLINE;
    this.workBytes = 0;
    this.#tableKeys = -1;
  }

  /** Drops all references, so that the draft keeps no entry, region or table alive. */
  end(): void {
    this.#forgetKeys();
    this.#table = null;
    this.payload = NONE;
    this.#record.bytes = NONE;
    if (this.#keys.length <= KEYS_KEPT) return;
    this.#keys.length = KEYS_KEPT;
    this.changed.length = 0;
    this.#buckets = newBuckets(KEYS_KEPT);
  }

  find(keyAt: number, keyBytes: number): DraftKey {
    const { table, payload } = this;
    const isStored = table.locate(payload, keyAt, keyAt + keyBytes) && !this.isFlushed;
    let key = this.#buckets[this.#bucketOf(table.hashLow)] ?? null;
    for (; key !== null; key = key.nextInBucket) {
      const isCandidate = key.hashLow === table.hashLow && key.keyBytes === keyBytes;
      if (isCandidate && areEqual(payload, key.keyAt, keyAt, keyBytes)) return key;
    }
    key = this.#newKey(keyAt, keyBytes);
    if (isStored) this.#load(key);
    return key;
  }

  /** Sets the value to bytes [at, at + count) of `bytes`, which must not change afterwards. */
  setValue(key: DraftKey, bytes: Uint8Array, at: number, count: number): void {
    if (!key.exists) key.deadline = NO_DEADLINE;
    key.value = bytes;
    key.valueAt = at;
    key.valueBytes = count;
    key.isInSlab = false;
    this.#noteChange(key, true);
  }

  /** The key must exist. Its record is written again, because the deadline is part of it. */
  setDeadline(key: DraftKey, deadline: number): void {
    key.deadline = deadline;
    this.#noteChange(key, true);
  }

  copy(source: DraftKey, target: DraftKey): void {
    this.setValue(target, source.value, source.valueAt, source.valueBytes);
    target.isInSlab = source.isInSlab;
    target.deadline = source.deadline;
  }

  remove(key: DraftKey): void {
    this.#noteChange(key, false);
  }

  flush(): void {
    this.#forgetKeys();
    this.isChanged = true;
    this.isFlushed = true;
    this.logicalBytes = 0;
    this.#tableKeys = 0;
  }

  /** The number of keys that exist. */
  count(): number {
    if (this.#tableKeys < 0) {
      const { table } = this;
      this.#tableKeys = table.keys - table.countExpired(this.logTime);
      this.noteDeadline(table.earliestDeadline());
    }
    return this.#tableKeys + this.#addedKeys;
  }

  noteDeadline(deadline: number): void {
    if (deadline < this.earliestDeadline) this.earliestDeadline = deadline;
  }

  #noteChange(key: DraftKey, exists: boolean): void {
    const logicalBytes = exists ? key.keyBytes + key.valueBytes + KEY_OVERHEAD_BYTES : 0;
    this.logicalBytes += logicalBytes - key.logicalBytes;
    this.#addedKeys += Number(exists) - Number(key.exists);
    if (exists) this.workBytes += key.valueBytes;
    if (!key.isChanged) this.changed[this.changedCount++] = key;
    this.isChanged = true;
    key.isChanged = true;
    key.exists = exists;
    key.logicalBytes = logicalBytes;
    key.revision = exists ? this.revision : 0;
  }

  /** A missing key with the hash that the table located last. */
  #newKey(keyAt: number, keyBytes: number): DraftKey {
    if (this.#count === this.#buckets.length) this.#growBuckets();
    if (this.#count === this.#keys.length) this.#keys.push(new DraftKey());
    const key = this.#keys[this.#count++]!;
    key.keyAt = keyAt;
    key.keyBytes = keyBytes;
    key.hashHigh = this.table.hashHigh;
    key.hashLow = this.table.hashLow;
    key.exists = false;
    key.revision = 0;
    key.logicalBytes = 0;
    key.isChanged = false;
    this.#link(key);
    return key;
  }

  /** Fills `key` from the record that the table located last. */
  #load(key: DraftKey): void {
    const { slab, address } = this.table;
    const record = this.#record;
    readRecord(slab.bytesAt(address), slab.offsetAt(address), record);
    key.logicalBytes = record.keyBytes + record.valueBytes + KEY_OVERHEAD_BYTES;
    if (hasPassed(record.deadline, this.logTime)) return;
    this.noteDeadline(record.deadline);
    key.exists = true;
    key.value = record.bytes;
    key.valueAt = record.valueAt;
    key.valueBytes = record.valueBytes;
    key.isInSlab = true;
    key.deadline = record.deadline;
    key.revision = record.revision;
  }

  #forgetKeys(): void {
    for (let row = 0; row < this.#count; row++) {
      const key = this.#keys[row]!;
      this.#buckets[this.#bucketOf(key.hashLow)] = null;
      key.value = NONE;
      key.nextInBucket = null;
    }
    this.#count = 0;
    this.changedCount = 0;
    this.#addedKeys = 0;
  }

  #growBuckets(): void {
    this.#buckets = newBuckets(2 * this.#buckets.length);
    for (let row = 0; row < this.#count; row++) this.#link(this.#keys[row]!);
  }

  #link(key: DraftKey): void {
    const bucket = this.#bucketOf(key.hashLow);
    key.nextInBucket = this.#buckets[bucket]!;
    this.#buckets[bucket] = key;
  }

  #bucketOf(hashLow: number): number {
    return hashLow & (this.#buckets.length - 1);
  }
}

const newBuckets = (count: number): (DraftKey | null)[] => new Array(count).fill(null);

function areEqual(bytes: Uint8Array, left: number, right: number, count: number): boolean {
  for (let offset = 0; offset < count; offset++) {
    if (bytes[left + offset] !== bytes[right + offset]) return false;
  }
  return true;
}
