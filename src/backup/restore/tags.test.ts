import { expect, test } from 'vitest';
import { dump } from '../../cli/testing/every-type.ts';
import { USUAL_NAMED } from '../../core/named-settings.ts';
import { historyOf } from '../history.ts';
import { LoneNode, Transcript } from '../testing/backup-stage.ts';
import { restoreMatching } from './match.ts';
import { Target } from './target.ts';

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
  const job = { plan, progress, target: new Target(target.client), pattern: Buffer.from('*') };
  await restoreMatching({ ...job, ...choices });
  expect(await dump(target.client)).toEqual(before);

  await (await LoneNode.boot({ groupCount: 3 })).restore(plan, { progress, isDryRun: true });
  expect(progress.lines).toContainEqual(expect.stringContaining('lacks the tag patterns q:*:'));
});
