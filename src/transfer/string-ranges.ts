/** A long string as parts. They leave out most of its zeros, so a sparse string is cheap to copy. */
import { equalRanges } from '../base/copy.ts';
import {
  BLOCK_BYTES_MAX,
  endOfBlock,
  lengthOfBlocks,
  readBlocks,
  storedPart,
} from '../core/commands/cells/blocks.ts';
import type { Collection } from '../core/commands/collection.ts';
import { VALUE_BYTES_MAX } from '../core/types.ts';
import type { Part, RangePart } from './parts.ts';

export const RANGE_BYTES = 256 * 1024;
/** A string in blocks is one part up to this length, and so is each of its ranges. */
const STORED_RANGE_BYTES = RANGE_BYTES;
export const ZEROS = new Uint8Array(RANGE_BYTES);

export const rangeOf = (
  length: number,
  offset = 0,
  bytes: Uint8Array = ZEROS.subarray(0, 0),
): RangePart => ({
  type: 'string',
  length,
  offset,
  bytes,
});

/** Cuts a string above 8 MiB into ranges of at most `rangeBytes`. It yields any other part as it is. */
export function* inRanges(part: Part, rangeBytes = RANGE_BYTES): Generator<Part> {
  const value = part.type === 'string' && 'value' in part ? part.value : null;
  if (value === null || value.length <= VALUE_BYTES_MAX) return yield part;
  for (let at = 0; at < value.length; at += rangeBytes) {
    const bytes = value.subarray(at, at + rangeBytes);
    if (at === 0 || !equalRanges(bytes, 0, ZEROS, 0, bytes.length))
      yield rangeOf(value.length, at, bytes);
  }
}

/** The parts of a string that a replica stores in blocks. Blocks that lie close together share a range. */
export function* partsOfBlocks(string: Collection): Generator<Part> {
  const length = lengthOfBlocks(string);
  if (length <= STORED_RANGE_BYTES)
    return yield { type: 'string', value: readBlocks(string, 0, length) };
  const after = (at: number) => (at < length ? storedPart(string, at, length) : null);
  let block = after(0);
  if (block === null) yield rangeOf(length);
  while (block !== null) {
    const from = block.offset;
    let to = from;
    while (
      block !== null &&
      block.offset - to < BLOCK_BYTES_MAX &&
      to - from < STORED_RANGE_BYTES
    ) {
      to = block.offset + block.bytes.length;
      block = after(endOfBlock(string, block));
    }
    yield rangeOf(length, from, readBlocks(string, from, to));
  }
}

/** Returns the string that these ranges make up. It empties the list meanwhile, which frees their bytes. */
export function joinRanges(ranges: RangePart[]): Uint8Array {
  const value = new Uint8Array(ranges[0]!.length);
  for (let it = ranges.pop(); it !== undefined; it = ranges.pop()) value.set(it.bytes, it.offset);
  return value;
}
