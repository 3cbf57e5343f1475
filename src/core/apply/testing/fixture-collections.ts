/** Fills a store with collections and thins them out, to compare their memory with their count. */
import { assert } from '../../../base/assert.ts';
import { newPrng, nextBelow } from '../../../base/prng.ts';
import { RESULT_HEAD_BYTES } from '../../commands/result-reader.ts';
import { hasGarbage } from '../../engine/collections/garbage.ts';
import { STATUS } from '../../types.ts';
import type { Replica } from './fixture.ts';
import { call } from './fixture-words.ts';

/** The commands for the elements with these numbers. An element has about `bytes` bytes. */
type Change = (key: string, numbers: readonly number[], bytes: number) => string[][];

const nameOf = (n: number, bytes: number): string => n.toString(36).padStart(bytes, '0');
const named =
  (command: string): Change =>
  (key, numbers, bytes) => [[command, key, ...numbers.map((n) => nameOf(n, bytes))]];
const pairsOf = (numbers: readonly number[], bytes: number): string[] =>
  numbers.flatMap((n) => [nameOf(n, 4), 'v'.repeat(bytes - 4)]);
const removeFields: Change = (key, numbers) => named('HDEL')(key, numbers, 4);
const addScored: Change = (key, numbers, bytes) => [
  ['ZADD', key, ...numbers.flatMap((n) => [`${n}`, nameOf(n, bytes)])],
];

const KINDS = {
  hash: {
    add: (key, numbers, bytes) => [['HSET', key, ...pairsOf(numbers, bytes)]],
    remove: removeFields,
  },
  'expiring-hash': {
    add: (key, numbers, bytes) => [
      ['HSETEX', key, 'EX', '99', 'FIELDS', `${numbers.length}`, ...pairsOf(numbers, bytes)],
    ],
    remove: removeFields,
  },
  set: { add: named('SADD'), remove: named('SREM') },
  'ordered-zset': { add: addScored, remove: named('ZREM') },
  'random-zset': { add: addScored, remove: named('ZREM') },
  // Elements are equal to their number modulo 4, so that one LREM removes a quarter of them.
  list: {
    add: (key, numbers, bytes) =>
      named('RPUSH')(
        key,
        numbers.map((n) => n % 4),
        bytes,
      ),
    remove: (key, [first], bytes) => [['LREM', key, '0', nameOf(first! % 4, bytes)]],
  },
  stream: {
    add: (key, numbers, bytes) => numbers.map((n) => ['XADD', key, `1-${n}`, '', nameOf(n, bytes)]),
    remove: (key, numbers) => [['XDEL', key, ...numbers.map((n) => `1-${n}`)]],
  },
} satisfies Record<string, { add: Change; remove: Change }>;

export const COLLECTION_KINDS = Object.keys(KINDS) as (keyof typeof KINDS)[];

export interface Collections {
  readonly kind: keyof typeof KINDS;
  readonly keys: number;
  readonly elements: number;
  /** At least 4. */
  readonly elementBytes: number;
}

const ELEMENTS_PER_ENTRY = 500;

function numbersBelow(count: number, isShuffled: boolean, seed: number): number[] {
  const prng = newPrng([seed]);
  const numbers = Array.from({ length: count }, (_, n) => n);
  for (let at = isShuffled ? count - 1 : 0; at > 0; at--) {
    const other = nextBelow(prng, at + 1);
    [numbers[at], numbers[other]] = [numbers[other]!, numbers[at]!];
  }
  return numbers;
}

function run(replica: Replica, shape: Collections, change: Change, numbers: number[]): void {
  for (let key = 0; key < shape.keys; key++) {
    for (let from = 0; from < numbers.length; from += ELEMENTS_PER_ENTRY) {
      const some = numbers.slice(from, from + ELEMENTS_PER_ENTRY);
      const commands = change(`${shape.kind}:${key}`, some, shape.elementBytes);
      const { status, value } = replica.one(call(...commands));
      assert(status === STATUS.VALUE && value[RESULT_HEAD_BYTES] !== '-', 'internal', value);
    }
  }
  while (hasGarbage(replica.state)) replica.run([]);
}

export function fillCollections(replica: Replica, shape: Collections): void {
  const isOrdered = shape.kind === 'ordered-zset' || shape.kind === 'stream';
  run(replica, shape, KINDS[shape.kind].add, numbersBelow(shape.elements, !isOrdered, 1));
}

/** Removes every fourth element in random order. `quarter` is from 0 to 3. */
export function removeQuarter(replica: Replica, shape: Collections, quarter: number): void {
  const numbers = numbersBelow(shape.elements, true, 2).filter((n) => n % 4 === quarter);
  run(replica, shape, KINDS[shape.kind].remove, shape.kind === 'list' ? [quarter] : numbers);
}
