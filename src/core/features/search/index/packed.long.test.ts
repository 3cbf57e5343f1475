/** PACKED indexes: their blocks, FT.ALTER, and the rebuild. `checkWholeStore` compares them with a scan. */

import { expect, test } from 'vitest';
import { Streams } from '../../../../../sim/world/streams.ts';
import { checkWholeStore } from '../../../apply/check.ts';
import { Replica } from '../../../apply/testing/fixture.ts';
import { readCall, reply, type Words } from '../../../apply/testing/fixture-words.ts';
import { SINCE } from '../../../capabilities.ts';
import { RESULT_HEAD_BYTES } from '../../../commands/result-reader.ts';
import { setSettings } from '../../../engine/settings.ts';
import { contentDigest, logicalBytes } from '../../../engine/totals.ts';
import { FORMAT } from '../definitions/definition.ts';
import { hasSearchWork, waitingRebuild } from './background.ts';
import { searchOf } from './search-indexes.ts';

const CONFIG = { regionBytes: 1024 * 1024, preimageBytesMax: 2 ** 24, expiredPerEntryMax: 16 };
const INDEX = 'FT.CREATE i PREFIX 1 k: SCHEMA t TEXT g TAG INDEXMISSING u TEXT WEIGHT 2';
const VECTOR = 'VECTOR FLAT 6 TYPE UINT8 DIM 2 DISTANCE_METRIC L2';

const formed = (featureLevel = SINCE.packedIndexes): Replica =>
  Replica.formed({ quotaBytes: 2 ** 30, featureLevel }, CONFIG);

const read = (replica: Replica, words: Words, time = 0): string =>
  replica.read([readCall(words)], time)[0]!.value.slice(RESULT_HEAD_BYTES);

/** The number of matches, or the error. */
function count(replica: Replica, query: string): string {
  const text = read(replica, ['FT.SEARCH', 'i', query, 'LIMIT', '0', '0', 'DIALECT', '2']);
  return /total_results\r\n:(\d+)/.exec(text)?.[1] ?? text;
}

function fill(replica: Replica, keys: number, fields: (n: number) => string[]): void {
  for (let from = 0; from < keys; from += 1000) {
    const some = Array.from({ length: Math.min(1000, keys - from) }, (_, n) => from + n);
    reply(replica, ...some.map((n) => ['HSET', `k:${n}`, ...fields(n)]));
  }
}

function finish(replica: Replica): void {
  while (hasSearchWork(replica.state)) replica.run([]);
}

const change = ({ state }: Replica, settings: object): void =>
  setSettings(state, { ...state.settings!, ...settings });

/** The work that the command causes. */
function workOf(replica: Replica, words: Words): number {
  const { spent } = replica.state.budget;
  reply(replica, words);
  return replica.state.budget.spent - spent;
}

test('blocks split, join and answer like the cells of level 7, and count the same after any history', () => {
  const stream = new Streams('1').stream('blocks');
  const replicas = [formed(), formed(SINCE.search)];
  const [packed, plain] = replicas as [Replica, Replica];
  const last = new Map<string, Words>();
  const word = (): string =>
    stream.pick(['x', 'x', 'dogs', 'dog', 'w'.repeat(300), `r${stream.below(40)}`]);
  const text = (): string =>
    Array.from({ length: stream.pick([1, 2, 3, 5, 5, 400]) }, word).join(' ');
  for (const replica of replicas) reply(replica, INDEX);
  for (let round = 0; round < 12; round++) {
    const commands = Array.from({ length: 250 }, (): Words[] => {
      const key = `k:${stream.below(600)}`;
      const tag = stream.pick(['g', 'g', 'other']);
      const set = ['HSET', key, 't', text(), 'u', word(), tag, word()];
      const isDeleted = stream.below(10) < (round % 4 === 3 ? 9 : 1);
      if (isDeleted) last.delete(key);
      else last.set(key, set);
      return isDeleted ? [['DEL', key]] : [['DEL', key], set];
    }).flat();
    for (const replica of replicas) reply(replica, ...commands);
    checkWholeStore(packed.state);
    for (const query of [
      'x',
      'dog r3',
      '"x dogs"',
      '@u:x -r1*',
      '@g:{x|r7} x',
      'ismissing(@g) r2',
    ]) {
      const search = ['FT.SEARCH', 'i', query, 'WITHSCORES', 'NOCONTENT', 'DIALECT', '2'];
      expect(read(packed, search)).toBe(read(plain, search));
      const inside = [['HSET', 'k:1', 't', 'x dogs r3'], search, ['DEL', 'k:1']];
      expect(reply(packed, ...inside)).toBe(reply(plain, ...inside));
    }
    last.delete('k:1');
  }
  const copy = formed();
  reply(copy, INDEX);
  reply(copy, ...[...last.values()].reverse());
  expect(searchOf(copy.state).bytes).toBe(searchOf(packed.state).bytes);
  reply(packed, ['DEL', ...last.keys()]);
  checkWholeStore(packed.state);
  expect(searchOf(packed.state).bytes).toBeLessThan(100);
});

