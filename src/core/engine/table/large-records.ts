/**
 * Changes a record with a large value and leaves the value's other bytes in place.
 *
 *     run of blocks:  [ room ][ head, key ][ value ][ room ]
 *
 * 1. A new deadline or key moves the head into the room before it. That room starts at 1/128 of the
 *    value, and at most 16 KiB. It may double.
 * 2. A value that outgrows its run moves to one with room for another eighth. So appending costs a
 *    constant for each byte, on average.
 * 3. The CRC is patched for overwritten bytes, and extended for new ones.
 */

import { copyBytes } from '../../../base/copy.ts';
import { crc32c, patchCrc32c } from '../../../base/crc32c.ts';
import { type Budget, WORK } from '../../budget/budget.ts';
import type { Span } from '../../commands/collection.ts';
import { VALUE_BYTES_MAX } from '../../types.ts';
import type { ValueEdits } from '../value-edits.ts';
import { UNIT_BYTES } from './blocks.ts';
import {
  copyKeyAndValue,
  isLarge,
  NO_DEADLINE,
  newRecordView,
  type RecordView,
  type RecordWrite,
  readRecord,
  recordUnits,
  writeRecordHead,
} from './record.ts';
import type { Slab } from './slab.ts';

const FRONT_SHARE = 128;
const FRONT_BYTES_MAX = 16 * 1024;
const GROWTH_SHARE = 8;

const unitsOf = (bytes: number): number => Math.ceil(bytes / UNIT_BYTES);

/** The one extra unit is for a deadline. */
const frontUnits = (valueBytes: number): number =>
  1 + unitsOf(Math.min(valueBytes / FRONT_SHARE, FRONT_BYTES_MAX));

const growthUnits = (valueBytes: number): number =>
  unitsOf(Math.min(valueBytes / GROWTH_SHARE, VALUE_BYTES_MAX - valueBytes));

/** The most room that a record has around it, before its run is rounded up to blocks. */
export const roomUnitsMax = (valueBytes: number): number =>
  2 * frontUnits(valueBytes) + unitsOf(valueBytes / GROWTH_SHARE);

/** Allocates `units` units for a record whose value has `valueBytes` bytes. */
export function allocateRecord(slab: Slab, units: number, valueBytes: number): number {
  if (!isLarge(valueBytes)) return slab.allocate(units);
  const front = frontUnits(valueBytes);
  return slab.allocate(front + units) + front;
}

/** It holds nothing between calls. */
const TARGET = newRecordView();
const NONE = TARGET.bytes;

/** Returns the address of a new record with the head, key and value of `source`. */
export function newRecord(slab: Slab, source: RecordView): number {
  const { keyBytes, valueBytes, deadline } = source;
  const units = recordUnits(keyBytes, valueBytes, deadline !== NO_DEADLINE);
  const address = allocateRecord(slab, units, valueBytes);
  TARGET.keyBytes = keyBytes;
  TARGET.valueBytes = valueBytes;
  TARGET.revision = source.revision;
  TARGET.deadline = deadline;
  TARGET.isTyped = source.isTyped;
  TARGET.valueCrc = source.valueCrc;
  writeRecordHead(slab.blocks, address, TARGET);
  copyKeyAndValue(TARGET.bytes, TARGET.keyAt, TARGET.valueAt, source);
  TARGET.bytes = NONE;
  return address;
}

/** The part of a store that editing a record needs. */
interface Editing {
  readonly slab: Slab;
  readonly budget: Budget;
  readonly scratch: { readonly record: RecordView; readonly write: RecordWrite };
}

/**
 * Turns the large record at `address` into the one that `scratch.write` describes, and returns its
 * new address. `write.value` stands for the record's value with `edits` or `appended`, so only its length is read.
 * It is not shorter than that value. No digest or expiry heap may include the record meanwhile.
 */
export function editRecord(
  state: Editing,
  address: number,
  edits: ValueEdits | null,
  appended: Span | null = null,
): number {
  const { slab, budget } = state;
  const { record, write } = state.scratch;
  readRecord(slab.bytesAt(address), slab.offsetAt(address), record);
  if (record.isCold) {
    const hot = newRecord(slab, record);
    slab.free(address);
    return editRecord(state, hot, edits, appended);
  }
  const { valueBytes } = write;
  const moved = makeRoom(state, address, valueBytes);
  const { bytes, valueAt, valueBytes: oldBytes } = record;
  if (appended === null) bytes.fill(0, valueAt + oldBytes, valueAt + valueBytes);
  else copyBytes(bytes, valueAt + oldBytes, appended.source, appended.at, appended.bytes);
  if (edits !== null) applyEdits(state, edits, valueBytes);
  record.valueCrc = crc32c(bytes, valueAt + oldBytes, valueAt + valueBytes, record.valueCrc);
  record.valueBytes = valueBytes;
  record.keyBytes = write.keyBytes;
  record.revision = write.revision;
  record.deadline = write.deadline;
  record.isTyped = false;
  writeRecordHead(slab.blocks, moved, record);
  copyBytes(bytes, record.keyAt, write.key, write.keyAt, write.keyBytes);
  budget.spent += WORK.KEY + write.keyBytes + 2 * (valueBytes - oldBytes);
  return moved;
}

/** Returns the address for the new head. If the value must move, `scratch.record` follows it. */
function makeRoom(state: Editing, address: number, valueBytes: number): number {
  const { slab } = state;
  const { record, write } = state.scratch;
  const units = recordUnits(write.keyBytes, valueBytes, write.deadline !== NO_DEADLINE);
  const headUnits = units - unitsOf(valueBytes);
  const inPlace = address + (record.valueAt - slab.offsetAt(address)) / UNIT_BYTES - headUnits;
  const front = inPlace - slab.runStart(address);
  const hasFront = front >= 0 && front <= 2 * frontUnits(valueBytes);
  if (hasFront && front + units <= slab.runUnits(address)) return inPlace;
  const growth = valueBytes > record.valueBytes ? growthUnits(valueBytes) : 0;
  const moved = allocateRecord(slab, units + growth, valueBytes);
  const valueAt = slab.offsetAt(moved) + headUnits * UNIT_BYTES;
  copyBytes(slab.bytesAt(moved), valueAt, record.bytes, record.valueAt, record.valueBytes);
  slab.free(address);
  record.bytes = slab.bytesAt(moved);
  record.valueAt = valueAt;
  state.budget.spent += record.valueBytes;
  return moved;
}

/** Writes the pages, up to `end`, into `scratch.record`. Its CRC still covers only the old length. */
function applyEdits({ scratch, budget }: Editing, { pages }: ValueEdits, end: number): void {
  const { record } = scratch;
  const { bytes, valueAt, valueBytes } = record;
  for (const [start, page] of pages) {
    const overwritten = Math.min(page.length, valueBytes - start);
    if (overwritten > 0) {
      const before = crc32c(bytes, valueAt + start, valueAt + start + overwritten);
      const after = crc32c(page, 0, overwritten);
      const bytesAfter = valueBytes - start - overwritten;
      record.valueCrc = patchCrc32c(record.valueCrc, before, after, bytesAfter);
    }
    copyBytes(bytes, valueAt + start, page, 0, Math.min(page.length, end - start));
    budget.spent += 3 * page.length;
  }
}
