/**
 * What a group remembers of removed keys, so that WATCH sees a key that came and went (ADR 0023).
 *
 * A key that is missing at revision R, and missing again later, has changed if it was written after R.
 * So a removal notes the revision of the key's last write, and not its own. Deleting or expiring
 * keys that are older than a watch therefore never fails that watch, however many they are.
 *
 * 1. A key is known by a 32-bit id, from its hash and its database. The id's low bits select a
 *    bucket of 16 slots. A slot has an id and a revision, which is 0 if the slot is free.
 * 2. The buckets double when one overflows. At their maximum, a full bucket forgets its oldest write.
 *    So nothing that it has forgotten is newer than its oldest slot.
 * 3. A database has a floor for writes that were never noted. A large flush raises it.
 * 4. `mayBeWrittenAfter` is true wherever rules 1 to 3 leave a doubt.
 * 5. It is replicated, and snapshots include it. It stays empty below its feature level.
 */
import { getU32, getU64, isSafeU64, putU32, putU64 } from '../../base/bytes.ts';
import { DATABASES } from '../types.ts';

const SLOTS = 16;
const SLOT_BYTES = 12;
const BUCKET_BYTES = SLOTS * SLOT_BYTES;
/** They take 6 MiB. A cluster of many groups has a quarter of them in each. */
const BUCKETS_MAX = 32_768;
const FEW_GROUPS = 5;
/** A part of a snapshot starts with the number of buckets, its own first bucket, and the floors. */
const PART_HEAD_BYTES = 8 + 8 * DATABASES;
const PART_BUCKETS = 1024;

export const bucketsMaxOf = (groupCount: number): number =>
  groupCount <= FEW_GROUPS ? BUCKETS_MAX : BUCKETS_MAX / 4;

/** `hashHigh` is the upper half of the key's hash in its table. */
export const removalId = (database: number, hashHigh: number): number =>
  hashHigh ^ Math.imul(database, 0x9e37_79b1);

export class Removals {
  /** 0 below the feature level. */
  bucketsMax = 0;
  #ids = new Int32Array(0);
  #revisions = new Float64Array(0);
  readonly #floors = new Float64Array(DATABASES);
  /** How many slots `readPart` has yet to fill. */
  #unreadSlots = 0;

  get bytes(): number {
    return this.#ids.length * SLOT_BYTES;
  }

  /** The key with this id is gone, and was last written at `revision`. */
  note(id: number, revision: number): void {
    if (this.#ids.length === 0) this.#resize(1);
    const ids = this.#ids;
    const revisions = this.#revisions;
    const first = (id << 4) & (ids.length - 1);
    let slot = first;
    for (let at = first; at < first + SLOTS; at++) {
      if (ids[at] === id) {
        if (revisions[at]! < revision) revisions[at] = revision;
        return;
      }
      if (revisions[at]! < revisions[slot]!) slot = at;
    }
    if (revisions[slot] !== 0 && ids.length < this.bucketsMax * SLOTS) {
      this.#resize((2 * ids.length) / SLOTS);
      this.note(id, revision);
    } else if (revisions[slot]! < revision) {
      ids[slot] = id;
      revisions[slot] = revision;
    }
  }

  /** Any key of the database may have been written up to `revision`, and be gone (rule 3). */
  raiseFloor(database: number, revision: number): void {
    if (this.#ids.length === 0) this.#resize(1);
    this.#floors[database] = revision;
  }

  /** Whether a key that has no record may have been written after `revision`. */
  mayBeWrittenAfter(database: number, hashHigh: number, revision: number): boolean {
    if (this.#ids.length === 0) return false;
    if (this.#floors[database]! > revision) return true;
    const id = removalId(database, hashHigh);
    const first = (id << 4) & (this.#ids.length - 1);
    let newer = 0;
    for (let at = first; at < first + SLOTS; at++) {
      if (this.#revisions[at]! <= revision) continue;
      if (this.#ids[at] === id) return true;
      newer++;
    }
    return newer === SLOTS && this.#ids.length === this.bucketsMax * SLOTS;
  }

  /** The bodies of a snapshot's blocks. It copies the slots now, and encodes each body on demand. */
  parts(): Iterator<Uint8Array> {
    return encodeParts(this.#ids.slice(), this.#revisions.slice(), this.#floors.slice());
  }

  /** Takes the next body of `parts` from bytes [at, end). False: it is malformed or out of order. */
  readPart(bytes: Uint8Array, at: number, end: number): boolean {
    if (end - at < PART_HEAD_BYTES) return false;
    const buckets = getU32(bytes, at);
    if (buckets === 0 || buckets > BUCKETS_MAX || (buckets & (buckets - 1)) !== 0) return false;
    if (this.#ids.length === 0) {
      this.#resize(buckets);
      this.#unreadSlots = this.#ids.length;
    }
    const first = this.#ids.length - this.#unreadSlots;
    const count = Math.min(this.#unreadSlots, PART_BUCKETS * SLOTS);
    const isNext = buckets * SLOTS === this.#ids.length && getU32(bytes, at + 4) * SLOTS === first;
    if (!isNext || count === 0 || end - at !== PART_HEAD_BYTES + count * SLOT_BYTES) return false;
    let isValid = true;
    for (let database = 0; database < DATABASES; database++) {
      isValid &&= isSafeU64(bytes, at + 8 + 8 * database);
      if (isValid) this.#floors[database] = getU64(bytes, at + 8 + 8 * database);
    }
    for (let n = 0, from = at + PART_HEAD_BYTES; n < count && isValid; n++, from += SLOT_BYTES) {
      isValid = isSafeU64(bytes, from + 4);
      this.#ids[first + n] = getU32(bytes, from);
      if (isValid) this.#revisions[first + n] = getU64(bytes, from + 4);
    }
    this.#unreadSlots -= count;
    return isValid;
  }

  /** False: `readPart` has had only some of the parts. */
  get isWhole(): boolean {
    return this.#unreadSlots === 0;
  }

  #resize(buckets: number): void {
    const ids = new Int32Array(buckets * SLOTS);
    const revisions = new Float64Array(ids.length);
    const used = new Uint8Array(buckets);
    for (let at = 0; at < this.#ids.length; at++) {
      if (this.#revisions[at] === 0) continue;
      const bucket = this.#ids[at]! & (buckets - 1);
      const slot = bucket * SLOTS + used[bucket]!++;
      ids[slot] = this.#ids[at]!;
      revisions[slot] = this.#revisions[at]!;
    }
    this.#ids = ids;
    this.#revisions = revisions;
  }
}

function* encodeParts(ids: Int32Array, revisions: Float64Array, floors: Float64Array) {
  const buckets = ids.length / SLOTS;
  for (let first = 0; first < buckets; first += PART_BUCKETS) {
    const count = Math.min(PART_BUCKETS, buckets - first);
    const bytes = new Uint8Array(PART_HEAD_BYTES + count * BUCKET_BYTES);
    putU32(bytes, 0, buckets);
    putU32(bytes, 4, first);
    for (const [database, floor] of floors.entries()) putU64(bytes, 8 + 8 * database, floor);
    for (let slot = first * SLOTS, at = PART_HEAD_BYTES; at < bytes.length; at += SLOT_BYTES) {
      putU32(bytes, at, ids[slot]! >>> 0);
      putU64(bytes, at + 4, revisions[slot++]!);
    }
    yield bytes;
  }
}
