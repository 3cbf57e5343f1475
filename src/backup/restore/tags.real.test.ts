import { expect, test } from 'vitest';
import { dump } from '../../cli/testing/every-type.ts';
import { USUAL_NAMED } from '../../core/named-settings.ts';
import { historyOf } from '../history.ts';
import { LoneNode, Transcript } from '../testing/backup-stage.ts';
import { restoreMatching } from './match.ts';

const named = { ...USUAL_NAMED, tagPatterns: 'q:*:' };

test("backups find a key by their cluster's tag patterns, and restores by the target's", async () => {
  const source = await LoneNode.boot({ groupCount: 4, named });
  const keys = Array.from({ length: 8 }, (_, at) => `q:a:${at}`);
  await source.run(['MSET', ...keys.flatMap((key) => [key, key])]);
  // Each is staged under a longer name, which the pattern must not move to another group.
  for (const key of ['q:a', 'q:b', 'q:c']) await source.run(['RPUSH', key, 'x'.repeat(300_000), 1]);
  const [plan, before, progress] = [
    await source.backUp(),
    await dump(source.client),
    new Transcript(),
  ];

  const found: string[] = [];
  for (const key of keys.slice(0, 4)) {
    const question = { key: Buffer.from(key), database: 0, since: 0, until: 2 ** 50, progress };
    await historyOf(plan.archive, { ...question, report: ({ state }) => state && found.push(key) });
  }
  expect(found).toEqual(keys.slice(0, 4));

  const target = await LoneNode.boot({ groupCount: 3, named });
  await target.restore(plan);
  expect(await dump(target.client)).toEqual(before);
  await target.run('FLUSHALL');
  const choices = { database: null, overwrites: false, isDryRun: false, move: null };
  const job = {
    plan,
    account: progress.account,
    target: target.asTarget(),
    pattern: Buffer.from('*'),
  };
  await restoreMatching({ ...job, ...choices });
  expect(await dump(target.client)).toEqual(before);

  await (await LoneNode.boot({ groupCount: 3 })).restore(plan, {
    account: progress.account,
    isDryRun: true,
  });
  expect(progress.lines).toContainEqual(expect.stringContaining('lacks the tag patterns q:*:'));
});

test('a restore places keys by the spread prefixes of its target, and notes what it separates', async () => {
  const spreading = (spreadPrefixes: string) =>
    LoneNode.boot({ groupCount: 4, named: { ...USUAL_NAMED, spreadPrefixes } });
  const source = await spreading('cache:');
  const keys = ['cache:1', 'cache:2', 'cache:3', 'job:1', 'job:2', 'job:3'];
  for (const key of keys) await source.run(['SET', key, key]);
  for (const key of ['cache:l', 'job:l']) await source.run(['RPUSH', key, 'x'.repeat(300_000), 1]);
  const [plan, before] = [await source.backUp(), await dump(source.client)];

  const found: string[] = [];
  for (const key of keys) {
    const question = { key: Buffer.from(key), database: 0, since: 0, until: 2 ** 50 };
    const report = ({ state }: { state: unknown }) => state && found.push(key);
    await historyOf(plan.archive, { ...question, progress: new Transcript(), report });
  }
  expect(found).toEqual(keys);

  const notes: string[][] = [];
  for (const prefixes of ['cache:1', 'cache: job:', '']) {
    const [target, progress] = [await spreading(prefixes), new Transcript()];
    await target.restore(plan, { account: progress.account });
    expect(await dump(target.client)).toEqual(before);
    notes.push(
      progress.lines.flatMap((line) => /the cluster (.*spreads.*?)\./.exec(line)?.[1] ?? []),
    );
  }
  expect(notes).toEqual([[], ['also spreads job:'], ['spreads all keys, and not only cache:']]);
});
