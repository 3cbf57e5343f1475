/** The options IDMP and IDMPAUTO of XADD, and the commands about what they remember (producers.ts). */
import { concatBytes, putU32 } from '../../../base/bytes.ts';
import { rotated, xxh128 } from '../../../base/hashing/xxh3.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import type { Collection } from '../../commands/collection.ts';
import { HASH_WORK } from '../../commands/digest.ts';
import { NO_EVENTS } from '../../commands/events.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { NOT_AN_INTEGER_TEXT, SYNTAX_ERROR_TEXT, WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import { BLIND, commands, FREES, GROWS, ONE_KEY, type Run, SHALLOW } from '../../commands/row.ts';
import { STREAM } from '../../commands/value-types.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { isMessageName, WINDOW_MAX } from '../../rdb/parts.ts';
import { ID_WORK, INVALID_ID, readId } from './ids.ts';
import { type Message, Producers } from './producers.ts';
import { entryKey } from './stream.ts';

/** The work of building the keys of one message. */
export const MESSAGE_WORK = 16 * WORK.KEY;
export const LONG_NAME = 'ERR a producer ID or an idempotent ID cannot be longer than 4096 bytes';
const FIRST_RESTORED = 6;

/** Reads such an option in this word. Returns the next word, which is the same if it has none. */
export function skipIdempotence(args: Arguments, word: number, hasOne: boolean): number | string {
  const option = args.oneOf(word, ['IDMP', 'IDMPAUTO']);
  const next = word + (option === 'IDMP' ? 3 : 2);
  if (option === null || next > args.count) return word;
  if (hasOne) return `${SYNTAX_ERROR_TEXT}, IDMP/IDMPAUTO specified multiple times`;
  const empty =
    args.bytes[word + 1] === 0 ? 'producer' : args.bytes[next - 1] === 0 && 'idempotent';
  return empty ? `${SYNTAX_ERROR_TEXT}, ${option} requires a non-empty ${empty} ID` : next;
}

export const isStorable = ({ producer, message }: Message): boolean =>
  isMessageName(producer) && isMessageName(message);

const namedAt = (args: Arguments, word: number): Message => ({
  producer: args.view(word),
  message: args.view(word + 1),
});

/**
 * The message that the option in this word names. IDMPAUTO hashes the fields from `first` on, in any
 * order. The hash has Redis' bytes, so that a retry is also recognized after a move.
 */
export function* messageOf(args: Arguments, option: number, first: number, keys: KeySpace) {
  keys.spend(MESSAGE_WORK);
  if (args.is(option, 'IDMP')) return namedAt(args, option + 1);
  const length = new Uint8Array(8);
  let [lowSum, highSum, lowBits, highBits] = [0n, 0n, 0n, 0n];
  for (let word = first; word < args.count; word += 2) {
    putU32(length, 0, args.bytes[word]!);
    const pair = concatBytes([args.view(word), length, args.view(word + 1)]);
    const [low, high] = xxh128(pair);
    [lowSum, highSum] = [lowSum + low, highSum + high];
    [lowBits, highBits] = [lowBits ^ low, highBits ^ high];
    keys.spend(HASH_WORK + 2 * pair.length);
    if (keys.isDue) yield;
  }
  const hash = new DataView(new ArrayBuffer(16));
  hash.setBigUint64(0, lowSum ^ rotated(highBits, 1n), true);
  hash.setBigUint64(8, highSum ^ rotated(lowBits, 1n), true);
  return { producer: args.view(option + 1), message: new Uint8Array(hash.buffer) };
}

function existing(args: Arguments, keys: KeySpace): Collection | string {
  const stream = keys.collection(args, 1, STREAM);
  if (stream === null) return WRONG_TYPE_TEXT;
  return stream.exists ? stream : 'ERR no such key';
}

const SETTINGS = {
  'IDMP-DURATION': { field: 'seconds', unit: 'seconds' },
  'IDMP-MAXSIZE': { field: 'size', unit: 'entries' },
} as const;

function readSetting(args: Arguments, word: number, option: keyof typeof SETTINGS) {
  const { field, unit } = SETTINGS[option];
  const value = args.integer(word);
  if (value === null) return NOT_AN_INTEGER_TEXT;
  if (value >= 1 && value <= WINDOW_MAX[field]) return value;
  return `ERR ${option} must be between 1 and ${WINDOW_MAX[field]} ${unit}`;
}

