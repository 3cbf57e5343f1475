/** SORTBY. A heap keeps only the rows that MAX or the next LIMIT can let through. */
import { Heap } from '../../../../base/heap.ts';
import type { AggregateMeter } from './limits.ts';
import { HEAP_WORK } from './reducers.ts';
import { type Column, type Row, type Rows, valueIn } from './rows.ts';
import { bytesOf, compareSorted, countItems } from './values.ts';

export interface SortKey {
  readonly column: Column;
  readonly isDescending: boolean;
}

/** Roughly the memory of a kept row, beside its values. */
const ROW_BYTES = 192;

interface Kept {
  readonly row: Row;
  /** Equal rows keep their order. */
  readonly arrival: number;
  readonly bytes: number;
}

export function* sortedRows(
  input: Rows,
  by: readonly SortKey[],
  max: number,
  meter: AggregateMeter,
): Rows {
  const compare = (left: Kept, right: Kept): number => {
    for (const { column, isDescending } of by) {
      const one = valueIn(left.row, column);
      const order = compareSorted(one, valueIn(right.row, column), isDescending, meter);
      if (order !== 0) return order;
    }
    return left.arrival - right.arrival;
  };
  const lastFirst = new Heap<Kept>((left, right) => compare(right, left));
  let arrival = 0;
  for (const row of input) {
    if (row !== null) {
      for (const value of row.values) countItems(value, meter);
      const bytes = row.values.reduce<number>((sum, it) => sum + bytesOf(it), ROW_BYTES);
      const kept = { row, arrival: arrival++, bytes };
      if (lastFirst.size < max || (max > 0 && compare(kept, lastFirst.peek()!) < 0)) {
        meter.spend(HEAP_WORK * by.length);
        lastFirst.push(kept);
        meter.hold(bytes - (lastFirst.size > max ? lastFirst.pop()!.bytes : 0));
      }
    }
    if (row === null || meter.endRow()) yield null;
  }
  const reversed: Kept[] = [];
  while (lastFirst.size > 0) {
    meter.spend(2 * HEAP_WORK * by.length);
    reversed.push(lastFirst.pop()!);
    if (meter.endRow()) yield null;
  }
  // Later steps add values to a row, so none may stay here once it has gone on.
  while (reversed.length > 0) {
    const { row, bytes } = reversed.pop()!;
    meter.hold(-bytes);
    yield row;
    if (meter.endRow()) yield null;
  }
}
