import { expect, test } from 'vitest';
import { newPrng, nextBelow } from '../../../../base/prng.ts';
import { refusalOf } from '../../../budget/refusal.ts';
import { latin1Bytes } from '../../../commands/arguments.ts';
import { compileExpression } from './expressions.ts';
import { FUNCTIONS } from './functions.ts';
import { AggregateMeter } from './limits.ts';
import { Columns } from './rows.ts';
import { dateOf, daysBefore } from './times.ts';
import { formatNumber, type Value } from './values.ts';

const KEYS = { spend() {}, charge: () => true, isDue: false, sample: () => 0 };
const PROPERTIES = { n: 7, digits: '12', s: 'Hello', none: null, 'a-b': 1, big: 'x'.repeat(4e6) };

/** The value, or the text of the error. */
function evaluate(text: string): Value {
  const columns = new Columns();
  for (const name of Object.keys(PROPERTIES)) columns.add(name, null);
  const parameters = new Map([['p', latin1Bytes('5')]]);
  try {
    const expression = compileExpression(text, {
      columns,
      parameters,
      meter: new AggregateMeter(KEYS),
    });
    return expression({ match: 0, values: Object.values(PROPERTIES) });
  } catch (error) {
    return refusalOf(error);
  }
}

// biome-ignore format: a table
test.each<[string, Value]>([
  ['1 + 2 * 3 - 8 / 4 / 2', 6], ['2 ^ 3 ^ 2', 512], ['-2 ^ 2', -4], ['2 ^ -1', 0.5], ['@n % 4 -1', 2],
  ['@digits * 2 + $p', 29], ['@s * 2', null], ['@none + 1', null], ['1 / 0', Infinity], ['-INF < 1e-5', 1],
  ['@a\\-b + .5', 1.5], ["'it\\'s' == \"it's\"", 1], ["'a\\b'", 'a\\b'],
  ['@digits > 9', 1], ["@digits > '9'", 0], ['@s != 1', 1], ['@none < 1 || @none >= 1', 0], ['@none == NULL', 1],
  ['1 || 0 && 0', 1], ["!(@n > 7) && !''", 1], ['0 / 0 == 0 / 0', 0],
  ['exists(@none) + 2 * exists(@s)', 2], ["case(exists(@none), 1, 'no')", 'no'],
  ['floor(-1.5) + ceil(0.1) + abs(-3)', 2], ['log2(8) + sqrt(16) + log(exp(0))', 7], ['sqrt(-1)', NaN],
  ["UPPER(@s)", 'HELLO'], ['lower(@s)', 'hello'], ['strlen(@n / 2)', 3], ["startswith(@s, 'He')", 1],
  ["contains('aaa', 'aa')", 2], ["contains('abc', '')", 4], ['lower(@none)', null],
  ['substr(@s, 1, 3)', 'ell'], ['substr(@s, -2, -1)', 'lo'], ['substr(@s, 0, -2)', 'Hell'], ['substr(@s, 9, 1)', ''],
  ["format('%s: %s%%, %s', @s, @n / 3, @none)", 'Hello: 2.33333333333%, (null)'],
  ["split(' a, b,,c ')", ['a', 'b', 'c']], ["split('[a];b', ';', '[]')", ['a', 'b']],
  ["to_number('1e3')", 1000], ['to_str(1.50)', '1.5'],
  ['timefmt(951827696)', '2000-02-29T12:34:56Z'], ["timefmt(951827696, '%a %e %B %j %I%p %%F')", 'Tue 29 February 060 12PM %F'],
  ["parsetime('29 Feb 2000 12:34', '%d %b %Y %R')", 951827640], ["parsetime('2000-13-01', '%F')", null], ['timefmt(inf)', null],
  ['month(951827696)', 949363200], ['day(951827696) + 12 * 3600 == hour(951827696)', 1], ['minute(61)', 60],
  ["format('%s %s %s', year(-1), monthofyear(-1), dayofyear(-1))", '1969 11 364'],
  // The distance that GEODIST's manual gives for Palermo and Catania, from unrounded places.
  ["floor(geodistance('13.361389,38.115556', 15.087269, 37.502669))", 166274], ["geodistance('1,2', '200,0')", null],
])('%s gives %j', (text, value) => {
  expect(evaluate(text)).toEqual(value);
});

