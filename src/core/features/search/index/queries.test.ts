import { expect, test } from 'vitest';
import { STORE_SCRIPTS as scripts } from '../../../../../sim/world/scripts.ts';
import { Session, shop, type Value } from '../../../apply/testing/fixture-queries.ts';
import { call, runInSlices } from '../../../apply/testing/fixture-words.ts';
import { Arguments, latin1Bytes } from '../../../commands/arguments.ts';
import { CommandList } from '../../../commands/payload.ts';
import { OPERATION } from '../../../types.ts';
import {
  EXPANSIONS_MAX,
  POSITIONS_MAX,
  QUERY_BYTES_MAX,
  QUERY_DEPTH_MAX,
  QUERY_TERMS_MAX,
} from '../query/limits.ts';

const SHOP = shop({ scripts });
const sorted = (keys: string): string => [...keys].sort().join('');

// biome-ignore format: a table
test.each([
  ['*', 'abcde'], ['RED shoes', 'ad'], ['hat | coat', 'cde'], ['red -shoes', 'c'], ['~red', 'abcde'],
  ['runs', 'ab'], ['the hat', 'ce'], ['the', ''], ['', ''], ['hat, wool!', 'c'], ['red AND hat', 'c'],
  ['"red shoes"', 'd'], ["'red-shoes'", 'd'], ['"run in the rain"', 'b'], ['"shoes light"', ''],
  ['sho*', 'abd'], ['s*', ''], ['*oat', 'd'], ['*oo*', 'c'], ["w'r?d*'", 'acd'],
  ['%woll%', 'c'], ['%wall%', ''], ['%%wall%%', 'c'],
  ['@title:red', 'ac'], ['@title|text:(rain)', 'bd'], ['@title:(red -hat)', 'a'], ['@title:*', 'abcde'],
  ['(red shoes)=>{$slop: 0}', 'd'], ['(shoes red)=>{$slop: 1}', 'ad'],
  ['(shoes red)=>{$slop: 1; $inorder: true}', ''],
  ['@tags:{SALE}', 'ac'], ['@tags:{ sport | winter }', 'abcd'], ['@tags:{new\\-in}', 'd'],
  ['@tags:{"new-in"}', 'd'], ['@tags:{s*}', 'abc'], ['@tags:{*ale|*in}', 'acd'],
  ['-@tags:{sport}', 'cde'], ['ismissing(@tags)', 'e'],
  ['@price:[25 120]', 'abc'], ['@price:[(25 (120]', 'a'], ['@price:[-inf +inf]', 'abcd'],
  ['@price:[80]', 'a'], ['@price>=120', 'bd'], ['@price < 80', 'c'], ['@price==25', 'c'],
  ['@price!=25', 'abde'], ['@price:[9 1]', ''],
  ['@place:[10.75 59.91 20 km]', 'ab'], ['hat @place:[2.35 48.85 100 m]', 'c'],
  ['*=>[KNN 2 @look $v]', 'ab'], ['(@tags:{winter})=>[KNN 1 @look $v EF_RUNTIME 9 AS d]', 'd'],
  ['(red=>[KNN 2 @look $v HYBRID_POLICY BATCHES BATCH_SIZE 5])', 'ad'],
  ['@look:[VECTOR_RANGE 9 $v]=>{$YIELD_DISTANCE_AS: d; $EPSILON: 0.1} -blue', 'ad'],
])('%j matches %j', (query, keys) => {
  expect(sorted(SHOP.keys(query))).toBe(keys);
});

test.each([
  ['-red shoes', 'bce', 'b'],
  ['@text:light hat', '', 'e'],
  ['@title:coat|fast', 'd', 'ad'],
  ['@tags:{sport} | @tags:{winter} hat', 'c', 'abc'],
  ['@no:{x} | hat', 'ce', '-Unknown field at offset 0 near no'],
])('%j matches %j in dialect 1, and %j in dialect 2', (query, first, second) => {
  const keys = [1, 2].map((dialect) => SHOP.keys(query, `DIALECT ${dialect}`));
  expect(keys.map((it) => (it[0] === '-' ? it : sorted(it)))).toEqual([first, second]);
});

