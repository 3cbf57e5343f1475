/**
 * Builds a stub, whose layout ../table/record.ts has.
 *
 * The stub of a collection keeps its *skeleton*: the typed value without the cells of its small
 * sequences. So the quota, expiry and the freeing of trees need no value file.
 */
import { assert } from '../../../base/assert.ts';
import { putU32 } from '../../../base/bytes.ts';
import { copyBytes } from '../../../base/copy.ts';
import { SINCE } from '../../capabilities.ts';
import { type Span, TYPE } from '../../commands/collection.ts';
import { HAS_FIELD_DEADLINES, TYPED } from '../collections/typed-value.ts';
import { UNIT_BYTES } from '../table/blocks.ts';
import { MOVABLE_BYTES_MIN } from '../table/pinned.ts';
import {
  DEADLINE_BYTES,
  fileOfStub,
  HEAD_BYTES,
  HEAD_ONLY,
  NO_DEADLINE,
  newRecordView,
  offsetOfStub,
  PLACE_BYTES,
  type RecordView,
  readRecord,
  STUB,
  skeletonBytesOf,
  stubValueStart,
  writeRecordHead,
} from '../table/record.ts';
import type { Slab } from '../table/slab.ts';
import type { Table } from '../table/table.ts';
import { LOST_FILE, oldHeadMarksOf, type Place } from './file-format.ts';

/** It holds nothing between calls. */
const TARGET = newRecordView();
const NONE = TARGET.bytes;

/** A key's TYPE, and its value or the skeleton of that. */
interface Value {
  readonly type: number;
  readonly value: Uint8Array;
  readonly valueAt: number;
  readonly valueBytes: number;
}

/**
 * Whether a change of the key's expiry does without its value. A short string normally stays in memory,
 * and the value of a hash whose fields have deadlines holds the key's deadline too.
 */
export const expiresWithoutValue = (level: number, key: Value): boolean =>
  level >= SINCE.expiryWithoutValue &&
  (key.type === TYPE.STRING
    ? key.valueBytes >= MOVABLE_BYTES_MIN
    : key.value[key.valueAt + TYPED.TREES]! < HAS_FIELD_DEADLINES);

/** Replaces the stub that the table located last by one with this head, which names the same item. */
export function renewStub(table: Table, head: Pick<RecordView, 'revision' | 'deadline'>): void {
  const [{ slab, address }, stub] = [table, newRecordView()];
  readRecord(slab.bytesAt(address), slab.offsetAt(address), stub, HEAD_ONLY);
  assert(stub.isCold, 'internal', 'a value has returned in the middle of a command');
  const place = { file: fileOfStub(stub), offset: offsetOfStub(stub) };
  if (place.file !== LOST_FILE) place.offset += oldHeadMarksOf(stub);
  const skeleton = { source: stub.bytes, at: stub.valueAt, bytes: skeletonBytesOf(stub) };
  stub.revision = head.revision;
  stub.deadline = head.deadline;
  // A running scrub would take the item of a new stub for checked.
  const file = slab.cold.files.get(place.file);
  const sweep = file?.sweep ?? null;
  if (sweep !== null) file!.sweep = null;
  table.store(newStub(slab, stub, place, skeleton));
  if (sweep !== null) file!.sweep = sweep;
}

/** Returns the address of a stub with the head and key of `source`. A string's skeleton is empty. The offset may have marks. */
export function newStub(slab: Slab, source: RecordView, place: Place, skeleton: Span): number {
  const { keyBytes, isTyped, deadline } = source;
  const keyEnd = HEAD_BYTES + (deadline === NO_DEADLINE ? 0 : DEADLINE_BYTES) + keyBytes;
  const valueOffset = stubValueStart(keyEnd, isTyped);
  const address = slab.allocate(Math.ceil((valueOffset + skeleton.bytes) / UNIT_BYTES));
  TARGET.keyBytes = keyBytes;
  TARGET.valueBytes = STUB | source.valueBytes;
  TARGET.revision = source.revision;
  TARGET.deadline = deadline;
  TARGET.isTyped = isTyped;
  TARGET.valueCrc = source.valueCrc;
  writeRecordHead(slab.blocks, address, TARGET);
  const { bytes, keyAt } = TARGET;
  const valueAt = slab.offsetAt(address) + valueOffset;
  TARGET.bytes = NONE;
  copyBytes(bytes, keyAt, source.bytes, source.keyAt, keyBytes);
  putU32(bytes, valueAt - PLACE_BYTES, (place.file | ((source.valueBytes & STUB) << 8)) >>> 0);
  putU32(bytes, valueAt - PLACE_BYTES + 4, place.offset);
  if (!isTyped) return address;
  bytes[valueAt - PLACE_BYTES - 2] = 0;
  bytes[valueAt - PLACE_BYTES - 1] = skeleton.bytes;
  copyBytes(bytes, valueAt, skeleton.source, skeleton.at, skeleton.bytes);
  return address;
}