test.each([
  ['1 +', 'Syntax error at offset 3'],
  ["'open", 'Syntax error at offset 5'],
  ['(1 2)', 'Syntax error at offset 3'],
  ['n + 1', 'Unknown symbol `n`'],
  ['@other', 'Property `other` not loaded nor in pipeline'],
  ['$q', 'No such parameter `q`'],
  ['matched_terms()', 'unsupported function name `matched_terms`'],
  ['abs(1, 2)', 'expects 1 arguments, but got 2'],
  ["timefmt(0, '%c')", 'does not support the format `%c`'],
  ["format('%s')", 'Not enough arguments'],
  [`${'('.repeat(64)}1${')'.repeat(64)}`, 'nested more than 64 deep'],
  ['-'.repeat(100_000), 'nested more than 64 deep'],
  ["format('%s%s%s', @big, @big, @big)", 'too much work on the texts of one row'],
])('the expression with the number %# is refused', (text, error) => {
  expect(evaluate(text)).toContain(error);
});

test('a chain of operators has no depth', () => {
  expect(evaluate(`${"(@s == 'x' && @n < 1) || ".repeat(5000)}@n == 7`)).toBe(1);
});

test('a whole number keeps its digits, and any other has twelve', () => {
  const numbers = [Number('6373878785249699840'), 1 / 3, -0, 1e19, 1e-7, -Infinity];
  expect(numbers.map(formatNumber).join(' ')).toBe(
    '6373878785249699840 0.333333333333 0 1e+19 1e-07 -inf',
  );
});

test("dates are the engine's, from the year 0 to the year 9999", () => {
  for (let seconds = 86_400 * daysBefore(0, 0); seconds < 253e9; seconds += 86_399 * 1_009) {
    const { year, month, day, dayOfWeek, hour } = dateOf(seconds);
    const date = new Date(1000 * seconds);
    const parts = [date.getUTCFullYear(), date.getUTCMonth(), date.getUTCDate()];
    expect([year, month, day, dayOfWeek, hour]).toEqual([
      ...parts,
      date.getUTCDay(),
      date.getUTCHours(),
    ]);
  }
});

test('any text gives a value or an error reply, and no other exception', () => {
  const prng = newPrng([1]);
  const pick = (texts: readonly string[]): string => texts[nextBelow(prng, texts.length)]!;
  const operands = "@n @s @none $p 0 -1 1e400 inf 0/0 '' '%s%' '%F%' '1,2' split('a,b')".split(' ');
  const draw = (depth: number): string => {
    const kind = depth === 0 ? 0 : nextBelow(prng, 3);
    if (kind === 0) return pick(operands);
    if (kind === 1)
      return draw(depth - 1) + pick('+ - * / % ^ < == && ||!'.split(' ')) + draw(depth - 1);
    const name = pick([...FUNCTIONS.keys()]);
    const length = FUNCTIONS.get(name)![0] + (nextBelow(prng, 4) >> 1);
    return `${name}(${Array.from({ length }, () => draw(depth - 1))})`;
  };
  let errors = 0;
  for (let round = 0; round < 5000; round++) {
    const letters = [...draw(3)];
    if (round % 4 === 0)
      letters[nextBelow(prng, letters.length)] = pick([...'()\\\'"@$,.\xff', '']);
    const value = evaluate(letters.join(''));
    expect(value).not.toBeUndefined();
    if (`${value}`.startsWith('ERR')) errors++;
  }
  expect(errors).toBeGreaterThan(500);
  expect(errors).toBeLessThan(3500);
});
