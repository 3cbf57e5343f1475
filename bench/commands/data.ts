/** The sizes of the inputs, and the keys that a load finds when it starts. */
import { createHash } from 'node:crypto';

export interface Size {
  readonly name: string;
  readonly keys: number;
  /** A node remembers for a while which keys were large, so each size has keys of its own. */
  readonly firstKey: number;
  /** Of each collection. Strings grow with it too. */
  readonly elements: number;
  /** How often a request repeats a part that is no key, such as a field with its value. */
  readonly repeats: number;
  readonly connections: number;
}

export const SMALL: Size = {
  name: 'small',
  keys: 1024,
  firstKey: 0,
  elements: 10,
  repeats: 1,
  connections: 16,
};
export const LARGE: Size = {
  name: 'large',
  keys: 32,
  firstKey: 20_000,
  elements: 1000,
  repeats: 20,
  connections: 4,
};
/** These differ only in the stored data, so their ratio shows how a cost grows with it. */
export const GROWTH: readonly [Size, Size] = [
  { ...LARGE, name: '100', firstKey: 40_000, elements: 100, repeats: 1 },
  { ...LARGE, name: '1000', repeats: 1 },
];

/** A word has one character for each byte. */
export type Words = readonly string[];
/** Returns the commands that fill an empty server. */
export type Data = (size: Size) => Words[];

export const times = <Item>(count: number, make: (n: number) => Item): Item[] =>
  Array.from({ length: count }, (_, n) => make(n));

const words = (line: string): Words => line.split(' ');

export const keyName = (n: number): string => `key:${`${n}`.padStart(6, '0')}`;
export const elementName = (n: number): string => `element:${`${n}`.padStart(6, '0')}`;
export const textOf = (bytes: number): string => 'some text '.repeat(bytes / 10);
/** Like a time in seconds, it has a fraction. */
export const scoreOf = (n: number): string => `${1_800_000_000 + n}.${(n * 7919) % 1000}`;
/** Elements lie in a square of about 100 km. */
export const placeOf = (n: number): Words => [
  (10 + ((n * 0.618034) % 1)).toFixed(6),
  (50 + ((n * 0.754878) % 1)).toFixed(6),
];

/**
 * Each key is a copy of one of two originals, in turn. These have the elements from 0 and from
 * `elements / 2` on, so neighbouring keys share half of them.
 */
const copies =
  (make: (key: string, elements: number[]) => Words[]): Data =>
  ({ keys, firstKey, elements }) => [
    ...[0, 1].flatMap((n) =>
      make(
        `original:${firstKey + n}`,
        times(elements, (at) => (n * elements) / 2 + at),
      ),
    ),
    ['MULTI'],
    ...times(keys, (n) => ['COPY', `original:${firstKey + (n % 2)}`, keyName(firstKey + n)]),
    ['EXEC'],
  ];

/** One command adds all elements. */
const added = (command: string, wordsOf: (n: number) => Words, ...after: string[]): Data =>
  copies((key, elements) => [
    [command, key, ...elements.flatMap(wordsOf)],
    ...after.map((line) => words(line.replace('key', key))),
  ]);

const followedBy =
  (data: Data, ...commands: Words[]): Data =>
  (size) => [
    ...data(size),
    ...commands.map((it) => it.map((word) => (word === 'key' ? keyName(size.firstKey) : word))),
  ];

const fieldOf = (n: number): Words => [elementName(n), `${1000 * n}`];

const stream = (...after: string[]): Data =>
  copies((key, elements) => [
    ...elements.map((n) => words(`XADD ${key} ${n + 1}-1 type click user ${n}`)),
    words(`XGROUP CREATE ${key} workers 0`),
    ...after.map((line) => words(line.replace('key', key))),
  ]);

/** It reads as many fields as its argument says. */
export const SCRIPT =
  "for n = 1, ARGV[1] do redis.call('hget', KEYS[1], 'element:000005') end return 1";
export const SCRIPT_SHA1 = createHash('sha1').update(SCRIPT).digest('hex');
const LIBRARY = `#!lua name=bench
redis.register_function{function_name='reader', flags={'no-writes'}, callback=function(KEYS, ARGV) ${SCRIPT} end}`;

const documentOf = (elements: number[]): string =>
  JSON.stringify({
    items: elements.map((n) => ({ id: n, name: elementName(n), price: n + 0.25 })),
    numbers: elements,
    customer: { name: 'Ada', visits: 1, isKnown: true },
  });

export const documentWith = (elements: number): string => documentOf(times(elements, (n) => n));

const hash = added('HSET', fieldOf);
const bloom = added('BF.MADD', (n) => [elementName(n)]);
const strings = copies((key, { length }) => [['SET', key, textOf(10 * length)]]);

/** The last word of the last reply is what the placeholder `last-reply` stands for. */
// biome-ignore format: a table
export const DATA = {
  none: () => [],
  string: strings,
  number: copies((key) => [['SET', key, '1000']]),
  /** LCS takes the square of their length. */
  'short string': copies((key, elements) => [['SET', key, elements.join('').slice(0, 300)]]),
  bitmap: copies((key, { length }) => [['SETBIT', key, `${800 * length - 1}`, '1']]),
  hyperloglog: added('PFADD', (n) => times(10, (more) => `${n}:${more}`)),
  hash,
  'expiring key': added('HSET', fieldOf, 'EXPIRE key 100000'),
  'expiring fields': copies((key, elements) => [
    ['HSETEX', key, 'EX', '100000', 'FIELDS', `${elements.length}`, ...elements.flatMap(fieldOf)],
  ]),
  dump: followedBy(hash, ['DUMP', 'key']),
  list: added('RPUSH', (n) => [elementName(n)]),
  numbers: added('RPUSH', (n) => [`${(n * 7919) % 10_007}`]),
  set: added('SADD', (n) => [elementName(n)]),
  'sorted-set': added('ZADD', (n) => [scoreOf(n), elementName(n)]),
  'equal scores': added('ZADD', (n) => ['0', elementName(n)]),
  geo: added('GEOADD', (n) => [...placeOf(n), elementName(n)]),
  stream: stream(),
  pending: stream('XREADGROUP GROUP workers worker STREAMS key >'),
  scripting: followedBy(hash, ['SCRIPT', 'LOAD', SCRIPT], ['FUNCTION', 'LOAD', 'REPLACE', LIBRARY]),
  json: copies((key, elements) => [['JSON.SET', key, '$', documentOf(elements)]]),
  bloom,
  'bloom head': followedBy(bloom, ['BF.SCANDUMP', 'key', '0']),
  // Leases that one transaction grants have the same token.
  lease: ({ keys, firstKey }) => [['MULTI'], ...times(keys, (n) => words(`LEASE GRANT ${keyName(firstKey + n)} 1000000`)), ['EXEC']],
  index: ({ elements, firstKey }) => [words('INDEX ADD key:'), ...times(10 * elements, (n) => ['SET', keyName(firstKey + n), 'value'])],
  search: ({ elements, firstKey }) => [
    words('FT.CREATE goods PREFIX 1 key: SCHEMA kind TAG price NUMERIC'),
    ...times(10 * elements, (n) => words(`HSET ${keyName(firstKey + n)} kind kind${n % 10} price ${n}`)),
  ],
} satisfies Record<string, Data>;

export type DataName = keyof typeof DATA;
