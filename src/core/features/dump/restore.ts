/**
 * RESTORE. It reads a value twice, and changes the key only at the end.
 *
 * The first time it only measures. So damage and a value that expands beyond our limits are refused
 * before any cell is built. The second time finds only names that occur twice.
 *
 * A backup is restored by ordinary commands, so it refuses an element that none of them could write.
 */

import type { Job } from '../../budget/job.ts';
import { type Meter, meterOf } from '../../budget/meter.ts';
import { refusalIn } from '../../budget/refusal.ts';
import { SINCE } from '../../capabilities.ts';
import { type Arguments, COMMAND_WORDS_MAX } from '../../commands/arguments.ts';
import { CELL_PART_BYTES_MAX, type Collection, spanOf } from '../../commands/collection.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { PAIR_BYTES_MAX } from '../../commands/pairs.ts';
import { NOT_AN_INTEGER_TEXT, SYNTAX_ERROR_TEXT } from '../../commands/replies.ts';
import { JSON_DOCUMENT } from '../../commands/value-types.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { ENCODING, expect } from '../../rdb/format.ts';
import type { RdbInput } from '../../rdb/input.ts';
import { payloadReaderOf } from '../../rdb/modules.ts';
import { byteLengthOf, JSON_TYPE, type Part, type Sink, type ValueType } from '../../rdb/parts.ts';
import { inputOf, openPayload, type Payload, WRONG_FRAME_TEXT } from '../../rdb/payload.ts';
import { readerOf, type ValueReader } from '../../rdb/values.ts';
import { VALUE_BYTES_MAX } from '../../types.ts';
import { storeText } from '../json/document.ts';
import { compactText } from '../json/parse.ts';
import { entryBytesOf } from '../streams/public.ts';
import { Filling } from './filling.ts';

const BAD_FORMAT = 'ERR Bad data format';
const TOO_LARGE =
  'the value exceeds 32 MiB, a million elements, or 8 MiB in one of them. Write it in parts';
const BYTES_MAX = 32 * 1024 * 1024;
/** The name, the key and the id. */
const XADD_WORDS = 3;
const PARTS_MAX = 1_000_000;
/** A block of a stream may hold an entry of the largest size beside others. */
const CONTAINER_BYTES_MAX = 2 * CELL_PART_BYTES_MAX;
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

export function* restore(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const options = readOptions(args);
  if (typeof options === 'string') return out.error(options);
  const key = keys.anyKey(args, 1);
  if (key.exists && !options.replaces) return out.error('BUSYKEY Target key name already exists.');
  const time = args.integer(2);
  if (time === null) return out.error(NOT_AN_INTEGER_TEXT);
  if (time < 0) return out.error('ERR Invalid TTL value, must be >= 0');
  const value = yield* decode(args.view(3), keys);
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

/** A string's value, a fresh collection, or the text of an error. */
function* decode(bytes: Uint8Array, keys: KeySpace): Job<Uint8Array | Collection | string> {
  const meter = meterOf(keys);
  const payload = yield* openPayload(bytes, meter);
  if (payload === null) return WRONG_FRAME_TEXT;
  const type = yield* typeIn(payload, meter, keys.level);
  if (type === null) return BAD_FORMAT;
  const size = new Size();
  const damage = yield* refusalIn(read(payload, meter, size.add, keys.level));
  if (damage !== null) return damage === TOO_LARGE ? `${BAD_FORMAT}: ${TOO_LARGE}` : BAD_FORMAT;
  if (size.last === null) return BAD_FORMAT;
  if (type === 'string' || type === JSON_TYPE) {
    if (size.last.kind !== 'element') return BAD_FORMAT;
    return type === 'string' ? size.last.value : yield* documentOf(size.last.value, keys);
  }
  const { add, collection } = new Filling(keys, type);
  return (yield* refusalIn(read(payload, meter, add, keys.level))) === null
    ? collection
    : BAD_FORMAT;
}

/** Null: the value's type does not exist at this feature level. */
function* typeIn(payload: Payload, meter: Meter, level: number): Job<ValueType | null> {
  const found = { type: null as ValueType | null };
  function* look(): Job {
    found.type = (yield* openValue(inputOf(payload, meter, 0), payload, level))?.type ?? null;
  }
  yield* refusalIn(look());
  return found.type;
}

/** Reads what precedes the parts of the value. */
function* openValue(input: RdbInput, { version }: Payload, level: number): Job<ValueReader | null> {
  const encoding = yield* input.byte();
  if (encoding !== ENCODING.MODULE) return readerOf(encoding, version);
  return level >= SINCE.json ? payloadReaderOf(yield* input.u64()) : null;
}

function* documentOf(json: Uint8Array, keys: KeySpace): Job<Collection | string> {
  const text = yield* compactText(spanOf(json), meterOf(keys));
  if (typeof text === 'string') return `${BAD_FORMAT}: ${text.slice('ERR '.length)}`;
  const document = keys.fresh(JSON_DOCUMENT);
  storeText(document, text, keys);
  return document;
}

function* read(payload: Payload, meter: Meter, sink: Sink, level: number): Job {
  const input = inputOf(payload, meter, CONTAINER_BYTES_MAX);
  input.isBeforeRedis8 = level < SINCE.redis8;
  const reader = (yield* openValue(input, payload, level))!;
  if (reader.type === 'string') input.stringBytesMax = VALUE_BYTES_MAX;
  yield* reader.read(input, sink);
  expect(yield* input.isAtEnd(), 'bytes follow the value');
}

class Size {
  /** Null: the value is empty, which only a stream may be. A stream has its counters. */
  last: Part | null = null;
  #parts = 0;
  #bytes = 0;
  /** The name of a stream's latest group. */
  #groupBytes = 0;

  readonly add: Sink = (part) => {
    this.last = part;
    this.#bytes += byteLengthOf(part);
    if (part.kind === 'group') this.#groupBytes = part.name.length;
    const fits = fitsCommand(part, this.#groupBytes);
    expect(++this.#parts <= PARTS_MAX && this.#bytes <= BYTES_MAX && fits, TOO_LARGE);
    expect(!('id' in part) || part.id > 0n, 'an entry has the id 0-0');
  };
}

const fitsWord = ({ length }: Uint8Array): boolean => length <= VALUE_BYTES_MAX;

function fitsCommand(part: Part, groupBytes: number): boolean {
  if (part.kind === 'entry') {
    const { words } = part;
    const hasRoom = XADD_WORDS + words.length <= COMMAND_WORDS_MAX;
    return hasRoom && entryBytesOf(words) <= CELL_PART_BYTES_MAX && words.every(fitsWord);
  }
  const bytes = byteLengthOf(part);
  if (part.kind === 'field') {
    return fitsWord(part.name) && fitsWord(part.value) && bytes <= PAIR_BYTES_MAX;
  }
  if (part.kind === 'consumer' && groupBytes + bytes > PAIR_BYTES_MAX) return false;
  return part.kind !== 'gap' && bytes <= VALUE_BYTES_MAX;
}
