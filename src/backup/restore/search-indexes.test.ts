import { expect, test } from 'vitest';
import { USUAL_NAMED } from '../../core/named-settings.ts';
import { until } from '../../runtime/testing/cluster.ts';
import { archiveIn, LoneNode, MemoryPlace, Transcript } from '../testing/backup-stage.ts';
import { planAt } from '../timeline.ts';
import { verifyArchive } from '../verify.ts';
import { restoreMatching } from './match.ts';
import { Target } from './target.ts';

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
  expect(await spread.restore(plan, { progress, skipsRefusedIndexes: true })).toMatchObject({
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

test('a restore to a moment has the indexes as the log had left them', async () => {
  const [source, target, place] = [await LoneNode.boot(), await LoneNode.boot(), new MemoryPlace()];
  const now = async () => (await new Target(source.client).status(0)).time;
  await source.run('FT.CREATE early SCHEMA t TAG');
  const following = await source.follow(place);
  await source.run(
    'FLUSHALL',
    ...LINES,
    'FT.ALTER books SCHEMA ADD n NUMERIC',
    'FT.DROPINDEX {a}i DD',
  );
  const [time, definitions] = [await now(), await source.run('FT._DEFINITIONS')];
  await until(async () => (await now()) > time);
  await source.run('FT.DROPINDEX books DD');
  await following.stop();
  const archive = await archiveIn(place);
  expect(await verifyArchive(archive, new Transcript())).toEqual([]);
  expect(await target.restore(planAt(archive, time, null))).toMatchObject({ keys: 1 });
  expect(await target.run('FT._DEFINITIONS')).toEqual(definitions);
  expect(await found(target, 'shelf')).toBe(1);
});

test("a restore of some keys fills the cluster's indexes, and names those that it lacks", async () => {
  const node = await LoneNode.boot();
  await node.run(...LINES, 'FT.ALIASADD docs {a}i');
  const [plan, progress] = [await node.backUp(), new Transcript()];
  await node.run('FLUSHALL', LINES[0]!);
  const job = { plan, progress, target: new Target(node.client), pattern: Buffer.from('*') };
  await restoreMatching({ ...job, database: null, overwrites: false, isDryRun: false, move: null });
  expect(await found(node, 'books')).toBe(1);
  expect(progress.lines.filter((line) => line.includes('index'))).toEqual([
    expect.stringMatching(/lacks the search index {a}i.* It was: FT.CREATE .* ON JSON/),
    expect.stringMatching(/had an alias: FT.ALIASADD docs '?{a}i/),
  ]);
});