test.each([
  ['runs', 'VERBATIM', ''],
  ['the hat', 'NOSTOPWORDS', ''],
  ['red', 'INFIELDS 1 text', 'd'],
  ['red', 'INKEYS 3 c b none', 'c'],
  ['red shoes', 'SLOP 0 INORDER TIMEOUT 1', 'd'],
  ['*', 'FILTER price (25 +inf GEOFILTER place 2.35 48.85 9 km', 'd'],
  ['$w @tags:{$t} @price:[$low 99]', 'PARAMS 6 w RED t Sale low 30', 'a'],
  ['*', 'LIMIT 1 2', 'bc'],
  ['*', 'SORTBY price', 'cabde'],
  ['*', 'sortby price desc LIMIT 0 2', 'db'],
  ['*', 'SORTBY price DESC', 'dbace'],
  ['*', 'SORTBY title', 'bdace'],
  ['*', 'SORTBY tags DESC', 'cdabe'],
  ['*=>[KNN 4 @look $v]', '', 'abdc'],
  ['*=>[KNN 3 @look $v AS d]', 'SORTBY d DESC', 'dba'],
  ['rain', '', 'db'],
  ['wool | green=>{$weight: 9}', '', 'ec'],
  ['hat ~warm', 'SCORER TFIDF', 'ce'],
])('%j with %j gives %j', (query, options, keys) => {
  expect(SHOP.keys(query, options)).toBe(keys);
});

test('scores follow their formulas', () => {
  const session = new Session();
  session.run('FT.CREATE i SCHEMA t TEXT', ['HSET', 'a', 't', 'x y y'], ['HSET', 'b', 't', 'x']);
  const best = (scorer: string) =>
    Number((session.search('x y', `WITHSCORES SCORER ${scorer}`) as Value[])[2]);
  const lengthFactor = 1.2 * (0.25 + (0.75 * 3) / 2);
  const bm25 = (Math.log(1.2) * 2.2) / (1 + lengthFactor) + (Math.LN2 * 4.4) / (2 + lengthFactor);
  expect(best('BM25STD')).toBeCloseTo(bm25, 12);
  expect(best('BM25STD.TANH')).toBeCloseTo(Math.tanh(bm25 / 4), 12);
  expect(best('TFIDF')).toBeCloseTo(1 / 2 + Math.log2(3), 12);
  expect(best('TFIDF.DOCNORM')).toBeCloseTo(1 / 3 + (2 / 3) * Math.log2(3), 12);
  expect(['DISMAX', 'DOCSCORE', 'BM25STD.NORM'].map(best)).toEqual([3, 1, 1]);
  expect(session.search('*', 'NOCONTENT WITHSCORES SCORER TFIDF')).toEqual([
    2,
    'b',
    '1',
    'a',
    '0.5',
  ]);
});

test('a reply has the fields that RETURN names, in both protocols', () => {
  expect(SHOP.search('green')).toEqual([1, 'e', ['title', 'green hat', 'text', 'light']]);
  expect(SHOP.search('red', 'LIMIT 0 0')).toEqual([3]);
  expect(SHOP.search('blue=>[KNN 1 @look $v AS d]', 'RETURN 7 price d no tags AS x d')).toEqual([
    1,
    'b',
    ['price', '120', 'd', '1', 'x', 'sport'],
  ]);
  const words = 'FT.SEARCH i blue RETURN 1 tags SORTBY price WITHSORTKEYS WITHSCORES SCORER DISMAX';
  expect(SHOP.run(words)).toEqual([1, 'b', '5', '#120', ['tags', 'sport']]);
  expect(SHOP.raw(3, words).replaceAll('\r\n', ' ')).toBe(
    '%5 +attributes *0 +format +STRING +results *1 %5 +id $1 b +score ,5 +sortkey $4 #120 ' +
      '+extra_attributes %1 $4 tags $5 sport +values *0 +total_results :1 +warning *0 ',
  );
});

test('RETURN reads the first match of a path in JSON', () => {
  const session = new Session();
  const text = '{"n":1.0,"l":["x\\n","y"],"b":true,"z":null,"o":{"p":9007199254740993}}';
  session.run(
    'FT.CREATE i ON JSON SCHEMA $.n AS n NUMERIC $.l[*] AS l TAG',
    `JSON.SET k $ ${text}`,
  );
  expect(session.search('*', 'SORTBY n')).toEqual([1, 'k', ['n', '1', '$', text]]);
  // biome-ignore format: pairs
  expect(session.search('@l:{y}', 'RETURN 7 l $.b $.z $.o $.o.p $.no no')).toEqual([1, 'k', [
    'l', 'x\n', '$.b', '1', '$.z', null, '$.o', '{"p":9007199254740993}', '$.o.p', '9007199254740993',
  ]]);
});

