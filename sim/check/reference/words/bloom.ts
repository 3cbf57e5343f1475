/**
 * Bloom filters, from docs/internals/formats/bloom.md. A block is a set of bits here.
 *
 * A filter also remembers the items that it was given, and says yes for each whatever its bits say.
 * So a false negative of the real store is a difference, even if both had the same wrong bits.
 */
import { formatDouble } from '../../../../src/base/double.ts';
import { binaryLogarithm, naturalLogarithm, power } from '../../../../src/base/logarithm.ts';
import { SINCE } from '../../../../src/core/capabilities.ts';
import { latin1 } from '../../../../src/core/commands/arguments.ts';
import { bytesOf } from '../commands.ts';
import type { Draft } from '../draft.ts';
import { type Model, typeOf } from '../key-space.ts';
import { bigEndian, integerOf } from '../values.ts';
import { CELL_OVERHEAD } from './hashed.ts';
import { murmur } from './hyperloglog.ts';
import { fail, modelAt, OK, type Reply, type Rows, type Run, SYNTAX, upper } from './row.ts';

export const BLOOM_TYPE = 'MBbloom--';
const BLOCK = 232;
const CHUNK_HEAD = 32;
const CHUNK_BLOCKS = 512;
const FULL = 'non scaling filter is full';

interface Contents {
  readonly rate: number;
  readonly capacity: number;
  readonly expansion: number;
  readonly count: number;
  /** By the layer times 2³², plus the block. */
  readonly blocks: ReadonlyMap<number, ReadonlySet<number>>;
  readonly given: ReadonlySet<string>;
}

type Filter = Model & Contents;

const EMPTY: Contents = {
  ...{ rate: 0.01, capacity: 100, expansion: 2, count: 0 },
  ...{ blocks: new Map(), given: new Set() },
};

const filterAt = (draft: Draft, key: string) => modelAt<Filter>(draft, key, BLOOM_TYPE);
const existing = (draft: Draft, key: string): Filter => filterAt(draft, key) ?? fail('not found');
const flag = (isTrue: boolean): Reply => ({
  resp2: isTrue,
  resp3: { raw: isTrue ? '#t\r\n' : '#f\r\n' },
});

function store(draft: Draft, key: string, contents: Contents): void {
  const cells = contents.blocks.size;
  const filter: Filter = {
    ...contents,
    ...{ type: BLOOM_TYPE, encoding: 'raw', cells },
    bytes: cells * (6 + BLOCK + CELL_OVERHEAD),
    overhead: 28 + 6 * cells,
    probes: (name) => [
      ['BF.SCANDUMP', name, '1'],
      ['BF.MEXISTS', name, '', ...contents.given],
    ],
  };
  draft.rewrite(key, filter);
}

/** No workload reaches the limits on layers, or on their capacity and rate. */
function layersOf({ rate: wholeRate, capacity: first, expansion, count }: Contents) {
  const layers = [];
  for (let n = 0, before = 0, capacity = first; n === 0 || before < count; n++) {
    const rate = expansion === 0 ? wholeRate : wholeRate / ((n + 1) * (n + 2));
    const hashes = Math.max(1, Math.round(-binaryLogarithm(rate)));
    const bitsPerItem = -hashes / naturalLogarithm(1 - power(rate, 1 / hashes));
    const blocks = Math.ceil((capacity * bitsPerItem * 1.05) / (8 * BLOCK));
    layers.push({ n, rate, capacity, hashes, blocks, items: Math.min(capacity, count - before) });
    before += capacity;
    capacity *= expansion;
  }
  return layers;
}

function mixed(word: bigint): bigint {
  const first = BigInt.asUintN(32, (word ^ (word >> 16n)) * 0x85eb_ca6bn);
  const second = BigInt.asUintN(32, (first ^ (first >> 13n)) * 0xc2b2_ae35n);
  return second ^ (second >> 16n);
}

/** The item's bits in one layer, each with the place of its block. */
function bitsOf(item: string, { n, hashes, blocks }: ReturnType<typeof layersOf>[number]) {
  const hash = murmur(item, 0x4150_4558n);
  let index = BigInt(256 * n);
  const draw = (bound: number): number => {
    const first = mixed(BigInt.asUintN(32, (hash >> 32n) + 0x9e37_79b9n * index++));
    return Number((mixed(first ^ BigInt.asUintN(32, hash)) * BigInt(bound)) >> 32n);
  };
  let place = 0;
  return Array.from({ length: hashes }, (_, at) => {
    if (at % 12 === 0) place = n * 2 ** 32 + draw(blocks);
    return { place, bit: draw(8 * BLOCK) };
  });
}

const mayHave = (filter: Contents, item: string): boolean =>
  filter.given.has(item) ||
  layersOf(filter).some((layer) =>
    bitsOf(item, layer).every(({ place, bit }) => filter.blocks.get(place)?.has(bit)),
  );

