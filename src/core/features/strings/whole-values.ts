/** The commands that write whole values, and their options. */

import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import {
  COUNT,
  either,
  error,
  NULL,
  OK,
  type Reply,
  SYNTAX_ERROR,
  VALUE,
  WRONG_TYPE,
  wrongArity,
} from '../../commands/replies.ts';
import {
  BLIND,
  FREES,
  GROWS,
  holdsCollection,
  type Native,
  ONE_KEY,
  PAIRS,
  type Translate,
  translated,
} from '../../commands/row.ts';
import { invalidTime, readTime, type TimeUnit, UNITS } from '../../commands/times.ts';
import { CONDITION, EXPIRY, TX } from '../../transaction.ts';
import { STATUS } from '../../types.ts';
import { DIGEST_OPTIONS, digestCondition } from './digests.ts';

const TIMES = ['EX', 'PX', 'EXAT', 'PXAT'] as const;
const SET_OPTIONS = [...TIMES, 'KEEPTTL', 'NX', 'XX', 'IFEQ', 'IFNE', 'GET'] as const;
const REDIS_8_SET_OPTIONS = [...SET_OPTIONS, ...DIGEST_OPTIONS] as const;
const READING_OPTIONS = ['GET', 'IFEQ', 'IFNE'];
const GETEX_OPTIONS = [...TIMES, 'PERSIST'] as const;
const MSETEX_OPTIONS = [...TIMES, 'KEEPTTL', 'NX', 'XX'] as const;
type Option = (typeof REDIS_8_SET_OPTIONS | typeof GETEX_OPTIONS)[number];

export const CONDITIONS = {
  NX: CONDITION.ABSENT,
  XX: CONDITION.PRESENT,
  IFEQ: CONDITION.EQUALS,
  IFNE: CONDITION.DIFFERS,
} as const;

interface Options {
  condition: keyof typeof CONDITIONS | null;
  digest: (typeof DIGEST_OPTIONS)[number] | null;
  expiry: keyof typeof UNITS | 'KEEPTTL' | 'PERSIST' | null;
  /** The words with the expected value and with the time. 0: none. */
  expectedWord: number;
  timeWord: number;
  returnsOld: boolean;
}

/** Null: a syntax error. An option may be repeated, but not mixed with another of its kind. */
function readOptions(args: Arguments, from: number, known: readonly Option[]): Options | null {
  const options: Options = {
    condition: null,
    digest: null,
    expiry: null,
    expectedWord: 0,
    timeWord: 0,
    returnsOld: false,
  };
  for (let word = from; word < args.count; word++) {
    const option = args.oneOf(word, known);
    if (option === null) return null;
    if (option === 'GET') options.returnsOld = true;
    else if (option === 'NX' || option === 'XX' || option === 'IFEQ' || option === 'IFNE') {
      if ((options.digest ?? options.condition ?? option) !== option) return null;
      options.condition = option;
      if (option === 'IFEQ' || option === 'IFNE') options.expectedWord = ++word;
    } else if (option === 'IFDEQ' || option === 'IFDNE') {
      if ((options.digest ?? options.condition ?? option) !== option) return null;
      options.digest = option;
      options.expectedWord = ++word;
    } else {
      if ((options.expiry ?? option) !== option) return null;
      options.expiry = option;
      if (option !== 'KEEPTTL' && option !== 'PERSIST') options.timeWord = ++word;
    }
    if (word === args.count) return null;
  }
  return options;
}

const unitOf = ({ expiry }: Options): TimeUnit | null =>
  expiry === null || expiry === 'KEEPTTL' || expiry === 'PERSIST' ? null : UNITS[expiry];

/** Unlike EXPIRE, these commands refuse zero and negative times. */
function readPositiveTime(args: Arguments, word: number, unit: TimeUnit): number | Reply {
  const ms = readTime(args, word, unit);
  return typeof ms === 'number' && ms <= 0 ? invalidTime(args) : ms;
}

const PLAIN_SET: Native = { operation: TX.SET, operandOf: (args) => args.span(2), reply: OK };
const OK_IF_SET = either(OK, NULL);

const set: Translate = (call) => {
  const { args, payload } = call;
  const options = readOptions(
    args,
    3,
    (call.level ?? 0) < SINCE.redis8 ? SET_OPTIONS : REDIS_8_SET_OPTIONS,
  );
  if (options === null) return SYNTAX_ERROR;
  const unit = unitOf(options);
  const ms = unit === null ? 0 : readPositiveTime(args, options.timeWord, unit);
  if (typeof ms !== 'number') return ms;
  const readsValue = options.returnsOld || options.expectedWord > 0;
  if (readsValue && holdsCollection(call)) return WRONG_TYPE;
  const decided = options.digest === null ? null : digestCondition(call, options.expectedWord);
  if (typeof decided === 'function') return decided;
  if (options.returnsOld) payload.add(TX.GET, args, 1);
  payload.add(TX.SET, args, 1).value(args, 2);
  if (options.expiry !== null) payload.expiry(unit?.expiry ?? EXPIRY.KEEP, ms);
  if (options.condition !== null) payload.condition(CONDITIONS[options.condition]);
  if (decided !== null) payload.condition(decided);
  else if (options.expectedWord > 0) payload.expected(args, options.expectedWord);
  return options.returnsOld ? VALUE : OK_IF_SET;
};

const setnx: Translate = ({ args, payload }) => {
  payload.add(TX.SET, args, 1).value(args, 2).condition(CONDITION.ABSENT);
  return COUNT;
};

