import { expect, test } from 'vitest';
import { Streams } from '../../../../../sim/world/streams.ts';
import { Replica } from '../../../apply/testing/fixture.ts';
import { Session } from '../../../apply/testing/fixture-queries.ts';
import { reply } from '../../../apply/testing/fixture-words.ts';
import { encodeCommandList } from '../../../commands/payload.ts';
import { RESULT_HEAD_BYTES } from '../../../commands/result-reader.ts';
import { OPERATION } from '../../../types.ts';
import {
  commandsOfCatalog,
  readSearchCatalog,
  writeSearchCatalog,
} from '../definitions/catalog.ts';
import { ATTRIBUTES_MAX, INDEXES_PER_KEY_MAX, PREFIXES_MAX } from '../definitions/definition.ts';
import { readDefinition } from '../definitions/schema.ts';
import { searchOf } from './search-indexes.ts';

const formed = (): Replica => Replica.formed({ quotaBytes: 2 ** 30 });

/** A reply in RESP2, without the heads of its strings and arrays. */
function wordsOf(replica: Replica, line: string, database = 0, rights = ''): string {
  const value = encodeCommandList([{ words: line.split(' '), protocol: 2, database }], [], rights);
  const text = replica.one({ operation: OPERATION.COMMANDS, value }).value.slice(RESULT_HEAD_BYTES);
  return text
    .replace(/[$*]\d+\r\n/g, '')
    .replaceAll('\r\n', ' ')
    .trim();
}

const many = (count: number, part: (n: number) => string): string =>
  Array.from({ length: count }, (_, n) => part(n)).join(' ');

test('FT.INFO repeats a definition in the order that RedisVL reads', () => {
  const replica = formed();
  reply(
    replica,
    'FT.CREATE i on json prefix 2 a: b: SCORE 0.5 STOPWORDS 1 The LANGUAGE english SCHEMA ' +
      '$.t AS t TEXT NOSTEM WEIGHT 2 SORTABLE $.g AS g TAG SEPARATOR ; INDEXMISSING CASESENSITIVE ' +
      '$.n NUMERIC SORTABLE $.v AS v VECTOR HNSW 6 TYPE FLOAT32 DIM 3 DISTANCE_METRIC COSINE',
  );
  const info = wordsOf(replica, 'FT.INFO i');
  expect(info.split(' num_docs')[0]).toBe(
    'index_name i index_options index_definition key_type JSON prefixes a: b: default_score 0.5 attributes ' +
      'identifier $.t attribute t type TEXT WEIGHT 2 SORTABLE NOSTEM ' +
      'identifier $.g attribute g type TAG SEPARATOR ; CASESENSITIVE INDEXMISSING ' +
      'identifier $.n attribute $.n type NUMERIC SORTABLE UNF ' +
      'identifier $.v attribute v type VECTOR algorithm HNSW data_type FLOAT32 dim :3 ' +
      'distance_metric COSINE M :16 ef_construction :200',
  );
  expect(info).toMatch(/indexing :0 percent_indexed 1 .* stopwords_list the$/);
});

test.each([
  ['FILTER 1 SCHEMA a TAG', 'FILTER is not supported'],
  ['LANGUAGE elvish SCHEMA a TAG', 'LANGUAGE elvish is not supported'],
  ['NOFREQS SCHEMA a TAG', 'NOFREQS is not supported'],
  ['SCHEMA a TEXT PHONETIC dm:de', 'it takes dm:en'],
  ['SCHEMA a GEOSHAPE', 'GEOSHAPE is not supported'],
  ['SCHEMA a TAG a TEXT', 'Duplicate field in schema - a'],
  ['SCHEMA a WHAT', 'Invalid field type for field `a`'],
  ['SCHEMA', 'Fields arguments are missing'],
  ['ON HASH', 'No schema found'],
  ['SCORE 2 SCHEMA a TAG', 'a number from 0 to 1'],
  ['ON JSON SCHEMA $[ TAG', 'Invalid JSONPath'],
  [`SCHEMA ${many(ATTRIBUTES_MAX + 1, (n) => `a${n} TAG`)}`, 'limited to 256 fields'],
  [`PREFIX 65 ${many(PREFIXES_MAX + 1, String)} SCHEMA a TAG`, 'at most 64 prefixes'],
  [`STOPWORDS 1 ${'x'.repeat(70_000)} SCHEMA a TAG`, 'at most 65536 bytes'],
])('FT.CREATE refuses what it cannot do (%#)', (words, error) => {
  const replica = formed();
  expect(reply(replica, `FT.CREATE i ${words}`)).toContain(error);
  expect(searchOf(replica.state).isUsed).toBe(false);
});

