/** The elements of each type of collection, and commands on one. Add a line to measure another. */

export interface Elements {
  /** The commands that add the elements [from, to) to the key `k`. */
  adding(from: number, to: number): string[][];
  /** Commands at the place of element `n`, which leave the number of elements as it is. */
  readonly points: readonly {
    readonly name: string;
    readonly isRead?: boolean;
    commands(n: number): string[][];
  }[];
}

/** Sixteen bytes. */
export const nameOf = (n: number): string => `element:${`${n}`.padStart(8, '0')}`;
const VALUE = 'v'.repeat(16);
/** Makes each new value differ from the old one. */
let changes = 0;
/** After the ids of a stream's elements. In collection-sizes.ts the clock stands at 0. */
const LATE = 1e12;

const adding =
  (name: string, wordsOf: (n: number) => string[]): Elements['adding'] =>
  (from, to) => [
    [name, 'k', ...Array.from({ length: to - from }, (_, n) => wordsOf(from + n)).flat()],
  ];

// biome-ignore format: a table
export const ELEMENTS: Readonly<Record<string, Elements>> = {
  hash: {
    adding: adding('HSET', (n) => [nameOf(n), VALUE]),
    points: [
      { name: 'HGET', isRead: true, commands: (n) => [['HGET', 'k', nameOf(n)]] },
      { name: 'HSET', commands: (n) => [['HSET', 'k', nameOf(n), nameOf(++changes)]] },
      { name: 'HDEL, HSET', commands: (n) => [['HDEL', 'k', nameOf(n)], ['HSET', 'k', nameOf(n), VALUE]] },
    ],
  },
  list: {
    adding: adding('RPUSH', (n) => [nameOf(n)]),
    points: [
      { name: 'LINDEX', isRead: true, commands: (n) => [['LINDEX', 'k', `${n}`]] },
      { name: 'LSET', commands: (n) => [['LSET', 'k', `${n}`, nameOf(++changes)]] },
      { name: 'LPUSH, RPOP', commands: () => [['LPUSH', 'k', VALUE], ['RPOP', 'k']] },
    ],
  },
  set: {
    adding: adding('SADD', (n) => [nameOf(n)]),
    points: [
      { name: 'SISMEMBER', isRead: true, commands: (n) => [['SISMEMBER', 'k', nameOf(n)]] },
      { name: 'SREM, SADD', commands: (n) => [['SREM', 'k', nameOf(n)], ['SADD', 'k', nameOf(n)]] },
    ],
  },
  zset: {
    adding: adding('ZADD', (n) => [`${n}`, nameOf(n)]),
    points: [
      { name: 'ZSCORE', isRead: true, commands: (n) => [['ZSCORE', 'k', nameOf(n)]] },
      { name: 'ZRANK', isRead: true, commands: (n) => [['ZRANK', 'k', nameOf(n)]] },
      { name: 'ZADD', commands: (n) => [['ZADD', 'k', `${n}.${++changes}`, nameOf(n)]] },
    ],
  },
  stream: {
    adding: (from, to) => Array(to - from).fill(['XADD', 'k', '*', 'f', VALUE]),
    points: [
      { name: 'XRANGE', isRead: true, commands: (n) => [['XRANGE', 'k', `0-${n}`, '+', 'COUNT', '1']] },
      { name: 'XADD, XDEL', commands: () => [['XADD', 'k', `${LATE}-${++changes}`, 'f', VALUE], ['XDEL', 'k', `${LATE}-${changes}`]] },
    ],
  },
};
