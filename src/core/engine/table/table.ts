/**
 * The hash table: 64 shards that share one slab. Each has slots, an expiry heap and a digest.
 *
 * 1. A key's hash is wyhash64(key, table seed). Its top six bits select the shard. Each shard is
 *    ordered by (hash, key bytes), so the table has the same order on every replica, regardless of
 *    its history.
 * 2. `locate` finds a key's slot. `store` and `remove` act on the slot located last. All changes
 *    update logical bytes, digests and expiry through the same two functions.
 * 3. `logicalBytes` = Σ(key + value + 64). The quota limits it. A collection counts its cells in
 *    place of its value, and pages count nothing.
 * 4. Collections count less from feature level 6 on. The table sums that discount at every level, so
 *    raising the level visits no record.
 */
import { assert } from '../../../base/assert.ts';
import { compareBytes } from '../../../base/bytes.ts';
import type { Wyhash } from '../../../base/hash.ts';
import { NO_SLOT, type ReadTable } from '../../../base/key-lookup.ts';
import { ZERO_DOUBLE } from '../../../base/units.ts';
import { SINCE } from '../../capabilities.ts';
import { KEY_OVERHEAD_BYTES, PAGES } from '../../types.ts';
import { discountOfTyped, quotaOfTyped } from '../collections/typed-value.ts';
import { type Element, Sum } from '../digest.ts';
import type { LeaseClock } from '../lease-clock.ts';
import { PageAddresses } from '../page-addresses.ts';
import { Deadlines } from './deadlines.ts';
import { ExpiryHeap } from './expiry.ts';
import { type KeyHash, PageHash } from './key-hash.ts';
import { LARGE_BYTES, LargeKeys } from './large-keys.ts';
import { LookAhead } from './look-ahead.ts';
import {
  HEAD_ONLY,
  hasPassed,
  isLease,
  LARGE_VALUE_BYTES,
  NO_DEADLINE,
  newRecordView,
  type RecordView,
  readRecord,
  recordKeyAt,
  recordKeyBytes,
} from './record.ts';
import { hasKey, keyOf } from './record-keys.ts';
import { RecordShare } from './record-share.ts';
import { PROBE_WORDS_MAX, SHARD_SHIFT, SHARDS, Shard, shardOf, WORDS_MIN } from './shard.ts';
import { HUGE_BYTES, type Slab } from './slab.ts';
import { TableMap } from './table-map.ts';

/** The limit for `reserve`. Reserved slots use no physical memory until they are touched. */
const KEYS_RESERVED_MAX = 2 ** 30;

const cellBytesOf = ({ bytes, valueAt }: RecordView, level: number): number =>
  quotaOfTyped(bytes, valueAt) -
  (level >= SINCE.leanCollections ? discountOfTyped(bytes, valueAt) : 0);

/** What a key counts towards the quota at this feature level. */
export function logicalBytesOf(record: RecordView, level: number): number {
  const value = record.isTyped ? cellBytesOf(record, level) : record.valueBytes;
  return record.keyBytes + value + KEY_OVERHEAD_BYTES;
}

export interface HashedKey {
  readonly key: Uint8Array;
  readonly keyAt: number;
  readonly keyBytes: number;
  readonly hashHigh: number;
  readonly hashLow: number;
}

type StoredKey = HashedKey & { readonly address: number };

/** Hears of each record that joins a table (1) or leaves it (-1). Its hash is in the table's `hashHigh`. */
export interface Meter {
  count(table: Table, address: number, sign: number): void;
}

