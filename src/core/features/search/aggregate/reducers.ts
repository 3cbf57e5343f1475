/** The reducers of GROUPBY. They pass over null, and those of numbers over all that is no number. */

import { Heap } from '../../../../base/heap.ts';
import { squareRoot } from '../../../../base/trigonometry.ts';
import { WORK } from '../../../budget/budget.ts';
import { refuse } from '../../../budget/refusal.ts';
import type { Exact } from '../definitions/numbers.ts';
import { type AggregateMeter, SAMPLE_SIZE_MAX, shown } from './limits.ts';
import { propertyName, type Reduce } from './request.ts';
import { type Columns, type Row, valueIn } from './rows.ts';
import {
  ADDITION,
  bytesOf,
  calculate,
  compareSorted,
  countItems,
  exactOf,
  type Identities,
  parseNumber,
  type Scalar,
  scalarsOf,
  upperAscii,
  type Value,
} from './values.ts';

/** The state of one reducer for one group. */
export interface Reduction {
  add(row: Row): void;
  /** Does a bounded part of the work that `result` needs. True: there is more. */
  prepare?(): boolean;
  result(): Value;
}

interface Input {
  /** The reducer's arguments. The first names a property, except for COUNT. */
  readonly words: readonly string[];
  /** Returns a function that reads the property which a word names. */
  reader(word: number): (row: Row) => Value;
  readonly meter: AggregateMeter;
  readonly identities: Identities;
}

/** It checks its arguments, and returns a function that starts a group. */
type Reducer = (input: Input) => () => Reduction;

/** Roughly the memory of a Set's entry or a kept number, and of an empty Set or Heap. */
const ENTRY_BYTES = 32;
const CONTAINER_BYTES = 256;
/** The work of putting an item into a heap, or taking one out. */
export const HEAP_WORK = WORK.KEY;

const count: Reducer = () => () => {
  let rows = 0;
  return { add: () => void rows++, result: () => rows };
};

interface OfNumbers extends Omit<Reduction, 'add'> {
  take(number: Exact): void;
}

/** Each element of a list counts. */
function ofNumbers({ reader, meter }: Input, start: () => OfNumbers): () => Reduction {
  const read = reader(0);
  return () => {
    const { take, ...rest } = start();
    const add = (row: Row): void => {
      const value = read(row);
      countItems(value, meter);
      for (const item of scalarsOf(value)) {
        const number = exactOf(item, meter);
        if (number !== null) take(number);
      }
    };
    return { add, ...rest };
  };
}

const summing =
  (result: (sum: Exact, count: number) => Exact | null): Reducer =>
  (input) =>
    ofNumbers(input, () => {
      let sum: Exact = 0;
      let count = 0;
      const take = (number: Exact): void => {
        sum = calculate(ADDITION, sum, number, input.meter);
        count++;
      };
      return { take, result: () => result(sum, count) };
    });

/** That of a sample, by Welford's method, which does not subtract large sums. */
const standardDeviation: Reducer = (input) =>
  ofNumbers(input, () => {
    let [count, mean, squares] = [0, 0, 0];
    const take = (exact: Exact): void => {
      const number = Number(exact);
      const deviation = number - mean;
      mean += deviation / ++count;
      squares += deviation * (number - mean);
    };
    const result = () => (squares >= 0 ? squareRoot(squares / Math.max(1, count - 1)) : Number.NaN);
    return { take, result };
  });

/** The least number that at least this share of the numbers does not exceed. */
const quantile: Reducer = (input) => {
  const { words, meter } = input;
  const share = parseNumber(words[1]!) ?? -1;
  if (share < 0 || share > 1) refuse('ERR the share of QUANTILE must be a number from 0 to 1');
  return ofNumbers(input, () => {
    const heap = new Heap<Exact>((left, right) => (left < right ? -1 : Number(left > right)));
    let count = 0;
    meter.hold(CONTAINER_BYTES);
    const take = (number: Exact): void => {
      if (Number.isNaN(number)) return;
      meter.hold(ENTRY_BYTES);
      meter.work(HEAP_WORK);
      heap.push(number);
      count++;
    };
    const prepare = (): boolean => {
      meter.spend(HEAP_WORK);
      return count - heap.size + 1 < Math.ceil(share * count) && heap.pop() !== null;
    };
    return { take, prepare, result: () => heap.peek() };
  });
};

/** The `value` of the first row in the order of `rank`. Of equal rows, the earliest wins. */
function firstBy(
  { meter }: Input,
  read: { readonly value: (row: Row) => Value; readonly rank: (row: Row) => Value },
  isDescending: boolean,
): () => Reduction {
  return () => {
    let best: { readonly value: Value; readonly rank: Value; readonly bytes: number } | null = null;
    const add = (row: Row): void => {
      const rank = read.rank(row);
      if (best !== null && compareSorted(rank, best.rank, isDescending, meter) >= 0) return;
      const value = read.value(row);
      const bytes = bytesOf(value) + bytesOf(rank);
      meter.work(bytes);
      meter.hold(bytes - (best?.bytes ?? 0));
      best = { value, rank, bytes };
    };
    return { add, result: () => best?.value ?? null };
  };
}

