/** Reads a value of any encoding, and gives its parts to a sink. It holds one container at a time. */
import { parseDouble } from '../../base/double.ts';
import { WORK } from '../budget/budget.ts';
import type { Job } from '../budget/job.ts';
import { ENCODING, expect, VERSION } from './format.ts';
import { type RdbInput, TOO_LONG } from './input.ts';
import {
  bytesOf,
  type Item,
  type Items,
  integerOf,
  intsetItems,
  listpackItems,
  nextOf,
  ziplistItems,
  zipmapItems,
} from './packed.ts';
import { type Part, type Sink, timeOf, type ValueType } from './parts.ts';
import { readStream } from './streams.ts';

type Read = (input: RdbInput, sink: Sink) => Job;

export interface ValueReader {
  readonly type: ValueType;
  readonly read: Read;
}

const GAP: Part = { kind: 'gap' };
/** The kinds of a list's nodes since Redis 7. */
const NODE = { ELEMENT: 1, LISTPACK: 2 } as const;
/** In place of the length of a score's text. */
const SPECIAL_SCORES: Partial<Record<number, number>> = {
  253: Number.NaN,
  254: Number.POSITIVE_INFINITY,
  255: Number.NEGATIVE_INFINITY,
};
const SCORE_BYTES_MAX = 255;

export const element = (value: Uint8Array): Part =>
  value === TOO_LONG ? GAP : { kind: 'element', value };

export const field = (name: Uint8Array, value: Uint8Array, expiresAtMs: number | null): Part =>
  name === TOO_LONG || value === TOO_LONG ? GAP : { kind: 'field', name, value, expiresAtMs };

function scored(member: Uint8Array, score: number): Part {
  expect(!Number.isNaN(score), 'a score is not a number');
  return member === TOO_LONG ? GAP : { kind: 'scored', member, score };
}

function scoreOf(item: Item, { meter }: RdbInput): number {
  if (typeof item !== 'object') return Number(item);
  meter.spend(4 * WORK.KEY);
  return item.length > SCORE_BYTES_MAX ? Number.NaN : parseDouble(item, 0, item.length, 'round');
}

/** A count, and then `read` so often. Each round takes a byte at least, so a false count ends. */
const counted = (read: Read): Read =>
  function* (input, sink) {
    for (let left = yield* input.length(); left > 0; left--) {
      yield* read(input, sink);
      if (input.meter.isDue) yield;
    }
  };

/** Makes a part of an item, and of those after it that it needs. */
type Unpack = (first: Item, items: Items, input: RdbInput) => Part;

const packed = (itemsOf: (bytes: Uint8Array) => Items, unpack: Unpack): Read =>
  function* (input, sink) {
    const bytes = yield* input.string();
    if (bytes === TOO_LONG) return sink(GAP);
    const items = itemsOf(bytes);
    for (const item of items) {
      sink(unpack(item, items, input));
      input.meter.spend(4 * WORK.CELL);
      if (input.meter.isDue) yield;
    }
  };

const elements: Unpack = (item) => element(bytesOf(item));
const pairs: Unpack = (item, items) => field(bytesOf(item), bytesOf(nextOf(items)), null);
const scores: Unpack = (item, items, input) => scored(bytesOf(item), scoreOf(nextOf(items), input));

const triples: Unpack = (item, items) => {
  const value = bytesOf(nextOf(items));
  const ms = integerOf(nextOf(items));
  expect(ms >= 0n, 'a field has a negative time');
  return field(bytesOf(item), value, ms === 0n ? null : timeOf(ms));
};

function* readElement(input: RdbInput, sink: Sink): Job {
  sink(element(yield* input.string()));
}

function* readField(input: RdbInput, sink: Sink): Job {
  sink(field(yield* input.string(), yield* input.string(), null));
}

function* readScored(input: RdbInput, sink: Sink): Job {
  sink(scored(yield* input.string(), yield* input.double()));
}

function* readScoredAsText(input: RdbInput, sink: Sink): Job {
  const member = yield* input.string();
  const length = yield* input.byte();
  sink(scored(member, SPECIAL_SCORES[length] ?? scoreOf(yield* input.bytes(length), input)));
}

const readListpack = packed(listpackItems, elements);
const readZiplist = packed(ziplistItems, elements);
const readTriples = packed(listpackItems, triples);

