/**
 * Background work: frees retired tables, compacts the slab, shrinks shards, scrubs values and gives
 * features a slice. It runs in slices and never affects a result.
 *
 * 1. A retired table is freed shard by shard, from the last slot to the first. A probe only passes
 *    earlier slots, so compaction can still find and move the remaining records.
 * 2. A table is not freed while a snapshot reads it.
 * 3. Each entry also frees some records, so a flush in a loop cannot outrun the background work.
 * 4. The scrub checks values against their CRCs, and a mismatch stops the node. After a value that
 *    exceeds one slice's budget, it skips slices to make up for it.
 * 5. A vacated store only frees. It keeps its empty regions for the load, because a dropped region
 *    stays resident until the garbage collector runs.
 */
import { assert } from '../../../base/assert.ts';
import { crc32c } from '../../../base/crc32c.ts';
import type { RetiredTable, StoreState } from '../state.ts';
import { TableIterator } from './iterator.ts';
import { HEAD_ONLY, readRecord } from './record.ts';
import { SHARDS } from './shard.ts';
import type { Table } from './table.ts';

/** Value bytes that cost the scrub as much as a record. */
const SCRUB_BYTES_PER_UNIT = 512;
/** Slices to skip after each pass, so that a small table is not scrubbed constantly. */
const SCRUB_PAUSE_SLICES = 16;

/** Runs one slice of each job. `budget` is roughly a number of records. */
export function doBackground(state: StoreState, budget: number): void {
  freeSome(state, budget);
  if (state.vacated !== null) return;
  compactSome(state, budget);
  shrinkOne(state);
  scrubSome(state, budget);
  state.hooks.background?.(state, budget);
  state.slab.blocks.dropEmptyRegions();
}

/** Whether a retired table can be freed now. */
export function hasReclaimable(state: StoreState): boolean {
  return nextRetired(state) !== null;
}

/** Frees about `budget` records of retired tables. */
export function freeSome(state: StoreState, budget: number): void {
  if (state.retired.length === 0) return;
  let left = budget;
  for (let next = nextRetired(state); next !== null && left > 0; next = nextRetired(state)) {
    left = freeSlice(state, next, left);
    const table = next.table;
    if (next.shard === SHARDS) state.retired = state.retired.filter((one) => one.table !== table);
  }
}

/** Moves at most `movesMax` records if the slab is fragmented. */
export function compactSome(state: StoreState, movesMax: number): void {
  const { slab } = state;
  for (let moves = 0; moves < movesMax && slab.isFragmented(); moves++) {
    if (!slab.moveOne()) return;
    relocate(state, slab.movedFrom, slab.movedTo);
    slab.cold.copies.moved(slab.movedFrom, slab.movedTo);
    slab.free(slab.movedFrom);
  }
}

function relocate(state: StoreState, from: number, to: number): void {
  const hasMoved = (table: Table): boolean => table.moved(from, to);
  const isFound =
    state.tables.some(hasMoved) ||
    state.retired.some(({ table }) => hasMoved(table)) ||
    (state.loading?.tables.some(hasMoved) ?? false);
  assert(isFound, 'internal', 'moved a record that no table holds');
}

function nextRetired(state: StoreState): RetiredTable | null {
  for (const retired of state.retired) {
    if (state.snapshot?.sources.includes(retired.table) !== true) return retired;
  }
  return null;
}

/** Frees slots from `slot` downward. Returns the remaining budget. */
function freeSlice(state: StoreState, retired: RetiredTable, budget: number): number {
  const shard = retired.table.shards[retired.shard]!;
  let left = budget;
  while (retired.slot > 0 && left > 0) {
    retired.slot--;
    const address = shard.slots[2 * retired.slot + 1]!;
    if (address === 0) continue;
    shard.slots[2 * retired.slot + 1] = 0;
    if (retired.table.coldBytes > 0) retired.table.countStub(address, -1);
    state.slab.cold.copies.forget(address);
    state.slab.free(address);
    left--;
  }
  if (retired.slot === 0) {
    retired.shard++;
    retired.slot = retired.table.shards[retired.shard]?.length ?? 0;
  }
  return left;
}

function shrinkOne(state: StoreState): void {
  for (const { shards } of state.tables) {
    const shard = shards[state.shrinkShard]!;
    if (shard.shouldShrink()) shard.shrink();
  }
  state.shrinkShard = (state.shrinkShard + 1) % SHARDS;
}

function scrubSome(state: StoreState, budget: number): void {
  const { tables, slab } = state;
  if (state.scrubPause > 0) {
    state.scrubPause--;
    return;
  }
  const table = tables.find(({ database, keys }) => database >= state.scrubDatabase && keys > 0);
  if (table?.database !== state.scrubDatabase) state.scrubHigh = 0;
  state.scrubDatabase = table?.database ?? 0;
  if (table === undefined) return;
  const { record } = state.scratch;
  const iterator = new TableIterator(table);
  let left = budget;
  iterator.seek(state.scrubHigh >>> 0, 0);
  while (iterator.address !== 0 && left > 0) {
    readRecord(slab.bytesAt(iterator.address), slab.offsetAt(iterator.address), record, HEAD_ONLY);
    // Value files have a scrub of their own (../cold/sweep.ts).
    const hotBytes = record.isCold ? 0 : record.valueBytes;
    const crc = crc32c(record.bytes, record.valueAt, record.valueAt + hotBytes);
    const isIntact = record.isCold || crc === record.valueCrc;
    assert(isIntact, 'state-hash', 'a record does not match its checksum');
    left -= 1 + Math.floor(hotBytes / SCRUB_BYTES_PER_UNIT);
    iterator.next();
  }
  state.scrubPause = Math.floor(Math.max(0, -left) / budget);
  if (iterator.address === 0) {
    state.scrubHigh = 0;
    const isLast = !tables.some(({ database, keys }) => database > table.database && keys > 0);
    state.scrubDatabase = isLast ? 0 : table.database + 1;
    if (isLast) state.scrubPause += SCRUB_PAUSE_SLICES;
  } else {
    table.hashRecord(iterator.address);
    state.scrubHigh = table.hashHigh | 0;
  }
}
