/**
 * Writes a value, in the plainest encoding of its type. A server packs a small one as it reads it.
 *
 * It takes one part at a time, and is done with it before it asks for the next.
 */
import { equalBytes, putU32BE } from '../../base/bytes.ts';
import { WORK } from '../budget/budget.ts';
import type { Job } from '../budget/job.ts';
import { ENCODING, VERSION } from './format.ts';
import { writeModuleValue } from './modules.ts';
import type { RdbOutput, Text } from './output.ts';
import { Listpack } from './packed.ts';
import type {
  Consumer,
  Counters,
  Entry,
  Field,
  Group,
  ModuleType,
  Pending,
  Produced,
  Scored,
  StreamId,
  Window,
} from './parts.ts';
import { ENTRY_FLAG, ID_BYTES } from './streams.ts';

/** RDB has each count before its items. */
export interface Counted<Item> {
  readonly count: number;
  readonly items: Iterable<Item>;
}

export interface WholeGroup extends Omit<Group, 'kind'> {
  /** In the order of their ids. */
  readonly pending: Counted<Omit<Pending, 'kind' | 'consumer'>>;
  readonly consumers: Counted<Omit<Consumer, 'kind'> & { readonly owned: Counted<StreamId> }>;
  /** The pending entries without a consumer, in the order of their release. */
  readonly released?: Counted<StreamId>;
}

export interface Idempotence extends Omit<Window, 'kind'> {
  /** The messages of each are in the order of their ids. */
  readonly producers: Counted<
    { readonly name: Uint8Array } & Counted<Pick<Produced, 'message' | 'id'>>
  >;
}

const NONE = { count: 0, items: [] };

export interface Stream extends Omit<Counters, 'kind'> {
  readonly entries: Counted<Omit<Entry, 'kind'>>;
  /** About the size of all entries. */
  readonly entryBytes: number;
  /** 0 without entries. */
  readonly firstId: StreamId;
  readonly groups: Counted<WholeGroup>;
  /** With it, the stream is written in the form of Redis 8.8. Released entries need that form too. */
  readonly idempotence?: Idempotence;
}

type WithTexts<Part> = {
  [Name in Exclude<keyof Part, 'kind'>]: Part[Name] extends Uint8Array ? Text : Part[Name];
};

export type Value =
  | { readonly type: 'string'; readonly value: Uint8Array }
  | { readonly type: ModuleType; readonly id: bigint; readonly strings: Iterable<Uint8Array> }
  | ({ readonly type: 'list' | 'set' } & Counted<Text>)
  | ({ readonly type: 'zset' } & Counted<WithTexts<Scored>>)
  /** A null is not counted. It is a chance to pause while the source passes over expired fields. */
  | ({ readonly type: 'hash'; readonly hasTimes: boolean } & Counted<WithTexts<Field> | null>)
  | ({ readonly type: 'stream' } & Stream);

/** Redis' defaults for a block of a stream. */
const BLOCK_ENTRIES_MAX = 100;
const BLOCK_BYTES = 4096;
/** The latest expiry of a field that Redis takes. */
const REDIS_FIELD_MS_MAX = 0x3fff_ffff_ffff;

const ENCODINGS = {
  string: ENCODING.STRING,
  list: ENCODING.LIST,
  set: ENCODING.SET,
  zset: ENCODING.ZSET,
  hash: ENCODING.HASH,
  stream: ENCODING.STREAM_3,
} as const;

const hasTimes = (value: Value): boolean => value.type === 'hash' && value.hasTimes;

const needsRedis8 = (value: Value): boolean =>
  value.type === 'stream' && value.idempotence !== undefined;

export function encodingOf(value: Value): number {
  if ('id' in value) return ENCODING.MODULE;
  if (needsRedis8(value)) return ENCODING.STREAM_5;
  return hasTimes(value) ? ENCODING.HASH_TIMES : ENCODINGS[value.type];
}

/**
 * Writes it without the byte of its encoding, because a file has the key in between.
 *
 * False: it has no form that both Redis 7.2 and Valkey 9.1 read. It is then in that of
 * `version`, which is a VERSION.
 */
export function* writeValue(output: RdbOutput, value: Value, version: number): Job<boolean> {
  if (value.type === 'stream') return yield* writeStream(output, value, version === VERSION.COMMON);
  if (value.type === 'string') yield* output.string(value.value);
  else if ('id' in value) yield* writeModuleValue(output, value.id, value.strings);
  else yield* writeItems(output, value, version);
  return !hasTimes(value);
}

/** The body of a payload. Returns its version, by which a server refuses what it cannot read. */
export function* writeBody(output: RdbOutput, value: Value): Job<number> {
  output.byte(encodingOf(value));
  const version = needsRedis8(value) ? VERSION.REDIS : VERSION.VALKEY;
  return (yield* writeValue(output, value, version)) ? VERSION.COMMON : version;
}

function* writeItems(
  output: RdbOutput,
  value: Extract<Value, Counted<unknown>>,
  version: number,
): Job {
  output.length(value.count);
  if (value.type === 'zset') {
    for (const { member, score } of value.items) {
      yield* output.string(member);
      output.double(score);
    }
  } else if (value.type === 'hash') {
    for (const field of value.items) {
      if (output.meter.isDue) yield;
      if (field === null) continue;
      const isTimeFirst = version === VERSION.REDIS;
      if (value.hasTimes && isTimeFirst)
        output.u64(BigInt(Math.min(field.expiresAtMs ?? 0, REDIS_FIELD_MS_MAX)));
      yield* output.string(field.name);
      yield* output.string(field.value);
      if (value.hasTimes && !isTimeFirst) output.i64(BigInt(field.expiresAtMs ?? -1));
    }
  } else for (const item of value.items) yield* output.string(item);
}

