/** Search indexes in exports and imports. A node stands in for Redis, since its FT.INFO has the same shape. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { LoneNode, Transcript } from '../backup/testing/backup-stage.ts';
import { kv } from '../cli/testing/file-commands.ts';
import { ANONYMOUS } from '../client/access.ts';
import { encodeCommands, RespReader } from '../core/protocol/resp/client.ts';
import { ClusterConnection } from './connection.ts';
import { indexesOfRedis } from './redis/index-definitions.ts';
import { declareAll, type Send, sendingTo, whyInvalid } from './search-indexes.ts';

const LINES = [
  'FT.CREATE books PREFIX 2 book: bü: SCORE 0.5 NOHL STOPWORDS 1 the SCHEMA t AS title TEXT WEIGHT 2 NOSTEM ' +
    'g TAG SEPARATOR ; SORTABLE n NUMERIC SORTABLE v VECTOR HNSW 8 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 M 8 INDEXMISSING',
  'FT.CREATE docs ON JSON STOPWORDS 0 SCHEMA $.g AS g TAG $.p GEO',
  'FT.ALIASADD shelf books',
  'FT.SYNUPDATE books sand dune hill',
  'HSET book:1 t dune',
];

const replyOf = (text: string) => new RespReader().receive(Buffer.from(text))[0]!;
const UNKNOWN = replyOf("-ERR unknown command 'x'\r\n");

test.each(['all.jsonl', 'redis://'])(
  'an import of %s declares the indexes, and replaces none',
  async (name) => {
    const [source, target] = [await LoneNode.boot(), await LoneNode.boot()];
    await source.run(...LINES);
    const isFile = name !== 'redis://';
    if (isFile) expect(await kv(source, `export ${name}`)).toMatchObject({ exit: 0 });
    const path = isFile
      ? `../${source.directory.split('/').at(-1)}/${name}`
      : name + source.hostPort;
    for (const _ of ['first', 'repeated']) {
      expect(await kv(target, `import ${path}`)).toMatchObject({ exit: 0, listed: '' });
      expect(await target.run('FT._DEFINITIONS')).toEqual(await source.run('FT._DEFINITIONS'));
    }
    const found = (await target.run('FT.SEARCH shelf hill')) as Map<string, unknown>;
    expect(found.get('total_results')).toBe(1);
    await target.run('FT.ALTER docs SCHEMA ADD $.n NUMERIC');
    const listed = 'docs\tsearch index\tthe cluster has another one of this name\n';
    expect(await kv(target, `import ${path}`)).toMatchObject({ exit: 1, listed });
  },
);

test('an RDB export lists what it lacks, and a file can hold no other command', async () => {
  const node = await LoneNode.boot();
  await node.run(...LINES);
  const { exit, listed } = await kv(node, 'export all.rdb');
  expect([exit, listed.match(/^\w+/gm)]).toEqual([1, ['books', 'docs', 'shelf', 'books']]);
  writeFileSync(join(node.directory, 'bad.jsonl'), '{"search":["FLUSHALL"]}\n');
  expect((await kv(node, 'import bad.jsonl')).said).toMatch(
    /line 1.*not FT.CREATE, FT.ALIASADD or/,
  );
});

test('the definitions that FT.INFO gives mean the same as the original ones', async () => {
  const node = await LoneNode.boot();
  await node.run(...LINES);
  const connection = new ClusterConnection([node.address()], 60_000, ANONYMOUS);
  onTestFinished(() => connection.close());
  const send = sendingTo(connection);
  const asRedis: Send = async (words) =>
    ['FT._LIST', 'FT.INFO'].includes(`${words[0]}`) ? await send(words) : UNKNOWN;
  const { declarations, gaps } = await indexesOfRedis(asRedis);
  expect([declarations.length, gaps]).toEqual([2, [expect.stringContaining('aliases')]]);
  const progress = new Transcript();
  await declareAll(send, declarations, progress.account);
  expect(progress.lines).toEqual(['declared 2 search indexes']);
});

test.each([
  ['score_field __score', null],
  ['filter @n>1', 'FILTER is not supported in an index'],
  ['default_language german', null],
])('an index of Redis with %s has the fault %s', async (entry, fault) => {
  const list = (text: string) => Buffer.from(encodeCommands([text.split(' ')])).toString();
  const attributes = `+attributes\r\n*1\r\n${list('identifier n attribute n type NUMERIC')}`;
  const replies: Record<string, string> = {
    'FT._LIST': list('i'),
    'FT.INFO': `*4\r\n+index_definition\r\n${list(`key_type HASH ${entry}`)}${attributes}`,
    'FT.ALIASLIST': list('a'),
  };
  const { declarations, gaps } = await indexesOfRedis(async ([name]) =>
    `${name}` in replies ? replyOf(replies[`${name}`]!) : UNKNOWN,
  );
  expect([whyInvalid(declarations[0]!), declarations[1], gaps]).toEqual([
    fault,
    ['FT.ALIASADD', 'a', 'i'],
    [],
  ]);
});

type Tree = string | Tree[];
const encoded = (tree: Tree): string =>
  typeof tree === 'string'
    ? `$${tree.length}\r\n${tree}\r\n`
    : `*${tree.length}\r\n${tree.map(encoded).join('')}`;
const serverWith =
  (replies: Record<string, Tree | { error: string }>): Send =>
  async ([name]) => {
    const reply = { 'FT._LIST': ['i'], ...replies }[`${name}`] as (typeof replies)[string];
    if (reply === undefined) return UNKNOWN;
    return replyOf(
      typeof reply === 'object' && 'error' in reply ? `-${reply.error}\r\n` : encoded(reply),
    );
  };
const valkeyInfo = (attribute: Tree[], ...rest: Tree[]): Tree => [
  ...['index_definition', ['key_type', 'HASH', 'prefixes', ['p:'], 'score_field', '']],
  'attributes',
  [[...'identifier size attribute name user_indexed_memory 3 type'.split(' '), ...attribute]],
  ...['state', 'ready', 'language', 'english', ...rest],
];
const VECTOR = 'capacity 9 dimensions 2 distance_metric L2 size 1 data_type FLOAT32 algorithm';

test.each<[Tree[], string]>([
  ['TAG SEPARATOR ; CASESENSITIVE 1 size 1'.split(' '), 'TAG SEPARATOR ; CASESENSITIVE'],
  ['NUMERIC size 1 SORTABLE UNF'.split(' '), 'NUMERIC SORTABLE UNF'],
  ['TEXT WITH_SUFFIX_TRIE 0 NO_STEM 1 WEIGHT 2'.split(' '), 'TEXT NOSTEM WEIGHT 2'],
  [
    ['VECTOR', 'index', [...VECTOR.split(' '), 'name HNSW m 8'.split(' ')]],
    'VECTOR HNSW 8 DIM 2 DISTANCE_METRIC L2 TYPE FLOAT32 M 8',
  ],
])("Valkey's attribute %j is declared as %s", async (attribute, words) => {
  const found = await indexesOfRedis(serverWith({ 'FT.INFO': valkeyInfo(attribute) }));
  const [declaration] = found.declarations;
  expect(declaration!.join(' ')).toBe(
    `FT.CREATE i ON HASH PREFIX 1 p: SCHEMA size AS name ${words}`,
  );
  expect([whyInvalid(declaration!), found.gaps]).toEqual([null, []]);
});

test('an option for text that only Valkey has is refused by its name', async () => {
  const info = valkeyInfo(['TEXT'], 'min_stem_size', '6');
  const { declarations } = await indexesOfRedis(serverWith({ 'FT.INFO': info }));
  expect(whyInvalid(declarations[0]!)).toContain('MINSTEMSIZE');
});

/** RediSearch 2.10 gives these entries. Only an index that is not TEMPORARY has `gc_stats`. */
const redisInfo = (...stats: string[]): Tree => [
  ...['index_definition', ['key_type', 'HASH', 'prefixes', ['p:']]],
  ...['attributes', ['identifier a attribute a-b type TEXT WEIGHT 1 SORTABLE'.split(' ')]],
  ...stats.flatMap((name) => [name, []]),
];
const LASTING = { 'FT.INFO': redisInfo('gc_stats', 'cursor_stats'), 'FT.ALIASLIST': [] };

