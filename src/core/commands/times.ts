/** The words of commands that give a time to live or an expiry. */
import { I64_MAX, I64_MIN } from '../../base/text.ts';
import { EXPIRY, TX_FLAG } from '../transaction.ts';
import { type Arguments, clampSafe } from './arguments.ts';
import { error, NOT_AN_INTEGER, type Reply } from './replies.ts';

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
