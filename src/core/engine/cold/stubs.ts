/**
 * Builds a stub, whose layout ../table/record.ts has.
 *
 * The stub of a collection keeps its *skeleton*: the typed value without the cells of its small
 * sequences. So the quota, expiry and the freeing of trees need no value file.
 */
import { putU32 } from '../../../base/bytes.ts';
import { copyBytes } from '../../../base/copy.ts';
import type { Span } from '../../commands/collection.ts';
import { UNIT_BYTES } from '../table/blocks.ts';
import {
  DEADLINE_BYTES,
  HEAD_BYTES,
  NO_DEADLINE,
  newRecordView,
  PLACE_BYTES,
  type RecordView,
  STUB,
  stubValueStart,
  writeRecordHead,
} from '../table/record.ts';
import type { Slab } from '../table/slab.ts';
import type { Place } from './file-format.ts';

/** It holds nothing between calls. */
const TARGET = newRecordView();
const NONE = TARGET.bytes;

/** Returns the address of a stub with the head and key of `source`. A string's skeleton is empty. */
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