test.each([
  ['@a-b:UNION {}', 'PHONETIC dm:en WEIGHT 1 SORTABLE'],
  [{ error: 'field does not support phonetics' }, 'WEIGHT 1 SORTABLE'],
])('an attribute for which FT.EXPLAIN answers %j has the options %s', async (reply, options) => {
  const { declarations, gaps } = await indexesOfRedis(
    serverWith({ ...LASTING, 'FT.EXPLAIN': reply }),
  );
  const words = `FT.CREATE i ON HASH PREFIX 1 p: SCHEMA a AS a-b TEXT ${options}`;
  expect([declarations, whyInvalid(declarations[0]!), gaps]).toEqual([
    [words.split(' ')],
    null,
    [],
  ]);
});

test('the synonyms of FT.SYNDUMP become one declaration for each group', async () => {
  const dump = ['car', ['h', 'g'], 'auto', ['g'], 'wagon', ['h']];
  const { declarations, gaps } = await indexesOfRedis(
    serverWith({ ...LASTING, 'FT.SYNDUMP': dump }),
  );
  expect([declarations.slice(1).map((it) => it.join(' ')), gaps]).toEqual([
    ['FT.SYNUPDATE i g auto car', 'FT.SYNUPDATE i h car wagon'],
    [],
  ]);
});

