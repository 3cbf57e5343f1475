import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { addLongDoubles, formatLongDouble, parseLongDouble } from './long-double.ts';
import { encodeUtf8 } from './text.ts';

/** Lines of `left|right|sum`, from glibc's `strtold`, x87 addition and `%.17Lf` on x86-64. */
const SUMS = new URL('testdata/long-double-sums.txt', import.meta.url);

function sumOf(...texts: string[]): string {
  const [left, right] = texts.map(encodeUtf8).map((it) => parseLongDouble(it, 0, it.length));
  if (left === null || right === null) return 'invalid';
  const sum = addLongDoubles(left!, right!);
  return sum === 'infinite' ? sum : formatLongDouble(sum);
}

test('sums have the digits that C prints', () => {
  for (const line of readFileSync(SUMS, 'utf8').trimEnd().split('\n')) {
    const [left, right] = line.split('|');
    expect(`${left}|${right}|${sumOf(left!, right!)}`).toBe(line);
  }
});

test('the largest number can be printed and read again, and a longer text cannot', () => {
  const largest = sumOf('0x1.fffffffffffffffep16383', '0');
  expect(largest).toHaveLength(4933);
  expect(sumOf(largest, '1')).toBe(largest);
  expect(sumOf('1'.padStart(5119, '0'), '1')).toBe('2');
  expect(sumOf('1'.padStart(5120, '0'), '1')).toBe('invalid');
});

test('a line break after a number is not part of it', () => {
  expect(sumOf('1\n', '1')).toBe('invalid');
});