test('a search sees the writes of its own transaction and script', () => {
  const session = shop({ scripts });
  const search = 'FT.SEARCH i red NOCONTENT SORTBY price';
  expect(session.run('DEL c', 'HSET f title red price 1', search)).toEqual([3, 'f', 'a', 'd']);
  const script = `redis.call('HSET', 'a', 'price', 999) return redis.call(unpack(ARGV))`;
  expect(session.run(['EVAL', script, '0', ...search.split(' ')])).toEqual([3, 'f', 'd', 'a']);
});

test('a script that has searched tells a tracking client to drop its cache', () => {
  const list = new CommandList();
  const words = ['EVAL', "redis.call('FT.SEARCH', 'i', '*') return 1", '0'];
  list.add(Arguments.of(words.map(latin1Bytes)), 0, 0, false);
  list.askForReadKeys();
  list.finish();
  const value = list.bytes.slice(0, list.used);
  expect(SHOP.replica.one({ operation: OPERATION.COMMANDS, value }).value).toMatch(
    /:1\r\n:-1\r\n$/,
  );
});

test('keys that the user may not read change no result, no total and no score', () => {
  const [whole, part] = [shop({ scripts }), shop({ scripts })];
  part.run('DEL a b e');
  const queries = ['*', 'red | shoes', '-coat', '*=>[KNN 1 @look $v]', '@look:[VECTOR_RANGE 9 $v]'];
  const replies = [whole, part].map((session) => {
    session.rights = '+@all ~c ~d';
    const script = ['EVAL', "return redis.call('FT.SEARCH', 'i', '*', 'LIMIT', 0, 0)", '0'];
    return [session.run(script), ...queries.map((it) => session.search(it, 'WITHSCORES'))];
  });
  expect(replies[0]).toEqual(replies[1]);
  expect(replies[0]!.map((reply) => (reply as Value[])[0])).toEqual([2, 2, 2, 1, 1, 1]);
});

test.each([
  ['@price:[1', '', 'Syntax error at offset 9'],
  ['red)', '', 'Syntax error at offset 3 near )'],
  ['(*=>[KNN 1 @look $v]) red', '', 'Syntax error'],
  ['@tags:{}', '', 'Syntax error'],
  ['@title:{a}', '', 'Expected a TAG field at offset 0 near title'],
  ['@tags:{""}', '', 'Use `INDEXEMPTY`'],
  ['ismissing(@price)', '', "to be defined with 'INDEXMISSING'"],
  ['@price:[$x 1]', '', 'No such parameter `x`'],
  ['*=>[KNN 1 @look $v AS price]', '', 'Property `price` already exists in schema'],
  ['*=>[KNN 1 @look $v]', 'PARAMS 2 v x', 'query vector blob size (1)'],
  ['*=>[KNN 1 @look $v EF_RUNTIME x]', '', 'Invalid value (x) for `ef_runtime`'],
  [
    '*=>[KNN 1 @look $v SEARCH_WINDOW_SIZE 9]',
    '',
    'SEARCH_WINDOW_SIZE of SVS-VAMANA is not supported',
  ],
  ['@place:[WITHIN $v]', '', 'GEOSHAPE is not supported'],
  ['red=>{$colour: 1}', '', 'Invalid attribute colour'],
  ['*', 'SORTBY no', 'Property `no` not loaded nor in schema'],
  ['*', 'LIMIT 0 1000001', 'LIMIT exceeds maximum of 1000000'],
  ['*', 'LIMIT 0', 'Bad arguments for LIMIT'],
  ['*', 'HIGHLIGHT', 'HIGHLIGHT of FT.SEARCH is not supported'],
  ['*', 'DIALECT 3', 'DIALECT 3 is not supported'],
  ['*', 'LANGUAGE elvish', 'LANGUAGE elvish is not supported'],
  ['*', 'SCORER HAMMING', 'SCORER HAMMING is not supported'],
  ['*', 'NOSUCH', 'Unknown argument `NOSUCH`'],
])('%j with %j is refused', (query, options, error) => {
  expect(SHOP.keys(query, options)).toContain(error);
});