const xcfgset: Run = (args, keys, out) => {
  const stream = existing(args, keys);
  if (typeof stream === 'string') return out.error(stream);
  if (args.count === 2) return out.error('ERR At least one parameter must be specified');
  const given = { seconds: 0, size: 0 };
  for (let word = 2; word < args.count; word += 2) {
    const option = args.oneOf(word, ['IDMP-DURATION', 'IDMP-MAXSIZE']);
    if (option === null || word + 1 === args.count) return out.error(SYNTAX_ERROR_TEXT);
    const { field } = SETTINGS[option];
    if (given[field] > 0) return out.error(`ERR ${option} specified multiple times`);
    const value = readSetting(args, word + 1, option);
    if (typeof value === 'string') return out.error(value);
    given[field] = value;
  }
  const producers = new Producers(stream);
  const old = producers.settings;
  const [seconds, size] = [given.seconds || old.seconds, given.size || old.size];
  if (seconds !== old.seconds || size !== old.size) {
    producers.clear();
    producers.save({ seconds, size });
  }
  out.raw('+OK\r\n');
};

const xidmprecord: Run = (args, keys, out) => {
  const id = readId(args, 4);
  if (id === null) return out.error(INVALID_ID);
  if (args.bytes[2] === 0) return out.error('ERR producer ID must be non-empty');
  if (args.bytes[3] === 0) return out.error('ERR idempotent ID must be non-empty');
  const message = namedAt(args, 2);
  if (!isStorable(message)) return keys.isFollowing ? out.raw('+OK\r\n') : out.error(LONG_NAME);
  const stream = existing(args, keys);
  if (typeof stream === 'string') return out.error(stream);
  if (!stream.cells.find(entryKey(id))) return out.error('ERR No such message in stream');
  keys.spend(MESSAGE_WORK);
  const producers = new Producers(stream);
  const known = producers.liveId(message, keys.clockMs);
  if (known !== 0n && known !== id && !keys.isFollowing) {
    return out.error('ERR IID already exists for this producer with a different stream ID');
  }
  if (known !== id) producers.add(message, id, keys.clockMs);
  out.raw('+OK\r\n');
};

/** XIDMPRECORD cannot set the counters, or name an entry that is deleted. A copy needs both. */
function* xidmprestore(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const stream = existing(args, keys);
  if (typeof stream === 'string') return out.error(stream);
  const seconds = readSetting(args, 2, 'IDMP-DURATION');
  if (typeof seconds === 'string') return out.error(seconds);
  const size = readSetting(args, 3, 'IDMP-MAXSIZE');
  if (typeof size === 'string') return out.error(size);
  const [added, duplicates] = [args.bigint(4), args.bigint(5)];
  if (added === null || duplicates === null) return out.error(NOT_AN_INTEGER_TEXT);
  for (let word = FIRST_RESTORED; word < args.count; word += 3) {
    if (word + 3 > args.count || !isStorable(namedAt(args, word)))
      return out.error(SYNTAX_ERROR_TEXT);
    if (readId(args, word + 2) === null) return out.error(INVALID_ID);
    keys.spend(ID_WORK);
    if (keys.isDue) yield;
  }
  const producers = new Producers(stream);
  producers.save({ seconds, size, added, duplicates });
  for (let word = FIRST_RESTORED; word < args.count; word += 3) {
    producers.set(namedAt(args, word), readId(args, word + 2)!);
    keys.spend(MESSAGE_WORK);
    if (keys.isDue) yield;
  }
  out.raw('+OK\r\n');
}

// biome-ignore format: a table
export const IDEMPOTENCE_COMMANDS = commands('stream', SINCE.redis8, [
  ['XCFGSET key [IDMP-DURATION duration] [IDMP-MAXSIZE maxsize]', -2, FREES | SHALLOW | BLIND, ONE_KEY, xcfgset,
    'Sets how long and how many messages idempotent XADD remembers', { events: NO_EVENTS }],
  ['XIDMPRECORD key pid iid id', 5, GROWS | SHALLOW | BLIND, ONE_KEY, xidmprecord,
    "Records a stream entry as a producer's message, so that idempotent XADD does not add it again", { events: NO_EVENTS }],
  ['XIDMPRESTORE key duration maxsize added duplicates [pid iid id ...]', -6, GROWS | SHALLOW | BLIND, ONE_KEY, xidmprestore,
    'Sets what idempotent XADD remembers, for imports and restores. The id 0 forgets a message', { events: NO_EVENTS }],
]);
