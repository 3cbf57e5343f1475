/** Reads and changes parts of a draft key's value. A small value is copied, a large one is edited. */
import { equalRanges } from '../../../base/copy.ts';
import { TYPE } from '../../commands/collection.ts';
import { isLarge } from '../table/record.ts';
import { ValueEdits } from '../value-edits.ts';
import type { Draft } from './draft.ts';
import type { DraftKey } from './draft-key.ts';

const NONE = new Uint8Array(0);
/** Copying a value is cheaper than editing more than this part of it. */
const EDITED_SHARE = 4;

export const lengthOf = (key: DraftKey): number => (key.exists ? key.valueBytes : 0);

/** The bytes of [from, to) that the value has. The caller must not change them. */
export function readRange(key: DraftKey, from: number, to: number): Uint8Array {
  const end = Math.min(to, lengthOf(key));
  if (from >= end) return NONE;
  return key.edits?.read(from, end) ?? key.value.subarray(key.valueAt + from, key.valueAt + end);
}

/** Like `readRange`, also for a cold value that was not read yet. It may fetch only that part. */
export function rangeOf(draft: Draft, key: DraftKey, from: number, to: number): Uint8Array {
  const part = key.isUnread ? draft.borrowed.rangeOrAdd(draft.store.slab, key, from, to) : null;
  return part ?? readRange(key, from, to);
}

/** Gives the key its own copy of its value, with all edits. */
export function copyValue({ budget, packed }: Draft, key: DraftKey): void {
  const { edits, value, valueAt, valueBytes } = key;
  key.value = edits?.read(0, valueBytes) ?? value.slice(valueAt, valueAt + valueBytes);
  key.valueAt = 0;
  key.isInSlab = false;
  key.origin = null;
  key.edits = null;
  packed?.packValue(key);
  if (edits === null) budget.spent += valueBytes;
}

/**
 * Counts as one change of the key, and pads its value with zeros to at least `length` bytes. Then
 * `writeAt` may follow, for about `writtenBytes` bytes.
 */
export function beginEdit(draft: Draft, key: DraftKey, length: number, writtenBytes: number): void {
  const before = lengthOf(key);
  const after = Math.max(before, length);
  if (isLarge(before) && writtenBytes * EDITED_SHARE < before) {
    key.edits ??= new ValueEdits(readRange(key, 0, before), draft.budget);
    draft.setLength(key, after);
    return;
  }
  const value = new Uint8Array(after);
  value.set(readRange(key, 0, before));
  draft.budget.spent += after;
  draft.setValue(key, value, 0, after);
}

export function writeAt(key: DraftKey, offset: number, bytes: Uint8Array): void {
  if (key.edits === null) key.value.set(bytes, key.valueAt + offset);
  else key.edits.write(offset, bytes);
}

/** Whether the key exists and its value is bytes [at, at + count) of `bytes`. */
export function hasValue(key: DraftKey, bytes: Uint8Array, at: number, count: number): boolean {
  if (!key.exists || key.type !== TYPE.STRING || key.valueBytes !== count) return false;
  const value = key.edits?.read(0, count) ?? key.value;
  return equalRanges(value, key.edits === null ? key.valueAt : 0, bytes, at, count);
}
