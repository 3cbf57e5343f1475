/** FT.AGGREGATE on one store. sim/scenarios/commands/cursors.test.ts has its cursors. */
import { expect, test } from 'vitest';
import { newPrng, nextBelow } from '../../src/base/prng.ts';
import { commandsEntry, Replica } from '../../src/core/apply/testing/fixture.ts';
import {
  call,
  reply,
  runInSlices,
  type Words,
} from '../../src/core/apply/testing/fixture-words.ts';
import { latin1Bytes } from '../../src/core/commands/arguments.ts';
import { encodeCommandList } from '../../src/core/commands/payload.ts';
import { RESULT_HEAD_BYTES } from '../../src/core/commands/result-reader.ts';
import { RespReader, type RespReply, textOf } from '../../src/core/protocol/resp/client.ts';
import { OPERATION } from '../../src/core/types.ts';

const SCHEMA = 'SCHEMA kind TAG tags TAG city TAG SORTABLE name TEXT price NUMERIC';

function shop(): Replica {
  const replica = Replica.formed({ groupCount: 1 });
  reply(replica, `FT.CREATE i PREFIX 1 k: ${SCHEMA}`);
  reply(replica, 'HSET k:1 kind Hat tags a,b city Oslo name red price 10 note x');
  reply(replica, 'HSET k:2 kind shoe tags b city OSLO name blue price 3.50');
  reply(replica, 'HSET k:3 kind Hat name red price 8');
  reply(replica, 'HSET k:4 name green');
  return replica;
}

const flat = (item: RespReply): string =>
  item.kind === '*' ? `[${item.items.map(flat).join(' ')}]` : `${textOf(item)}`;

/** The total and the rows, or the error. */
function aggregate(replica: Replica, words: Words, query = '*'): string {
  const rest = typeof words === 'string' ? words.split(' ') : words;
  const value = encodeCommandList([{ words: ['FT.AGGREGATE', 'i', query, ...rest], protocol: 2 }]);
  const result = replica.one({ operation: OPERATION.COMMANDS, value });
  const bytes = latin1Bytes(result.value.slice(RESULT_HEAD_BYTES));
  const replies = new RespReader().receive(bytes);
  expect(replies.map((it) => it.bytes.length)).toEqual([bytes.length]);
  return flat(replies[0]!).replace(/^\[(.*)\]$/s, '$1');
}

// biome-ignore format: a table
test.each([
  ['LOAD 4 @__key note AS remark LIMIT 0 2', '4 [__key k:1 remark x] [__key k:2]'],
  ['LOAD * FILTER @price<5', '1 [price 3.5 kind shoe tags b city OSLO name blue]'],
  ['LOAD * FILTER exists(@note) GROUPBY 1 @note', '1 [note x]'],
  ['APPLY @price*2 AS price APPLY @price+1 AS more LIMIT 2 5', '4 [price 16 more 17] []'],
  ['SORTBY 2 @price DESC', '4 [price 10] [price 8] [price 3.5] []'],
  ['SORTBY 3 @name desc @price MAX 2', '4 [name red price 8] [name red price 10]'],
  ['LOAD 1 __key SORTBY 1 @kind LIMIT 1 2', '4 [__key k:3 kind Hat] [__key k:2 kind shoe]'],
  ['FILTER @price>5 LIMIT 0 0', '2'],
  ['LIMIT 0 3 GROUPBY 0 REDUCE COUNT 0', '1 [__generated_aliascount 3]'],
  ['GROUPBY 1 @kind REDUCE AVG 1 price AS a', '3 [kind Hat a 9] [kind shoe a 3.5] [kind null a nan]'],
  ['GROUPBY 1 @city REDUCE COUNT 0 AS n LIMIT 0 1', '2 [city oslo n 2]'],
  ['LOAD 1 city GROUPBY 1 @city', '3 [city Oslo] [city OSLO] [city null]'],
  ['APPLY split(@tags) AS t GROUPBY 1 @t REDUCE SUM 1 @price AS s', '3 [t a s 10] [t b s 13.5] [t null s 8]'],
  ['GROUPBY 1 @name REDUCE COUNT 0 AS n GROUPBY 1 @n REDUCE TOLIST 1 @name AS l', '2 [n 2 l [red]] [n 1 l [blue green]]'],
])('%s', (words, rows) => {
  expect(aggregate(shop(), words)).toBe(rows);
});

