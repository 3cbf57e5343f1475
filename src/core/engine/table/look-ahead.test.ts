import { describe, expect, test } from 'vitest';
import { asciiBytes } from '../../../base/text.ts';
import { LookAhead } from './look-ahead.ts';

describe('prefetched keys', () => {
  const bytes = asciiBytes('one two three');

  test('are found in order, and skipped ones are dropped', () => {
    const ahead = new LookAhead();
    ahead.begin(bytes);
    ahead.add(0, 3);
    ahead.add(4, 7);
    ahead.add(8, 13);
    expect(ahead.rowOf(bytes, 0)).toBe(0);
    expect(ahead.rowOf(bytes, 0)).toBe(0);
    expect(ahead.rowOf(bytes, 8)).toBe(2);
    expect(ahead.rowOf(bytes, 4)).toBe(-1);
  });

  test('have the checksum of their value once it is computed', () => {
    const ahead = new LookAhead();
    ahead.begin(bytes);
    ahead.add(0, 3, 4, 7);
    ahead.add(8, 10, 10, 13);
    ahead.rowOf(bytes, 8);
    expect(ahead.hasCrcOf(bytes, 10, 13)).toBe(false);
    ahead.valueCrc.set([71, 72]);
    ahead.hasCrcs = true;
    expect(ahead.hasCrcOf(bytes, 10, 13)).toBe(true);
    expect(ahead.crc).toBe(72);
    expect(ahead.hasCrcOf(bytes, 10, 12)).toBe(false);
    expect(ahead.hasCrcOf(bytes, 4, 7)).toBe(false);
    expect(ahead.hasCrcOf(bytes.slice(), 10, 13)).toBe(false);
    ahead.reset();
    expect(ahead.hasCrcOf(bytes, 10, 13)).toBe(false);
  });

  test('are valid only for their own buffer, until a reset', () => {
    const ahead = new LookAhead();
    ahead.begin(bytes);
    ahead.add(0, 3);
    expect(ahead.rowOf(bytes.slice(), 0)).toBe(-1);
    expect(ahead.rowOf(bytes, 1)).toBe(-1);
    ahead.begin(bytes);
    ahead.add(0, 3);
    ahead.reset();
    expect(ahead.rowOf(bytes, 0)).toBe(-1);
  });
});
