/**
 * A long string, stored as a collection of blocks (docs/internals/formats/collections.md).
 *
 *   metadata   0 u32 length · 4 u32 bytes of a block                little-endian
 *   cell       key: the block's number as a u32, big-endian · value: its bytes
 *
 * A block lacks the zeros at its end, and one that has only zeros has no cell. So the cells follow
 * from the string's bytes, and a copy never counts more towards the quota than its source.
 */
import { getU32BE, putU32BE } from '../../../base/bytes.ts';
import { copyBytes, equalRanges } from '../../../base/copy.ts';
import type { Settings } from '../../types.ts';
import { type Cells, type Collection, EMPTY, type Span, spanOf, viewOf } from '../collection.ts';

/** A change of one bit rewrites its block, and a cold block leaves about 70 bytes in memory. */
export const BLOCK_BYTES_MAX = 4096;
export const BLOCKS_META = { LENGTH: 0, BLOCK_BYTES: 4 } as const;

const ZEROS = new Uint8Array(BLOCK_BYTES_MAX);
/** These two hold nothing between calls. */
const BLOCK = new Uint8Array(BLOCK_BYTES_MAX);
const KEY = spanOf(new Uint8Array(4));

/** Some bytes of a string, and where they start in it. */
export interface StringPart {
  readonly offset: number;
  readonly bytes: Uint8Array;
}

/** The size of a new long string's blocks. It is a power of two. */
export const blockBytesOf = ({ named }: Settings): number =>
  Math.min(BLOCK_BYTES_MAX, 1 << (31 - Math.clz32(named.pieceThreshold)));

export const lengthOfBlocks = ({ meta }: Collection): number =>
  meta.getInt32(BLOCKS_META.LENGTH, true);

export const blockBytesIn = ({ meta }: Collection): number =>
  meta.getInt32(BLOCKS_META.BLOCK_BYTES, true);

/** The bytes that a long write or copy handles between two pauses. */
export const stepBytesOf = (string: Collection): number => 16 * blockBytesIn(string);

export const blockNumberOf = ({ source, at }: Span): number => getU32BE(source, at);

function keyOf(number: number): Span {
  putU32BE(KEY.source, 0, number);
  return KEY;
}

/** Counts as a change, and pads the string with zeros to at least `length` bytes. Only a new string takes `blockBytes`. */
export function growBlocks(string: Collection, length: number, blockBytes: number): void {
  const { meta } = string;
  string.touch();
  if (blockBytesIn(string) === 0) meta.setInt32(BLOCKS_META.BLOCK_BYTES, blockBytes, true);
  if (length > lengthOfBlocks(string)) meta.setInt32(BLOCKS_META.LENGTH, length, true);
}

/** Overwrites bytes within the string's length. */
export function writeBlocks(string: Collection, offset: number, bytes: Uint8Array): void {
  const blockBytes = blockBytesIn(string);
  for (let done = 0; done < bytes.length;) {
    const at = (offset + done) % blockBytes;
    const part = { source: bytes, at: done, bytes: Math.min(blockBytes - at, bytes.length - done) };
    writeBlock(string.cells, (offset + done - at) / blockBytes, at, part);
    done += part.bytes;
  }
}

function writeBlock(cells: Cells, number: number, at: number, part: Span): void {
  const isStored = cells.find(keyOf(number));
  const old = isStored ? cells.value : EMPTY;
  const block = trimmed(at === 0 && part.bytes >= old.bytes ? part : overwritten(old, at, part));
  if (block.bytes > 0 && isStored) cells.setValue(block);
  else if (block.bytes > 0) cells.add(KEY, block);
  else if (isStored) cells.remove();
}

function overwritten(old: Span, at: number, part: Span): Span {
  copyBytes(BLOCK, 0, old.source, old.at, old.bytes);
  if (at > old.bytes) BLOCK.fill(0, old.bytes, at);
  copyBytes(BLOCK, at, part.source, part.at, part.bytes);
  return { source: BLOCK, at: 0, bytes: Math.max(old.bytes, at + part.bytes) };
}

function trimmed({ source, at, bytes }: Span): Span {
  if (source[at + bytes - 1] === 0 && equalRanges(source, at, ZEROS, 0, bytes)) return EMPTY;
  let kept = bytes;
  while (source[at + kept - 1] === 0) kept--;
  return { source, at, bytes: kept };
}

/**
 * The first stored bytes within [from, to), which end with their block. The string has zeros before them.
 * Null: it has only zeros there. The bytes are valid until the next call on this string, or the next pause.
 */
export function storedPart(string: Collection, from: number, to: number): StringPart | null {
  const { cells } = string;
  const blockBytes = blockBytesIn(string);
  const [first, last] = [Math.floor(from / blockBytes), Math.floor((to - 1) / blockBytes)];
  // Seeking would load the next block, which may be cold, although it lies outside the range.
  let has = first === last ? cells.find(keyOf(first)) : cells.seekFrom(keyOf(first)) < cells.count;
  for (; has; has = blockNumberOf(cells.key) < last && cells.next()) {
    const start = blockNumberOf(cells.key) * blockBytes;
    const [offset, end] = [Math.max(from, start), Math.min(to, start + cells.value.bytes)];
    if (offset >= end) continue;
    return { offset, bytes: viewOf(cells.value).subarray(offset - start, end - start) };
  }
  return null;
}

/** A copy of the bytes [from, to). */
export function readBlocks(string: Collection, from: number, to: number): Uint8Array {
  const bytes = new Uint8Array(to - from);
  const { cells } = string;
  const blockBytes = blockBytesIn(string);
  const last = Math.floor((to - 1) / blockBytes);
  let has = from < to && storedPart(string, from, to) !== null;
  for (; has; has = blockNumberOf(cells.key) < last && cells.next()) {
    const start = blockNumberOf(cells.key) * blockBytes;
    const [offset, end] = [Math.max(from, start), Math.min(to, start + cells.value.bytes)];
    const { source, at } = cells.value;
    if (offset < end) copyBytes(bytes, offset - from, source, at + offset - start, end - offset);
  }
  return bytes;
}

/** The offset behind the block that has this part. */
export function endOfBlock(string: Collection, { offset }: StringPart): number {
  const blockBytes = blockBytesIn(string);
  return offset - (offset % blockBytes) + blockBytes;
}