// biome-ignore format: a table
test.each([
  ['COUNT_DISTINCT 1 @kind', '2'], ['COUNT_DISTINCTISH 1 @name', '3'], ['SUM 1 @name', '0'], ['MIN 1 @price', '3.5'],
  ['MAX 1 @price', '10'], ['max 1 @name', 'red'], ['STDDEV 1 @price', '3.32916405924'], ['QUANTILE 2 @price 0', '3.5'],
  ['QUANTILE 2 @price 0.5', '8'], ['QUANTILE 2 @price 1', '10'], ['FIRST_VALUE 1 @name', 'red'],
  ['FIRST_VALUE 3 @name BY @price', 'blue'], ['FIRST_VALUE 4 @__key BY @price DESC', 'k:1'],
  ['RANDOM_SAMPLE 2 @price 5', '[10 3.5 8]'], ['RANDOM_SAMPLE 2 @price 0', '[]'],
])('REDUCE %s', (reducer, value) => {
  expect(aggregate(shop(), `GROUPBY 0 REDUCE ${reducer} AS r`)).toBe(`1 [r ${value}]`);
});

test('a random sample can have any of the values', () => {
  const replica = shop();
  const draw = () => aggregate(replica, 'GROUPBY 0 REDUCE RANDOM_SAMPLE 2 @__key 1 AS r');
  expect(new Set(Array.from({ length: 60 }, draw)).size).toBe(4);
});

test('scores, distances and paths of JSON are properties', () => {
  const replica = Replica.formed({ groupCount: 1 });
  const vector = '$.v AS v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2';
  reply(replica, `FT.CREATE i ON JSON SCHEMA $.t AS t TEXT ${vector}`);
  reply(
    replica,
    'JSON.SET a $ {"t":"cat","v":[3],"o":{"n":2}}',
    'JSON.SET b $ {"t":"dog","v":[2]}',
  );
  const words = 'ADDSCORES LOAD 4 t $.o.n AS n APPLY @__score>0 AS __score SORTBY 1 @d DIALECT 2';
  const parameters = ['PARAMS', '2', 'zero', '\0\0\0\0'];
  expect(
    aggregate(replica, [...words.split(' '), ...parameters], '(cat|dog)=>[KNN 2 @v $zero AS d]'),
  ).toBe('2 [d 4 __score 1 t dog] [d 9 __score 1 t cat n 2]');
  expect(aggregate(replica, 'LOAD *', 'dog')).toBe('1 [$ {"t":"dog","v":[2]}]');
});

// biome-ignore format: a table
test.each([
  ['SORTBY 1 @note', 'Property `note` not loaded nor in pipeline'],
  ['GROUPBY 1 @kind FILTER @price>1', 'Property `price` not loaded'],
  ['GROUPBY 1 @kind LOAD 1 name', 'LOAD cannot follow GROUPBY'],
  ['GROUPBY 1 @kind REDUCE COUNT 0 AS kind', 'specified more than once'],
  ['GROUPBY 0 REDUCE COLLECT 2 FIELDS *', 'unsupported reducer `COLLECT`'],
  ['GROUPBY 0 REDUCE SUM 0', 'wrong number of arguments'],
  ['GROUPBY 0 REDUCE QUANTILE 2 @price 2', 'from 0 to 1'],
  ['GROUPBY 0 REDUCE RANDOM_SAMPLE 2 @price 1001', 'from 0 to 1000'],
  ['LOAD 2 name AS other', 'must include AS'],
  ['WITHSCHEMA', 'WITHSCHEMA is not supported'],
  ['LIMIT 0', 'Bad arguments for LIMIT'],
  ['WITHCURSOR COUNT 0', 'Bad arguments for COUNT'],
  ['FILTER 1 '.repeat(257).trim(), 'at most 256 steps'],
  [`LOAD 1025${' a'.repeat(1025)}`, 'at most 1024 properties'],
  [`FILTER 1${'+1'.repeat(66_000)}`, 'at most 131072 bytes'],
])('the request with the number %# is refused', (words, error) => {
  expect(aggregate(shop(), words)).toContain(error);
});

test('too many groups, or too large ones, are an error and no part of the result', () => {
  const replica = shop();
  reply(replica, ['HSET', 'k:1', 'note', `${Array.from({ length: 501 }, (_, n) => n)}`]);
  const pairs = 'LOAD 1 note APPLY split(@note) AS a APPLY @a AS b GROUPBY 2 @a @b';
  expect(aggregate(replica, pairs)).toMatch(/^ERR GROUPBY makes over 250000 groups/);
  const reducers = Array.from({ length: 200 }, (_, n) => ` REDUCE COUNT 0 AS c${n}`).join('');
  expect(aggregate(replica, pairs + reducers)).toMatch(/^ERR the aggregation needs over 64 MiB/);
});

