/**
 * Visits the keys of local replicas in a range of hashes, between the node's turns.
 *
 * 1. The hash is keyed, so any range is a fair sample of the keys, and the same on every replica.
 * 2. A slice takes about as long as one small request. Waiting requests run after each, and the
 *    walk sleeps after a few. When turns are long, slices grow with them, so that it still ends.
 * 3. It keeps only a hash between slices. Keys may change meanwhile, and tables be replaced.
 */
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import type { StoreState } from '../../core/engine/state.ts';
import { HEAD_ONLY, newRecordView, readRecord } from '../../core/engine/table/record.ts';
import { shardOf } from '../../core/engine/table/shard.ts';
import type { Table } from '../../core/engine/table/table.ts';
import { DATABASES } from '../../core/types.ts';
import { Resident } from './resident.ts';
import { addedUp } from './sums.ts';
import { ROWS_MAX, Tally } from './tally.ts';
import type { Measure, Usage } from './types.ts';

/** Ranges are of the upper halves of hashes, which end here. */
export const HASHES = 2 ** 32;
const SHARD_HASHES = 2 ** 26;
const SLICE_KEYS = { MIN: 64, MAX: 2048, PER_BUSY_MS: 400 } as const;
const SLICES_BEFORE_SLEEP = 16;

type Slice = Readonly<Record<'from' | 'to' | 'keys', number>>;

export interface Scope {
  /** Null: all. */
  readonly db: number | null;
  readonly prefix: Uint8Array;
  readonly by: Measure;
  readonly from: number;
  readonly to: number;
}

/** Each function gives the store of one group as it is now. Null: one of them has gone. */
export async function walk(
  stores: readonly (() => StoreState | null)[],
  { db: only, prefix, by, from, to }: Scope,
): Promise<Usage | null> {
  const parts: Usage[] = [];
  let [slices, keys] = [0, SLICE_KEYS.MIN as number];
  for (let db = only ?? 0; db <= (only ?? DATABASES - 1); db++) {
    const tally = new Tally(db, prefix, by);
    for (const storeNow of stores) {
      for (let next = from; next < to;) {
        const store = storeNow();
        if (store === null) return null;
        const table = store.tables.find(({ database }) => database === db);
        if (table === undefined || table.keys === 0) break;
        next = visit(table, store, tally, { from: next, to, keys });
        keys = await pause(++slices);
      }
    }
    parts.push(tally.addUp());
  }
  return addedUp(parts, ROWS_MAX, by);
}

/** Returns the keys of the next slice. */
async function pause(slices: number): Promise<number> {
  const pausedAt = performance.now();
  await nextTurn();
  const keys = (performance.now() - pausedAt) * SLICE_KEYS.PER_BUSY_MS;
  if (slices % SLICES_BEFORE_SLEEP === 0) await sleep(1);
  return Math.max(SLICE_KEYS.MIN, Math.min(SLICE_KEYS.MAX, Math.floor(keys)));
}

/** Returns the hash to go on from. A shard's slots are in the order of their hashes (shard.ts). */
function visit(table: Table, { pages }: StoreState, tally: Tally, slice: Slice) {
  const resident = new Resident(pages);
  const { slab, shards } = table;
  const record = newRecordView();
  let { from } = slice;
  let others = 0;
  for (; from < slice.to; from = (shardOf(from) + 1) * SHARD_HASHES) {
    const shard = shards[shardOf(from)]!;
    const { slots } = shard;
    // An empty shard may be huge, until it is shrunk.
    for (let at = 2 * shard.home(from), last = -1; shard.count > 0 && at < slots.length; at += 2) {
      const high = slots[at]!;
      const address = slots[at + 1]!;
      if (address === 0 || high < from) continue;
      if (high >= slice.to) return slice.to;
      // Keys with equal halves stay in one slice.
      if (others + resident.records >= slice.keys && high !== last) return high;
      readRecord(slab.bytesAt(address), slab.offsetAt(address), record, HEAD_ONLY);
      if (tally.wants(record)) tally.add(record, table.level, resident.bytesOf(address, record));
      else others++;
      last = high;
    }
  }
  return slice.to;
}