test('only so many indexes may cover one key', () => {
  const replica = formed();
  for (let n = 1; n < INDEXES_PER_KEY_MAX; n++)
    reply(replica, `FT.CREATE ${n} PREFIX 1 a SCHEMA g TAG`);
  expect(wordsOf(replica, 'FT.CREATE x PREFIX 1 ab SCHEMA g TAG')).toBe('+OK');
  expect(wordsOf(replica, 'FT.CREATE y PREFIX 1 ac SCHEMA g TAG')).toBe('+OK');
  expect(wordsOf(replica, 'FT.CREATE z SCHEMA g TAG')).toContain('At most 32 indexes may cover');
});

test('an alias stands for its index, and goes with it', () => {
  const replica = formed();
  reply(replica, 'FT.CREATE i SCHEMA g TAG', 'FT.CREATE o SCHEMA h TAG', 'HSET k g one h two');
  const transcript = [
    ['FT.ALIASADD a i', '+OK'],
    ['FT.TAGVALS a g', 'one'],
    ['FT.ALIASADD a o', '-Alias already exists'],
    ['FT.ALIASADD b a', '-Unknown index name (or name is an alias itself)'],
    ['FT.ALIASADD o i', '-Alias conflicts with an existing index name'],
    ['FT.CREATE a SCHEMA g TAG', '-Index already exists'],
    ['FT.ALIASUPDATE a o', '+OK'],
    ['FT.ALTER a SCHEMA ADD g TAG', '+OK'],
    ['FT.TAGVALS a g', 'one'],
    ['FT._DEFINITIONS', 'FT.CREATE i SCHEMA g TAG FT.CREATE o SCHEMA h TAG g TAG FT.ALIASADD a o'],
    ['FT.DROPINDEX a', '+OK'],
    ['FT.ALIASDEL a', '-Alias does not exist'],
    ['FT._LIST', '+i'],
    ['FT.DROPINDEX i DD', '+OK'],
    ['DBSIZE', ':0'],
  ];
  expect(transcript.map(([line]) => [line, wordsOf(replica, line!)])).toEqual(transcript);
});

test('only database 0 has indexes, and its flush drops them even if it has no keys', () => {
  const replica = formed();
  reply(replica, 'FT.CREATE i SCHEMA g TAG');
  expect(wordsOf(replica, 'FT.CREATE o SCHEMA g TAG', 1)).toBe('-Cannot create index on db != 0');
  expect(wordsOf(replica, 'FT.INFO i', 1)).toMatch(
    /no such index.* \(only database 0 has indexes\)$/,
  );
  wordsOf(replica, 'FLUSHDB', 1);
  expect(wordsOf(replica, 'FT._LIST')).toBe('+i');
  wordsOf(replica, 'FLUSHDB');
  expect(wordsOf(replica, 'FT._LIST')).toBe('');
});

test('changing an index needs the rights to all its keys', () => {
  const replica = formed();
  const as = (line: string): string => wordsOf(replica, line, 0, '~mine:* +@all');
  reply(replica, 'FT.CREATE all SCHEMA n NUMERIC g TAG', 'HSET secret n no');
  expect(as('FT.CREATE mine PREFIX 1 mine:a SCHEMA g TAG')).toBe('+OK');
  const lines = [
    'FT.CREATE o SCHEMA g TAG',
    'FT.DROPINDEX all DD',
    'FT.ALTER all SCHEMA ADD h TAG',
  ];
  for (const line of [...lines, 'FT.ALIASADD a all', 'FT.TAGVALS all g']) {
    expect(as(line)).toMatch(/^-NOPERM/);
  }
  expect(as('FT.INFO all')).not.toContain('secret');
  expect(wordsOf(replica, 'FT.INFO all')).toContain('secret');
});

