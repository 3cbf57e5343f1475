import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { sha1Hex } from './sha1.ts';

test('agrees with Node for every length around the borders of a block', () => {
  const bytes = Uint8Array.from({ length: 300 }, (_, at) => at * 37);
  for (let to = 3; to <= bytes.length; to++) {
    const expected = createHash('sha1').update(bytes.subarray(3, to)).digest('hex');
    expect(sha1Hex(bytes, 3, to)).toBe(expected);
  }
});