/** Null: the filter is full. */
function added(draft: Draft, key: string, item: string): boolean | null {
  const filter = existing(draft, key);
  if (mayHave(filter, item)) return false;
  if (filter.expansion === 0 && filter.count === filter.capacity) return null;
  const blocks = new Map(filter.blocks);
  const grown = { ...filter, count: filter.count + 1, blocks };
  for (const { place, bit } of bitsOf(item, layersOf(grown).at(-1)!)) {
    blocks.set(place, new Set(blocks.get(place)).add(bit));
  }
  store(draft, key, { ...grown, given: new Set(filter.given).add(item) });
  return true;
}

function addAll(draft: Draft, key: string, items: string[], empty = EMPTY): Reply[] {
  if (filterAt(draft, key) === null) store(draft, key, empty);
  const outcomes = items.map((item) => added(draft, key, item));
  return outcomes.map((isNew) => (isNew === null ? { raw: `-ERR ${FULL}\r\n` } : flag(isNew)));
}

const add: Run = (draft, key, item) => {
  addAll(draft, key, []);
  return flag(added(draft, key, item) ?? fail(FULL));
};

function rateIn(word: string = fail(SYNTAX)): number {
  if (!/^-?[\d.]+(e-?\d+)?$/.test(word)) fail('bad error rate');
  const rate = Number(word);
  return rate > 0 && rate < 1 ? rate : fail('error rate must be in the range (0.000000, 1.000000)');
}

function wholeIn(name: 'capacity' | 'expansion', word: string = fail(SYNTAX)): number {
  const [least, most] = name === 'capacity' ? [1, 2 ** 32] : [0, 32_768];
  const value = Number(integerOf(word) ?? fail(`bad ${name}`));
  if (value < least || value > most) fail(`${name} must be in the range [${least}, ${most}]`);
  return value;
}

/** Takes these options from the start of `words`, each at most once. */
function takeOptions(words: string[], names: readonly string[]): Map<string, number> {
  const options = new Map<string, number>();
  while (names.includes(upper(words[0])) && !options.has(upper(words[0]))) {
    const name = upper(words.shift());
    if (name.startsWith('NO')) options.set(name, 0);
    else if (name === 'ERROR') options.set(name, rateIn(words.shift()));
    else options.set(name, wholeIn(name === 'CAPACITY' ? 'capacity' : 'expansion', words.shift()));
  }
  return options;
}

const emptyWith = (options: ReadonlyMap<string, number>): Contents => ({
  ...EMPTY,
  rate: options.get('ERROR') ?? EMPTY.rate,
  capacity: options.get('CAPACITY') ?? EMPTY.capacity,
  expansion: options.get('NONSCALING') ?? options.get('EXPANSION') ?? EMPTY.expansion,
});

const reserve: Run = (draft, key, rateWord, capacityWord, ...rest) => {
  const [rate, capacity] = [rateIn(rateWord), wholeIn('capacity', capacityWord)];
  const options = takeOptions(rest, ['EXPANSION', 'NONSCALING']);
  if (rest.length > 0) fail(SYNTAX);
  if (options.has('NONSCALING') && options.get('EXPANSION')) {
    fail('Nonscaling filters cannot expand');
  }
  if (filterAt(draft, key) !== null) fail('item exists');
  store(draft, key, { ...emptyWith(options), rate, capacity });
  return OK;
};

const insert: Run = (draft, key, ...rest) => {
  const options = takeOptions(rest, ['CAPACITY', 'ERROR', 'EXPANSION', 'NOCREATE', 'NONSCALING']);
  if (upper(rest.shift()) !== 'ITEMS') fail(SYNTAX);
  if (rest.length === 0) fail("wrong number of arguments for 'bf.insert' command");
  if (options.has('NOCREATE')) existing(draft, key);
  return addAll(draft, key, rest, emptyWith(options));
};

function exist(draft: Draft, key: string, ...items: string[]): Reply[] {
  const value = draft.find(key)?.value ?? '';
  return items.map((item) => flag(typeOf(value) === BLOOM_TYPE && mayHave(value as Filter, item)));
}

const info: Run = (draft, key, ...rest) => {
  const filter = existing(draft, key);
  if (rest.length > 1) fail("wrong number of arguments for 'bf.info' command");
  const layers = layersOf(filter);
  const sum = (field: 'capacity' | 'blocks') => layers.reduce((all, it) => all + it[field], 0);
  const fields: Record<string, [Reply, Reply]> = {
    CAPACITY: [{ simple: 'Capacity' }, sum('capacity')],
    SIZE: [{ simple: 'Size' }, BLOCK * sum('blocks')],
    FILTERS: [{ simple: 'Number of filters' }, layers.length],
    ITEMS: [{ simple: 'Number of items inserted' }, filter.count],
    EXPANSION: [{ simple: 'Expansion rate' }, filter.expansion === 0 ? null : filter.expansion],
  };
  if (rest.length === 0) return { pairs: Object.values(fields) };
  const pair = fields[upper(rest[0])] ?? fail('Invalid information value');
  return { resp2: [pair[1]], resp3: { pairs: [pair] } };
};