test('a user sees only the indexes of which it may read some key', () => {
  const replica = formed();
  const as = (line: string): string => wordsOf(replica, line, 0, '~mine:* ~one:1 %W~pay:* +@all');
  const prefixes = { wide: 'm', narrow: 'mine:a', single: 'one:', pay: 'pay:', near: 'one:12' };
  for (const [name, prefix] of Object.entries(prefixes))
    reply(replica, `FT.CREATE ${name} PREFIX 1 ${prefix} SCHEMA t TEXT`);
  reply(replica, 'FT.ALIASADD wages pay', 'FT.ALIASADD own wide', 'FT.SYNUPDATE pay g a b');
  expect(as('FT._LIST')).toBe('+wide +narrow +single');
  expect(as('FT._DEFINITIONS')).toMatch(/^FT.CREATE wide .* FT.ALIASADD own wide$/);
  expect(as('FT._DEFINITIONS')).not.toMatch(/pay|near/);
  for (const line of ['FT.INFO pay', 'FT.INFO wages', 'FT.SYNDUMP pay'])
    expect(as(line)).toMatch(/^-NOPERM/);
  expect(wordsOf(replica, 'FT._LIST')).toContain('pay');
});

test('at feature level 7, every user sees every index', () => {
  const replica = Replica.formed({ quotaBytes: 2 ** 30, featureLevel: 7 });
  reply(replica, 'FT.CREATE pay PREFIX 1 pay: SCHEMA t TEXT', 'FT.ALIASADD wages pay');
  for (const line of ['FT._LIST', 'FT._DEFINITIONS', 'FT.INFO pay']) {
    expect(wordsOf(replica, line, 0, '~mine:* +@all')).toContain('pay');
    expect(wordsOf(replica, line, 0, '~mine:* +@all')).toBe(wordsOf(replica, line));
  }
});

test('any words give a definition or an error, and the catalog gives each definition back', () => {
  const stream = new Streams('1').stream('schema');
  const words = (
    'ON JSON HASH PREFIX STOPWORDS SCORE SCHEMA AS TAG TEXT NUMERIC GEO VECTOR FLAT SORTABLE WEIGHT ' +
    'SEPARATOR NOINDEX INDEXMISSING 0 1 2 -1 $.a $[ 3:\n \xff'
  ).split(' ');
  let valid = 0;
  for (let round = 0; round < 5000; round++) {
    const some = (most: number) =>
      Array.from({ length: stream.below(most) }, () => stream.pick(words));
    const index = readDefinition(round, ['', ...some(3), 'SCHEMA', ...some(2), 'TAG', ...some(4)]);
    if (typeof index === 'string') continue;
    valid++;
    const catalog = {
      synonyms: new Map(),
      indexes: [index],
      dropping: [index],
      aliases: new Map([['\n', '']]),
    };
    const read = readSearchCatalog(writeSearchCatalog(catalog));
    expect([read, commandsOfCatalog(read).length]).toEqual([catalog, 2]);
  }
  expect(valid).toBeGreaterThan(100);
});

test('at level 7, SKIPINITIALSCAN is accepted, and the older keys are indexed all the same', () => {
  const session = new Session();
  session.run('HSET a g x t word', 'FT.CREATE i SKIPINITIALSCAN SCHEMA g TAG');
  expect(session.run('FT.INFO i')).toContainEqual(['SKIPINITIALSCAN']);
  expect(session.run('FT.ALTER i SKIPINITIALSCAN SCHEMA ADD t TEXT')).toBe('+OK');
  expect(session.keys('@g:{x} word')).toBe('a');
});