test('the work on all rows together has a limit', () => {
  const replica = Replica.formed({ groupCount: 1 });
  reply(replica, 'FT.CREATE i SCHEMA n NUMERIC');
  reply(replica, ...Array.from({ length: 600 }, (_, n) => `HSET ${n} n ${n}`));
  const words = ['PARAMS', '2', 'p', 'x'.repeat(2 ** 20), 'FILTER', "contains($p, '')"];
  expect(aggregate(replica, [...words, 'LIMIT', '0', '0'])).toBe('600');
  words[5] = Array(4).fill(words[5]).join(' + ');
  expect(aggregate(replica, words)).toContain('too much work on all rows together');
});

test('a reducer pauses in proportion to the numbers in its lists', () => {
  const replica = shop();
  reply(replica, `HSET k:1 note ${Array.from({ length: 1000 }, (_, n) => n).join()}`);
  const words =
    'FT.AGGREGATE i * LOAD 1 note APPLY split(@note) AS l GROUPBY 1 @l APPLY abs(@l) AS n ' +
    'GROUPBY 0 REDUCE TOLIST 1 @n AS l GROUPBY 1 @l REDUCE SUM 1 @l LIMIT 0 1';
  // Each of 1,000 groups sums 1,000 numbers.
  expect(runInSlices(replica, [call(words)], 1_000_000)).toBeGreaterThan(15);
});

test('long values that differ only at their ends are different groups', () => {
  const replica = shop();
  for (const n of [1, 2, 3])
    reply(replica, ['HSET', `k:${n}`, 'note', 'x'.repeat(20_000) + (n % 2)]);
  const words = 'LOAD 1 note GROUPBY 1 @note REDUCE COUNT 0 AS n GROUPBY 0 REDUCE MAX 1 @n AS most';
  expect(aggregate(replica, `${words} REDUCE COUNT 0 AS groups`)).toBe('1 [most 2 groups 3]');
});

test("it sees its request's own writes, and gives the same in slices", () => {
  const steps =
    'APPLY @price%7 AS r GROUPBY 1 @r REDUCE QUANTILE 2 @price 0.9 AS q SORTBY 2 @q DESC';
  const writes = Array.from({ length: 200 }, (_, n) => `HSET k:n${n} price ${n}`);
  const commands = [...writes, `FT.AGGREGATE i * ${steps}`];
  const whole = reply(shop(), ...commands);
  expect(whole).toContain('$1\r\nq\r\n$3\r\n184\r\n');
  const replica = shop();
  expect(runInSlices(replica, [call(...commands)], 2000)).toBeGreaterThan(200);
  const sliced = String.fromCharCode(...replica.out.writes.value(0));
  expect(sliced.slice(RESULT_HEAD_BYTES)).toBe(whole);
});

test('LIMIT 0 0 gives the same reply wherever a replica pauses', () => {
  const words = 'FT.AGGREGATE i * APPLY format(@name) AS f SORTBY 1 @f LIMIT 0 0';
  const [whole, paused] = [shop(), shop()];
  const { appliedIndex, logTime } = whole.state;
  const entry = commandsEntry(appliedIndex + 1, logTime, [call('HSET k:2 name %d', words)]);
  expect(paused.applyInSlices(entry)).toEqual(whole.apply(entry));
});

test('any words give exactly one reply', () => {
  const prng = newPrng([1]);
  const pick = (texts: readonly string[]): string => texts[nextBelow(prng, texts.length)]!;
  const steps = [
    ...['LOAD *', 'LOAD 3 ? AS ?', 'GROUPBY 2 ? ?', 'GROUPBY 1 ? REDUCE ! 1 ?', 'ADDSCORES'],
    ...['GROUPBY 0 REDUCE ! 2 ? 1', 'APPLY ? AS name', 'APPLY split(@tags) AS kind', 'FILTER ?'],
    ...['SORTBY 2 ? DESC MAX 2', 'LIMIT 1 2', 'WITHCURSOR COUNT 1'],
  ];
  const names = ['@kind', '@kind', '@name', '@price', '@city', '@__key', '@__score'];
  const reducers = 'SUM MIN TOLIST STDDEV QUANTILE FIRST_VALUE RANDOM_SAMPLE'.split(' ');
  const replica = shop();
  let results = 0;
  for (let round = 0; round < 2000; round++) {
    const text = Array.from({ length: 1 + nextBelow(prng, 4) }, () => pick(steps)).join(' ');
    const words = text.replace(/[?!]/g, (it) => pick(it === '?' ? names : reducers)).split(' ');
    if (round % 3 === 0) words[nextBelow(prng, words.length)] = pick(['', '-1', '9', 'AS', '*']);
    if (/^[\d[]/.test(aggregate(replica, words))) results++;
  }
  expect(results).toBeGreaterThan(500);
});