export class Table {
  readonly slab: Slab;
  readonly database: number;
  readonly shards: readonly Shard[];
  /** For each shard, the leases that have a deadline. They run on a clock of their own. */
  readonly leases: readonly ExpiryHeap[];
  readonly leaseClock: LeaseClock;
  keys = 0;
  logicalBytes = 0;
  /** Σ(key + value + 64) of the records as they are stored, minus `logicalBytes`. */
  surplusBytes = 0;
  /** The feature level by which `logicalBytes` counts. Only `setLevel` changes it. */
  level = 0;
  /** Rule 4. It leaves out a record between `openRecord` and `closeRecord`. */
  #discountBytes = 0;
  typedKeys = 0;
  /** The length of the values that are in files. */
  coldBytes = 0;
  /** The length of the values that can leave memory, whether or not they have (pinned.ts). */
  movableBytes = 0;
  leaseKeys = 0;
  heldElements = 0;
  /** The number of records with a deadline. At 0, expiry skips its search. */
  expiringKeys = 0;
  /** The leases among them. */
  expiringLeases = 0;
  /** The hashes among them whose fields have deadlines, and those of them that have none of their own. */
  expiringHashes = 0;
  lastingHashes = 0;
  /** The expired fields that those hashes held when they were last written. */
  expiredFields = 0;
  /** The result of the last `locate`: hash, slot, and record address (0: absent). */
  hashHigh = ZERO_DOUBLE;
  hashLow = ZERO_DOUBLE;
  slot = 0;
  address = 0;
  /** It is local to the replica, and must change nothing in the store. */
  meter: Meter | null = null;
  readonly largeKeys = new LargeKeys();
  readonly #deadlines: Deadlines;
  readonly #leaseDeadlines: Deadlines;
  /** The record between `beginRenewal` and `endRenewal` was a lease. */
  #wasLease = false;
  readonly #hash: KeyHash;
  #forReader: ReadTable | null = null;
  /** The low and the high lane of each shard's digest. Every entry adds them up, so they lie together. */
  readonly #digests = new Int32Array(2 * SHARDS);
  readonly #share: RecordShare;
  readonly #record = newRecordView();
  /** The layout for native key lookup. */
  readonly map: TableMap;
  /** Keys that will be located soon (prefetch.ts). */
  readonly ahead = new LookAhead();
  /** Only table PAGES has them. */
  readonly pageAddresses: PageAddresses | null;

  constructor(slab: Slab, hash: KeyHash, leaseClock: LeaseClock, database = 0) {
    this.leaseClock = leaseClock;
    this.database = database;
    this.slab = slab;
    this.pageAddresses = database === PAGES ? new PageAddresses() : null;
    this.#hash = hash;
    this.#share = new RecordShare(slab.blocks, database);
    const order = (left: number, right: number): number => this.#compareRecords(left, right);
    // One allocation for all shards: small tables are created often, and 64 arrays cost more.
    const slots = new Uint32Array(SHARDS * WORDS_MIN);
    this.shards = Array.from({ length: SHARDS }, (_, shard) => {
      const own = slots.subarray(shard * WORDS_MIN, (shard + 1) * WORDS_MIN);
      return new Shard(own, new ExpiryHeap(slab.blocks, order));
    });
    this.leases = this.shards.map(() => new ExpiryHeap(slab.blocks, order));
    this.#deadlines = new Deadlines(this.shards.map(({ expiry }) => expiry));
    this.#leaseDeadlines = new Deadlines(this.leases);
    this.map = new TableMap(this.shards, slab.blocks);
  }

  /** Σ(key + value). */
  get contentBytes(): number {
    return this.database === PAGES ? 0 : this.logicalBytes - this.keys * KEY_OVERHEAD_BYTES;
  }

  get hash(): KeyHash {
    return this.#hash;
  }

