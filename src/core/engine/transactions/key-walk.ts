/** Merges a table's keys with a draft's changes, by (hash, key), in steps of bounded work. */

import { compareBytes } from '../../../base/bytes.ts';
import { Heap } from '../../../base/heap.ts';
import { WORK } from '../../budget/budget.ts';
import { KEY_OVERHEAD_BYTES } from '../../types.ts';
import { type Hashed, type Records, TableIterator } from '../table/iterator.ts';
import { HEAD_ONLY, hasPassed, newRecordView, readRecord } from '../table/record.ts';
import type { Table } from '../table/table.ts';
import { BUCKETED_CHANGES_MIN, BUCKETS, bucketOf, ChangeBuckets } from './change-buckets.ts';
import type { Draft } from './draft.ts';
import type { DraftKey } from './draft-key.ts';

const NONE = new Uint8Array(0);

export const compareHashes = (left: Hashed, right: Hashed): number =>
  left.hashHigh - right.hashHigh || left.hashLow - right.hashLow;

export const nameOf = ({ key, keyAt, keyBytes }: DraftKey): Uint8Array =>
  key.subarray(keyAt, keyAt + keyBytes);

const compareKeys = (left: DraftKey, right: DraftKey): number =>
  compareHashes(left, right) || compareBytes(nameOf(left), nameOf(right));

/** The number of records in one shard of the draft's table that have not expired. */
export function countUnexpired({ table, logTime, budget }: Draft, shard: number): number {
  const { count } = table.shards[shard]!;
  const expired = table.countExpiredIn(shard, logTime);
  budget.spent += WORK.STEP * (1 + 2 * expired);
  if (expired === 0 || table.expiringHashes === 0) return count - expired;
  // Some of them may be hashes that only lose fields.
  const { slab, leaseClock } = table;
  const record = newRecordView();
  let outliving = 0;
  for (const address of table.shards[shard]!.expiry.expired(logTime)) {
    readRecord(slab.bytesAt(address), slab.offsetAt(address), record, HEAD_ONLY);
    if (!hasPassed(leaseClock.deadlineOf(record), logTime)) outliving++;
  }
  budget.spent += WORK.CELL * expired;
  return count - expired + outliving;
}

/** The draft and its table must not change while it is in use. */
export class KeyWalk implements Hashed {
  isAtEnd = false;
  /** The current key. */
  bytes: Uint8Array = NONE;
  keyAt = 0;
  keyBytes = 0;
  hashHigh = -1;
  hashLow = 0;
  /** False for a key that has expired and is still in the table. */
  exists = false;
  /** The TYPE of a key that exists. */
  type = 0;
  /** Whether the key before had the same hash. */
  hasSameHash = false;
  /** False: the caller will not look at the hash of the next key, nor compare another with it. */
  needsHash = true;
  readonly #draft: Draft;
  readonly #table: Table;
  readonly #iterator: TableIterator;
  readonly #records: Records;
  readonly #record = newRecordView();
  readonly #from: Hashed;
  /** The changed keys that are still to come, among the first `#sorted` of the draft's. */
  #changes: Heap<DraftKey> | null = null;
  #sorted = 0;
  /** Not null: `#changes` has only those of one bucket, and the next comes from here. */
  #buckets: ChangeBuckets | null = null;
  #nextBucket = BUCKETS;
  /** The last shard that was found to have a key that has not expired. */
  #liveShard = -1;

  /** `records` stands for the table. */
  constructor(draft: Draft, from: Hashed, records: Records | null = null) {
    this.#draft = draft;
    this.#from = from;
    this.#table = draft.table;
    this.#iterator = new TableIterator(this.#table);
    this.#records = records ?? this.#iterator;
    if (!draft.isFlushed(draft.database)) this.#iterator.seek(from.hashHigh, from.hashLow);
    if (!draft.isInLongScript) draft.workBytes += KEY_OVERHEAD_BYTES * draft.changedCount;
    else if (draft.changedCount >= BUCKETED_CHANGES_MIN) {
      draft.changeBuckets ??= new ChangeBuckets();
      this.#buckets = draft.changeBuckets;
      this.#nextBucket = bucketOf(from.hashHigh);
      this.#sorted = draft.changedCount;
    }
  }

