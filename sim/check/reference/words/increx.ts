/** INCREX. Its floats are whole multiples of 2^-SCALE. No workload's float comes near the largest. */
import {
  addLongDoubles,
  type Finite,
  formatLongDouble,
  parseLongDouble,
} from '../../../../src/base/long-double.ts';
import { bytesOf } from '../commands.ts';
import { NEVER } from '../key-space.ts';
import { integerOf } from '../values.ts';
import { deadlineIn, UNITS } from './expiry.ts';
import { fail, type Run, SYNTAX, upper, valueAt } from './row.ts';

const SCALE = 16_445;
const INFINITE = 1n << 40_000n;
const EXCLUSIVE = [
  ['BYINT', 'BYFLOAT'],
  [...UNITS, 'PERSIST'],
  ['PERSIST', 'ENX'],
  ['LBOUND'],
  ['UBOUND'],
  ['SATURATE'],
];

const scaled = ({ mantissa, exponent }: Finite): bigint => mantissa << BigInt(exponent + SCALE);
const unscaled = (mantissa: bigint): Finite => ({ mantissa, exponent: -SCALE });

function numberIn(word: string, what: string, isFloat: boolean): bigint {
  if (!isFloat) return integerOf(word) ?? fail(`${what} is not an integer or out of range`);
  const value =
    parseLongDouble(bytesOf(word), 0, word.length) ?? fail(`${what} is not a valid float`);
  return value !== 'infinite' ? scaled(value) : word[0] === '-' ? -INFINITE : INFINITE;
}

const isInfinite = (value: bigint): boolean => value === INFINITE || value === -INFINITE;

function optionsIn(words: string[]): Map<string, string> {
  const options = new Map<string, string>();
  while (words.length > 0) {
    const name = upper(words.shift());
    const rivals = EXCLUSIVE.filter((names) => names.includes(name)).flat();
    if (rivals.length === 0 || rivals.some((it) => options.has(it))) fail(SYNTAX);
    const word = /^(PERSIST|ENX|SATURATE)$/.test(name) ? '' : (words.shift() ?? fail(SYNTAX));
    if (name.startsWith('BY') && isInfinite(numberIn(word, 'Increment', name === 'BYFLOAT'))) {
      fail('BYFLOAT increment cannot be Infinity');
    }
    options.set(name, word);
  }
  return options;
}

export const increx: Run = (draft, key, ...words) => {
  const options = optionsIn(words);
  const isFloat = options.has('BYFLOAT');
  const given = (name: string) =>
    options.has(name) ? numberIn(options.get(name)!, name, isFloat) : null;
  const add = (left: bigint, right: bigint): bigint =>
    isFloat ? scaled(addLongDoubles(unscaled(left), unscaled(right)) as Finite) : left + right;
  const text = (value: bigint): string =>
    isFloat ? formatLongDouble(unscaled(value)) : `${value}`;
  const reply = (it: bigint) =>
    isFloat ? { resp2: text(it), resp3: { raw: `,${text(it)}\r\n` } } : it;
  const end = isFloat ? INFINITE / 2n : 2n ** 63n;
  const [low, high] = [given('LBOUND') ?? -end, given('UBOUND') ?? end - 1n];
  if (low > high) fail("LBOUND can't be greater than UBOUND");
  const unit = UNITS.find((it) => options.has(it));
  if (!unit && options.has('ENX')) fail('ENX flag requires an expiration');
  const deadline = unit
    ? deadlineIn(draft, { command: 'increx', unit, word: options.get(unit)! })
    : NEVER;
  const old = numberIn(valueAt(draft, key) ?? '0', 'value', isFloat);
  if (isInfinite(old)) fail('value cannot be Infinity');
  const sum = add(old, given('BYINT') ?? given('BYFLOAT') ?? 1n);
  const value = sum < low ? low : sum > high ? high : sum;
  if (value !== sum && !options.has('SATURATE')) return [old, 0n].map(reply);
  if (isInfinite(value)) fail('applied increment would be Infinity');
  const added = add(value, -old);
  if (added < -end || added >= end) fail('applied increment would overflow');
  const keeps = options.has('ENX')
    ? (draft.find(key)?.deadline ?? NEVER) !== NEVER
    : !unit && !options.has('PERSIST');
  if (keeps) draft.rewrite(key, text(value));
  // Unlike SET, it does not create a missing key whose time has passed, so no WATCH fails.
  else if (deadline <= draft.time) draft.remove(key);
  else draft.putUntil(key, text(value), deadline);
  return [value, added].map(reply);
};
