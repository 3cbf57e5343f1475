/**
 * The store's invariants.
 *
 * `checkStore` is cheap enough for every step. It checks the counters and one shard, chosen by the
 * applied index. `checkWholeStore` checks everything, including the slab's bookkeeping.
 */

import { assert } from '../../base/assert.ts';
import { crc32c } from '../../base/crc32c.ts';
import { checkTrees } from '../engine/collections/check.ts';
import { checkFieldDeadlines } from '../engine/collections/check-deadlines.ts';
import { Sum } from '../engine/digest.ts';
import type { StoreState } from '../engine/state.ts';
import { BLOCK_UNITS, UNIT_BYTES } from '../engine/table/blocks.ts';
import { LARGE_BYTES } from '../engine/table/large-keys.ts';
import { roomUnitsMax } from '../engine/table/large-records.ts';
import {
  HEAD_ONLY,
  isLease,
  NO_DEADLINE,
  newRecordView,
  readRecord,
  unitsOfRecord,
} from '../engine/table/record.ts';
import { RecordShare } from '../engine/table/record-share.ts';
import { SHARDS, type Shard, shardOf } from '../engine/table/shard.ts';
import { EXACT_UNITS_MAX, PAGE_UNITS, PAGED_UNITS_MAX, type Slab } from '../engine/table/slab.ts';
import { logicalBytesOf, type Table } from '../engine/table/table.ts';
import { liveKeys } from '../engine/totals.ts';
import { CATALOG, KEY_OVERHEAD_BYTES, PAGES, TRAIL_MARK } from '../types.ts';

export function checkStore(state: StoreState): void {
  checkCounters(state);
  state.hooks.checkStep?.(state);
  for (const table of sealedTables(state)) checkShard(state, table, state.appliedIndex % SHARDS);
}

/** Within an entry, the pages' CRCs and digest are not current. */
const sealedTables = ({ tables, paused }: StoreState): Table[] =>
  paused === null ? tables : tables.filter(({ database }) => database !== PAGES);

export function checkWholeStore(state: StoreState): void {
  checkCounters(state);
  if (state.paused === null) {
    checkTrees(state);
    state.budget.exempt(() => checkFieldDeadlines(state));
    for (const { check } of state.config.features) state.budget.exempt(() => check?.(state));
  }
  for (const table of sealedTables(state)) {
    let logicalBytes = table.database === PAGES ? (state.hooks.derived?.bytes ?? 0) : 0;
    for (let shard = 0; shard < SHARDS; shard++) logicalBytes += checkShard(state, table, shard);
    assert(logicalBytes === table.logicalBytes, 'internal', 'logical bytes miscounted');
    checkPinned(state, table);
  }
  state.sessions.check();
  state.slab.check();
  checkMemory(state);
}

/** Ceilings are judged by these sums, so they must follow from the records alone. */
function checkPinned({ slab }: StoreState, table: Table): void {
  const share = new RecordShare(slab.blocks, table.database);
  let [storedBytes, movableBytes] = [0, 0];
  for (const shard of table.shards) {
    for (let slot = shard.usedFrom(0); slot < shard.length; slot = shard.usedFrom(slot + 1)) {
      share.read(shard.slots[2 * slot + 1]!, 0, 0);
      storedBytes += share.storedBytes;
      if (!share.isLease) movableBytes += share.movableBytes;
    }
  }
  const isRight = storedBytes === table.logicalBytes + table.surplusBytes;
  assert(isRight && movableBytes === table.movableBytes, 'internal', 'pinned bytes miscounted');
}

/** Checks for leaks: all allocated memory belongs to a record of a table or of a paused commit. */
function checkMemory({ tables: live, retired, loading, slab, scratch }: StoreState): void {
  const tables = new Set([...live, ...retired.map((old) => old.table), ...(loading?.tables ?? [])]);
  let units = 0;
  for (const owner of tables) units += unitsHeldBy(owner);
  for (const address of scratch.transaction.draft.taken.values()) {
    if (address !== 0) units += allocatedUnits(slab, address);
  }
  assert(units === slab.usedUnits, 'memory-bound', 'memory in use that no record refers to');
}

function unitsHeldBy({ shards, slab }: Table): number {
  let units = 0;
  for (const { slots } of shards) {
    for (let at = 1; at < slots.length; at += 2) {
      const address = slots[at]!;
      if (address === 0) continue;
      units += allocatedUnits(slab, address);
    }
  }
  return units;
}

/** The units that the slab allocates for a record: a slot of its size class, or whole blocks. */
function allocatedUnits(slab: Slab, address: number): number {
  const units = unitsOfRecord(slab.bytesAt(address), slab.offsetAt(address));
  if (units <= EXACT_UNITS_MAX) return units;
  if (units <= PAGED_UNITS_MAX) return Math.floor(PAGE_UNITS / Math.floor(PAGE_UNITS / units));
  const runUnits = slab.runUnits(address);
  assert(address + units <= slab.runStart(address) + runUnits, 'internal', 'record beyond its run');
  const unitsMax = units + roomUnitsMax(units * UNIT_BYTES) + BLOCK_UNITS;
  assert(runUnits <= unitsMax, 'memory-bound', 'a record has too much room');
  return runUnits;
}

