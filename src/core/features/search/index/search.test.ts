/** The indexes follow their keys. `checkWholeStore` compares them with a scan after each step. */

import { expect, test } from 'vitest';
import { SIMULATED_SCRIPTS } from '../../../../../sim/world/scripts.ts';
import { Streams } from '../../../../../sim/world/streams.ts';
import { concatBytes } from '../../../../base/bytes.ts';
import { checkWholeStore } from '../../../apply/check.ts';
import {
  commandsEntry,
  keyed,
  put,
  Replica,
  CONFIG as USUAL,
} from '../../../apply/testing/fixture.ts';
import { call, readCall, reply, type Words } from '../../../apply/testing/fixture-words.ts';
import { complete } from '../../../budget/job.ts';
import { SINCE } from '../../../capabilities.ts';
import { RESULT_HEAD_BYTES } from '../../../commands/result-reader.ts';
import { hasGarbage } from '../../../engine/collections/garbage.ts';
import { contentDigest, logicalBytes } from '../../../engine/totals.ts';
import { OPERATION, STATUS } from '../../../types.ts';
import { type Entries, NO_DOCUMENT } from '../definitions/reader.ts';
import { DOCUMENT_MAX } from './collector.ts';
import type { IndexReader } from './index-reader.ts';
import { UNBUILT } from './overlay.ts';
import { searchOf } from './search-indexes.ts';

const CONFIG = { regionBytes: 1024 * 1024, preimageBytesMax: 2 ** 24, expiredPerEntryMax: 256 };
const SETTINGS = { quotaBytes: 2 ** 30 };
const HASHES = 'FT.CREATE i PREFIX 1 k: SCHEMA g TAG INDEXMISSING t TEXT n NUMERIC p GEO';
const JSONS =
  'FT.CREATE j ON JSON PREFIX 1 k: SCHEMA $.g AS g TAG $.t AS t TEXT $.n AS n NUMERIC ' +
  '$.v AS v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2';

function withIndexes(settings = {}, config = {}): Replica {
  const replica = Replica.formed({ ...SETTINGS, ...settings }, { ...CONFIG, ...config });
  reply(replica, HASHES);
  reply(replica, JSONS);
  return replica;
}

const read = (replica: Replica, ...commands: Words[]): string =>
  replica.read([readCall(...commands)])[0]!.value.slice(RESULT_HEAD_BYTES);

/** The bulk strings of a reply. */
const stringsIn = (text: string): string[] =>
  [...text.matchAll(/\$\d+\r\n(.*?)\r\n/gs)].map((match) => match[1]!);

const tagsOf = (replica: Replica, index = 'i'): string[] =>
  stringsIn(read(replica, `FT.TAGVALS ${index} g`));

const figureOf = (replica: Replica, name: string, index = 'i'): number =>
  Number(new RegExp(`\n${name}\r\n[:,](.*)\r`).exec(read(replica, `FT.INFO ${index}`))![1]);

function load(replica: Replica, count: number): void {
  for (let from = 0; from < count; from += 5000) {
    const keys = Array.from({ length: Math.min(5000, count - from) }, (_, n) => from + n);
    reply(replica, ...keys.map((n) => `HSET k:${n} g ${n % 3}`));
  }
}

/** Opens an index as a read between entries does, at this log time. */
function reading(
  replica: Replica,
  name: string,
  use: (index: IndexReader) => void,
  time = 0,
): void {
  const { state } = replica;
  const { draft } = state.scratch.transaction;
  draft.begin(state);
  draft.logTime = time || state.logTime;
  const definition = searchOf(state).catalog.indexes.find((it) => it.name === name)!;
  use(complete(searchOf(draft.store).ofRequest().open(definition)) as IndexReader);
  draft.end();
}

function keysIn(index: IndexReader, entries: Entries): string[] {
  const keys: string[] = [];
  for (let at = entries.next(); at !== NO_DOCUMENT; at = entries.next()) keys.push(index.keyOf(at));
  return keys;
}

