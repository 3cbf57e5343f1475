/**
 * SCAN and RANDOM_KEY. Both go through the keys in hash order.
 *
 * 1. A cursor is the next hash to visit. The order depends only on the table seed, so a cursor is
 *    valid across resizes, restarts and nodes. Keys with equal hashes stay on one page.
 * 2. A page is bounded by the keys that it visits, not by those that it returns. So a rare pattern
 *    or many expired keys cannot stall the node.
 */
import { compareBytes, getU32BE, putU32BE } from '../../../base/bytes.ts';
import { matchesGlob } from '../../../base/glob.ts';
import { SCAN_BYTES_MAX, SCAN_KEYS_MAX, type TxReader } from '../../transaction.ts';
import { KEY_OVERHEAD_BYTES, STATUS } from '../../types.ts';
import { TableIterator } from '../iterator.ts';
import { hasPassed, newRecordView, readRecord } from '../record.ts';
import type { Table } from '../table.ts';
import type { TxContext } from './context.ts';
import type { Draft, DraftKey } from './draft.ts';

interface Hashed {
  readonly hashHigh: number;
  readonly hashLow: number;
}

const NONE = new Uint8Array(0);
const START: Hashed = { hashHigh: 0, hashLow: 0 };

const compareHashes = (left: Hashed, right: Hashed): number =>
  left.hashHigh - right.hashHigh || left.hashLow - right.hashLow;

const positionOf = ({ bytes, numberAt }: TxReader): Hashed => ({
  hashHigh: getU32BE(bytes, numberAt),
  hashLow: getU32BE(bytes, numberAt + 4),
});

/** The row's value: u64 next cursor, u32 keys, then a u32 length and the bytes of each key. */
export function scan({ command, draft, rows }: TxContext): void {
  const pattern = command.bytes.subarray(command.valueAt, command.valueAt + command.valueBytes);
  rows.push(STATUS.VALUE, 0);
  const headAt = rows.used;
  for (let word = 0; word < 3; word++) rows.appendU32(0);
  const walk = new KeyWalk(draft, positionOf(command));
  let keysLeft = Math.min(command.second, SCAN_KEYS_MAX);
  let bytesLeft = SCAN_BYTES_MAX;
  let found = 0;
  for (; !walk.isAtEnd && ((keysLeft > 0 && bytesLeft > 0) || walk.hasSameHash); walk.next()) {
    const { bytes, keyAt, keyBytes } = walk;
    keysLeft--;
    bytesLeft -= keyBytes;
    if (!walk.exists || !hasPrefix(command, walk)) continue;
    if (!matchesGlob(pattern, bytes, keyAt, keyAt + keyBytes)) continue;
    rows.appendU32(keyBytes);
    rows.append(bytes, keyAt, keyBytes);
    found++;
  }
  if (rows.isTooLarge) return;
  const cursor = walk.isAtEnd ? START : walk;
  putU32BE(rows.bytes, headAt, cursor.hashHigh);
  putU32BE(rows.bytes, headAt + 4, cursor.hashLow);
  putU32BE(rows.bytes, headAt + 8, found);
}

function hasPrefix({ bytes, expectedAt, expectedBytes }: TxReader, walk: KeyWalk): boolean {
  if (walk.keyBytes < expectedBytes) return false;
  for (let offset = 0; offset < expectedBytes; offset++) {
    if (walk.bytes[walk.keyAt + offset] !== bytes[expectedAt + offset]) return false;
  }
  return true;
}

/** The first key at or after the client's position, or else the first key of all. */
export function randomKey({ command, draft, rows }: TxContext): void {
  for (const from of [positionOf(command), START]) {
    const walk = new KeyWalk(draft, from);
    while (!walk.isAtEnd && !walk.exists) walk.next();
    if (walk.isAtEnd) continue;
    rows.push(STATUS.VALUE, 0);
    rows.append(walk.bytes, walk.keyAt, walk.keyBytes);
    return;
  }
  rows.push(STATUS.NOT_FOUND, 0);
}

/** Merges the table's keys with the draft's changes, by (hash, key). It adds to the draft's work. */
class KeyWalk implements Hashed {
  isAtEnd = false;
  /** The current key. */
  bytes: Uint8Array = NONE;
  keyAt = 0;
  keyBytes = 0;
  hashHigh = -1;
  hashLow = 0;
  /** False for a key that has expired and is still in the table. */
  exists = false;
  /** Whether the key before had the same hash. */
  hasSameHash = false;
  readonly #draft: Draft;
  readonly #table: Table;
  readonly #iterator: TableIterator;
  readonly #record = newRecordView();
  /** The changed keys that are still to come, the next one last. */
  readonly #changes: DraftKey[];

  constructor(draft: Draft, from: Hashed) {
    this.#draft = draft;
    this.#table = draft.table;
    this.#iterator = new TableIterator(this.#table);
    if (!draft.isFlushed(draft.database)) this.#iterator.seek(from.hashHigh, from.hashLow);
    draft.workBytes += KEY_OVERHEAD_BYTES * draft.changedCount;
    this.#changes = draft.changed
      .slice(0, draft.changedCount)
      .filter((key) => key.database === draft.database && compareHashes(key, from) >= 0)
      .sort((a, b) => compareHashes(b, a) || compareBytes(this.#nameOf(b), this.#nameOf(a)));
    this.#advance();
  }

  next(): void {
    this.#draft.workBytes += KEY_OVERHEAD_BYTES + this.keyBytes;
    this.#advance();
  }

  #advance(): void {
    for (;;) {
      const change = this.#changes.at(-1) ?? null;
      const hasRecord = this.#readRecord();
      this.isAtEnd = change === null && !hasRecord;
      if (this.isAtEnd) return;
      const order = change === null ? -1 : hasRecord ? this.#compareRecordWith(change) : 1;
      if (order <= 0) this.#iterator.next();
      if (order < 0) {
        const record = this.#record;
        const exists = !hasPassed(record.deadline, this.#draft.logTime);
        if (exists) this.#draft.noteDeadline(record.deadline);
        this.#moveTo(record.bytes, record, this.#table, exists);
        return;
      }
      this.#changes.pop();
      if (!change!.exists) continue;
      this.#moveTo(change!.key, change!, change!, true);
      return;
    }
  }

  /** Reads the iterator's record, and puts its hash into the table's fields. False: no record. */
  #readRecord(): boolean {
    const table = this.#table;
    const { address } = this.#iterator;
    if (address === 0) return false;
    readRecord(table.slab.bytesAt(address), table.slab.offsetAt(address), this.#record);
    table.hashRecord(address);
    return true;
  }

  #compareRecordWith(change: DraftKey): number {
    const { bytes, keyAt, keyBytes } = this.#record;
    const order = compareHashes(this.#table, change);
    return order || compareBytes(bytes.subarray(keyAt, keyAt + keyBytes), this.#nameOf(change));
  }

  #nameOf({ key, keyAt, keyBytes }: DraftKey): Uint8Array {
    return key.subarray(keyAt, keyAt + keyBytes);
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
