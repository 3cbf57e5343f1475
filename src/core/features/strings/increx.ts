/** INCREX: adds to a number within bounds, and sets its expiry, in one command. */
import {
  addLongDoubles,
  type Finite,
  formatLongDouble,
  parseLongDouble,
  TEXT_BYTES_MAX,
} from '../../../base/long-double.ts';
import { asciiBytes, I64_MAX, I64_MIN, parseI64 } from '../../../base/text.ts';
import { WORK } from '../../budget/budget.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { keyEvent, NO_EVENTS } from '../../commands/events.ts';
import type { KeySpace, StringKey } from '../../commands/key-space.ts';
import { NOT_AN_INTEGER_TEXT, SYNTAX_ERROR_TEXT, WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import { commands, GROWS, ONE_KEY, type Run } from '../../commands/row.ts';
import { invalidTimeText, readTime, UNITS } from '../../commands/times.ts';
import { EXPIRY } from '../../transaction.ts';

/** Integers or floats. A result may lie outside [lowest, highest], and then cannot be stored. */
interface Arithmetic<Value> {
  readonly event: string;
  /** How the error texts about an invalid number and about an overflow end. */
  readonly invalid: string;
  readonly overflow: string;
  readonly lowest: Value;
  readonly highest: Value;
  parse(bytes: Uint8Array): Value | null;
  add(left: Value, right: Value): Value;
  negate(value: Value): Value;
  isLess(left: Value, right: Value): boolean;
  isStorable(value: Value): boolean;
  format(value: Value): string;
}

const INTEGERS: Arithmetic<bigint> = {
  event: 'incrby',
  invalid: 'is not an integer or out of range',
  overflow: 'would overflow',
  lowest: I64_MIN,
  highest: I64_MAX,
  parse: (bytes) => parseI64(bytes, 0, bytes.length),
  add: (left, right) => left + right,
  negate: (value) => -value,
  isLess: (left, right) => left < right,
  isStorable: (value) => value >= I64_MIN && value <= I64_MAX,
  format: (value) => `${value}`,
};

/** Bounds need infinities with a sign. A number far beyond the floats stands for each. */
const INFINITE_EXPONENT = 16_400;
const infinity = (isNegative: boolean): Finite => ({
  mantissa: isNegative ? -1n : 1n,
  exponent: INFINITE_EXPONENT,
});

const FLOATS: Arithmetic<Finite> = {
  event: 'incrbyfloat',
  invalid: 'is not a valid float',
  overflow: 'would be Infinity',
  lowest: { mantissa: 1n - (1n << 64n), exponent: 16_320 },
  highest: { mantissa: (1n << 64n) - 1n, exponent: 16_320 },
  parse(bytes) {
    const value = parseLongDouble(bytes, 0, bytes.length);
    return value === 'infinite' ? infinity(bytes[0] === 0x2d) : value;
  },
  add(left, right) {
    const sum = addLongDoubles(left, right);
    return sum === 'infinite' ? infinity(left.mantissa < 0n) : sum;
  },
  negate: ({ mantissa, exponent }) => ({ mantissa: -mantissa, exponent }),
  isLess(left, right) {
    const shift = BigInt(left.exponent - right.exponent);
    return shift > 0n
      ? left.mantissa << shift < right.mantissa
      : left.mantissa < right.mantissa << -shift;
  },
  isStorable: ({ exponent }) => exponent !== INFINITE_EXPONENT,
  format: formatLongDouble,
};

const [ZERO, ONE] = [asciiBytes('0'), asciiBytes('1')];
/** A float may have thousands of digits, and each goes through big integers. */
const DIGIT_WORK = 8 * WORK.STEP;
const TIMES = ['EX', 'PX', 'EXAT', 'PXAT'] as const;

/** Each kind of option may come once. */
const KINDS = {
  BYINT: 'step',
  BYFLOAT: 'step',
  LBOUND: 'low',
  UBOUND: 'high',
  EX: 'time',
  PX: 'time',
  EXAT: 'time',
  PXAT: 'time',
  PERSIST: 'persist',
  SATURATE: 'saturate',
  ENX: 'enx',
} as const;
const OPTIONS = Object.keys(KINDS) as (keyof typeof KINDS)[];

/** The last word of each option, or 0. */
type Options = Record<(typeof KINDS)[keyof typeof KINDS], number>;

function readOptions(args: Arguments): Options | string {
  const options = { step: 0, low: 0, high: 0, time: 0, persist: 0, saturate: 0, enx: 0 };
  for (let word = 2; word < args.count; word++) {
    const option = args.oneOf(word, OPTIONS);
    if (option === null || options[KINDS[option]] > 0) return SYNTAX_ERROR_TEXT;
    const isFlag = option === 'PERSIST' || option === 'SATURATE' || option === 'ENX';
    if (!isFlag && ++word === args.count) return SYNTAX_ERROR_TEXT;
    options[KINDS[option]] = word;
    if (options.persist > 0 && options.time + options.enx > 0) return SYNTAX_ERROR_TEXT;
    if (option === 'BYINT' && args.bigint(word) === null)
      return `ERR Increment ${INTEGERS.invalid}`;
    if (option !== 'BYFLOAT') continue;
    const step = FLOATS.parse(args.view(word));
    if (step === null) return `ERR Increment ${FLOATS.invalid}`;
    if (!FLOATS.isStorable(step)) return 'ERR BYFLOAT increment cannot be Infinity';
  }
  return options;
}

/** The time to live that the options ask for. It is not positive for a time in the past. */
function readLife(args: Arguments, { time, enx }: Options, nowMs: number): number | string | null {
  if (time === 0) return enx > 0 ? 'ERR ENX flag requires an expiration' : null;
  if (args.integer(time) === null) return NOT_AN_INTEGER_TEXT;
  const unit = UNITS[args.oneOf(time - 1, TIMES)!];
  const ms = readTime(args, time, unit);
  if (typeof ms !== 'number' || ms <= 0) return invalidTimeText(args);
  return unit.expiry === EXPIRY.AT ? ms - nowMs : ms;
}

interface Change {
  readonly text: string;
  readonly event: string;
  readonly lifeMs: number | null;
}

function store(
  keys: KeySpace,
  key: StringKey,
  { text, event, lifeMs }: Change,
  options: Options,
): void {
  const expires = key.exists && keys.timeToLive(key) >= 0;
  const isTimed = lifeMs !== null && !(options.enx > 0 && expires);
  if (isTimed && lifeMs <= 0 && !keys.isFollowing) {
    keys.remove(key);
    return;
  }
  const persists = options.persist > 0 && expires;
  if (persists) keys.replace(key, asciiBytes(text));
  else keys.update(key, asciiBytes(text));
  if (isTimed) keys.expireIn(key, lifeMs);
  const later = isTimed || persists ? [keyEvent('g', isTimed ? 'expire' : 'persist')] : [];
  keys.nameEvents([keyEvent('$', event), ...later]);
}

/** Returns the new value and what was added, or the text of an error. */
function increment<Value>(
  math: Arithmetic<Value>,
  args: Arguments,
  options: Options,
  keys: KeySpace,
) {
  const low = options.low > 0 ? math.parse(args.view(options.low)) : math.lowest;
  if (low === null) return `ERR LBOUND ${math.invalid}`;
  const high = options.high > 0 ? math.parse(args.view(options.high)) : math.highest;
  if (high === null) return `ERR UBOUND ${math.invalid}`;
  if (math.isLess(high, low)) return "ERR LBOUND can't be greater than UBOUND";
  const lifeMs = readLife(args, options, keys.clockMs);
  if (typeof lifeMs === 'string') return lifeMs;
  const key = keys.string(args, 1);
  if (key === null) return WRONG_TYPE_TEXT;
  const stored = key.exists ? keys.range(key, 0, TEXT_BYTES_MAX + 1) : ZERO;
  keys.spend(DIGIT_WORK * stored.length);
  const old = math.parse(stored);
  if (old === null) return `ERR value ${math.invalid}`;
  if (!math.isStorable(old)) return 'ERR value cannot be Infinity';
  const sum = math.add(old, math.parse(options.step > 0 ? args.view(options.step) : ONE)!);
  const value = math.isLess(sum, low) ? low : math.isLess(high, sum) ? high : sum;
  if (value !== sum && options.saturate === 0) return [math.format(old), '0'];
  const added = math.add(value, math.negate(old));
  if (!math.isStorable(added)) return `ERR applied increment ${math.overflow}`;
  const text = math.format(value);
  store(keys, key, { text, event: math.event, lifeMs }, options);
  return [text, math.format(added)];
}

const increx: Run = (args, keys, out) => {
  const options = readOptions(args);
  if (typeof options === 'string') return out.error(options);
  const isFloat = options.step > 0 && args.is(options.step - 1, 'BYFLOAT');
  for (const word of isFloat ? [options.step, options.low, options.high] : []) {
    keys.spend(8 * WORK.KEY + DIGIT_WORK * Math.min(args.bytes[word]!, TEXT_BYTES_MAX));
  }
  const texts = isFloat
    ? increment(FLOATS, args, options, keys)
    : increment(INTEGERS, args, options, keys);
  if (typeof texts === 'string') return out.error(texts);
  out.array(2);
  for (const text of texts) {
    keys.spend(DIGIT_WORK * text.length);
    if (isFloat) out.double(text);
    else out.raw(`:${text}\r\n`);
  }
};

// biome-ignore format: a table
export const INCREX_COMMANDS = commands('string', SINCE.redis8, [
  ['INCREX key [BYINT increment | BYFLOAT increment] [LBOUND lowerbound] [UBOUND upperbound] [SATURATE] ' +
    '[EX seconds | PX milliseconds | EXAT unix-seconds | PXAT unix-milliseconds | PERSIST] [ENX]', -2, GROWS, ONE_KEY, increx,
    'Adds to a number within bounds, and sets its expiry', { events: NO_EVENTS }],
]);