test('indexes equal their keys after every kind of change, also with pauses and after a snapshot', () => {
  const stream = new Streams('1').stream('search');
  const config = { expiredPerEntryMax: 2 };
  const replica = withIndexes({}, config);
  let paused = replica.restored({ ...CONFIG, ...config });
  const key = (): string => `${stream.pick(['k:', 'k:', 'k:', 'x'])}${stream.below(25)}`;
  const word = (): string => stream.pick(['a', 'dogs', 'Dog', 'b\0', '\x01', 'w'.repeat(300), '']);
  const text = (): string => `${word()} ${word()},${word()}`;
  const number = (): string => stream.pick(['1', '-2.5', 'inf', '0', '7', '8', 'no']);
  const ms = (): string => `${1 + stream.below(30)}`;
  const frequent: (() => Words)[] = [
    () => ['HSET', key(), 'g', text(), 't', text(), 'n', number(), 'p', '1.5,2'],
    () => ['HSET', key(), stream.pick(['g', 't', 'other']), text()],
    () => ['JSON.SET', key(), '$', JSON.stringify({ g: [word()], t: text(), v: [1, 2] })],
    () => ['JSON.SET', key(), '$.n', stream.pick(['1', '[2,3]', '"no"'])],
    () => ['HINCRBY', key(), 'n', '1'],
    () => ['HDEL', key(), 'g', 't'],
    () => ['HPEXPIRE', key(), ms(), 'FIELDS', '3', 'g', 't', 'n'],
    () => ['PEXPIRE', key(), ms()],
    () => [stream.pick(['RENAME', 'SET']), key(), key()],
    () => ['COPY', key(), key(), 'REPLACE'],
    () => ['DEL', key(), key()],
    () => ['FT.TAGVALS', stream.pick(['i', 'j']), 'g'],
    () => stream.pick([HASHES, JSONS]),
  ];
  const rare = [
    'SWAPDB 0 1',
    'FLUSHDB',
    'FT.DROPINDEX i DD',
    'FT.DROPINDEX j',
    'FT.ALTER i SCHEMA ADD other TEXT',
  ];
  const draw = (): Words => (stream.permille(25) ? stream.pick(rare) : stream.pick(frequent)());
  const request = () =>
    stream.permille(100)
      ? stream.pick([put(key(), 'v'), keyed(OPERATION.DELETE, key())])
      : call(...Array.from({ length: stream.pick([1, 1, 4]) }, draw));
  let mostBytes = 0;
  for (let step = 0; step < 400; step++) {
    const { appliedIndex, logTime } = replica.state;
    const entry = commandsEntry(appliedIndex + 1, logTime + stream.below(5), [
      request(),
      request(),
    ]);
    expect(paused.applyInSlices(entry)).toEqual(replica.apply(entry));
    expect(contentDigest(paused.state)).toEqual(contentDigest(replica.state));
    expect(paused.state.chainLow).toBe(replica.state.chainLow);
    checkWholeStore(replica.state);
    mostBytes = Math.max(mostBytes, searchOf(replica.state).bytes);
    if (step % 50 === 0) paused = paused.restored({ ...CONFIG, ...config });
  }
  expect(mostBytes).toBeGreaterThan(5000);
});

test('a request reads its own writes, and its own new index', () => {
  const replica = withIndexes({}, { scripts: { ...USUAL.scripts, ...SIMULATED_SCRIPTS } });
  reply(replica, 'HSET k:1 g old', 'HSET k:2 g kept');
  const replies = reply(replica, 'HSET k:1 g new', 'HSET k:3 g added', 'FT.TAGVALS i g');
  expect(stringsIn(replies)).toEqual(['added', 'kept', 'new']);
  const created = reply(replica, 'DEL k:2', 'FT.CREATE o SCHEMA g TAG', 'FT.TAGVALS o g');
  expect(stringsIn(created)).toEqual(['added', 'new']);
  const script = "redis.call('HSET','k:4','g','lua') return redis.call('FT.TAGVALS','i','g')";
  expect(stringsIn(reply(replica, ['EVAL', script, '0']))).toEqual(['added', 'lua', 'new']);
  checkWholeStore(replica.state);
});

test('a reader leaves out expired keys and fields that no entry has removed yet', () => {
  const replica = withIndexes();
  reply(replica, ...[1, 2, 3, 4].map((n) => `HSET k:${n} g a n ${n} t dogs`));
  reply(replica, 'PEXPIRE k:1 10', 'HPEXPIRE k:3 10 FIELDS 1 g');
  const later = replica.state.logTime + 11;
  const use = (index: IndexReader): void => {
    const [g, , n] = index.definition.attributes;
    const range = { min: 1, max: 4, excludesMin: false, excludesMax: true };
    expect([index.documentCount, index.totalLength]).toEqual([3, 3]);
    expect(keysIn(index, index.tag(g!, 'a'))).toEqual(['k:2', 'k:4']);
    expect(keysIn(index, index.missing(g!))).toEqual(['k:3']);
    expect(keysIn(index, index.numbers(n!, range))).toEqual(['k:2', 'k:3']);
    expect(keysIn(index, index.numbers(n!, range, true))).toEqual(['k:3', 'k:2']);
    expect(Array.from(index.byKey(), (document) => index.keyOf(document))).toEqual([
      'k:3',
      'k:2',
      'k:4',
    ]);
    expect(index.documentOf('k:1')).toBeNull();
    expect(index.document(index.documentOf('k:3')!).numbers(n!)).toEqual([3]);
  };
  reading(replica, 'i', use, later);
});

