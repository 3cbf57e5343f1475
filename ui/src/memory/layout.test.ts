import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Rectangle, squarify } from './layout.ts';

const SPACE = { x: 10, y: 20, width: 600, height: 400 };

const overlap = (a: Rectangle, b: Rectangle): number =>
  Math.max(0, Math.min(a.x + a.width, b.x + b.width) - Math.max(a.x, b.x)) *
  Math.max(0, Math.min(a.y + a.height, b.y + b.height) - Math.max(a.y, b.y));

test('each size gets its share of the space, and no two overlap', async () => {
  const lists = fc.array(fc.integer({ min: 1, max: 1e6 }), { minLength: 1, maxLength: 8 });
  await fc.assert(
    fc.property(lists, (sizes) => {
      const total = sizes.reduce((sum, size) => sum + size);
      const placed = squarify(sizes, SPACE);
      for (const [at, size] of sizes.entries()) {
        expect(overlap(placed[at]!, SPACE)).toBeCloseTo((600 * 400 * size) / total, 3);
        for (const other of placed.slice(0, at)) expect(overlap(placed[at]!, other)).toBeCloseTo(0);
      }
    }),
  );
});

test('equal sizes become squares', () => {
  const placed = squarify([1, 1, 1, 1, 1, 1], SPACE);
  expect(placed.map(({ width, height }) => [width, height])).toEqual(Array(6).fill([200, 200]));
});
