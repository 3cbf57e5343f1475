import { expect, test } from 'vitest';
import { Session, type Value } from '../../../apply/testing/fixture-queries.ts';
import { SINCE } from '../../../capabilities.ts';

/** In ascending order. Their keys are in the opposite order, so that a tie would show. */
// biome-ignore format: a list
const NUMBERS = [
  '-1e+30', '-9223372036854775808', '-9223372036854775807', '-9007199254740993', '-9007199254740992',
  '0.5', '9007199254740991', '9007199254740992', '9007199254740993', '1790000000000000001',
  '1790000000000000002', '9223372036854775807', '18446744073709551614', '18446744073709551615', '1e+30',
];
const KEYS = NUMBERS.map((_, n) => String.fromCharCode(0x7a - n));

function indexOf(type: string, flags = '', level = SINCE.packedIndexes): Session {
  const session = new Session({}, level);
  session.run(
    `FT.CREATE i ON ${type} SCHEMA ${type === 'JSON' ? '$.n' : 'n'} AS n NUMERIC${flags}`,
  );
  for (const [n, number] of NUMBERS.entries()) {
    session.run(
      type === 'JSON' ? `JSON.SET ${KEYS[n]} $ {"n":${number}}` : `HSET ${KEYS[n]} n ${number}`,
    );
  }
  return session;
}

function valuesOf(session: Session, query: string, steps: string): Value[] {
  const rows = session.run(['FT.AGGREGATE', 'i', query, ...steps.split(' '), 'DIALECT', '2']);
  return (rows as Value[][]).slice(1).map((row) => row.at(-1)!);
}

test.each(['HASH', 'JSON'])('ranges tell all integers of 64 bits apart in a %s', (type) => {
  const session = indexOf(type);
  const keys = (query: string, options = '') =>
    session.keys(query, `SORTBY n LIMIT 0 20 ${options}`.trim());
  for (const [n, number] of NUMBERS.entries()) {
    expect(keys(`@n:[${number} ${number}]`)).toBe(KEYS[n]);
    expect(keys(`@n:[(${number} inf]`)).toBe(KEYS.slice(n + 1).join(''));
    expect(keys('@n<$n', `PARAMS 2 n ${number}`)).toBe(KEYS.slice(0, n).join(''));
    expect(keys('*', `FILTER n -inf ${number}`)).toBe(KEYS.slice(0, n + 1).join(''));
    expect(keys(`@n!=${number}`, `INKEYS 1 ${KEYS[n]}`)).toBe('');
  }
});

test.each(['', ' NOINDEX SORTABLE'])('sorting and LOAD keep all digits of NUMERIC%s', (flags) => {
  const session = indexOf('HASH', flags);
  expect(session.keys('*', 'SORTBY n LIMIT 0 20')).toBe(KEYS.join(''));
  expect(session.keys('*', 'SORTBY n DESC LIMIT 0 2')).toBe('lm');
  expect(session.search('*', 'SORTBY n LIMIT 2 1 NOCONTENT WITHSORTKEYS')).toEqual([
    15,
    'x',
    `#${NUMBERS[2]}`,
  ]);
  expect(valuesOf(session, '*', 'LOAD 1 @n SORTBY 1 @n')).toEqual(NUMBERS);
  expect(valuesOf(session, '*', 'GROUPBY 1 @n SORTBY 1 @n')).toEqual(NUMBERS);
});

const IDS = '@n:[1790000000000000001 1790000000000000002]';

test.each([
  ['GROUPBY 0 REDUCE SUM 1 @n', '3580000000000000003'],
  ['GROUPBY 0 REDUCE MIN 1 @n', '1790000000000000001'],
  ['GROUPBY 0 REDUCE MAX 1 @n', '1790000000000000002'],
  ['GROUPBY 0 REDUCE QUANTILE 2 @n 1', '1790000000000000002'],
  ['GROUPBY 0 REDUCE COUNT_DISTINCT 1 @n', '2'],
  ['FILTER @n==1790000000000000002', '1790000000000000002'],
  ["FILTER @n<'1790000000000000002'", '1790000000000000001'],
  ['FILTER @n%2 APPLY abs(floor(-@n))+2 AS m', '1790000000000000003'],
  ['FILTER @n%2 APPLY @n-1790000000000000000 AS m', '1'],
  ['FILTER @n%2 APPLY (@n+1)/2*3 AS m', '2685000000000000003'],
  ['FILTER @n%2 APPLY 2^53+1 AS m', '9007199254740993'],
  ['FILTER @n%2 APPLY @n*@n AS m', '3.2041e+36'],
  ['FILTER @n%2 APPLY @n/0 AS m', 'inf'],
])('%s gives %s', (steps, value) => {
  expect(valuesOf(indexOf('HASH'), IDS, steps)).toEqual([value]);
});

test('an index of level 7 has doubles', () => {
  const session = indexOf('HASH', '', SINCE.search);
  expect(session.keys('@n==1790000000000000001')).toBe('pq');
  expect(valuesOf(session, IDS, 'GROUPBY 1 @n')).toEqual(['1790000000000000000']);
});
