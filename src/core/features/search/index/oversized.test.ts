/** A document beyond the limits of its index is refused, or else is found by its other attributes. */
import { expect, test } from 'vitest';
import { checkWholeStore } from '../../../apply/check.ts';
import { commandsEntry } from '../../../apply/testing/fixture.ts';
import { floats, Session, type Value } from '../../../apply/testing/fixture-queries.ts';
import { call, type Words } from '../../../apply/testing/fixture-words.ts';
import { SINCE } from '../../../capabilities.ts';
import { encodeChanges } from '../../../settings.ts';
import { OPERATION, STATUS } from '../../../types.ts';
import { hasSearchWork } from './background.ts';
import { DOCUMENT_MAX } from './collector.ts';

const CONFIG = { regionBytes: 2 ** 22, preimageBytesMax: 2 ** 24 };
const CREATE =
  'FT.CREATE i PREFIX 1 k SCHEMA body TEXT state TAG title TEXT n NUMERIC labels TAG ' +
  'v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2';
/** The cheapest way to exceed a limit. */
const LONG = 'x'.repeat(DOCUMENT_MAX.WORD_BYTES + 1);
const oversized = (key: string): Words => [
  ...['HSET', key, 'body', `error ${LONG}`, 'state', 'failed', 'title', 'build', 'n', '2'],
  ...['v', floats(1, 0)],
];
const NAMES_KEY = /^-ERR The field 'body' of the key 'k2' is too large for the index 'i'/;

function change(session: Session, name: 'featureLevel' | 'quotaBytes', value: number): void {
  const command = { operation: OPERATION.SETTINGS, value: encodeChanges([{ name, value }]) };
  const { state } = session.replica;
  session.replica.applyInSlices(commandsEntry(state.appliedIndex + 1, state.logTime, [command]));
}

function formed(level = SINCE.completeSearches): Session {
  const session = new Session(CONFIG, level);
  change(session, 'quotaBytes', 2 ** 28);
  session.run('HSET k1 body error state failed title test n 1');
  return session;
}

function finish({ replica }: Session): void {
  while (hasSearchWork(replica.state)) replica.run([]);
  checkWholeStore(replica.state);
}

/** The index is created over a key that is there already. */
function withPartial(): Session {
  const session = formed();
  session.run(oversized('k2'));
  session.run(CREATE);
  finish(session);
  return session;
}

const statusOf = ({ replica }: Session, ...commands: Words[]): number =>
  replica.one(call(...commands)).status;

function infoOf(session: Session, name: string): Value {
  const info = (session.run('FT.INFO i') as Value[]).flat();
  return info[info.indexOf(name) + 1]!;
}

test.each<[string, Words[]]>([
  ['HSET', [oversized('k2')]],
  ['a later HSET', [['HSET', 'k1', 'labels', LONG]]],
  ['many words', [['HSET', 'k2', 'body', Array.from({ length: 70_000 }, (_, n) => n).join(' ')]]],
  ['JSON.SET', [['JSON.SET', 'k2', '$', `{"t":["${LONG}"]}`]]],
  ['a transaction', ['SET other 1', oversized('k2')]],
  ['COPY', ['COPY outside k2']],
  ['RENAME', ['RENAME outside k2']],
  ['a write before the build', ['FT.CREATE new PREFIX 1 n SCHEMA body TEXT', oversized('n1')]],
  [
    'a write before the pass of FT.ALTER',
    ['FT.ALTER i SCHEMA ADD z TAG', ['HSET', 'k1', 'z', LONG]],
  ],
])('%s is refused, and changes nothing', (_, commands) => {
  const session = formed();
  session.run(CREATE, 'FT.CREATE j ON JSON PREFIX 1 k SCHEMA $.t AS t TEXT', oversized('outside'));
  finish(session);
  const content = () =>
    ['DBSIZE', 'HGETALL k1', 'FT._DEFINITIONS', 'FT.INFO i'].map((it) => session.run(it));
  const before = content();
  expect(statusOf(session, ...commands)).toBe(STATUS.DOCUMENT_TOO_LARGE);
  expect(content()).toEqual(before);
  checkWholeStore(session.replica.state);
});

test('RESTORE is refused, but a request that ends within the limits is not', () => {
  const session = formed();
  session.run(CREATE, oversized('outside'));
  const payload = session.run('DUMP outside') as string;
  expect(statusOf(session, ['RESTORE', 'k2', '0', payload])).toBe(STATUS.DOCUMENT_TOO_LARGE);
  expect(statusOf(session, oversized('k2'), 'HDEL k2 body')).toBe(STATUS.VALUE);
});

test('a stored document is found by its other attributes, and FT.INFO names it', () => {
  const session = withPartial();
  const queries = ['*', '@state:{failed}', '@title:build', '@n:[2 2]', '*=>[KNN 1 @v $v]'];
  expect(queries.map((query) => session.keys(query))).toEqual(['k1k2', 'k1k2', 'k2', 'k2', 'k2']);
  expect(session.keys('build', 'INFIELDS 1 title')).toBe('k2');
  expect(session.keys('@state:{failed}', 'INFIELDS 1 body SORTBY n DESC')).toBe('k2k1');
  const names = ['num_docs', 'hash_indexing_failures', 'last indexing error key'];
  expect(names.map((name) => infoOf(session, name))).toEqual([2, 1, 'k2']);
});