const setex =
  (unit: TimeUnit): Translate =>
  ({ args, payload }) => {
    const ms = readPositiveTime(args, 2, unit);
    if (typeof ms !== 'number') return ms;
    payload.add(TX.SET, args, 1).value(args, 3).expiry(unit.expiry, ms);
    return OK;
  };

const getset: Translate = (call) => {
  const { args, payload } = call;
  if (holdsCollection(call)) return WRONG_TYPE;
  payload.add(TX.GET, args, 1).add(TX.SET, args, 1).value(args, 2);
  return VALUE;
};

const getex: Translate = (call) => {
  const { args, payload } = call;
  const options = readOptions(args, 2, GETEX_OPTIONS);
  if (options === null) return SYNTAX_ERROR;
  if (holdsCollection(call)) return WRONG_TYPE;
  payload.add(TX.GET, args, 1);
  if (options.expiry === 'PERSIST') payload.add(TX.PERSIST, args, 1);
  const unit = unitOf(options);
  if (unit === null) return VALUE;
  const ms = readPositiveTime(args, options.timeWord, unit);
  // Redis looks at the time only if the key exists.
  if (typeof ms !== 'number') return either(ms, NULL);
  payload.add(TX.EXPIRE, args, 1).expiry(unit.expiry, ms);
  return VALUE;
};

const mset: Translate = ({ args, payload }) => {
  if (args.count % 2 === 0) return wrongArity('mset');
  for (let word = 1; word < args.count; word += 2) {
    payload.add(TX.SET, args, word).value(args, word + 1);
  }
  return OK;
};

const WAS_LAST_SET: Reply = (out, rows) => {
  while (rows.hasMore) rows.next();
  out.integer(rows.status === STATUS.OK ? 1 : 0);
};

const msetnx: Translate = (call) => {
  const { args, payload } = call;
  if (args.count % 2 === 0) return wrongArity('msetnx');
  // A failed check skips the later checks and all writes.
  for (let word = 1, later = args.count - 2; word < args.count; word += 2, later--) {
    payload.add(TX.CHECK, args, word).condition(CONDITION.ABSENT).number(later);
  }
  mset(call);
  return WAS_LAST_SET;
};

const msetex: Translate = ({ args, payload }) => {
  const count = args.integer(1) ?? 0;
  if (count < 1 || count !== (count | 0)) return error('ERR invalid numkeys value or out of range');
  const end = 2 + 2 * count;
  const options = end > args.count ? null : readOptions(args, end, MSETEX_OPTIONS);
  if (options === null) return SYNTAX_ERROR;
  const { condition, expiry } = options;
  const unit = unitOf(options);
  const ms = unit === null ? 0 : readPositiveTime(args, options.timeWord, unit);
  if (typeof ms !== 'number') return ms;
  for (let word = 2, later = 2 * count - 1; condition !== null && word < end; word += 2, later--) {
    payload.add(TX.CHECK, args, word).condition(CONDITIONS[condition]).number(later);
  }
  for (let word = 2; word < end; word += 2) {
    payload.add(TX.SET, args, word).value(args, word + 1);
    if (expiry !== null) payload.expiry(unit?.expiry ?? EXPIRY.KEEP, ms);
  }
  return WAS_LAST_SET;
};

// biome-ignore format: a table
export const SET_COMMANDS = translated('string', SINCE.transactions, [
  ['SET key value [NX | XX | IFEQ expected | IFNE expected | IFDEQ digest | IFDNE digest] [GET] [EX seconds | PX milliseconds | EXAT unix-seconds | PXAT unix-milliseconds | KEEPTTL]', -3, GROWS | BLIND, ONE_KEY, set,
    'Sets a value, with an optional condition and expiry',
    { readingOptions: [...READING_OPTIONS, ...DIGEST_OPTIONS], beforeRedis8: { readingOptions: READING_OPTIONS }, replaces: 'values', native: PLAIN_SET }],
  ['SETNX key value', 3, GROWS, ONE_KEY, setnx, 'Sets a value if the key is missing', { replaces: 'values' }],
  ['SETEX key seconds value', 4, GROWS | BLIND, ONE_KEY, setex(UNITS.EX),
    'Sets a value with a time to live in seconds', { replaces: 'timed-value' }],
  ['PSETEX key milliseconds value', 4, GROWS | BLIND, ONE_KEY, setex(UNITS.PX),
    'Sets a value with a time to live in milliseconds', { replaces: 'timed-value' }],
  ['GETSET key value', 3, GROWS, ONE_KEY, getset, 'Sets a value and returns the previous one', { replaces: 'values' }],
  ['GETEX key [EX seconds | PX milliseconds | EXAT unix-seconds | PXAT unix-milliseconds | PERSIST]', -2, FREES, ONE_KEY, getex,
    'Returns a value and changes its expiry'],
  ['MSET key value [key value ...]', -3, GROWS | BLIND, PAIRS, mset, 'Sets several values at once', { replaces: 'values', effect: 'sets' }],
  ['MSETNX key value [key value ...]', -3, GROWS, PAIRS, msetnx,
    'Sets several values if all keys are missing', { replaces: 'values', effect: 'sets' }],
]);

// biome-ignore format: a table
export const MSETEX_COMMANDS = translated('string', SINCE.moreKeyCommands, [
  ['MSETEX numkeys key value [key value ...] [NX | XX] [EX seconds | PX milliseconds | EXAT unix-seconds | PXAT unix-milliseconds | KEEPTTL]', -4, GROWS | BLIND, [0, 0, 2, 1], msetex,
    'Sets several values, with an optional condition and expiry', { replaces: 'values', effect: 'sets' }],
]);