  /** No record may be open. */
  setLevel(level: number): void {
    if (this.level >= SINCE.leanCollections) this.addCellBytes(this.#discountBytes);
    if (level >= SINCE.leanCollections) this.addCellBytes(0 - this.#discountBytes);
    this.level = level;
  }

  /** For the reader (ports/reader.ts). It is valid until the table changes. */
  forReader(): ReadTable {
    this.map.refreshPlaces(this.slab.blocks.keyLookup);
    this.#forReader ??= { layout: this.map, seed: this.#hash as Wyhash };
    return this.#forReader;
  }

  /** Finds the key in bytes [from, to), or the slot to insert it at. True: the key exists. */
  locate(bytes: Uint8Array, from: number, to: number): boolean {
    const row = this.ahead.rowOf(bytes, from);
    if (row < 0 || this.ahead.to[row] !== to) {
      this.#hash.hash(bytes, from, to);
      this.hashHigh = this.#hash.high;
      this.hashLow = this.#hash.low;
      return this.#find(bytes, from, to);
    }
    this.hashHigh = this.ahead.high[row]!;
    this.hashLow = this.ahead.low[row]!;
    return this.#hasValidLookup(row) ? this.#useLookup(row) : this.#find(bytes, from, to);
  }

  /** Whether the key has a record, which may have expired. The last `locate` stays valid. */
  contains(key: Uint8Array): boolean {
    const { hashHigh, hashLow, slot, address } = this;
    this.#hash.hash(key, 0, key.length);
    this.hashHigh = this.#hash.high;
    this.hashLow = this.#hash.low;
    const isFound = this.#find(key, 0, key.length);
    this.hashHigh = hashHigh;
    this.hashLow = hashLow;
    this.slot = slot;
    this.address = address;
    return isFound;
  }

  /** Like `locate`, for a key whose hash is known. */
  locateHashed(key: HashedKey): boolean {
    this.hashHigh = key.hashHigh;
    this.hashLow = key.hashLow;
    return this.#find(key.key, key.keyAt, key.keyAt + key.keyBytes);
  }

  /** Whether the native lookup result in this row of `ahead` is still valid. */
  #hasValidLookup(row: number): boolean {
    const { ahead } = this;
    if (!ahead.hasNativeResults || ahead.slot[row] === NO_SLOT) return false;
    return this.map.isUnshifted(shardOf(ahead.high[row]! | 0));
  }

  /** Uses the prefetched slot. Reads the address again, because the record may have moved. */
  #useLookup(row: number): boolean {
    this.slot = this.ahead.slot[row]!;
    this.address = 0;
    if (this.ahead.address[row] === 0) return false;
    this.address = this.shards[shardOf(this.hashHigh | 0)]!.slots[2 * this.slot + 1]!;
    return true;
  }

  /** Finds a prefetched key for a read. Only `address` is valid afterwards. */
  findRow(bytes: Uint8Array, row: number): boolean {
    const { ahead } = this;
    if (!this.#hasValidLookup(row)) return this.locate(bytes, ahead.from[row]!, ahead.to[row]!);
    this.address = ahead.address[row]!;
    return this.address !== 0;
  }

  /** Finds the key whose hash is in `hashHigh` and `hashLow`. */
  #find(bytes: Uint8Array, from: number, to: number): boolean {
    const high = this.hashHigh;
    // An unsigned argument would be boxed wherever V8 does not inline the call.
    const shard = this.shards[shardOf(high | 0)]!;
    const slots = shard.slots;
    let at = 2 * shard.home(high | 0);
    const far = Math.min(slots.length, at + PROBE_WORDS_MAX);
    while (at < far && slots[at + 1] !== 0 && slots[at]! < high) at += 2;
    if (at === far) at = 2 * shard.bisect(at >>> 1, high | 0);
    this.slot = at >>> 1;
    this.address = 0;
    if (at >= slots.length || slots[at + 1] === 0 || slots[at] !== high) return false;
    if (!hasKey(this.slab, slots[at + 1]!, bytes, from, to)) {
      return this.#bisect(slots, bytes.subarray(from, to));
    }
    this.address = slots[at + 1]!;
    return true;
  }

