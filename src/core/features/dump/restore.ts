/**
 * RESTORE. It reads a value twice, and changes the key only at the end.
 *
 * The first time it only measures. So damage and a value that expands beyond our limits are refused
 * before any cell is built. The second time finds only names that occur twice.
 *
 * A backup is restored by ordinary commands, so it refuses an element that none of them could write.
 */

import type { Job } from '../../budget/job.ts';
import type { Meter } from '../../budget/meter.ts';
import { orRefusal, refusalIn } from '../../budget/refusal.ts';
import { SINCE } from '../../capabilities.ts';
import { type Arguments, COMMAND_WORDS_MAX } from '../../commands/arguments.ts';
import { CELL_PART_BYTES_MAX, type Collection } from '../../commands/collection.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { PAIR_BYTES_MAX } from '../../commands/pairs.ts';
import { NOT_AN_INTEGER_TEXT, SYNTAX_ERROR_TEXT } from '../../commands/replies.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { ENCODING, expect } from '../../rdb/format.ts';
import type { RdbInput } from '../../rdb/input.ts';
import { oneStringReader, stringsReader } from '../../rdb/modules.ts';
import { byteLengthOf, type Part, type Sink } from '../../rdb/parts.ts';
import { inputOf, openPayload, type Payload, WRONG_FRAME_TEXT } from '../../rdb/payload.ts';
import { readerOf, type ValueReader } from '../../rdb/values.ts';
import { VALUE_BYTES_MAX } from '../../types.ts';
import type { ChunkedType, DataType, WholeType } from '../data-type.ts';
import { ENTRY_SLACK_BYTES, entryBytesOf } from '../streams/public.ts';
import { type FilledType, Filling } from './filling.ts';
import { meterFor } from './meter.ts';

const BAD_FORMAT = 'ERR Bad data format';
const MIB = 1024 * 1024;
const BYTES_MAX = 32 * MIB;
/** The name, the key and the id. */
const XADD_WORDS = 3;
const PARTS_MAX = 1_000_000;
const FREQUENCY_MAX = 255;

/** IDLETIME and FREQ are for eviction, which does not exist here. They are only checked. */
function readOptions(args: Arguments) {
  const options = { replaces: false, isAbsolute: false };
  let usage: string | null = null;
  for (let word = 4; word < args.count; word++) {
    const option = args.oneOf(word, ['REPLACE', 'ABSTTL', 'IDLETIME', 'FREQ']);
    if (option === 'REPLACE') options.replaces = true;
    else if (option === 'ABSTTL') options.isAbsolute = true;
    else if (option !== null && ++word < args.count && (usage ?? option) === option) {
      const value = args.integer(word);
      usage = option;
      if (value === null) return NOT_AN_INTEGER_TEXT;
      if (option === 'IDLETIME' && value < 0) return 'ERR Invalid IDLETIME value, must be >= 0';
      if (option === 'FREQ' && (value < 0 || value > FREQUENCY_MAX)) {
        return 'ERR Invalid FREQ value, must be >= 0 and <= 255';
      }
    } else return SYNTAX_ERROR_TEXT;
  }
  return options;
}

export function* restore(
  args: Arguments,
  keys: KeySpace,
  out: RespWriter,
  types: readonly DataType[],
): Job {
  const options = readOptions(args);
  if (typeof options === 'string') return out.error(options);
  const key = keys.anyKey(args, 1);
  if (key.exists && !options.replaces) return out.error('BUSYKEY Target key name already exists.');
  const time = args.integer(2);
  if (time === null) return out.error(NOT_AN_INTEGER_TEXT);
  if (time < 0) return out.error('ERR Invalid TTL value, must be >= 0');
  const value = yield* decode(args.view(3), keys, types);
  if (typeof value === 'string') return out.error(value);
  const ms = options.isAbsolute ? time - keys.clockMs : time;
  if (time > 0 && ms <= 0 && !keys.isFollowing) keys.remove(key);
  else {
    if (value instanceof Uint8Array) keys.replace(key, value);
    else keys.assign(args, 1, value);
    if (time > 0 && key.exists) keys.expireIn(key, ms);
  }
  out.raw('+OK\r\n');
}

/** A payload, and what decides how it is read. */
interface Source {
  readonly payload: Payload;
  readonly meter: Meter;
  readonly level: number;
  readonly types: readonly DataType[];
  readonly size: Size;
}

/** Returns a string's value, a fresh collection, or the text of an error. */
function* decode(
  bytes: Uint8Array,
  keys: KeySpace,
  types: readonly DataType[],
): Job<Uint8Array | Collection | string> {
  const meter = meterFor(bytes.length, keys);
  const payload = yield* openPayload(bytes, meter);
  if (payload === null) return WRONG_FRAME_TEXT;
  const size = new Size(keys);
  const source = { payload, meter, level: keys.level, types, size };
  const reader = yield* orRefusal(openValue(inputOf(payload, meter, 0), source));
  if (reader === null || typeof reader === 'string') return BAD_FORMAT;
  const name = reader.type;
  const damage = yield* refusalIn(read(source, size.add));
  if (damage !== null) return damage === size.refusal ? `${BAD_FORMAT}: ${damage}` : BAD_FORMAT;
  if (size.last === null) return BAD_FORMAT;
  const type = types.find(({ shape }) => shape.name === name);
  if (name === 'string' || type?.form === 'whole') {
    if (size.last.kind !== 'element') return BAD_FORMAT;
    return type?.form === 'whole'
      ? yield* wholeValueOf(type, size.last.value, keys)
      : size.last.value;
  }
  const { add, collection } = type
    ? chunkFilling(type, keys)
    : new Filling(keys, name as FilledType);
  return (yield* refusalIn(read(source, add))) === null ? collection : BAD_FORMAT;
}