function checkCounters(state: StoreState): void {
  const { tables, sessions, settings } = state;
  assert(state.table === tables[0], 'internal', 'another database than 0 is still selected');
  for (const table of tables) checkTableCounters(table);
  if (settings === null) {
    assert(
      liveKeys(state) === 0 && sessions.count === 0,
      'internal',
      'content before the formation',
    );
  }
  assert(sessions.resultBytes >= 0, 'sessions', 'result bytes below zero');
}

function checkTableCounters(table: Table): void {
  let keys = 0;
  let expiringKeys = 0;
  for (const { count, expiry } of table.shards) {
    keys += count;
    expiringKeys += expiry.count;
  }
  const leases = table.leases.reduce((sum, { count }) => sum + count, 0);
  assert(leases === table.expiringLeases, 'internal', 'leases miscounted');
  assert(keys === table.keys, 'internal', 'keys miscounted');
  assert(expiringKeys + leases === table.expiringKeys, 'internal', 'deadlines miscounted');
  const earliest = Math.min(...table.shards.map(({ expiry }) => expiry.deadline));
  const isEarliest = leases > 0 || earliest === table.earliestDeadline();
  assert(isEarliest, 'internal', 'the earliest deadline is out of date');
  const least =
    table.database === PAGES || table.database === CATALOG ? 0 : keys * KEY_OVERHEAD_BYTES;
  assert(table.logicalBytes >= least, 'internal', 'logical bytes too few');
}

/** Checks one shard and returns its logical bytes. */
function checkShard(state: StoreState, table: Table, index: number): number {
  const shard = table.shards[index]!;
  const leases = table.leases[index]!;
  const digest = new Sum();
  let logicalBytes = 0;
  let count = 0;
  let deadlines = 0;
  let previous = 0;
  for (let slot = shard.usedFrom(0); slot < shard.length; slot = shard.usedFrom(slot + 1)) {
    const address = shard.slots[2 * slot + 1]!;
    const record = checkRecord(state, address);
    const revisionMax =
      table.database >= PAGES ? state.appliedIndex + Number(state.paused !== null) : state.revision;
    assert(record.revision <= revisionMax, 'state-machine-safety', 'record revision too high');
    const isOfTrail = table.database === CATALOG && record.bytes[record.keyAt] === TRAIL_MARK;
    if (table.database !== PAGES && !isOfTrail) {
      logicalBytes += logicalBytesOf(record, state.settings!.featureLevel);
    }
    const { bytes, keyAt, keyBytes, valueBytes } = record;
    const isNoted =
      keyBytes + valueBytes < LARGE_BYTES || table.largeKeys.mayHave(bytes, keyAt, keyBytes);
    assert(isNoted, 'internal', 'a large record is not counted');
    if (record.deadline !== NO_DEADLINE) {
      deadlines++;
      assert(
        (isLease(record) ? leases : shard.expiry).contains(address),
        'state-machine-safety',
        'record not in the expiry heap',
      );
    }
    table.hashRecord(address);
    digest.add(table.elementOf(address));
    assert(shardOf(table.hashHigh) === index, 'internal', 'a record in the wrong shard');
    checkSlot(shard, slot, table.hashHigh);
    assert(
      previous === 0 || table.comesBefore(previous, address),
      'internal',
      'shard out of order',
    );
    previous = address;
    count++;
  }
  assert(count === shard.count, 'internal', 'shard miscounted');
  assert(deadlines === shard.expiry.count + leases.count, 'internal', 'expiry heap miscounted');
  const kept = new Sum();
  table.addDigest(kept, index, index + 1);
  assert(
    digest.low === kept.low && digest.high === kept.high,
    'state-hash',
    'shard digest does not match its records',
  );
  shard.expiry.check();
  leases.check();
  return logicalBytes;
}

function checkRecord(state: StoreState, address: number): ReturnType<typeof newRecordView> {
  const record = newRecordView();
  readRecord(state.slab.bytesAt(address), state.slab.offsetAt(address), record, HEAD_ONLY);
  if (record.isCold) return record;
  const crc = crc32c(record.bytes, record.valueAt, record.valueAt + record.valueBytes);
  assert(crc === record.valueCrc, 'state-hash', 'a record does not match its checksum');
  return record;
}

/** A record is at or after its home slot, with no empty slot in between. */
function checkSlot(shard: Shard, slot: number, high: number): void {
  const home = shard.home(high);
  assert(shard.slots[2 * slot] === high, 'internal', 'slot hash does not match its record');
  assert(slot >= home, 'internal', 'record before its home slot');
  for (let between = home; between < slot; between++) {
    assert(shard.slots[2 * between + 1] !== 0, 'internal', 'empty slot in a probe sequence');
  }
}