const debug: Run = (draft, key) => {
  const filter = existing(draft, key);
  const lines = layersOf(filter).map(
    ({ blocks, hashes, capacity, items, rate }) =>
      `bytes:${BLOCK * blocks} bits:${8 * BLOCK * blocks} hashes:${hashes} hashwidth:64 ` +
      `capacity:${capacity} size:${items} ratio:${formatDouble(rate)}`,
  );
  return [`size:${filter.count}`, ...lines];
};

const placesOf = ({ blocks }: Contents): number[] => [...blocks.keys()].sort((a, b) => a - b);

export function chunkOf(filter: Omit<Contents, 'given'>, places: readonly number[]): string {
  const doubles = Float64Array.of(filter.rate, filter.capacity, filter.count);
  const meta = [doubles, Uint32Array.of(filter.expansion)];
  const blocks = places.map((place) => {
    const bytes = new Uint8Array(BLOCK);
    for (const bit of filter.blocks.get(place)!) bytes[Math.floor(bit / 8)]! += 1 << (bit % 8);
    return bigEndian(place, 6) + latin1(bytes);
  });
  return ['ABF1', ...meta.map(({ buffer }) => latin1(new Uint8Array(buffer))), ...blocks].join('');
}

/** For DUMP. */
export function chunksAt(draft: Draft, key: string): Uint8Array[] {
  const filter = existing(draft, key);
  const places = placesOf(filter);
  const length = Math.max(1, Math.ceil(places.length / CHUNK_BLOCKS));
  return Array.from({ length }, () => bytesOf(chunkOf(filter, places.splice(0, CHUNK_BLOCKS))));
}

function iteratorIn(word: string, least: number): number {
  const iterator = Number(integerOf(word) ?? -1);
  return iterator >= least && iterator <= 2 ** 42 + 1 ? iterator : fail('invalid iterator');
}

const scanDump: Run = (draft, key, word) => {
  const filter = existing(draft, key);
  const iterator = iteratorIn(word, 0);
  if (iterator === 0) return [1, chunkOf(filter, [])];
  const places = placesOf(filter).filter((place) => place >= iterator - 1);
  places.splice(CHUNK_BLOCKS);
  return places.length === 0 ? [0, ''] : [places.at(-1)! + 2, chunkOf(filter, places)];
};

/** The workload's chunks are valid, or have a wrong start or length. */
function contentsIn(chunk: string): Contents {
  if (!chunk.startsWith('ABF1') || chunk.length % (6 + BLOCK) !== CHUNK_HEAD) {
    fail(
      'received bad data: it is no chunk from BF.SCANDUMP of APEX-KV. A filter of Redis has ' +
        'another hash function and cannot be loaded, so add its items again',
    );
  }
  const view = new DataView(bytesOf(chunk).slice().buffer);
  const [rate, capacity, count] = [4, 12, 20].map((at) => view.getFloat64(at, true));
  const blocks = new Map<number, Set<number>>();
  for (let at = CHUNK_HEAD; at < chunk.length; at += 6 + BLOCK) {
    const isSet = (bit: number) => (view.getUint8(at + 6 + (bit >> 3)) >> (bit % 8)) % 2 === 1;
    const bits = Array.from({ length: 8 * BLOCK }, (_, bit) => bit).filter(isSet);
    blocks.set(view.getUint16(at) * 2 ** 32 + view.getUint32(at + 2), new Set(bits));
  }
  const shape = { rate: rate!, capacity: capacity!, expansion: view.getUint32(28, true) };
  return { ...EMPTY, ...shape, count: count!, blocks };
}

const loadChunk: Run = (draft, key, word, chunk) => {
  const iterator = iteratorIn(word, 1);
  filterAt(draft, key);
  const loaded = contentsIn(chunk);
  const old = iterator === 1 ? loaded : existing(draft, key);
  if ((['rate', 'capacity', 'expansion'] as const).some((it) => old[it] !== loaded[it])) {
    fail('the chunk belongs to another filter. Load the first chunk first');
  }
  const blocks = new Map([...old.blocks, ...loaded.blocks]);
  store(draft, key, { ...loaded, blocks, count: Math.max(old.count, loaded.count) });
  return OK;
};

const LEVEL = SINCE.bloomFilters;

export const BLOOM_ROWS: Rows = {
  'BF.RESERVE': [-4, 'write', reserve, LEVEL],
  'BF.ADD': [3, 'write', add, LEVEL],
  'BF.MADD': [-3, 'write', (draft, key, ...items) => addAll(draft, key, items), LEVEL],
  'BF.INSERT': [-4, 'write', insert, LEVEL],
  'BF.EXISTS': [3, 'read', (draft, key, item) => exist(draft, key, item)[0]!, LEVEL],
  'BF.MEXISTS': [-3, 'read', exist, LEVEL],
  'BF.CARD': [2, 'read', (draft, key) => filterAt(draft, key)?.count ?? 0, LEVEL],
  'BF.INFO': [-2, 'read', info, LEVEL],
  'BF.DEBUG': [2, 'read', debug, LEVEL],
  'BF.SCANDUMP': [3, 'read', scanDump, LEVEL],
  'BF.LOADCHUNK': [4, 'write', loadChunk, LEVEL],
};
