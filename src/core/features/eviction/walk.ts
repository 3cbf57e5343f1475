/**
 * Visits the records of some tables in the order of hashes, a slice at a time. The tables may change
 * between slices. A key that stays is visited exactly once.
 */
import {
  HEAD_ONLY,
  newRecordView,
  type RecordView,
  readRecord,
} from '../../engine/table/record.ts';
import { SHARDS, shardOf } from '../../engine/table/shard.ts';
import type { Table } from '../../engine/table/table.ts';

const HASHES = 0x1_0000_0000;
const SHARD_HASHES = HASHES / SHARDS;
/** The walk visits about this many keys between two checks of its budget. */
const STRIDE_KEYS = 1024;

/** Visits one record, and returns the work that this took, counted in keys. */
type Visit = (record: RecordView, database: number, table: Table) => number;

export class Walk {
  #hash = 0;
  readonly #visit: Visit;
  readonly #record = newRecordView();

  constructor(visit: Visit) {
    this.#visit = visit;
  }

  /** The first hash that the walk has not visited yet. */
  get position(): number {
    return this.#hash;
  }

  get isDone(): boolean {
    return this.#hash === HASHES;
  }

  /** Visits about `most` keys, and returns their work. No entry may be half applied. */
  advance(tables: readonly Table[], most: number): number {
    const keys = tables.reduce((sum, table) => sum + table.keys, 0);
    const stride = Math.ceil((HASHES * STRIDE_KEYS) / (keys + 1));
    let work = 0;
    while (!this.isDone && work <= most) {
      const end = Math.min(this.#hash + stride, (shardOf(this.#hash) + 1) * SHARD_HASHES);
      for (const table of tables) work += this.#visitUpTo(table, end);
      this.#hash = end;
    }
    return work;
  }

  #visitUpTo(table: Table, to: number): number {
    const { shards, slab, database } = table;
    const from = this.#hash;
    const shard = shards[shardOf(from)]!;
    if (shard.count === 0) return 0;
    const { slots } = shard;
    let work = 0;
    for (let at = 2 * shard.home(from); at < slots.length && slots[at]! < to; at += 2) {
      const address = slots[at + 1]!;
      if (address === 0 || slots[at]! < from) continue;
      readRecord(slab.bytesAt(address), slab.offsetAt(address), this.#record, HEAD_ONLY);
      work += this.#visit(this.#record, database, table);
    }
    return work;
  }
}