const REFUSED = { error: 'NOPERM this user has no permissions' };

test.each<[Parameters<typeof serverWith>[0], RegExp]>([
  [{ 'FT.SYNDUMP': REFUSED }, /may have synonyms/],
  [{ 'FT.INFO': REFUSED }, /refused FT.INFO i.* needs ~\* \+ft._list/],
  [{ ...LASTING, 'FT.INFO': redisInfo('cursor_stats') }, /^the search index i is TEMPORARY/],
  [{ ...LASTING, 'FT.EXPLAIN': REFUSED }, /may use PHONETIC/],
  [{ ...LASTING, 'FT.ALIASLIST': REFUSED }, /may have aliases/],
  [{ 'FT._LIST': REFUSED }, /refused FT._LIST/],
  [{ 'FT._LIST': REFUSED, INFO: 'search_number_of_indexes:0' }, /^$/],
  [{ INFO: 'search_number_of_indexes:2' }, /in other databases/],
])('the replies %j leave the gap %s', async (replies, gap) => {
  const { gaps } = await indexesOfRedis(
    serverWith({ 'FT.INFO': valkeyInfo(['TEXT']), ...replies }),
  );
  expect(gaps.join()).toMatch(gap);
});

test.each([1, 3])("Redis' internal commands are replayed into %d groups", async (groupCount) => {
  const node = await LoneNode.boot({ groupCount });
  const replay = (...lines: string[]) => {
    writeFileSync(join(node.directory, 'a.aof'), encodeCommands(lines.map((it) => it.split(' '))));
    return kv(node, 'import a.aof');
  };
  const refused = await replay('FT._CREATEIFNX i NOFREQS SCHEMA t TEXT');
  expect(refused.said).toContain('FT.CREATE i is refused: NOFREQS is not supported');
  const replayed = await replay(
    ...['a', 'b', 'c'].flatMap((tag) => [
      `FT._CREATEIFNX {${tag}}i PREFIX 1 {${tag}}: SCHEMA t TAG`,
      `HSET {${tag}}:1 t red`,
    ]),
    ...['MULTI', 'FT._ALTERIFNX {a}i SCHEMA ADD n NUMERIC', '_FT._ALIASADDIFNX {a}x {a}i', 'EXEC'],
    ...['ft.aliasadd {a}y {a}i', 'FT._ALIASDELIFX {a}y', 'FT._ALIASDELIFX {a}unlisted'],
    ...['FT._DROPINDEXIFX {b}i _FORCEKEEPDOCS', 'FT.DROPINDEX {c}i DD', '_FT.SYNUPDATE {a}i g b a'],
  );
  expect(replayed).toMatchObject({ exit: 0 });
  expect(await node.run('FT._DEFINITIONS')).toEqual([
    'FT.CREATE {a}i PREFIX 1 {a}: SCHEMA t TAG n NUMERIC'.split(' '),
    ['FT.ALIASADD', '{a}x', '{a}i'],
    ['FT.SYNUPDATE', '{a}i', 'g', 'a', 'b'],
  ]);
  expect([await node.run('EXISTS {b}:1'), await node.run('EXISTS {c}:1')]).toEqual([1, 0]);
});
