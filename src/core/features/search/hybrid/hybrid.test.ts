import { expect, test } from 'vitest';
import { floats, shop, type Value } from '../../../apply/testing/fixture-queries.ts';
import { SINCE } from '../../../capabilities.ts';

const session = shop({}, SINCE.fullerSearch);
/** The text finds c, a and d in this order. The squared distances are 0 to a, 1 to b, 9 to d and 10 to c. */
const BASE = 'SEARCH warm|red VSIM @look $v';
const wordsOf = (words: string) => [...`FT.HYBRID i ${words} PARAMS 2 v`.split(' '), floats(1, 0)];

function rowsOf(words: string): Value {
  const reply = session.run(wordsOf(words));
  return Array.isArray(reply) ? (reply[3] as Value[][]).map((row) => row.join(' ')) : reply;
}

test('RRF adds the reciprocal ranks in both searches, and ties go by key', () => {
  expect(rowsOf(`${BASE} COMBINE RRF 2 CONSTANT 0`)).toEqual([
    '__key a __score 1.5',
    '__key c __score 1.25',
    '__key d __score 0.666666666667',
    '__key b __score 0.5',
  ]);
  expect(rowsOf(`${BASE} COMBINE RRF 4 WINDOW 1 CONSTANT 1`)).toEqual([
    '__key a __score 0.5',
    '__key c __score 0.5',
  ]);
  expect(rowsOf(`${BASE} COMBINE RRF LIMIT 0 1`)).toEqual(['__key a __score 0.032522474881']);
});

test('LINEAR weighs the score and the similarity, and a row lacks the score of a search that missed it', () => {
  const words =
    'SEARCH @tags:{winter} YIELD_SCORE_AS t VSIM @look $v KNN 4 K 3 EF_RUNTIME 9 YIELD_SCORE_AS s ' +
    'COMBINE LINEAR 6 ALPHA 0.25 BETA 2 YIELD_SCORE_AS both';
  expect(rowsOf(words)).toEqual([
    '__key a s 1 both 2',
    '__key b s 0.5 both 1',
    '__key d t 1 s 0.1 both 0.45',
    '__key c t 1 both 0.25',
  ]);
});

test.each([
  ['RANGE 2 RADIUS 1', 'ab'],
  ['FILTER @price:[100,300]', 'bd'],
  ['RANGE 4 RADIUS 9 EPSILON 0.1 FILTER 5 @tags:{winter} POLICY BATCHES BATCH_SIZE 5', 'd'],
])('VSIM with %s finds %s', (options, keys) => {
  const rows = rowsOf(`SEARCH nothing VSIM @look $v ${options} LOAD 1 @__key`);
  expect(rows).toEqual([...keys].map((key) => `__key ${key}`));
});

test('the steps of an aggregation follow, and LIMIT applies last', () => {
  const steps = 'LIMIT 0 2 LOAD 1 @price APPLY @price*2 AS twice SORTBY 2 @twice DESC';
  expect(rowsOf(`${BASE} ${steps}`)).toEqual(['price 200 twice 400', 'price 120 twice 240']);
  expect(rowsOf(`${BASE} COMBINE RRF GROUPBY 0 REDUCE COUNT 0 AS n`)).toEqual(['n 4']);
  expect(rowsOf(`${BASE} LOAD 1 @price FILTER @__score<0.02 NOSORT`)).toEqual([
    'price 120 __score 0.0161290322581',
  ]);
});

test('the reply is a map in RESP3, and the vector may stand in place of its parameter', () => {
  const words = 'FT.HYBRID i SEARCH nothing VSIM @look _ KNN 2 K 1 LOAD 1 @price'.split(' ');
  expect(session.raw(3, words.with(6, floats(2, 0))).replaceAll('\r\n', ' ')).toBe(
    '%4 +total_results :1 +results *1 %1 $5 price $3 120 +warnings *0 +execution_time ,0 ',
  );
});

test('only keys that the caller may read take a rank', () => {
  session.rights = '+@all ~b ~d';
  const rows = rowsOf(`${BASE} COMBINE RRF 2 CONSTANT 0`);
  const profile = session.run('FT.PROFILE i SEARCH QUERY red');
  session.rights = '';
  expect(rows).toEqual(['__key d __score 1.5', '__key b __score 1']);
  expect(profile).toMatch(/^-NOPERM/);
});

test.each([
  ['VSIM @look $v SEARCH red', 'takes SEARCH with a query'],
  ['SEARCH red VSIM @price $v', 'Expected a VECTOR field'],
  ['SEARCH red VSIM @look $w', 'No such parameter'],
  ['SEARCH red VSIM @look abc', 'vector'],
  [`${BASE} KNN 1 K 2`, 'must include each option'],
  [`${BASE} KNN 2 K 0`, 'outside acceptable bounds'],
  [`${BASE} RANGE 0`, 'needs a RADIUS'],
  [`${BASE} COMBINE RRF 2 ALPHA 1`, 'Unknown argument `ALPHA` in RRF'],
  [`${BASE} COMBINE LINEAR 2 ALPHA nan`, 'not negative'],
  [`${BASE} WITHCURSOR`, 'not supported'],
  [`${BASE} NOSUCH`, 'of FT.HYBRID'],
])('%s is refused', (words, error) => {
  expect(rowsOf(words)).toContain(error);
});