  /** Moves towards the next key. True: it has reached that key, or the end. */
  step(): boolean {
    const draft = this.#draft;
    draft.budget.spent += WORK.KEY;
    if (this.#sorted < draft.changedCount) {
      this.#addChange(draft.changed[this.#sorted++]!);
      return false;
    }
    const change = this.#changes?.peek() ?? null;
    if (change === null && this.#nextBucket < BUCKETS) {
      if (!this.#buckets!.addSome(draft)) this.#addBucket(this.#buckets!);
      return false;
    }
    const hasRecord = this.#readRecord(this.needsHash || change !== null);
    this.isAtEnd = change === null && !hasRecord;
    if (this.isAtEnd) return true;
    const order = change === null ? -1 : hasRecord ? this.#compareRecordWith(change) : 1;
    if (order <= 0) this.#records.next();
    if (order < 0) {
      const record = this.#record;
      const deadline = this.#table.leaseClock.deadlineOf(record);
      const exists = !hasPassed(deadline, draft.logTime);
      if (exists) draft.noteDeadline(deadline);
      this.#moveTo(record.bytes, record, this.#table, exists);
      this.type = record.isTyped ? record.bytes[record.valueAt]! : 0;
      return true;
    }
    this.#changes!.pop();
    this.type = change!.type;
    if (change!.exists) this.#moveTo(change!.key, change!, change!, true);
    return change!.exists;
  }

  #addChange(key: DraftKey): void {
    const isToCome = key.database === this.#draft.database && compareHashes(key, this.#from) >= 0;
    this.#changes ??= new Heap(compareKeys);
    if (isToCome) this.#changes.push(key);
  }

  #addBucket(buckets: ChangeBuckets): void {
    const bucket = buckets.firstFrom(this.#nextBucket);
    const keys = buckets.keysIn(bucket);
    this.#draft.budget.spent += bucket - this.#nextBucket + WORK.CELL * keys.length;
    for (const key of keys) this.#addChange(key);
    this.#nextBucket = bucket + 1;
  }

  /** Leaves out the rest of the current shard's records if all of them have expired. */
  skipExpiredShard(): void {
    const { address, shard } = this.#iterator;
    if (address === 0 || shard === this.#liveShard) return;
    if (countUnexpired(this.#draft, shard) === 0) this.#iterator.nextShard();
    else this.#liveShard = shard;
  }

  /** Reads the iterator's record, and may put its hash into the table's fields. False: no record. */
  #readRecord(isHashed: boolean): boolean {
    const table = this.#table;
    const { address } = this.#records;
    if (address === 0) return false;
    readRecord(table.slab.bytesAt(address), table.slab.offsetAt(address), this.#record, HEAD_ONLY);
    if (isHashed) table.hashRecord(address);
    this.#draft.budget.spent += this.#record.keyBytes;
    return true;
  }

  #compareRecordWith(change: DraftKey): number {
    const { bytes, keyAt, keyBytes } = this.#record;
    const order = compareHashes(this.#table, change);
    return order || compareBytes(bytes.subarray(keyAt, keyAt + keyBytes), nameOf(change));
  }

  #moveTo(
    bytes: Uint8Array,
    { keyAt, keyBytes }: { readonly keyAt: number; readonly keyBytes: number },
    hash: Hashed,
    exists: boolean,
  ): void {
    this.hasSameHash = compareHashes(this, hash) === 0;
    this.bytes = bytes;
    this.keyAt = keyAt;
    this.keyBytes = keyBytes;
    this.hashHigh = hash.hashHigh;
    this.hashLow = hash.hashLow;
    this.exists = exists;
  }
}
