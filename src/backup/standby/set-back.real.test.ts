/** A standby whose source, or which itself, is put back to an earlier copy of its disk (ADR 0076). */
import { expect, test } from 'vitest';
import { standbyOf } from '../../operator/standby/own-view.ts';
import { standbyTroubleOf } from '../../operator/standby/view.ts';
import { until } from '../../runtime/testing/cluster.ts';
import { CommandSink } from '../../transfer/follow/sink.ts';
import { LoneNode } from '../testing/backup-stage.ts';
import { numbers, start, TIMEOUT_MS } from '../testing/standby-stage.ts';
import { ClusterImporter } from './importer.ts';
import { cutOverFrom } from './switch-over.ts';

const DIVERGED = /^SOURCE_DIVERGED .* has gone back to an earlier state/;

const write = (node: LoneNode, name: string, count: number) =>
  node.run(...numbers(count).map((n) => `SET ${name}${n} 1`));
const keysAt = async (node: LoneNode): Promise<string[]> =>
  ((await node.run('KEYS *')) as unknown[]).map(String).sort();
const troubleAt = ({ members }: LoneNode) =>
  standbyTroubleOf(standbyOf(members[0]!.daemon.node.state)!)?.code;

/** The standby has `shared0` and three keys that the source's copy lacks. */
async function followed(featureLevel: number, groupCount = 1) {
  const source = await LoneNode.boot({ featureLevel, groupCount }, { trailingEntries: 0 });
  await write(source, 'shared', 1);
  const putBack = await source.copy();
  const stage = await start(source, 1);
  await stage.follow();
  await write(source, 'lost', 3);
  await stage.caughtUp();
  return { ...stage, putBack };
}

/** The source has gone back, and has passed the standby's position again, while no importer ran. */
async function passed(featureLevel: number, groupCount = 1) {
  const stage = await followed(featureLevel, groupCount);
  await stage.miss(async () => {});
  await stage.putBack();
  await write(stage.source, 'new', 40);
  return stage;
}

test('a running importer stops, the mismatch stays on record, and force replaces the copy', async () => {
  const { source, target, sides, progress, follow, ended, putBack } = await followed(8);
  const ending = expect(ended()).rejects.toThrow(DIVERGED);
  await putBack();
  await write(source, 'new', 40);
  await ending;
  expect(troubleAt(target)).toBe('SOURCE_DIVERGED');
  await source.compact();
  await expect(follow()).rejects.toThrow(DIVERGED);
  await expect(cutOverFrom(sides, progress.account, TIMEOUT_MS)).rejects.toThrow(DIVERGED);
  expect(await keysAt(target)).toEqual(['lost0', 'lost1', 'lost2', 'shared0']);

  const running = new ClusterImporter({ ...sides, isForced: true }, progress.account).run();
  await progress.untilSaid(/^copied/, 2);
  expect(troubleAt(target)).not.toBe('SOURCE_DIVERGED');
  await cutOverFrom(sides, progress.account, TIMEOUT_MS);
  await running;
  expect(await keysAt(target)).toEqual(await keysAt(source));
});

test('a compacted log tells too, also for the marks of an earlier version', async () => {
  const { source, target, sides, progress, follow } = await passed(8, 3);
  await source.compact();
  const sink = await CommandSink.begin(sides.fence);
  await sink.editMarks(({ facts, ...mark }) => {
    const { revision, etcdRevision, time } = facts!;
    return { ...mark, facts: { revision, etcdRevision, time } };
  });
  await expect(cutOverFrom(sides, progress.account, TIMEOUT_MS)).rejects.toThrow(DIVERGED);
  await source.run('SET open 1');
  await expect(follow()).rejects.toThrow(DIVERGED);
  expect(troubleAt(target)).toBe('SOURCE_DIVERGED');
});

test('the record ends when the source has the right disk again', async () => {
  const { source, target, follow, miss, differences, putBack } = await followed(8);
  await miss(async () => {});
  const putForward = await source.copy();
  await putBack();
  await expect(follow()).rejects.toThrow(DIVERGED);
  await putForward();
  await follow();
  expect(await differences()).toEqual([]);
  expect(troubleAt(target)).not.toBe('SOURCE_DIVERGED');
});

test('an importer notices that its standby has gone back, although the source is idle', async () => {
  const { source, target, caughtUp } = await followed(8);
  const putBack = await target.copy();
  await write(source, 'late', 1);
  await caughtUp();
  await putBack();
  await until(async () => (await target.run('GET late0')) === '1');
});
