/** An archive and a restore never join two histories of one cluster (ADR 0076). */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { Archiver } from './archiving/archiver.ts';
import { manifestFile } from './file.ts';
import { takeFull } from './full.ts';
import { laterOf } from './joining.ts';
import { type GroupState, headName } from './manifest.ts';
import { recover } from './survivors.ts';
import { archiveIn, LoneNode, MemoryPlace, Transcript } from './testing/backup-stage.ts';
import { numbers } from './testing/standby-stage.ts';
import { planAt, planLatest } from './timeline.ts';
import { verifyArchive } from './verify.ts';

const OPTIONS = { intervalMs: 20, snapshotEveryMs: 1e9, keepMs: 1e9, bufferBytes: 1e9 };
const DIVERGED = /^BACKUP_DIVERGED the cluster has gone back to an earlier state/;

const write = (node: LoneNode, name: string, count: number) =>
  node.run(...numbers(count).map((n) => `SET ${name}${n} 1`));

/** An archiver that is started, and is expected to end by itself. */
async function archiveAgain(node: LoneNode, place: MemoryPlace): Promise<void> {
  const archiver = await Archiver.open(
    place,
    await node.source(),
    OPTIONS,
    new Transcript().account,
  );
  await archiver.run(new AbortController().signal);
}

async function restoredKeys(place: MemoryPlace, groupCount = 1, progress = new Transcript()) {
  const target = await LoneNode.boot({ groupCount });
  await target.restore(planLatest(await archiveIn(place)), { account: progress.account });
  return ((await target.run('KEYS *')) as unknown[]).map(String).sort();
}

test.each([
  [6, false],
  [7, true],
])('at level %d an archiver refuses a log that has passed it again', async (level, isCompacted) => {
  const node = await LoneNode.boot({ featureLevel: level }, { trailingEntries: 0 });
  const [putBack, place] = [await node.copy(), new MemoryPlace()];
  const { stop } = await node.follow(place);
  await write(node, 'lost', 2);
  await stop();
  const putForward = await node.copy();
  await putBack();
  await write(node, 'new', 20);
  if (isCompacted) await node.compact();
  await expect(archiveAgain(node, place)).rejects.toThrow(DIVERGED);
  // The head remembers what a compacted log below level 7 cannot tell.
  await node.compact();
  await expect(archiveAgain(node, place)).rejects.toThrow(DIVERGED);
  expect(await restoredKeys(place)).toEqual(['lost0', 'lost1']);

  await putForward();
  await (await node.follow(place)).stop();
  expect((await archiveIn(place)).head!.hasDiverged).toBeUndefined();
});

test('an archiver that stays reports the mismatch, until the right disk is back', async () => {
  const [node, place] = [await LoneNode.boot(), new MemoryPlace()];
  const putBack = await node.copy();
  const { stop } = await node.follow(place);
  await write(node, 'lost', 2);
  await stop();
  const putForward = await node.copy();
  await putBack();
  await expect(archiveAgain(node, place)).rejects.toThrow(DIVERGED);
  const archive = await archiveIn(place);
  expect(() => planAt(archive, Date.now(), null)).toThrow(/went back to an earlier state/);

  const archiver = await Archiver.open(
    place,
    await node.source(),
    OPTIONS,
    new Transcript().account,
  );
  expect(archiver.hasDiverged).toBe(true);
  expect(await archiver.untilSameHistory(AbortSignal.timeout(100))).toBe(false);
  const waiting = archiver.untilSameHistory(new AbortController().signal);
  await putForward();
  expect(await waiting).toBe(true);
});

test('a group that has lost nothing adds no later writes to the archive', async () => {
  const [node, place] = [await LoneNode.boot({ groupCount: 4 }), new MemoryPlace()];
  await (await node.follow(place)).stop();
  // The archive has another entry than the cluster in only one group, as after a short lost tail.
  const head = (await archiveIn(place)).head!;
  const groups = head.groups.map((it) => (it.group === 1 ? { ...it, stamp: 1 } : it));
  await place.write(headName(head.cluster), manifestFile({ ...head, groups }));
  await write(node, 'new', 20);

  const source = await node.source();
  const position = source.position.bind(source);
  const log = source.log.bind(source);
  // A mismatch is told late, so that the other groups have time to read their logs.
  const late = (error: unknown) => sleep(300).then(() => Promise.reject(error));
  source.position = (...words) => position(...words).catch(late);
  source.log = (...words) => log(...words).catch(late);
  const archiver = await Archiver.open(place, source, OPTIONS, new Transcript().account);
  await expect(archiver.run(new AbortController().signal)).rejects.toThrow(DIVERGED);
  expect(await restoredKeys(place)).toEqual([]);
});

