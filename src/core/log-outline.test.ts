import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Term } from '../base/units.ts';
import { LogOutline } from './log-outline.ts';

const change = fc.tuple(
  fc.constantFrom('push', 'push', 'keep', 'drop'),
  fc.oneof(fc.nat(600), fc.constantFrom(0, 256, 512)),
);

test('an outline behaves like a list of entries, across its pages', async () => {
  const property = fc.property(fc.array(change, { maxLength: 12 }), (changes) => {
    const outline = new LogOutline();
    let stamps: number[] = [];
    let next = 1;
    for (const [kind, wanted] of changes) {
      const count = Math.min(wanted, stamps.length);
      if (kind === 'push') {
        for (let n = 0; n < wanted; n++, next++) {
          outline.push(1 as Term, next, 2 * next);
          stamps.push(next);
        }
      } else if (kind === 'keep') outline.keepFirst(count);
      else outline.dropFirst(count);
      if (kind !== 'push') stamps = kind === 'keep' ? stamps.slice(0, count) : stamps.slice(count);
    }
    expect(outline.count).toBe(stamps.length);
    expect(stamps.map((_, row) => outline.stampAt(row))).toEqual(stamps);
    expect(stamps.map((_, row) => outline.bytesIn(row, row + 1) / 2)).toEqual(stamps);
    expect(outline.memoryBytes).toBeLessThanOrEqual(16 * (stamps.length + 512));
  });
  await fc.assert(property);
});