test('postings have the positions of words and stems, and can be sought in any order', () => {
  const replica = Replica.formed(SETTINGS, CONFIG);
  reply(replica, 'FT.CREATE i SCHEMA a TEXT b TEXT WEIGHT 2 NOSTEM');
  reply(
    replica,
    ['HSET', '0', 'a', 'dogs and Dogs bark', 'b', 'dogs'],
    'HSET 1 a cat',
    'HSET 2 b dogs',
  );
  reading(replica, 'i', (index) => {
    const dogs = index.word('dogs');
    expect([dogs.size, dogs.seek(1), dogs.seek(3), dogs.seek(0)]).toEqual([2, 2, NO_DOCUMENT, 0]);
    const inFirst = { attribute: 0, positions: [0, 1] };
    expect(dogs.occurrences()).toEqual([inFirst, { attribute: 1, positions: [3] }]);
    const stems = index.stem('dog');
    expect([stems.next(), stems.occurrences(), stems.next()]).toEqual([0, [inFirst], NO_DOCUMENT]);
    expect(index.document(0)).toMatchObject({ length: 5, frequencyMax: 4 });
    expect([...index.words('')]).toEqual(['bark', 'cat', 'dogs']);
  });
});

test('a value of the wrong type, or at level 8 too many terms, keeps its key out and is reported', () => {
  const replica = withIndexes({ featureLevel: SINCE.packedIndexes });
  const tags = Array.from({ length: DOCUMENT_MAX.TERMS + 1 }, (_, n) => n).join(',');
  reply(
    replica,
    'HSET k:1 g a n one',
    'HSET k:2 g b p 200,0',
    'HSET k:3 g c',
    `HSET k:4 g ${tags}`,
  );
  expect([tagsOf(replica), figureOf(replica, 'hash_indexing_failures')]).toEqual([['c'], 3]);
  expect(read(replica, 'FT.INFO i')).toContain("The value of the attribute 'n' is not a number");
  reply(replica, 'HSET k:1 n 1', 'DEL k:2 k:4');
  expect([tagsOf(replica), figureOf(replica, 'hash_indexing_failures')]).toEqual([['a', 'c'], 0]);
});

test('a word or a tag may be long, but not longer than its limit', () => {
  const replica = withIndexes({ featureLevel: SINCE.packedIndexes });
  const longest = 'x'.repeat(DOCUMENT_MAX.WORD_BYTES);
  for (const field of ['g', 't']) {
    reply(
      replica,
      `HSET k:${field} ${field} a,${longest},b`,
      `HSET k:long-${field} ${field} a,${longest}x,b`,
    );
  }
  expect([figureOf(replica, 'num_docs'), figureOf(replica, 'hash_indexing_failures')]).toEqual([
    2, 2,
  ]);
});

test('JSON gives the elements of an array, booleans as tags, and skips null', () => {
  const replica = withIndexes();
  const documents = ['{"g":["a,b",null,true]}', '{"g":null}', '{"g":1}', '{"g":"x","v":[1]}'];
  reply(replica, ...documents.map((text, n) => ['JSON.SET', `k:${n}`, '$', text]));
  expect([tagsOf(replica, 'j'), figureOf(replica, 'num_docs', 'j')]).toEqual([['a,b', 'true'], 2]);
});

test('the quota counts indexes, and a write that it refuses leaves them as they were', () => {
  const replica = withIndexes({ quotaBytes: 3000 });
  reply(replica, 'HSET k:1 g a');
  const before = contentDigest(replica.state);
  const words = Array.from({ length: 100 }, (_, n) => `w${n}`).join(' ');
  expect(replica.one(call(['HSET', 'k:1', 't', words])).status).toBe(STATUS.QUOTA_EXCEEDED);
  checkWholeStore(replica.state);
  expect(tagsOf(replica)).toEqual(['a']);
  expect(replica.one(call(['HSET', 'other', 't', words])).status).toBe(STATUS.VALUE);
  expect(contentDigest(replica.state)).not.toEqual(before);
  reply(replica, 'FLUSHALL');
  expect([logicalBytes(replica.state), read(replica, 'FT._LIST')]).toEqual([0, '~0\r\n']);
});