test('a restore does not continue a backup with the log of another history', async () => {
  const [node, place, other] = [await LoneNode.boot(), new MemoryPlace(), new MemoryPlace()];
  await (await node.follow(place)).stop();
  const putBack = await node.copy();
  await write(node, 'lost', 2);
  await node.backUp(other);
  await putBack();
  const { stop } = await node.follow(place);
  await write(node, 'new', 20);
  await stop();
  place.files.set('full.apexkv', other.files.get('full.apexkv')!);
  const progress = new Transcript();
  expect(await restoredKeys(place, 1, progress)).toEqual(
    numbers(20)
      .map((n) => `new${n}`)
      .sort(),
  );
  expect(progress.lines.join()).toContain('full.apexkv is of another history than the log');
  expect(await verifyArchive(await archiveIn(place), new Transcript())).toEqual([]);
});

test('an archiver takes its own snapshot beside a backup of a lost history', async () => {
  const [node, place] = [await LoneNode.boot(), new MemoryPlace()];
  const putBack = await node.copy();
  await write(node, 'lost', 20);
  const name = `${(await node.source()).cluster.slice(0, 12)}-full-20270101T000000.000Z.apexkv`;
  const taking = {
    source: await node.source(),
    account: new Transcript().account,
    patienceMs: 60_000,
  };
  await takeFull({ place, name, origin: 'create' }, taking);
  await putBack();
  await write(node, 'new', 1);
  const { progress, stop } = await node.follow(place);
  await progress.untilSaid(/^took the snapshot/);
  await stop();
  expect(await restoredKeys(place)).toEqual(['new0']);
});

async function recoverInto(place: MemoryPlace, node: LoneNode): Promise<void> {
  await node.client.close();
  await node.stop();
  const destination = async () => ({ place, name: 'recovered.apexkv' });
  await recover({ paths: [node.path], account: new Transcript().account, destination });
}

test('a recovered file with idle groups is preferred to an older archive', async () => {
  const [node, place] = [await LoneNode.boot({ groupCount: 4 }), new MemoryPlace()];
  await (await node.follow(place)).stop();
  await node.backUp(place);
  await write(node, 'late', 1);
  await recoverInto(place, node);
  expect(await restoredKeys(place)).toEqual(['late0']);
});

test('a recovered file of another history leaves the choice to the operator', async () => {
  const [node, place] = [await LoneNode.boot(), new MemoryPlace()];
  const putBack = await node.copy();
  const { stop } = await node.follow(place);
  await write(node, 'lost', 2);
  await stop();
  await putBack();
  await write(node, 'new', 20);
  await recoverInto(place, node);
  await expect(restoredKeys(place)).rejects.toThrow(/^BACKUP_AMBIGUOUS recovered.apexkv and/);
});

test.each([
  ['longer', { index: 12, term: 2, time: 90 }, 'recovered'],
  ['equal', { index: 10, term: 2, time: 50 }, 'archived'],
  ['shorter', { index: 8, term: 2, time: 40 }, 'archived'],
  ['longer, from a deposed leader', { index: 12, term: 1, time: 45 }, 'archived'],
  ['shorter, but written later', { index: 8, term: 2, time: 200 }, null],
  ['equally long, but written later', { index: 10, term: 2, time: 200 }, null],
  ['longer, but written earlier', { index: 12, term: 2, time: 40 }, null],
])('a recovered group that is %s', (_, recovered, later) => {
  const archived = { group: 0, index: 10, term: 2, stamp: 50, time: 100, offset: 0 };
  expect(laterOf(recovered as GroupState, archived)).toBe(later);
});