test.each([
  [
    'HASH',
    't TEXT n NUMERIC',
    (t: string) => ['HSET', 'k', 't', t],
    (f: string) => `HINCRBY k ${f} 1`,
  ],
  [
    'JSON',
    '$.t AS t TEXT $.n AS n NUMERIC',
    (t: string) => ['JSON.SET', 'k', '$', JSON.stringify({ t, n: 0, views: 0 })],
    (f: string) => `JSON.NUMINCRBY k $.${f} 1`,
  ],
])('a write to a %s splits no text that it has left as it was', (type, schema, set, increase) => {
  const replica = formed();
  reply(replica, `FT.CREATE i ON ${type} SCHEMA ${schema}`);
  const text = Array.from({ length: 3000 }, (_, n) => `w${n}`).join(' ');
  const whole = workOf(replica, set(text));
  for (const words of [increase('views'), increase('n'), set(text), increase('n')]) {
    expect(workOf(replica, words)).toBeLessThan(whole / 20);
    checkWholeStore(replica.state);
  }
  expect([count(replica, 'w7 @n:[1 inf]'), count(replica, '@n:[0 0]')]).toEqual(['1', '0']);
});

test('a write is indexed also if the old and the new value have the same wyhash', () => {
  const replica = formed();
  reply(replica, 'FT.CREATE i SCHEMA t TEXT g TAG');
  // After these eight bytes, wyhash ignores the next eight under any seed.
  const textOf = (word: string) => `\xc9\xac\x2e\x96\x93\x4b\xb8\x8b,${word},${'x'.repeat(16)}`;
  for (const word of ['before', 'latest'])
    reply(replica, ['HSET', 'k', 't', textOf(word), 'g', textOf(word)]);
  const queries = ['before', '@g:{before}', 'latest', '@g:{latest}'];
  expect(queries.map((query) => count(replica, query))).toEqual(['0', '0', '1', '1']);
  checkWholeStore(replica.state);
});

test('searches go on while FT.ALTER indexes new fields, and one on a new field says to wait', () => {
  const replica = formed();
  reply(replica, 'FT.CREATE i PREFIX 1 k: SCHEMA t TEXT');
  fill(replica, 12_000, (n) => ['t', `w${n % 100}`, 'n', `${n}`, 'u', 'w7']);
  reply(replica, 'FT.ALTER i SCHEMA ADD n NUMERIC');
  expect(count(replica, 'w7')).toBe('120');
  expect(count(replica, '@n:[0 9]')).toMatch(/field 'n' of the index 'i' is still being built/);
  expect(read(replica, 'FT.SEARCH i * SORTBY n')).toMatch(/still being built/);
  const queries = ['w7', '-w7', 'w7*', '"w7"', '%w77%', 'w7|w8'];
  const answers = () =>
    queries.map((query) =>
      read(replica, `FT.SEARCH i ${query} SCORER DISMAX WITHSCORES LIMIT 0 3`),
    );
  const before = answers();
  reply(replica, 'FT.ALTER i SCHEMA ADD u TEXT');
  for (let entries = 0; hasSearchWork(replica.state); entries++) {
    if (entries % 16 === 0) expect(answers()).toEqual(before);
    expect(count(replica, 'w7')).toBe('120');
    replica.run([]);
  }
  expect([count(replica, 'w7'), count(replica, '@n:[0 9]')]).toEqual(['12000', '10']);
});