/** A text counts as a number if it spells one, and otherwise by its bytes. */
const extreme =
  (isDescending: boolean): Reducer =>
  (input) => {
    const read = input.reader(0);
    const value = (row: Row): Value => exactOf(read(row), input.meter) ?? read(row);
    return firstBy(input, { value, rank: value }, isDescending);
  };

const firstValue: Reducer = (input) => {
  const [, by, property, direction = 'ASC'] = input.words.map(upperAscii);
  const isValid = by === undefined || (by === 'BY' && property !== undefined);
  if (!isValid || (direction !== 'ASC' && direction !== 'DESC')) {
    refuse('ERR FIRST_VALUE takes a property, and optionally BY, a property, and ASC or DESC');
  }
  const value = input.reader(0);
  const rank = by === undefined ? () => null : input.reader(2);
  return firstBy(input, { value, rank }, direction === 'DESC');
};

const distinct =
  (isList: boolean): Reducer =>
  ({ reader, meter, identities }) => {
    const read = reader(0);
    return () => {
      const seen = new Set<string>();
      const items: Scalar[] = [];
      meter.hold(CONTAINER_BYTES);
      const add = (row: Row): void => {
        for (const item of scalarsOf(read(row))) {
          const identity = identities.of([item]);
          if (item === null || seen.has(identity)) continue;
          meter.hold(ENTRY_BYTES + bytesOf(identity) + (isList ? bytesOf(item) : 0));
          seen.add(identity);
          if (isList) items.push(item);
        }
      };
      return { add, result: () => (isList ? items : seen.size) };
    };
  };

/** Reservoir sampling (Vitter's algorithm R). */
const randomSample: Reducer = ({ words, reader, meter }) => {
  const size = parseNumber(words[1]!) ?? -1;
  if (!Number.isInteger(size) || size < 0 || size > SAMPLE_SIZE_MAX) {
    refuse(`ERR the size of RANDOM_SAMPLE must be a whole number from 0 to ${SAMPLE_SIZE_MAX}`);
  }
  const read = reader(0);
  return () => {
    const sample: Scalar[] = [];
    let seen = 0;
    const add = (row: Row): void => {
      for (const item of scalarsOf(read(row))) {
        if (item === null) continue;
        meter.work(WORK.CELL);
        const place = ++seen <= size ? seen - 1 : meter.keys.sample(seen);
        if (place >= size) continue;
        meter.hold(bytesOf(item) - (place < sample.length ? bytesOf(sample[place]!) : 0));
        sample[place] = item;
      }
    };
    return { add, result: () => sample };
  };
};

/** Each has the least and the greatest number of its arguments. */
const REDUCERS: ReadonlyMap<string, readonly [number, number, Reducer]> = new Map([
  ['COUNT', [0, 0, count]],
  ['COUNT_DISTINCT', [1, 1, distinct(false)]],
  ['COUNT_DISTINCTISH', [1, 1, distinct(false)]],
  ['TOLIST', [1, 1, distinct(true)]],
  ['SUM', [1, 1, summing((sum) => sum)]],
  ['AVG', [1, 1, summing((sum, count) => (count === 0 ? null : Number(sum) / count))]],
  ['MIN', [1, 1, extreme(false)]],
  ['MAX', [1, 1, extreme(true)]],
  ['STDDEV', [1, 1, standardDeviation]],
  ['QUANTILE', [2, 2, quantile]],
  ['FIRST_VALUE', [1, 4, firstValue]],
  ['RANDOM_SAMPLE', [2, 2, randomSample]],
]);

/** Whether clients expect a number from it, although a group without numbers gives it no result. */
export const isNumeric = ({ name }: Reduce): boolean =>
  ['AVG', 'MIN', 'MAX', 'QUANTILE'].includes(upperAscii(name));

/** Returns a function that starts the reducer for one more group. */
export function compileReducer(
  { name, words }: Reduce,
  columns: Columns,
  shared: Pick<Input, 'meter' | 'identities'>,
): () => Reduction {
  const [least, most, reducer] =
    REDUCERS.get(upperAscii(name)) ?? refuse(`ERR Unknown or unsupported reducer ${shown(name)}`);
  if (words.length < least || words.length > most) {
    refuse(`ERR the reducer ${shown(name)} has the wrong number of arguments`);
  }
  const reader = (word: number) => {
    const column = columns.use(propertyName(words[word]!));
    return (row: Row) => valueIn(row, column);
  };
  return reducer({ words, reader, ...shared });
}
