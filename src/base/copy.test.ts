import { expect, test } from 'vitest';
import { compareBytes } from './bytes.ts';
import { LOOP_BLOCK_BYTES as BLOCK, equalRanges, skipEqualBlocks } from './copy.ts';

const PLACES = [0, BLOCK - 1, BLOCK, 2 * BLOCK + 1, 3 * BLOCK - 1];
const newValue = (): Uint8Array => Uint8Array.from({ length: 3 * BLOCK }, (_, at) => at % 251);

test.each(PLACES)('a comparison skips only the blocks before a difference at %i', (at) => {
  const left = newValue();
  const right = Uint8Array.of(9, ...left);
  right[1 + at]!++;
  expect(skipEqualBlocks(left, 0, right, 1, left.length)).toBe(at - (at % BLOCK));
  expect(compareBytes(left, right.subarray(1))).toBe(-1);
});

test('a long value equals its copy, and sorts after its prefix', () => {
  expect(compareBytes(newValue(), newValue())).toBe(0);
  expect(compareBytes(newValue(), newValue().subarray(0, -1))).toBe(1);
});

test.each(PLACES)('two ranges are equal only if they end before a difference at %i', (at) => {
  const left = newValue();
  const right = Uint8Array.of(9, ...left);
  right[1 + at]!++;
  expect(equalRanges(left, 0, right, 1, at)).toBe(true);
  expect(equalRanges(left, 0, right, 1, at + 1)).toBe(false);
  expect(equalRanges(left, 0, right, 1, left.length)).toBe(false);
});