  /** Goes on from `slot`, whose record has the key's upper half of the hash. Chosen names can make thousands have it. */
  #bisect(slots: Uint32Array, key: Uint8Array): boolean {
    for (let end = slots.length >>> 1; this.slot < end;) {
      const middle = (this.slot + end) >>> 1;
      const address = slots[2 * middle + 1]!;
      const isTie = address !== 0 && slots[2 * middle] === this.hashHigh;
      const order = isTie ? this.#compareWithKey(address, key) : 1;
      if (order === 0) this.address = address;
      if (order < 0) this.slot = middle + 1;
      else end = middle;
    }
    return this.address !== 0;
  }

  /** Locates the record at `address`, which must be in this table. */
  locateRecord(address: number): boolean {
    const bytes = this.slab.bytesAt(address);
    const keyAt = recordKeyAt(bytes, this.slab.offsetAt(address));
    return this.locate(bytes, keyAt, keyAt + recordKeyBytes(bytes, this.slab.offsetAt(address)));
  }

  /** Reserves capacity for keys that arrive in hash order, with a margin for uneven shards. */
  reserve(keys: number): void {
    const share = Math.ceil(Math.min(keys, KEYS_RESERVED_MAX) / SHARDS);
    for (const shard of this.shards) shard.reserve(share + (share >>> 4));
  }

  /** Inserts or replaces the located key's record with the fully written one at `address`. */
  store(address: number): void {
    const before = this.address;
    let shard = this.shards[shardOf(this.hashHigh)]!;
    if (before !== 0) {
      this.#untrackRecord(before);
      this.slab.free(before);
      this.pageAddresses?.forget(this.hashHigh);
      shard.slots[2 * this.slot + 1] = address;
    } else {
      if (shard.shouldGrow()) {
        shard.grow();
        this.locateRecord(address);
        shard = this.shards[shardOf(this.hashHigh)]!;
      }
      shard.insert(this.slot, this.hashHigh, address);
      this.keys++;
    }
    this.address = address;
    this.#trackRecord(address);
  }

  /** Like `store` of a new key, but frees the record. Only the totals and the digest of the table mean anything afterwards. */
  tally(address: number): void {
    this.keys++;
    this.#changeDigest(address, 1);
    this.#countRecord(address, 1);
    this.slab.free(address);
  }

  /** Call before changing the located record under the same key. */
  beginRewrite(): void {
    this.#untrackRecord(this.address);
  }

  /** The same for a record that has a deadline before and after, and stays at its address. */
  beginRenewal(): void {
    this.#changeDigest(this.address, -1);
    this.#countRecord(this.address, -1);
    this.#wasLease = this.#share.isLease;
  }

  endRenewal(): void {
    this.#changeDigest(this.address, 1);
    this.#countRecord(this.address, 1);
    if (this.#wasLease === this.#share.isLease) {
      this.#deadlinesOf(this.#wasLease).renew(shardOf(this.hashHigh), this.address);
    } else {
      this.#removeDeadline(this.address, this.#wasLease);
      this.#addDeadline(this.address);
    }
  }

  /** `address`: where the record is now. */
  endRewrite(address: number): void {
    const shard = this.shards[shardOf(this.hashHigh)]!;
    shard.slots[2 * this.slot + 1] = address;
    this.address = address;
    this.#trackRecord(address);
  }

  /** Takes a page out of the digest while it changes. Ends the last `locate`. */
  leaveDigest(address: number, id: number): void {
    this.hashHigh = PageHash.highOf(id);
    this.#changeDigest(address, -1);
  }

  joinDigest(address: number, id: number): void {
    this.hashHigh = PageHash.highOf(id);
    this.#changeDigest(address, 1);
  }

  /** The same for a key whose collection changes in its record. Ends the last `locate`. */
  openRecord(key: StoredKey): void {
    this.#turnTo(key);
    this.#changeDigest(key.address, -1);
    this.#discountBytes -= this.#share.discountBytes;
    this.meter?.count(this, key.address, -1);
  }

  closeRecord(key: StoredKey): void {
    this.#turnTo(key);
    this.#changeDigest(key.address, 1);
    this.#discountBytes += this.#share.discountBytes;
    this.meter?.count(this, key.address, 1);
  }

  #turnTo({ hashHigh, hashLow }: StoredKey): void {
    this.hashHigh = hashHigh;
    this.hashLow = hashLow;
    this.address = 0;
  }

  /** Adds a record to the digest of the shard that `hashHigh` selects, or subtracts it. */
  #changeDigest(address: number, sign: 1 | -1): void {
    const at = 2 * (this.hashHigh >>> SHARD_SHIFT);
    const { signedLow, signedHigh } = this.elementOf(address);
    this.#digests[at]! += Math.imul(sign, signedLow);
    this.#digests[at + 1]! += Math.imul(sign, signedHigh);
    // Each change of a record begins here, and ends its claim to a place in a value file.
    const { copies } = this.slab.cold;
    if (sign < 0 && this.#share.storedBytes >= copies.bytesMin) copies.forget(address);
  }

  /** Counts so much more towards the quota, while the stored bytes stay as they are. */
  addCellBytes(bytes: number): void {
    this.logicalBytes += bytes;
    this.surplusBytes -= bytes;
  }

  /** Removes the located record. */
  remove(): void {
    this.slab.free(this.take());
  }

  /** Removes the located record without freeing it. Returns its address. */
  take(): number {
    const { address } = this;
    assert(address !== 0, 'internal', 'removed a key that is absent');
    const shard = this.shards[shardOf(this.hashHigh)]!;
    this.#untrackRecord(address);
    shard.remove(this.slot);
    this.pageAddresses?.forget(this.hashHigh);
    this.keys--;
    this.address = 0;
    return address;
  }

  /** Updates the references to a record that the slab moved. False: it is not in this table. */
  moved(from: number, to: number): boolean {
    if (!this.locateRecord(to) || this.address !== from) return false;
    const shard = this.shards[shardOf(this.hashHigh)]!;
    shard.slots[2 * this.slot + 1] = to;
    this.address = to;
    this.pageAddresses?.forget(this.hashHigh);
    readRecord(this.slab.bytesAt(to), this.slab.offsetAt(to), this.#record, HEAD_ONLY);
    if (this.#record.deadline !== NO_DEADLINE) {
      this.#deadlinesOf(isLease(this.#record)).moved(shardOf(this.hashHigh), from, to);
    }
    return true;
  }

  /** Puts the record's hash into `hashHigh` and `hashLow`. Invalidates the last `locate`. */
  hashRecord(address: number): void {
    this.#hashOf(address);
    this.hashHigh = this.#hash.high;
    this.hashLow = this.#hash.low;
  }

  /** The digest element of a record whose hash is in `hashHigh` and `hashLow`. */
  elementOf(address: number): Element {
    this.#share.read(address, this.hashHigh | 0, this.hashLow | 0);
    return this.#share.element;
  }

  /** Whether one record sorts before another of its shard; for check(). */
  comesBefore(left: number, right: number): boolean {
    return this.#compareRecords(left, right) < 0;
  }

  /** The earliest deadline; Infinity when there is none. */
  earliestDeadline(): number {
    if (this.expiringKeys === 0) return Number.POSITIVE_INFINITY;
    const { earliest } = this.#deadlines;
    if (this.expiringLeases === 0) return earliest;
    return Math.min(earliest, this.leaseClock.inLogTime(this.#leaseDeadlines.earliest));
  }

  /** The number of records whose deadline has passed at `time`, up to `most`. */
  countExpired(time: number, most = this.expiringKeys): number {
    let expired = 0;
    if (!hasPassed(this.earliestDeadline(), time)) return expired;
    for (let shard = 0; shard < SHARDS && expired < most; shard++) {
      expired += this.countExpiredIn(shard, time, most - expired);
    }
    return expired;
  }

  countExpiredIn(shard: number, time: number, most = this.expiringKeys): number {
    if (this.expiringKeys === 0) return 0;
    const keys = this.shards[shard]!.expiry.countExpired(time, most);
    if (this.expiringLeases === 0) return keys;
    return keys + this.leases[shard]!.countExpired(this.leaseClock.timeAt(time), most - keys);
  }

  /** The records whose deadline has passed at `time`, in an order that differs between replicas. */
  *expired(time: number): Iterable<number> {
    if (!hasPassed(this.earliestDeadline(), time)) return;
    for (const { expiry } of this.shards) yield* expiry.expired(time);
    for (const heap of this.leases) yield* heap.expired(this.leaseClock.timeAt(time));
  }

  /** Sum of the shards' digests. */
  digest(): Sum {
    const sum = new Sum();
    this.addDigest(sum);
    return sum;
  }

  /** Adds the digests of the shards [from, to). */
  addDigest(sum: Sum, from = 0, to = SHARDS): void {
    const digests = this.#digests;
    let [low, high] = [sum.low | 0, sum.high | 0];
    for (let shard = from; shard < to; shard++) {
      low = (low + digests[2 * shard]!) | 0;
      high = (high + digests[2 * shard + 1]!) | 0;
    }
    sum.low = low >>> 0;
    sum.high = high >>> 0;
  }

  /** The record that expires first, by (deadline, hash); 0 if none has a deadline. */
  firstToExpire(): number {
    const first = this.expiringKeys > this.expiringLeases ? this.#deadlines.first : 0;
    if (this.expiringLeases === 0) return first;
    const lease = this.#leaseDeadlines;
    const gap = this.leaseClock.inLogTime(lease.earliest) - this.#deadlines.earliest;
    return (gap || this.#compareRecords(lease.first, first)) < 0 ? lease.first : first;
  }

  #trackRecord(address: number): void {
    this.#changeDigest(address, 1);
    this.#countRecord(address, 1);
    if (this.#share.hasDeadline) this.#addDeadline(address);
  }

  #untrackRecord(address: number): void {
    this.#changeDigest(address, -1);
    this.#countRecord(address, -1);
    if (this.#share.hasDeadline) this.#removeDeadline(address, this.#share.isLease);
  }

  #deadlinesOf(isForLeases: boolean): Deadlines {
    return isForLeases ? this.#leaseDeadlines : this.#deadlines;
  }

  #addDeadline(address: number): void {
    const isOfLease = this.#share.isLease;
    this.#deadlinesOf(isOfLease).add(shardOf(this.hashHigh), address, this.hashHigh | 0);
    this.expiringKeys++;
    if (isOfLease) this.expiringLeases++;
  }

  #removeDeadline(address: number, isOfLease: boolean): void {
    this.#deadlinesOf(isOfLease).remove(shardOf(this.hashHigh), address);
    this.expiringKeys--;
    if (isOfLease) this.expiringLeases--;
  }

  #countRecord(address: number, sign: number): void {
    const { storedBytes, logicalBytes, isTyped, heldElements, movableBytes } = this.#share;
    // A page counts 0, and -0 would make V8 change the table's shape and discard the code for it.
    if (logicalBytes > 0) this.logicalBytes += sign * logicalBytes;
    if (logicalBytes !== storedBytes) this.surplusBytes += sign * (storedBytes - logicalBytes);
    if (movableBytes > 0 && !this.#share.isLease) this.movableBytes += sign * movableBytes;
    if (heldElements > 0) this.heldElements += sign * heldElements;
    if (isTyped) this.#countTyped(address, sign);
    if (storedBytes >= LARGE_BYTES) this.largeKeys.count(this.slab, address, storedBytes, sign);
    this.meter?.count(this, address, sign);
    if (storedBytes >= LARGE_VALUE_BYTES && sign > 0) this.slab.noteRecord(address);
    if (this.#share.isCold) this.countStub(address, sign);
  }

  /** Counts the record as gained (1) or lost (-1) if it is a stub. */
  countStub(address: number, sign: number): void {
    const record = this.#record;
    readRecord(this.slab.bytesAt(address), this.slab.offsetAt(address), record, HEAD_ONLY);
    if (!record.isCold) return;
    this.coldBytes += sign * record.valueBytes;
    this.slab.cold.count(record, sign);
    // The estimate of a request goes by these two.
    if (record.valueBytes >= LARGE_BYTES) this.slab.largeRecords += sign;
    if (record.valueBytes >= HUGE_BYTES) this.slab.hugeRecords += sign;
  }

  #countTyped(address: number, sign: number): void {
    this.typedKeys += sign;
    const { discountBytes } = this.#share;
    // Multiplying 0 by the sign would give -0, which V8 stores as a double.
    if (discountBytes > 0) {
      this.#discountBytes += sign * discountBytes;
      if (this.level >= SINCE.leanCollections) this.addCellBytes(-sign * discountBytes);
    }
    if (this.#share.isLongString) this.largeKeys.countLongString(this.slab, address, sign);
    if (this.#share.isLease) this.leaseKeys += sign;
    if (!this.#share.hasFieldDeadlines) return;
    this.expiringHashes += sign;
    if (!this.#share.hasOwnDeadline) this.lastingHashes += sign;
    this.expiredFields += sign * this.#share.expiredFields;
  }

  /** The order of a record and the key that is sought, which have the same upper half of the hash. */
  #compareWithKey(address: number, key: Uint8Array): number {
    this.#hashOf(address);
    return this.#hash.low - this.hashLow || compareBytes(keyOf(this.slab, address), key);
  }

  #compareRecords(left: number, right: number): number {
    this.#hashOf(left);
    const high = this.#hash.high;
    const low = this.#hash.low;
    this.#hashOf(right);
    if (high !== this.#hash.high) return high - this.#hash.high;
    if (low !== this.#hash.low) return low - this.#hash.low;
    return compareBytes(keyOf(this.slab, left), keyOf(this.slab, right));
  }

  #hashOf(address: number): void {
    const bytes = this.slab.bytesAt(address);
    const at = this.slab.offsetAt(address);
    const keyAt = recordKeyAt(bytes, at);
    this.#hash.hash(bytes, keyAt, keyAt + recordKeyBytes(bytes, at));
  }
}
