/**
 * The records of table ETCD. A key's first byte tells what it is (docs/internals/formats/etcd.md).
 *
 * 1. `store` and `remove` act on the record that was located last.
 * 2. As with pages, a record's revision is the index of the entry that wrote it. So these records
 *    take none of the group's revisions, and no watcher of other protocols hears of them.
 */
import { putU32, putU64 } from '../../../base/bytes.ts';
import { copyBytes } from '../../../base/copy.ts';
import { crc32c } from '../../../base/crc32c.ts';
import { WORK } from '../../budget/budget.ts';
import { tableOf } from '../../engine/databases.ts';
import { saveLocated } from '../../engine/snapshot/preimages.ts';
import type { StoreState } from '../../engine/state.ts';
import { allocateRecord } from '../../engine/table/large-records.ts';
import {
  newRecordView,
  readRecord,
  recordUnits,
  writeRecordHead,
} from '../../engine/table/record.ts';
import type { Table } from '../../engine/table/table.ts';
import { ETCD_KEY_BYTES_MAX } from '../../etcd/checks.ts';
import { ETCD, KEY_OVERHEAD_BYTES } from '../../types.ts';

export const RECORD = { COUNTERS: 0, VERSION: 1, HEAD: 2, LEASE: 3 } as const;
/** A version's u64 revision and u32 position. */
export const ADDRESS_BYTES = 12;
export const LEASE_ID_BYTES = 8;

const NONE = new Uint8Array(0);

/** What the head of a key of this length counts towards the quota. */
export const headBytesOf = (keyBytes: number): number =>
  1 + keyBytes + ADDRESS_BYTES + KEY_OVERHEAD_BYTES;

export class Records {
  readonly table: Table;
  /** The record that was found last. */
  readonly found = newRecordView();
  readonly #state: StoreState;
  readonly #written = newRecordView();
  readonly #key = new Uint8Array(1 + ETCD_KEY_BYTES_MAX);
  readonly #keyWords = new DataView(this.#key.buffer);
  #keyBytes = 0;

  constructor(state: StoreState) {
    this.#state = state;
    this.table = tableOf(state, ETCD);
  }

  /** The bytes that the record in `found` counts towards the quota. */
  get foundBytes(): number {
    return this.found.keyBytes + this.found.valueBytes + KEY_OVERHEAD_BYTES;
  }

  locateCounters(): boolean {
    return this.#locate(RECORD.COUNTERS, 0);
  }

  locateVersion(revision: number, position: number): boolean {
    putU64(this.#key, 1, revision);
    putU32(this.#key, 9, position);
    return this.#locate(RECORD.VERSION, ADDRESS_BYTES);
  }

  locateHead(source: Uint8Array, at: number, end: number): boolean {
    if (end - at > ETCD_KEY_BYTES_MAX) return false;
    copyBytes(this.#key, 1, source, at, end - at);
    return this.#locate(RECORD.HEAD, end - at);
  }

  locateLease(id: bigint): boolean {
    this.#keyWords.setBigInt64(1, id);
    return this.#locate(RECORD.LEASE, LEASE_ID_BYTES);
  }

  /** The value is the first `headBytes` of `head`, and then `tail`. */
  store(head: Uint8Array, headBytes: number, tail: Uint8Array = NONE): void {
    const state = this.#state;
    const record = this.#written;
    const valueBytes = headBytes + tail.length;
    if (this.table.address !== 0) this.#savePreimage();
    const units = recordUnits(this.#keyBytes, valueBytes, false);
    const address = allocateRecord(state.slab, units, valueBytes);
    record.keyBytes = this.#keyBytes;
    record.valueBytes = valueBytes;
    record.revision = state.appliedIndex + 1;
    record.valueCrc = crc32c(tail, 0, tail.length, crc32c(head, 0, headBytes));
    writeRecordHead(state.slab.blocks, address, record);
    copyBytes(record.bytes, record.keyAt, this.#key, 0, this.#keyBytes);
    copyBytes(record.bytes, record.valueAt, head, 0, headBytes);
    if (tail.length > 0) record.bytes.set(tail, record.valueAt + headBytes);
    record.bytes = NONE;
    this.table.store(address);
    state.budget.spent += WORK.KEY + 2 * valueBytes;
  }

  remove(): void {
    this.#savePreimage();
    this.table.remove();
    this.#state.budget.spent += WORK.KEY;
  }

  #savePreimage(): void {
    const state = this.#state;
    if (state.snapshot !== null) state.budget.spent += 2 * saveLocated(state, this.table);
  }

  #locate(tag: number, bytes: number): boolean {
    const { table } = this;
    this.#key[0] = tag;
    this.#keyBytes = 1 + bytes;
    this.#state.budget.spent += WORK.KEY + bytes;
    if (!table.locate(this.#key, 0, 1 + bytes)) return false;
    readRecord(table.slab.bytesAt(table.address), table.slab.offsetAt(table.address), this.found);
    return true;
  }
}
