/** The commands that set or read a key's expiry, and the time arguments of all commands. */

import { I64_MAX, I64_MIN } from '../../base/text.ts';
import { SINCE } from '../capabilities.ts';
import { EXPIRY, TX, TX_FLAG } from '../transaction.ts';
import { STATUS } from '../types.ts';
import { type Arguments, clampSafe } from './arguments.ts';
import { COUNT, error, NOT_AN_INTEGER, type Reply } from './replies.ts';
import {
  CHANGES,
  FREES,
  NO_USE,
  ONE_KEY,
  READS,
  SHALLOW,
  type Translate,
  translated,
} from './row.ts';

export interface TimeUnit {
  readonly expiry: number;
  readonly ms: number;
}

export const UNITS = {
  EX: { expiry: EXPIRY.AFTER, ms: 1000 },
  PX: { expiry: EXPIRY.AFTER, ms: 1 },
  EXAT: { expiry: EXPIRY.AT, ms: 1000 },
  PXAT: { expiry: EXPIRY.AT, ms: 1 },
} as const;

/** Redis refuses a duration that overflows when added to its clock. This stands for the clock. */
const CLOCK_MS = 2n ** 41n;

export const invalidTimeText = (args: Arguments): string =>
  `ERR invalid expire time in '${args.text(0).toLowerCase()}' command`;

export const invalidTime = (args: Arguments): Reply => error(invalidTimeText(args));

/** The word in milliseconds, or the error to reply. */
export function readTime(args: Arguments, word: number, unit: TimeUnit): number | Reply {
  const time = args.integer(word);
  if (time === null) return NOT_AN_INTEGER;
  if (Math.abs(time) < Number.MAX_SAFE_INTEGER) return clampSafe(time * unit.ms);
  const ms = args.bigint(word)! * BigInt(unit.ms);
  const latest = unit.expiry === EXPIRY.AFTER ? I64_MAX - CLOCK_MS : I64_MAX;
  return ms < I64_MIN || ms > latest ? invalidTime(args) : time;
}

const OPTIONS = ['NX', 'XX', 'GT', 'LT'] as const;
const { IF_NO_EXPIRY: NX, IF_EXPIRY: XX, IF_LATER: GT, IF_EARLIER: LT } = TX_FLAG;
const OPTION_FLAGS = { NX, XX, GT, LT };

/** The TX_FLAG bits of the options from word 3 up to `end`, or the text of an error. */
export function readFlags(args: Arguments, end: number): number | string {
  let flags = 0;
  for (let word = 3; word < end; word++) {
    const option = args.oneOf(word, OPTIONS);
    if (option === null) return `ERR Unsupported option ${args.quoted(word)}`;
    flags |= OPTION_FLAGS[option];
  }
  if ((flags & NX) !== 0 && flags !== NX) {
    return 'ERR NX and XX, GT or LT options at the same time are not compatible';
  }
  const isContradiction = (flags & GT) !== 0 && (flags & LT) !== 0;
  if (!isContradiction) return flags;
  return 'ERR GT and LT options at the same time are not compatible';
}

const expire =
  (unit: TimeUnit): Translate =>
  ({ args, payload }) => {
    const flags = readFlags(args, args.count);
    if (typeof flags !== 'number') return error(flags);
    const ms = readTime(args, 2, unit);
    if (typeof ms !== 'number') return ms;
    // A write takes a few milliseconds here. They must not make the same number of seconds later.
    const rounding = unit === UNITS.EX && (flags & (GT | LT)) !== 0 ? TX_FLAG.IN_SECONDS : 0;
    payload
      .add(TX.EXPIRE, args, 1)
      .expiry(unit.expiry, ms)
      .flags(flags | rounding);
    return COUNT;
  };

function time({ expiry, ms: unitMs }: TimeUnit): Translate {
  const reply: Reply = (out, rows) => {
    const ms = rows.next() === STATUS.VALUE ? rows.number() : -2;
    out.integer(ms < 0 ? ms : Math.round(ms / unitMs));
  };
  return ({ args, payload }) => {
    payload.add(expiry === EXPIRY.AT ? TX.EXPIRE_TIME : TX.TTL, args, 1);
    return reply;
  };
}

const persist: Translate = ({ args, payload }) => {
  payload.add(TX.PERSIST, args, 1);
  return COUNT;
};

// biome-ignore format: a table
export const EXPIRY_COMMANDS = translated('generic', SINCE.transactions, [
  ['EXPIRE key seconds [NX | XX | GT | LT]', -3, FREES | SHALLOW, ONE_KEY, expire(UNITS.EX),
    "Sets a key's time to live in seconds"],
  ['PEXPIRE key milliseconds [NX | XX | GT | LT]', -3, FREES | SHALLOW, ONE_KEY, expire(UNITS.PX),
    "Sets a key's time to live in milliseconds"],
  ['EXPIREAT key unix-seconds [NX | XX | GT | LT]', -3, FREES | SHALLOW, ONE_KEY, expire(UNITS.EXAT),
    "Sets a key's expiry in Unix seconds"],
  ['PEXPIREAT key unix-milliseconds [NX | XX | GT | LT]', -3, FREES | SHALLOW, ONE_KEY, expire(UNITS.PXAT),
    "Sets a key's expiry in Unix milliseconds"],
  ['TTL key', 2, READS | SHALLOW, ONE_KEY, time(UNITS.EX), "Returns a key's time to live in seconds", NO_USE],
  ['PTTL key', 2, READS | SHALLOW, ONE_KEY, time(UNITS.PX), "Returns a key's time to live in milliseconds", NO_USE],
  ['EXPIRETIME key', 2, READS | SHALLOW, ONE_KEY, time(UNITS.EXAT), "Returns a key's expiry in Unix seconds", NO_USE],
  ['PEXPIRETIME key', 2, READS | SHALLOW, ONE_KEY, time(UNITS.PXAT),
    "Returns a key's expiry in Unix milliseconds", NO_USE],
  ['PERSIST key', 2, CHANGES | SHALLOW, ONE_KEY, persist, "Removes a key's expiry"],
]);