test('every search on the attribute that is too large fails, and names the key', () => {
  const session = withPartial();
  for (const query of ['error', '@body:error', '-error', 'err*', '%error%', '"an error"', '~test'])
    expect(session.keys(query), query).toMatch(NAMES_KEY);
  expect(session.run('FT.AGGREGATE i error')).toMatch(NAMES_KEY);
  expect(session.run('HSET k2 n 3', 'FT.SEARCH i error')).toMatch(NAMES_KEY);
  expect(session.run('DEL k2', 'FT.SEARCH i error NOCONTENT')).toEqual([1, 'k1']);
  expect(infoOf(session, 'hash_indexing_failures')).toBe(0);
  checkWholeStore(session.replica.state);
});

test('a key that the user may not read, or that has expired, fails no search', () => {
  const session = withPartial();
  session.rights = '+@all ~k1';
  expect(session.keys('error')).toBe('k1');
  session.rights = '';
  session.run('PEXPIRE k2 10');
  session.replica.run([], session.replica.state.logTime + 20);
  expect(session.keys('error')).toBe('k1');
  checkWholeStore(session.replica.state);
});

test('a partial document takes every write that leaves its large attributes alone or mends one', () => {
  const session = formed();
  session.run(oversized('k2'), ['HSET', 'k2', 'labels', LONG]);
  session.run(CREATE);
  finish(session);
  for (const command of ['FT.TAGVALS i labels', 'FT.SEARCH i * SORTBY labels'])
    expect(session.run(command)).toContain("'labels' of the key 'k2'");
  expect(statusOf(session, ['HSET', 'k2', 'body', `${LONG}y`])).toBe(STATUS.DOCUMENT_TOO_LARGE);
  expect(statusOf(session, 'RENAME k2 k3')).toBe(STATUS.DOCUMENT_TOO_LARGE);
  session.run('HSET k2 state done');
  expect(session.keys('@state:{done}')).toBe('k2');
  session.run('HDEL k2 labels');
  expect([session.keys('@labels:{a}'), session.keys('error')]).toEqual([
    '',
    expect.stringMatching(NAMES_KEY),
  ]);
  checkWholeStore(session.replica.state);
  session.run('HSET k2 body error');
  expect([session.keys('error'), infoOf(session, 'hash_indexing_failures')]).toEqual([
    expect.stringMatching(/^(k\d){2}$/),
    0,
  ]);
  checkWholeStore(session.replica.state);
});

test('FT.ALTER keeps a document whose new attribute is too large, and DD deletes it', () => {
  const session = formed();
  session.run('FT.CREATE i ON JSON SCHEMA $.s AS s TAG');
  session.run(['JSON.SET', 'k2', '$', `{"s":"a","body":"${LONG}"}`]);
  session.run('FT.ALTER i SCHEMA ADD $.body AS body TEXT');
  finish(session);
  expect([session.keys('@s:{a}'), session.keys('word')]).toEqual([
    'k2',
    expect.stringMatching(NAMES_KEY),
  ]);
  expect(session.run('FT.DROPINDEX i DD', 'EXISTS k2')).toBe(0);
  finish(session);
});

test.each([SINCE.search, SINCE.packedIndexes])(
  'after the raise from level %i, no search lacks a key that was left out',
  (level) => {
    const session = formed(level);
    session.run(CREATE);
    const keys = ['k2', 'k3', 'k4', 'k5', 'k6', 'k7', 'k8', 'k9'];
    session.run(...keys.map(oversized), 'HSET k0 state failed n wrong');
    expect(session.keys('@state:{failed}')).toBe('k1');
    // The changelog gives this way to find the keys.
    expect(['k1', 'k2'].map((key) => session.search('*', `INKEYS 1 ${key} LIMIT 0 0`))).toEqual([
      [1],
      [0],
    ]);
    change(session, 'featureLevel', SINCE.completeSearches);
    expect(session.keys('@state:{failed}')).toContain('still being built');
    expect(infoOf(session, 'indexing')).toBe(1);
    session.run('DEL k9');
    checkWholeStore(session.replica.restored(CONFIG).state);
    while (hasSearchWork(session.replica.state)) {
      expect(session.keys('@state:{failed}')).toMatch(/still being built|^k1k2k3k4k5k6k7k8$/);
      checkWholeStore(session.replica.state);
    }
    expect(session.keys('@state:{failed}')).toBe('k1k2k3k4k5k6k7k8');
    expect(session.keys('error')).toMatch(/of the key 'k\d' is too large/);
    expect([infoOf(session, 'indexing'), infoOf(session, 'hash_indexing_failures')]).toEqual([
      0, 8,
    ]);
    finish(session);
  },
);
