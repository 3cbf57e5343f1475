import { expect, test } from 'vitest';
import { newPrng, nextBelow } from '../../../../../base/prng.ts';
import { Column, NO_ROW } from './column.ts';

/** A chunk has eight such rows. */
const SPACE = { type: 'FLOAT64', dimensions: 32_767, metric: 'L2' } as const;
const allocate = (bytes: number) => new Uint8Array(bytes);

/** The first byte of each of the document's rows. */
function marksOf(column: Column, document: number): number[] {
  const marks = [];
  for (let row = column.firstRowOf(document); row !== NO_ROW; row = column.nextRow(row)) {
    marks.push(column.documents[row] === document ? column.bytesOf(row)[0]! : -1);
  }
  return marks.sort();
}

test('documents keep their vectors while rows move', () => {
  const prng = newPrng([1, 2, 3, 4]);
  const column = new Column(SPACE, allocate);
  const model: number[][] = Array.from({ length: 20 }, () => []);
  for (let step = 0; step < 400; step++) {
    const document = nextBelow(prng, model.length);
    // The column grows and empties twice.
    const length = step % 200 < 100 ? nextBelow(prng, 4) : 0;
    model[document] = Array.from({ length }, () => nextBelow(prng, 256)).sort();
    column.put(
      document,
      model[document].map((mark) => Uint8Array.of(mark)),
    );
    expect(model.map((_, each) => marksOf(column, each))).toEqual(model);
    expect(column.count).toBe(model.flat().length);
  }
});

test('a column gives its memory back', () => {
  const column = new Column({ ...SPACE, dimensions: 256 }, allocate);
  for (let document = 0; document < 4000; document++) column.put(document, [Uint8Array.of(1)]);
  expect(column.heldBytes / (4000 * column.rowBytes)).toBeLessThan(1.05);
  for (let document = 0; document < 4000; document++) column.put(document, []);
  expect(column.heldBytes).toBeLessThan(64 * 1024);
});