test.each([SINCE.search, SINCE.packedIndexes])(
  'an index of level %i equals its keys through writes, FT.ALTER, snapshots and the rebuild',
  (level) => {
    const stream = new Streams('2').stream('passes');
    const config = { ...CONFIG, expiredPerEntryMax: 4 };
    let replica = Replica.formed({ quotaBytes: 2 ** 30, featureLevel: level }, config);
    reply(
      replica,
      `${INDEX} v ${VECTOR}`,
      'FT.CREATE j SCHEMA g TAG',
      'FT.CREATE gone SCHEMA t TEXT',
    );
    fill(replica, 60, (n) => [
      't',
      `x w${n}`,
      'v',
      'ab',
      'w',
      'cd',
      'n',
      n === 5 ? 'no' : '1',
      'y',
      'x',
    ]);
    finish(replica);
    change(replica, { featureLevel: SINCE.packedIndexes });
    const changes = ['n NUMERIC', `w ${VECTOR}`, 'y TEXT INDEXMISSING'].map(
      (it) => `FT.ALTER i SCHEMA ADD ${it}`,
    );
    changes.push('FT.DROPINDEX gone');
    for (let round = 0; changes.length > 0 || hasSearchWork(replica.state); round++) {
      const key = `k:${stream.below(70)}`;
      const writes = [
        `HSET ${key} t dogs`,
        `HINCRBY ${key} m 1`,
        `HDEL ${key} y`,
        `HSET ${key} v ef g a`,
      ];
      writes.push(`PEXPIRE ${key} 0`, `HPEXPIRE ${key} 0 FIELDS 1 t`);
      reply(replica, (round % 7 === 3 && changes.shift()) || stream.pick(writes));
      checkWholeStore(replica.state);
      if (round % 9 !== 0) continue;
      const restored = replica.restored(config);
      expect(contentDigest(restored.state)).toEqual(contentDigest(replica.state));
      expect(logicalBytes(restored.state)).toBe(logicalBytes(replica.state));
      const nearest = [
        'FT.SEARCH',
        'i',
        '*=>[KNN 3 @v $v]',
        'PARAMS',
        '2',
        'v',
        'ab',
        'DIALECT',
        '2',
      ];
      expect(read(restored, nearest)).toBe(read(replica, nearest));
      replica = restored;
    }
    const { indexes } = searchOf(replica.state).catalog;
    expect(indexes.map(({ format }) => format)).toEqual([FORMAT.PACKED, FORMAT.PACKED]);
  },
);

test('a rebuild counts nothing, waits without room, gives its room to writes, and goes on later', () => {
  const replica = formed(SINCE.search);
  const search = searchOf(replica.state);
  reply(replica, INDEX);
  fill(replica, 1000, (n) => ['t', `x w${n} dogs`]);
  const before = logicalBytes(replica.state);
  change(replica, { featureLevel: SINCE.packedIndexes, quotaBytes: Math.round(1.2 * before) });
  finish(replica);
  expect([waitingRebuild(replica.state), logicalBytes(replica.state)]).toEqual(['i', before]);
  expect(search.successorBytes).toBeGreaterThan(0.1 * before);
  expect(reply(replica, ['SET', 'large', 'x'.repeat(0.19 * before)])).toBe('+OK\r\n');
  expect(search.successorBytes).toBeLessThan(100);
  expect([hasSearchWork(replica.state), count(replica, 'dog')]).toEqual([false, '1000']);
  checkWholeStore(replica.state);
  change(replica, { quotaBytes: 2 * before });
  finish(replica);
  expect([waitingRebuild(replica.state), count(replica, 'dog')]).toEqual([null, '1000']);
  expect(search.catalog.indexes[0]!.format).toBe(FORMAT.PACKED);
  checkWholeStore(replica.state);
});

test('a search among many expired keys finds none of them, and costs no more than its matches', () => {
  const replica = formed();
  reply(replica, `${INDEX} v ${VECTOR}`);
  fill(replica, 3000, (n) => ['g', n < 3 ? 'ada' : 'guest', 't', 'x', 'v', n < 3 ? 'zz' : 'ab']);
  reply(replica, ...Array.from({ length: 2998 }, (_, n) => `PEXPIRE k:${n + 2} 1`));
  replica.run([], replica.state.logTime + 10);
  const { spent } = replica.state.budget;
  expect(count(replica, '@g:{ada}')).toBe('2');
  expect(replica.state.budget.spent - spent).toBeLessThan(100_000);
  expect(['*', 'x', '-@g:{ada}'].map((query) => count(replica, query))).toEqual(['2', '2', '0']);
  const nearest = [
    'FT.SEARCH',
    'i',
    '*=>[KNN 1 @v $v]',
    'NOCONTENT',
    'PARAMS',
    '2',
    'v',
    'ab',
    'DIALECT',
    '2',
  ];
  expect(read(replica, nearest)).toContain('k:0');
});

test('SKIPINITIALSCAN is refused if there are keys to skip', () => {
  const replica = formed();
  const create = (prefix: string) => `FT.CREATE i PREFIX 1 ${prefix} SKIPINITIALSCAN SCHEMA g TAG`;
  reply(replica, 'HSET k:1 g x');
  expect(reply(replica, create('k:'))).toMatch(/^-ERR SKIPINITIALSCAN/);
  expect(reply(replica, 'HSET b:1 g x', create('b:'))).toMatch(/-ERR SKIPINITIALSCAN/);
  expect(reply(replica, create('c:'))).toBe('+OK\r\n');
  expect(reply(replica, 'FT.ALTER i SKIPINITIALSCAN SCHEMA ADD t TEXT')).toBe('+OK\r\n');
  reply(replica, 'HSET c:1 g x');
  expect(reply(replica, 'FT.ALTER i SKIPINITIALSCAN SCHEMA ADD u TEXT')).toMatch(/^-ERR SKIP/);
});