/** Reads what precedes the parts of the value. Null: its type does not exist at this feature level. */
function* openValue(input: RdbInput, { payload, level, types }: Source): Job<ValueReader | null> {
  const encoding = yield* input.byte();
  if (encoding !== ENCODING.MODULE) return readerOf(encoding, payload.version);
  // The levels before the first such type do not count the work of reading an id.
  if (level < SINCE.json) return null;
  const id = yield* input.u64();
  const type = types.find((it) => it.payloadId === id && level >= it.level);
  if (type === undefined) return null;
  return (type.form === 'whole' ? oneStringReader : stringsReader)(type.shape.name, type.title);
}

function* wholeValueOf(
  type: WholeType,
  bytes: Uint8Array,
  keys: KeySpace,
): Job<Collection | string> {
  const started = type.restore(bytes, keys);
  const value = typeof started === 'object' && 'next' in started ? yield* started : started;
  return typeof value === 'string' ? `${BAD_FORMAT}: ${value}` : value;
}

function chunkFilling(type: ChunkedType, keys: KeySpace) {
  const collection = keys.fresh(type.shape);
  const load = type.loader(collection, keys);
  const add: Sink = (part) =>
    expect(part.kind === 'element' && load(part.value), 'a chunk is invalid');
  return { add, collection };
}

function* read(source: Source, sink: Sink): Job {
  // A block of a stream may hold an entry of the largest size beside others.
  const input = inputOf(source.payload, source.meter, 2 * source.size.entryBytesMax);
  input.isBeforeRedis8 = source.level < SINCE.redis8;
  const reader = (yield* openValue(input, source))!;
  if (reader.type === 'string') input.stringBytesMax = source.size.valueBytesMax;
  source.size.hasMembers = reader.type === 'set';
  yield* reader.read(input, sink);
  expect(yield* input.isAtEnd(), 'bytes follow the value');
}

class Size {
  /** Null: the value is empty, which only a stream may be. A stream has its counters. */
  last: Part | null = null;
  /** Its elements are members, which are never long. */
  hasMembers = false;
  readonly valueBytesMax: number;
  readonly entryBytesMax: number;
  readonly refusal: string;
  readonly #bytesMax: number;
  #parts = 0;
  #bytes = 0;
  /** The name of a stream's latest group. */
  #groupBytes = 0;

  constructor({ valueBytesMax }: KeySpace) {
    const isLong = valueBytesMax > VALUE_BYTES_MAX;
    this.valueBytesMax = isLong ? valueBytesMax : VALUE_BYTES_MAX;
    this.entryBytesMax = isLong ? valueBytesMax + ENTRY_SLACK_BYTES : CELL_PART_BYTES_MAX;
    this.#bytesMax = Math.max(BYTES_MAX, 2 * valueBytesMax);
    const [all, each] = [this.#bytesMax, this.valueBytesMax].map((it) => Math.floor(it / MIB));
    const members = isLong ? ' (8 MiB in a name or member)' : '';
    this.refusal = `the value exceeds ${all} MiB, a million elements, or ${each} MiB in one of them${members}. Write it in parts`;
  }

  readonly add: Sink = (part) => {
    this.last = part;
    this.#bytes += byteLengthOf(part);
    if (part.kind === 'group') this.#groupBytes = part.name.length;
    const fits = this.#fitsCommand(part);
    expect(++this.#parts <= PARTS_MAX && this.#bytes <= this.#bytesMax && fits, this.refusal);
    expect(!('id' in part) || part.id > 0n, 'an entry has the id 0-0');
  };

  #fitsCommand(part: Part): boolean {
    const { valueBytesMax } = this;
    if (part.kind === 'entry') {
      const { words } = part;
      const hasRoom = XADD_WORDS + words.length <= COMMAND_WORDS_MAX;
      const fitsWord = ({ length }: Uint8Array, at: number): boolean =>
        length <= (at % 2 === 0 ? VALUE_BYTES_MAX : valueBytesMax);
      return hasRoom && entryBytesOf(words) <= this.entryBytesMax && words.every(fitsWord);
    }
    const bytes = byteLengthOf(part);
    if (part.kind === 'field') {
      const { length } = part.value;
      const fitsPair = length > VALUE_BYTES_MAX ? length <= valueBytesMax : bytes <= PAIR_BYTES_MAX;
      return part.name.length <= VALUE_BYTES_MAX && fitsPair;
    }
    if (part.kind === 'consumer' && this.#groupBytes + bytes > PAIR_BYTES_MAX) return false;
    const isValue = part.kind === 'element' && !this.hasMembers;
    return part.kind !== 'gap' && bytes <= (isValue ? valueBytesMax : VALUE_BYTES_MAX);
  }
}