function bytesOfId(id: StreamId): Uint8Array {
  const bytes = new Uint8Array(ID_BYTES);
  for (let at = 0; at < ID_BYTES; at += 4) {
    putU32BE(bytes, at, Number(BigInt.asUintN(32, id >> BigInt(96 - 8 * at))));
  }
  return bytes;
}

function writeId(output: RdbOutput, id: StreamId): void {
  output.u64(id >> 64n);
  output.u64(BigInt.asUintN(64, id));
}

function* writeStream(output: RdbOutput, stream: Stream, isForRedis7: boolean): Job<boolean> {
  const { count, items } = stream.entries;
  // The number of blocks comes first, so all have as many entries.
  const fitting = Math.floor((BLOCK_BYTES * count) / Math.max(1, stream.entryBytes));
  const perBlock = Math.max(1, Math.min(BLOCK_ENTRIES_MAX, fitting));
  output.length(Math.ceil(count / perBlock));
  const entries = items[Symbol.iterator]();
  let isCommon = true;
  for (let left = count; left > 0; left -= perBlock) {
    const block = new Listpack(isForRedis7);
    yield* writeBlock(output, block, entries, Math.min(left, perBlock));
    isCommon &&= !block.isDisputed;
  }
  output.length(count);
  for (const id of [stream.lastId, stream.firstId, stream.deletedId]) writeId(output, id);
  output.u64(stream.added);
  output.length(stream.groups.count);
  const { idempotence } = stream;
  for (const group of stream.groups.items) {
    yield* writeGroup(output, group);
    if (idempotence !== undefined) yield* writeIds(output, group.released ?? NONE);
  }
  if (idempotence !== undefined) yield* writeIdempotence(output, idempotence);
  return isCommon && idempotence === undefined;
}

function* writeIdempotence(output: RdbOutput, idempotence: Idempotence): Job {
  const { seconds, size, producers, added, duplicates } = idempotence;
  for (const number of [seconds, size, producers.count]) output.length(number);
  for (const { name, count, items } of producers.items) {
    yield* output.string(name);
    output.length(count);
    for (const { message, id } of items) {
      output.meter.spend(2 * WORK.KEY);
      yield* output.string(message);
      writeId(output, id);
    }
  }
  output.u64(added);
  output.u64(duplicates);
}

/** Its first entry gives a block its id, and the fields that later entries need not repeat. */
function* writeBlock(
  output: RdbOutput,
  block: Listpack,
  entries: Iterator<Omit<Entry, 'kind'>>,
  count: number,
): Job {
  const { meter } = output;
  const shared: Uint8Array[] = [];
  function* addWords(words: readonly Uint8Array[], first: number, step: number): Job {
    for (let at = first; at < words.length; at += step) {
      block.addText(words[at]!);
      meter.spend(2 * WORK.CELL + words[at]!.length);
      if (meter.isDue) yield;
    }
  }
  let base = 0n;
  for (let n = 0; n < count; n++) {
    const { id, words }: Omit<Entry, 'kind'> = entries.next().value;
    const fields = words.length / 2;
    if (n === 0) {
      base = id;
      for (let at = 0; at < words.length; at += 2) shared.push(new Uint8Array(words[at]!));
      for (const number of [count, 0, fields]) block.addInteger(number);
      yield* addWords(shared, 0, 1);
      block.addInteger(0);
    }
    const isSame =
      fields === shared.length && shared.every((name, at) => equalBytes(name, words[2 * at]!));
    block.addInteger(isSame ? ENTRY_FLAG.SAME_FIELDS : 0);
    block.addInteger(BigInt.asIntN(64, (id >> 64n) - (base >> 64n)));
    block.addInteger(BigInt.asIntN(64, id - base));
    if (!isSame) block.addInteger(fields);
    meter.spend(2 * WORK.KEY);
    yield* isSame ? addWords(words, 1, 2) : addWords(words, 0, 1);
    block.addInteger(isSame ? 3 + fields : 4 + 2 * fields);
  }
  yield* output.string(bytesOfId(base));
  yield* output.string(block.finish());
}

function* writeGroup(output: RdbOutput, group: WholeGroup): Job {
  const { meter } = output;
  yield* output.string(group.name);
  writeId(output, group.lastId);
  output.u64(group.entriesRead);
  output.length(group.pending.count);
  for (const { id, timeMs, deliveries } of group.pending.items) {
    output.bytes(bytesOfId(id));
    output.i64(BigInt(timeMs));
    output.u64(deliveries);
    meter.spend(2 * WORK.KEY);
    if (meter.isDue) yield;
  }
  output.length(group.consumers.count);
  for (const { name, seenMs, activeMs, owned } of group.consumers.items) {
    yield* output.string(name);
    output.i64(BigInt(seenMs));
    output.i64(BigInt(activeMs ?? -1));
    yield* writeIds(output, owned);
  }
}

function* writeIds(output: RdbOutput, { count, items }: Counted<StreamId>): Job {
  output.length(count);
  for (const id of items) {
    output.bytes(bytesOfId(id));
    output.meter.spend(2 * WORK.KEY);
    if (output.meter.isDue) yield;
  }
}
