import { expect, test } from 'vitest';
import { floats, shop, type Value } from '../../../apply/testing/fixture-queries.ts';
import { SINCE } from '../../../capabilities.ts';

const session = shop({}, SINCE.fullerSearch);

/** Returns the result, and the profile as a line without its steps. */
function profile(kind: string, ...words: string[]): [Value, string] {
  const [result, [, shards]] = session.run([
    'FT.PROFILE',
    'i',
    ...kind.split(' '),
    'QUERY',
    ...words,
  ]) as [Value, Value[]];
  const text = JSON.stringify(shards).replace(/"(Total s|S)teps",[1-9]\d*,?/g, '');
  return [result, text.replace(/[",]+/g, ' ').replace(/(?<=\[) | (?=\])/g, '')];
}

test('a profile shows the order in which the parts ran, and what each was given and has left', () => {
  const words = ['red @tags:{sport}', 'NOCONTENT'];
  expect(profile('SEARCH', ...words)).toEqual([
    session.run(['FT.SEARCH', 'i', ...words]),
    '[[Iterators profile [Type INTERSECT Counter 1 Child iterators [' +
      '[Type TAG Field tags Term sport Lists 1 Estimated number of matches 2 Counter 2] ' +
      '[Type TEXT Term red Lists 1 Estimated number of matches 3 Candidates 2 Counter 1]]] ' +
      'Result processors profile [[Type Index Counter 1] [Type Sorter Counter 1] [Type Loader Counter 0]]]]',
  ]);
});

test('a profile counts the rows after each step of an aggregation', () => {
  const words = 'red|hat FILTER @price>50 GROUPBY 0 REDUCE COUNT 0 AS n'.split(' ');
  const [result, text] = profile('AGGREGATE LIMITED', ...words);
  expect(result).toEqual([1, ['n', '2']]);
  expect(text).toContain('The number of iterators in the union is 2');
  expect(text).toContain('[Type Index Counter 4] [Type Filter Counter 2] [Type Grouper Counter 1]');
});

test('a hybrid search has a part for each of its searches', () => {
  const [, text] = profile('HYBRID', 'SEARCH', 'hat', 'VSIM', '@look', floats(1, 0));
  expect(text).toMatch(/\[\[Type VECTOR Counter 4 .*\[Type TEXT Term hat .* Counter 2\]\]/);
});

test('RESP3 names the two parts, and an error replaces both', () => {
  expect(session.raw(3, 'FT.PROFILE i SEARCH QUERY hat')).toMatch(
    /^%2\r\n\+Results\r\n%5.*\+Profile\r\n%2\r\n\+Shards.*\+Coordinator\r\n%0\r\n$/s,
  );
  expect(session.raw(2, 'FT.PROFILE i SEARCH QUERY (')).toMatch(/^-Syntax error/);
  expect(session.run('FT.PROFILE i SEARCH LIMITED QUERY')).toMatch(/^-ERR FT.PROFILE takes/);
});