test('a query at a limit runs, and one beyond it is refused', () => {
  const nested = (depth: number) => `${'('.repeat(depth - 1)}wool${')'.repeat(depth - 1)}`;
  expect(SHOP.keys(nested(QUERY_DEPTH_MAX))).toBe('c');
  expect(SHOP.keys(nested(QUERY_DEPTH_MAX + 1))).toContain('nested at most');
  const blanks = ' '.repeat(QUERY_BYTES_MAX / 4);
  const spaced = `${'@title:'.repeat(QUERY_DEPTH_MAX - 1)}wool${blanks}=>${blanks}[KNN 1 @look $v]`;
  expect(SHOP.keys(spaced)).toBe('c');
  expect(SHOP.keys('the '.repeat(QUERY_TERMS_MAX))).toBe('');
  expect(SHOP.keys('the '.repeat(QUERY_TERMS_MAX + 1))).toContain('words, tags and other');
  expect(SHOP.keys(' '.repeat(QUERY_BYTES_MAX + 1))).toContain('A query has at most');
  expect(SHOP.keys(`${'x'.repeat(2000)}*`)).toContain('a fuzzy word has at most');
});

test('a prefix stands for all its words, or the search is refused', () => {
  const session = new Session();
  session.run('FT.CREATE i SCHEMA t TEXT');
  session.run(...Array.from({ length: 1000 }, (_, n) => `HSET ${n} t word${n}`));
  expect(session.search('wo*', 'LIMIT 0 0')).toEqual([1000]);
  expect(session.keys('wo* '.repeat(EXPANSIONS_MAX / 1000 + 1))).toContain('Make them longer');
});

test('a phrase whose words have too many positions in one document is refused', () => {
  const session = new Session({ regionBytes: 2 ** 20 });
  session.run('FT.CREATE i SCHEMA t TEXT', ['HSET', 'k', 't', 'x '.repeat(10_000)]);
  expect(session.keys('"x x x"')).toBe('k');
  expect(session.keys(`"${'x '.repeat(POSITIONS_MAX / 10_000 + 1)}"`)).toContain('Use fewer words');
});

test('the comparison of one long word with a pattern pauses', () => {
  const session = new Session({ regionBytes: 2 ** 20 });
  session.run('FT.CREATE i SCHEMA t TEXT', `HSET k t ${'x'.repeat(10_000)}y`);
  const query = `*${'x'.repeat(200)}y`;
  expect(session.keys(query)).toBe('k');
  expect(runInSlices(session.replica, [call(`FT.SEARCH i ${query}`)], 2 ** 20)).toBeGreaterThan(10);
});

test('a search that needs too many steps is refused', () => {
  const session = new Session();
  session.run('FT.CREATE i SCHEMA t TAG', `HSET k t ${'x'.repeat(1000)}`);
  session.run(...Array.from({ length: 99 }, (_, n) => `HSET ${n} t ${n}${'x'.repeat(1000)}`));
  const patterns = Array.from({ length: 32 }, () => `w'?y${'z'.repeat(1000)}'`);
  expect(session.keys(`@t:{${patterns.join('|')}}`)).toContain('The search needs more than');
});

test('the work of a selective query does not grow with the index', () => {
  const session = new Session();
  session.run('FT.CREATE i SCHEMA g TAG n NUMERIC');
  const { budget } = session.replica.state;
  const queries = [
    ['@g:{odd} @n:[0 19]', ''],
    ['@g:{first} @n:[0 +inf]', ''],
    ['*', ''],
    ['*', 'SORTBY n DESC'],
  ] as const;
  const workAfter = (from: number, to: number): number[] => {
    const tagOf = (n: number) => `${n % 2 === 1 ? 'odd' : 'even'}${n < 10 ? ',first' : ''}`;
    const numbers = Array.from({ length: to - from }, (_, n) => from + n);
    session.run(...numbers.map((n) => `HSET k${n} g ${tagOf(n)} n ${n}`));
    return queries.map(([query, options]) => {
      const before = budget.spent;
      expect(session.search(query, options)).toHaveLength(21);
      return budget.spent - before;
    });
  };
  const [small, large] = [workAfter(0, 200), workAfter(200, 10_000)];
  for (const [n, work] of large.entries()) expect(work / small[n]!).toBeLessThan(1.5);
});
