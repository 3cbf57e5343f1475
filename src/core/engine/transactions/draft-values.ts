/**
 * Reads and changes parts of a draft key's string. A small value is copied, and a large one is edited.
 * One above `piece-threshold` is a collection of blocks (commands/cells/blocks.ts) until it is replaced.
 */
import { equalRanges } from '../../../base/copy.ts';
import {
  blockBytesOf,
  growBlocks,
  lengthOfBlocks,
  readBlocks,
  type StringPart,
  storedPart,
  writeBlocks,
} from '../../commands/cells/blocks.ts';
import { isString, TYPE } from '../../commands/collection.ts';
import { LONG_STRING } from '../../commands/value-types.ts';
import { DATABASES } from '../../types.ts';
import type { OpenCollection } from '../collections/open-collection.ts';
import { lengthOfTyped } from '../collections/typed-value.ts';
import { workOfLongValue } from '../quota/request-memory.ts';
import { isLarge, NO_DEADLINE } from '../table/record.ts';
import { ValueEdits } from '../value-edits.ts';
import type { Draft } from './draft.ts';
import type { DraftKey } from './draft-key.ts';

const NONE = new Uint8Array(0);
/** Copying a value is cheaper than editing more than this part of it. */
const EDITED_SHARE = 4;

export const isLong = ({ type }: Pick<DraftKey, 'type'>): boolean => type === TYPE.LONG_STRING;

export function lengthOf(key: DraftKey): number {
  if (!key.exists) return 0;
  if (!isLong(key)) return key.valueBytes;
  if (key.collection !== null) return lengthOfBlocks(key.collection);
  return lengthOfTyped(key.value, key.valueAt);
}

/** The bytes of [from, to) that a value in one piece has. The caller must not change them. */
export function readRange(key: DraftKey, from: number, to: number): Uint8Array {
  const end = Math.min(to, lengthOf(key));
  if (from >= end) return NONE;
  return key.edits?.read(from, end) ?? key.value.subarray(key.valueAt + from, key.valueAt + end);
}

/** Like `readRange`, also for a long string, or a cold value that was not read yet. It may fetch only that part. */
export function rangeOf(draft: Draft, key: DraftKey, from: number, to: number): Uint8Array {
  if (isLong(key)) return rangeOfBlocks(draft, key, from, Math.min(to, lengthOf(key)));
  const part = key.isUnread ? draft.borrowed.rangeOrAdd(draft.store.slab, key, from, to) : null;
  return part ?? readRange(key, from, to);
}

function rangeOfBlocks(draft: Draft, key: DraftKey, from: number, to: number): Uint8Array {
  if (from >= to) return NONE;
  const { workBytes } = draft;
  const bytes = readBlocks(draft.collections.of(key), from, to);
  draft.budget.spent += bytes.length;
  countAsBlocks(draft, workBytes);
  return bytes;
}

/** See `partAt` of the key space. */
export function partOf(draft: Draft, key: DraftKey, from: number, to: number): StringPart | null {
  if (!isLong(key)) return { offset: from, bytes: rangeOf(draft, key, from, to) };
  const { workBytes } = draft;
  const part = storedPart(draft.collections.of(key), from, to);
  draft.budget.spent += part?.bytes.length ?? 0;
  countAsBlocks(draft, workBytes);
  return part;
}

/** Lowers what the draft has counted since it had `workBytes`, because no block is copied again. A long script has its own rule for visits. */
export function countAsBlocks(draft: Draft, workBytes: number): void {
  if (draft.isInLongScript) return;
  draft.workBytes = workBytes + workOfLongValue(draft.store, draft.workBytes - workBytes);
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

/** The cluster's own records always lie in one piece. */
const needsBlocks = ({ store }: Draft, { database }: DraftKey, length: number): boolean =>
  length > store.plainBytesMax && database < DATABASES;

/** Like `draft.setValue`, in the form that the value's length calls for. */
export function setString(
  draft: Draft,
  key: DraftKey,
  bytes: Uint8Array,
  at: number,
  count: number,
): void {
  if (needsBlocks(draft, key, count)) splitValue(draft, key, bytes.subarray(at, at + count));
  else draft.setValue(key, bytes, at, count);
}

function splitValue(draft: Draft, key: DraftKey, value: Uint8Array): void {
  const string = draft.collections.fresh(LONG_STRING, key.database);
  growBlocks(string, value.length, blockBytesOf(draft.store.settings!));
  writeToBlocks(draft, string, 0, value);
  setBlocks(draft, key, string);
}

/** Like `draft.setValue`, for finished blocks, without a copy. If they belong to another key, that key goes. */
export function setBlocks(draft: Draft, key: DraftKey, string: OpenCollection): void {
  const source = string.key;
  draft.setCollection(key, string, key.exists ? key.deadline : NO_DEADLINE);
  if (source === null) return;
  source.collection = null;
  source.type = TYPE.STRING;
  draft.remove(source);
}

/**
 * Counts as one change of the key, and pads its value with zeros to at least `length` bytes. Then
 * `writeAt` may follow, for about `writtenBytes` bytes.
 */
export function beginEdit(draft: Draft, key: DraftKey, length: number, writtenBytes: number): void {
  const before = lengthOf(key);
  const after = Math.max(before, length);
  if (!isLong(key) && needsBlocks(draft, key, after)) {
    splitValue(draft, key, readRange(key, 0, before));
  }
  if (isLong(key)) growBlocks(draft.collections.of(key), after, 0);
  else if (isLarge(before) && writtenBytes * EDITED_SHARE < before) {
    key.edits ??= new ValueEdits(readRange(key, 0, before), draft.budget);
    draft.setLength(key, after);
  } else {
    const value = new Uint8Array(after);
    value.set(readRange(key, 0, before));
    draft.budget.spent += after;
    draft.setValue(key, value, 0, after);
  }
}

export function writeAt(draft: Draft, key: DraftKey, offset: number, bytes: Uint8Array): void {
  if (isLong(key)) writeToBlocks(draft, key.collection!, offset, bytes);
  else if (key.edits === null) key.value.set(bytes, key.valueAt + offset);
  else key.edits.write(offset, bytes);
}

export function writeToBlocks(
  draft: Draft,
  string: OpenCollection,
  offset: number,
  bytes: Uint8Array,
): void {
  const { workBytes } = draft;
  writeBlocks(string, offset, bytes);
  draft.budget.spent += bytes.length;
  countAsBlocks(draft, workBytes);
}

/** Whether the key exists and its value is bytes [at, at + count) of `bytes`. */
export function hasValue(
  draft: Draft,
  key: DraftKey,
  bytes: Uint8Array,
  at: number,
  count: number,
): boolean {
  if (!key.exists || !isString(key.type) || lengthOf(key) !== count) return false;
  if (isLong(key)) return equalRanges(rangeOf(draft, key, 0, count), 0, bytes, at, count);
  const value = key.edits?.read(0, count) ?? key.value;
  return equalRanges(value, key.edits === null ? key.valueAt : 0, bytes, at, count);
}