test('a build waits while the quota is full, and goes on when there is room', () => {
  const replica = Replica.formed({ quotaBytes: 12_000 }, { ...CONFIG, expiredPerEntryMax: 1 });
  load(replica, 100);
  reply(replica, ['SET', 'filler', 'x'.repeat(3000)], HASHES);
  for (let entry = 0; entry < 100; entry++) replica.run([]);
  expect(read(replica, 'FT.INFO i')).toContain('waiting, because the quota is full');
  expect(logicalBytes(replica.state)).toBeLessThan(12_500);
  expect(tagsOf(replica)).toEqual(['0', '1', '2']);
  reply(replica, ['DEL', 'filler', ...Array.from({ length: 60 }, (_, n) => `k:${n}`)]);
  for (let entry = 0; entry < 100; entry++) replica.run([]);
  expect([figureOf(replica, 'indexing'), figureOf(replica, 'num_docs')]).toEqual([0, 40]);
});

test('a search refuses while much is unbuilt, and a snapshot during the build leads to the same index', () => {
  const replica = Replica.formed(SETTINGS, CONFIG);
  load(replica, UNBUILT.DOCUMENTS_MAX + 1000);
  reply(replica, HASHES);
  expect(read(replica, 'FT.TAGVALS i g')).toMatch(/^-ERR Index 'i' is still being built \(\d %\)/);
  const { appliedIndex } = replica.state;
  const parts: Uint8Array[] = [];
  replica.step({ kind: 'snapshot-begin', meta: replica.meta() });
  for (let entry = 0; entry < 8; entry++) {
    replica.run([]);
    parts.push(replica.step({ kind: 'snapshot-slice', bytesMax: 4096 }).snapshot!);
  }
  expect([tagsOf(replica), figureOf(replica, 'indexing')]).toEqual([['0', '1', '2'], 1]);
  const copy = new Replica(CONFIG);
  expect(copy.load(concatBytes([...parts, replica.restOfSnapshot()])).loaded?.index).toBe(
    appliedIndex,
  );
  for (const each of [replica, copy]) while (searchOf(each.state).isBusy) each.run([]);
  expect(copy.state.chainLow).toBe(replica.state.chainLow);
  expect(figureOf(copy, 'num_docs')).toBe(UNBUILT.DOCUMENTS_MAX + 1000);
});

test('FT.DROPINDEX DD deletes the keys of a large index in later entries, except those written since', () => {
  const replica = Replica.formed(SETTINGS, { ...CONFIG, expiredPerEntryMax: 1 });
  reply(replica, 'FT.CREATE i PREFIX 1 k: SCHEMA g TAG');
  load(replica, 400);
  reply(replica, 'EXPIRE k:97 100', 'HSETEX k:95 PX 5 FIELDS 1 other x');
  reply(replica, 'HSET k:own g x', 'FT.DROPINDEX i DD');
  expect(reply(replica, 'HSET k:99 g new', 'EXPIRE k:98 100', 'FT._LIST')).toBe(
    ':0\r\n:1\r\n~0\r\n',
  );
  expect(reply(replica, 'PERSIST k:97', 'PERSIST k:96')).toBe(':1\r\n:0\r\n');
  // The expiry of a field is no write, so k:95 goes too.
  replica.run([], replica.state.logTime + 10);
  checkWholeStore(replica.state);
  let entries = 0;
  for (; searchOf(replica.state).isBusy || hasGarbage(replica.state); entries++) replica.run([]);
  expect([entries > 50, read(replica, 'DBSIZE', 'EXISTS k:99 k:98 k:97')]).toEqual([
    true,
    ':3\r\n:3\r\n',
  ]);
  expect(searchOf(replica.state).bytes).toBe(0);
  checkWholeStore(replica.state);
});

test('a new document takes the lowest free number', () => {
  const replica = withIndexes();
  load(replica, 10);
  reply(replica, 'DEL k:7 k:3');
  reply(replica, 'HSET k:a g x', 'HSET k:b g x', 'HSET k:c g x');
  reading(replica, 'i', (index) =>
    expect(['k:a', 'k:b', 'k:c'].map((key) => index.documentOf(key))).toEqual([3, 7, 10]),
  );
});