function* readNode(input: RdbInput, sink: Sink): Job {
  const kind = yield* input.length();
  expect(kind === NODE.ELEMENT || kind === NODE.LISTPACK, 'a list has a node of an unknown kind');
  yield* (kind === NODE.ELEMENT ? readElement : readListpack)(input, sink);
}

/** Valkey's form: the time follows the value, and is -1 for none. */
function* readFieldAndTime(input: RdbInput, sink: Sink): Job {
  const [name, value, ms] = [yield* input.string(), yield* input.string(), yield* input.i64()];
  expect(ms >= -1n, 'a field has a negative time');
  sink(field(name, value, ms === -1n ? null : timeOf(ms)));
}

/** Redis' form: the time comes first. It is 0 for none, or else counts from `base`. */
const timesAndFields = (base: bigint): Read =>
  counted(function* (input, sink) {
    const offset = yield* input.u64();
    const expiresAtMs = offset === 0n ? null : timeOf(base + offset);
    sink(field(yield* input.string(), yield* input.string(), expiresAtMs));
  });

function* readOffsets(input: RdbInput, sink: Sink): Job {
  yield* timesAndFields((yield* input.i64()) - 1n)(input, sink);
}

function* readEarliestAndTriples(input: RdbInput, sink: Sink): Job {
  yield* input.i64();
  yield* readTriples(input, sink);
}

const stream = (form: number): ValueReader => ({
  type: 'stream',
  read: (input, sink) => readStream(input, form, sink),
});

const COMMON: Partial<Record<number, ValueReader>> = {
  [ENCODING.STRING]: { type: 'string', read: readElement },
  [ENCODING.LIST]: { type: 'list', read: counted(readElement) },
  [ENCODING.LIST_ZIPLIST]: { type: 'list', read: readZiplist },
  [ENCODING.LIST_ZIPLISTS]: { type: 'list', read: counted(readZiplist) },
  [ENCODING.LIST_LISTPACKS]: { type: 'list', read: counted(readNode) },
  [ENCODING.SET]: { type: 'set', read: counted(readElement) },
  [ENCODING.SET_INTSET]: { type: 'set', read: packed(intsetItems, elements) },
  [ENCODING.SET_LISTPACK]: { type: 'set', read: readListpack },
  [ENCODING.ZSET_TEXT]: { type: 'zset', read: counted(readScoredAsText) },
  [ENCODING.ZSET]: { type: 'zset', read: counted(readScored) },
  [ENCODING.ZSET_ZIPLIST]: { type: 'zset', read: packed(ziplistItems, scores) },
  [ENCODING.ZSET_LISTPACK]: { type: 'zset', read: packed(listpackItems, scores) },
  [ENCODING.HASH]: { type: 'hash', read: counted(readField) },
  [ENCODING.HASH_ZIPMAP]: { type: 'hash', read: packed(zipmapItems, pairs) },
  [ENCODING.HASH_ZIPLIST]: { type: 'hash', read: packed(ziplistItems, pairs) },
  [ENCODING.HASH_LISTPACK]: { type: 'hash', read: packed(listpackItems, pairs) },
  [ENCODING.STREAM_1]: stream(1),
  [ENCODING.STREAM_2]: stream(2),
  [ENCODING.STREAM_3]: stream(3),
};

const OF_REDIS: typeof COMMON = {
  [ENCODING.HASH_TIMES]: { type: 'hash', read: timesAndFields(0n) },
  [ENCODING.HASH_LISTPACK_TIMES]: { type: 'hash', read: readTriples },
  [ENCODING.HASH_OFFSETS]: { type: 'hash', read: readOffsets },
  [ENCODING.HASH_LISTPACK_EARLIEST]: { type: 'hash', read: readEarliestAndTriples },
  [ENCODING.STREAM_4]: stream(4),
  [ENCODING.STREAM_5]: stream(5),
};

const OF_VALKEY: typeof COMMON = {
  [ENCODING.HASH_TIMES]: { type: 'hash', read: counted(readFieldAndTime) },
};

/** Null: the encoding is unknown in that version, or of a type that does not exist here. */
export function readerOf(encoding: number, version: number): ValueReader | null {
  const own = version === VERSION.VALKEY ? OF_VALKEY : version > VERSION.COMMON ? OF_REDIS : null;
  return COMMON[encoding] ?? own?.[encoding] ?? null;
}
