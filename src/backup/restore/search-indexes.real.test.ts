import { expect, test } from 'vitest';
import { DOCUMENT_MAX } from '../../core/features/search/index/collector.ts';
import { USUAL_NAMED } from '../../core/named-settings.ts';
import { LoneNode, Transcript } from '../testing/backup-stage.ts';
import { restoreMatching } from './match.ts';

const LINES = [
  'FT.CREATE books PREFIX 1 book: SCHEMA t TAG',
  'FT.CREATE {a}i ON JSON PREFIX 1 {a}: SCHEMA $.t AS t TAG',
  'FT.ALIASADD shelf books',
  'HSET book:1 t red n 1',
  'JSON.SET {a}:1 $ {"t":"red"}',
];

const found = async (node: LoneNode, index: string) =>
  ((await node.run(`FT.SEARCH ${index} @t:{red} NOCONTENT`)) as Map<string, unknown>).get(
    'total_results',
  );

test('a restore declares the search indexes that fit its groups, and leaves out others only if told to', async () => {
  const source = await LoneNode.boot();
  await source.run(...LINES);
  const [plan, progress] = [await source.backUp(), new Transcript()];
  const home = await LoneNode.boot({
    groupCount: 3,
    named: { ...USUAL_NAMED, spreadPrefixes: 'cache:' },
  });
  await home.run('FT.CREATE books PREFIX 1 own: SCHEMA t TEXT');
  expect(await home.restore(plan)).toMatchObject({ searchIndexes: 2, undeclared: 0 });
  expect([await found(home, 'shelf'), await found(home, '{a}i')]).toEqual([1, 1]);
  const spread = await LoneNode.boot({ groupCount: 3 });
  await expect(spread.restore(plan)).rejects.toThrow(
    /cannot hold the search index books, the alias/,
  );
  expect(await spread.run('DBSIZE')).toBe(0);
  expect(
    await spread.restore(plan, { account: progress.account, skipsRefusedIndexes: true }),
  ).toMatchObject({
    searchIndexes: 1,
    undeclared: 2,
  });
  expect(progress.lines.join()).toMatch(/search index books is left out.*alias shelf is left out/);
  expect(await found(spread, '{a}i')).toBe(1);
});

test('an index of a later group is refused before the cluster is closed', async () => {
  const named = { ...USUAL_NAMED, spreadPrefixes: 'cache:' };
  const source = await LoneNode.boot({ groupCount: 3, named });
  await source.run(...LINES);
  const spread = await LoneNode.boot({ groupCount: 3 });
  await expect(spread.restore(await source.backUp())).rejects.toThrow('RESTORE_INDEX_REFUSED');
  expect(await spread.run('SET k v')).toBe('OK');
});

test.each([1, 3])(
  'the undo of a flush in %i groups declares the indexes again, and a restore of some keys names them',
  async (groupCount) => {
    const named = { ...USUAL_NAMED, spreadPrefixes: groupCount === 1 ? '' : 'cache:' };
    const node = await LoneNode.boot({ groupCount, named });
    await node.run(
      ...LINES,
      'FT.ALIASADD docs {a}i',
      'FT.CREATE unused PREFIX 1 none: SCHEMA t TAG',
    );
    const plan = await node.backUp();
    async function restore(pattern: string) {
      const [progress, target] = [new Transcript(), node.asTarget()];
      const choices = { database: null, overwrites: false, isDryRun: false, move: null };
      await restoreMatching({
        plan,
        account: progress.account,
        target,
        pattern: Buffer.from(pattern),
        ...choices,
      });
      return { verdict: progress.account.verdict(), said: progress.lines.join('\n') };
    }
    await node.run('FLUSHALL');
    expect(await restore('{a}:*')).toEqual({
      verdict: expect.stringContaining('search indexes (2)'),
      said: expect.stringMatching(
        /lacks the search index {a}i.* It was: FT.CREATE .* ON JSON.*\n.*It was: FT.ALIASADD docs/,
      ),
    });
    await node.run(LINES[0]!);
    expect((await restore('*')).verdict).toBeNull();
    expect([
      await found(node, 'shelf'),
      await found(node, 'docs'),
      await found(node, 'unused'),
    ]).toEqual([1, 1, 0]);
    await node.run('FLUSHALL', 'FT.CREATE books SCHEMA other TEXT');
    expect((await restore('*')).said).toMatch(
      /search index books: it has another one of this name/,
    );
  },
);

test('a restore and an undo bring back synonyms, but add none to another index of the same name', async () => {
  const [node, empty] = [await LoneNode.boot(), await LoneNode.boot()];
  await node.run(...LINES, 'FT.SYNUPDATE books colors red pink');
  const [plan, dump] = [await node.backUp(), await node.run('FT.SYNDUMP books')];
  expect(await empty.restore(plan)).toMatchObject({ searchIndexes: 2, undeclared: 0 });
  expect(await empty.run('FT.SYNDUMP books')).toEqual(dump);
  async function undoAfter(...lines: string[]): Promise<unknown> {
    await node.run('FLUSHALL', ...lines);
    const [progress, target] = [new Transcript(), node.asTarget()];
    const choices = { database: null, overwrites: false, isDryRun: false, move: null };
    await restoreMatching({
      plan,
      account: progress.account,
      target,
      pattern: Buffer.from('*'),
      ...choices,
    });
    return node.run('FT.SYNDUMP books');
  }
  expect(await undoAfter()).toEqual(dump);
  expect(await undoAfter(LINES[0]!)).toEqual(dump);
  expect(await undoAfter('FT.CREATE books SCHEMA other TEXT')).toEqual(new Map());
});

test('an undo brings back an index with SKIPINITIALSCAN, and can be repeated', async () => {
  const [node, { account }] = [await LoneNode.boot(), new Transcript()];
  await node.run('FT.CREATE i PREFIX 1 skipinitialscan SKIPINITIALSCAN SCHEMA t TEXT');
  await node.run('HSET skipinitialscan:1 t red', 'HSET other t red');
  const job = { plan: await node.backUp(), account, target: node.asTarget() };
  const choices = { database: null, overwrites: false, isDryRun: false, move: null };
  await node.run('FLUSHALL');
  for (const _ of [1, 2]) await restoreMatching({ ...job, ...choices, pattern: Buffer.from('*') });
  expect(account.verdict()).toBeNull();
  expect(`${await node.run('FT._DEFINITIONS')}`).toContain('PREFIX,1,skipinitialscan,SCHEMA');
});

test('a restore and the undo of a flush take an oversized document, which an existing index refuses', async () => {
  const source = await LoneNode.boot();
  const long = 'x'.repeat(DOCUMENT_MAX.WORD_BYTES + 1);
  await source.run(`HSET book:1 t red body ${long}`, `${LINES[0]} body TEXT`);
  const target = await LoneNode.boot();
  const plan = await source.backUp();
  await target.restore(plan);
  expect(await found(target, 'books')).toBe(1);
  async function undoAfter(line: string): Promise<string> {
    await source.run(line);
    const choices = { database: null, overwrites: false, isDryRun: false, move: null };
    const job = { plan, account: new Transcript().account, target: source.asTarget() };
    await restoreMatching({ ...job, pattern: Buffer.from('*'), ...choices });
    return job.account.progress.lines.join();
  }
  await undoAfter('FLUSHALL');
  expect(await found(source, 'books')).toBe(1);
  expect(await undoAfter('DEL book:1')).toMatch(/book:1.*DOCUMENT_TOO_LARGE.*FT.DROPINDEX/);
});
