/** Merging and pruning in virtual time. Each test continues an archive of release 9fba6f63. */

import { randomBytes } from 'node:crypto';
import { expect, test, vi } from 'vitest';
import { NODE_DEFAULTS } from '../../node/config.ts';
import type { LogFile } from '../archive.ts';
import { manifestFile } from '../file.ts';
import { isWithin, listLogs, logBytes, openLog } from '../log-file.ts';
import { headName, logName } from '../manifest.ts';
import type { Chunks } from '../places/place.ts';
import { replicaAt } from '../replica.ts';
import { archiveIn, LoneNode, MemoryPlace, Transcript } from '../testing/backup-stage.ts';
import { type Archiver, releasedArchive, VirtualCluster } from '../testing/virtual-archive.ts';
import { holesOf, periodsOf, planAt, planLatest } from '../timeline.ts';
import { verifyArchive } from '../verify.ts';
import { mergesOf } from './merge.ts';

const SMALL = { intervalMs: 1000, snapshotEveryMs: 16_000, keepMs: 32_000 };
const HOUR_MS = 3_600_000;
/** With APEX_ARCHIVE_HOURS the first test runs for so long, with the default flags. */
const { APEX_ARCHIVE_HOURS = 0 } = process.env;
const HOURS = Number(APEX_ARCHIVE_HOURS);

// These tests load thousands of tiny replicas. Regions of the usual size force a collection for each.
vi.spyOn(NODE_DEFAULTS, 'regionBytes', 'get').mockReturnValue(1024 * 1024);

class WatchedPlace extends MemoryPlace {
  heads = 0;
  /** It runs once, before the first read of a file whose name has `part`. */
  trap: { part: string; act: () => Promise<unknown> } | null = null;

  override write(name: string, chunks: Chunks): Promise<void> {
    if (name.includes('-head.')) this.heads++;
    return super.write(name, chunks);
  }

  override async read(name: string, from: number, to: number) {
    const { trap } = this;
    if (trap !== null && name.includes(trap.part)) {
      this.trap = null;
      await trap.act();
    }
    return await super.read(name, from, to);
  }
}

async function open(options = SMALL) {
  const place = new WatchedPlace();
  const cluster = await VirtualCluster.of(releasedArchive(place));
  const archiver = await cluster.follow(options);
  const run = async (ticks: number): Promise<void> => {
    for (let tick = 0; tick < ticks; tick++) {
      cluster.advance(options.intervalMs);
      await archiver.tick();
    }
  };
  return { place, cluster, archiver, run };
}

const faultsIn = async (place: MemoryPlace) =>
  verifyArchive(await archiveIn(place), new Transcript());

async function indexAt(place: MemoryPlace, ms: number): Promise<number> {
  const archive = await archiveIn(place);
  const plan = planAt(archive, ms, null).groups[3]!;
  return (await replicaAt(archive, plan, new Transcript())).state.appliedIndex;
}

test(
  'the files follow the snapshots that are kept, and the head is written once in an interval',
  async () => {
    const usual = { intervalMs: 5000, snapshotEveryMs: 6 * HOUR_MS, keepMs: 168 * HOUR_MS };
    const options = HOURS > 0 ? usual : { ...SMALL, snapshotEveryMs: 36_000, keepMs: 180_000 };
    const { intervalMs, snapshotEveryMs, keepMs } = options;
    const ticks = HOURS > 0 ? (HOURS * HOUR_MS) / intervalMs : 260;
    const { place, cluster, run } = await open(options);
    let most = 0;
    for (let tick = 0; tick < ticks; tick++) {
      await run(1);
      most = Math.max(most, place.files.size);
    }
    const snapshots = keepMs / snapshotEveryMs + 2;
    expect(most).toBeLessThan(12 * (snapshots + 4 * Math.sqrt(snapshotEveryMs / intervalMs)));
    expect(place.heads).toBe(ticks);
    const { from, to } = periodsOf(await archiveIn(place)).at(-1)!;
    expect(to).toBe(cluster.now);
    expect(to - from).toBeGreaterThanOrEqual(Math.min(keepMs, ticks * intervalMs));
    expect(await faultsIn(place)).toEqual([]);
    if (HOURS > 0) console.log(`${place.files.size} files, at most ${most}; ${place.heads} heads`);
  },
  120_000 + HOURS * 60_000,
);

test('an archive of release 9fba6f63 restores, also after it is continued and merged', async () => {
  const { place, run } = await open({ ...SMALL, keepMs: 1e9 });
  const released = [...place.files.keys()].filter((name) => name.includes('-log-'));
  const target = await LoneNode.boot();
  const { time } = planLatest(await archiveIn(place));
  for (const ticks of [0, 28]) {
    await run(ticks);
    expect(await faultsIn(place)).toEqual([]);
    await target.run('FLUSHALL');
    const plan = planAt(await archiveIn(place), time, null);
    expect(await target.restore(plan, { trustsClock: true })).toMatchObject({ keys: 40 });
    expect(await target.run('MGET key:0 key:39')).toEqual(['2', '2']);
  }
  expect(released.filter((name) => place.files.has(name))).toEqual([]);
});

test('a moment stays the same through two merges, though an entry has an early stamp', async () => {
  const { place, cluster, archiver, run } = await open();
  await run(1);
  cluster.advance(1000, cluster.now + 100);
  await archiver.tick();
  const quiet = cluster.position(3);
  cluster.advance(1000, cluster.now - 500);
  await archiver.tick();
  for (const ticks of [0, 9, 16]) {
    await run(ticks);
    expect(await indexAt(place, quiet.time - 1)).toBe(quiet.index);
    expect(await indexAt(place, quiet.time)).toBe(quiet.index + 1);
  }
});

test.each(['-base-', '-log-'])(
  'verify finds no fault if pruning overtakes a read of %s',
  async (part) => {
    const { place, run } = await open();
    await run(40);
    place.trap = { part, act: () => run(40) };
    expect(await faultsIn(place)).toEqual([]);
    expect(place.trap).toBe(null);
  },
);

test('verify and restore go on in the files that were merged after their listing', async () => {
  const { place, cluster, run } = await open();
  await run(10);
  const [archive, { index }] = [await archiveIn(place), cluster.position(3)];
  const plan = planLatest(archive).groups[3]!;
  await run(18);
  expect(plan.logs.filter(({ name }) => place.files.has(name))).toEqual([]);
  expect((await replicaAt(archive, plan, new Transcript())).state.appliedIndex).toBe(index);
  const { name } = (await listLogs(archive, 3))[0]!;
  place.files.get(name)![30]! ^= 1;
  expect(await verifyArchive(archive, new Transcript())).toEqual([expect.stringContaining(name)]);
  place.files.delete(name);
  expect(await verifyArchive(archive, new Transcript())).toEqual([
    expect.stringMatching(/missing/),
  ]);
});

test('a damaged file is named once and kept, and the files after it are merged', async () => {
  const { place, archiver, run } = await open();
  await run(1);
  const { name } = (await listLogs(archiver.writer.archive, 3)).at(-1)!;
  place.files.get(name)![30]! ^= 1;
  await run(28);
  expect(archiver.progress.lines).toEqual([expect.stringContaining(name)]);
  expect(await faultsIn(place)).toEqual([expect.stringContaining(name)]);
  expect((await listLogs(archiver.writer.archive, 3)).length).toBeLessThan(20);
});

test('two archivers with different flags leave a whole archive at each step', async () => {
  const { place, cluster, archiver } = await open();
  const other = await cluster.follow({ intervalMs: 3000, snapshotEveryMs: 9000, keepMs: 12_000 });
  const due = (tick: number): Archiver[] => (tick % 3 === 0 ? [other, archiver] : [archiver]);
  for (let tick = 1; tick <= 60; tick++) {
    cluster.advance(1000);
    if (tick === 20)
      for (const tail of other.tails) tail.skipTo(cluster.position(tail.received.group));
    await Promise.all(due(tick).map((it) => it.tick()));
    expect(holesOf(await archiveIn(place))).toEqual([]);
    if (tick % 10 === 0) expect(await faultsIn(place)).toEqual([]);
  }
  expect(await indexAt(place, cluster.now - 10_000)).toBe(cluster.position(3).index - 10);
});

test('no merged file spans a snapshot, a hole, a change of the offset or a large file', () => {
  const file = (after: number, rest: Partial<LogFile> = {}): LogFile => {
    const range = { group: 0, after, index: after + 1, from: after, time: after + 1, offset: 0 };
    return { name: `${after}`, bytes: 1, ...range, ...rest };
  };
  const late = [9, 10, 11, 12, 13].map((it) => file(it, { offset: 5, bytes: it === 11 ? 1e9 : 1 }));
  const logs = [...[0, 1, 2, 3, 4, 7, 8].map((it) => file(it)), ...late];
  const head = { group: 0, index: 20, term: 1, time: 20, offset: 5 };
  const merges = mergesOf(logs, { head, snapshots: [3, 20], windowMs: 1000, keyChanges: [] });
  const names = merges.map((parts) => parts.map(({ name }) => name).join(' '));
  expect(names).toEqual(['0 1', '2 3 4', '7 8', '9 10', '12 13']);
});

test('a large log file with a long manifest opens', async () => {
  const [place, id] = [new MemoryPlace(), 'a'.repeat(12)];
  const range = { group: 0, after: 0, index: 1, from: 0, time: 1, offset: 0 };
  const quiet = Array.from({ length: 50_000 }, (_, at) => [at, at] as const);
  const data = randomBytes(9 * 1024 * 1024);
  const log = { ...range, term: 1, quietUntil: 0, quiet };
  await place.write(
    logName(id, range),
    logBytes({ cluster: id }, [data], () => log),
  );
  const [file] = await listLogs({ place, id }, 0);
  expect((await openLog({ place, id }, file!)).log.quiet).toHaveLength(quiet.length);
});

test('a merged file of which the store has kept only the start does not replace its parts', async () => {
  const { place, cluster, archiver, run } = await open();
  const mergedIn = async () => {
    const logs = await listLogs(archiver.writer.archive, 3);
    return logs.find((log) => logs.some((it) => it !== log && isWithin(it, log)));
  };
  do await run(1);
  while ((await mergedIn()) === undefined);
  const { name } = (await mergedIn())!;
  place.files.set(name, place.files.get(name)!.subarray(0, 40));
  await run(12);
  expect(archiver.progress.lines).toEqual([expect.stringMatching(`${name} .* it is removed`)]);
  expect(await faultsIn(place)).toEqual([]);
  expect(await indexAt(place, cluster.now - 11_000)).toBe(cluster.position(3).index - 11);
});

test('a run without --keep prunes by the retention of the archive, and one with it changes that', async () => {
  const { place, cluster, run } = await open();
  await run(1);
  const bases = () => [...place.files.keys()].filter((name) => name.includes('-base-')).length;
  const runWith = async (keepMs: number | undefined): Promise<number> => {
    cluster.archivers.length = 0;
    const archiver = await cluster.follow({ ...SMALL, keepMs });
    for (let tick = 0; tick < 6; tick++) {
      cluster.advance(SMALL.snapshotEveryMs);
      await archiver.tick();
    }
    return (await archiveIn(place)).head!.keepMs!;
  };
  expect(await runWith(undefined)).toBe(SMALL.keepMs);
  const few = bases();
  expect(few).toBeLessThanOrEqual(5);
  expect([await runWith(HOUR_MS), await runWith(undefined)]).toEqual([HOUR_MS, HOUR_MS]);
  expect(bases()).toBeGreaterThanOrEqual(few + 10);
});

test.each([
  [3, 1e12, undefined],
  [20, 1e12, undefined],
  [20, 168 * HOUR_MS, 168 * HOUR_MS],
])(
  'an archive of an earlier release that has run for %i days with --keep %i gets the retention %s',
  async (days, given, keepMs) => {
    const daily = { intervalMs: 24 * HOUR_MS, snapshotEveryMs: 24 * HOUR_MS, keepMs: given };
    const { place, cluster, run } = await open(daily);
    await run(days);
    const head = { ...(await archiveIn(place)).head!, keepMs: undefined };
    await place.write(headName(head.cluster), manifestFile(head));
    const bases = () => [...place.files.keys()].filter((name) => name.includes('-base-'));
    const before = bases();
    cluster.archivers.length = 0;
    const archiver = await cluster.follow({ ...daily, keepMs: undefined });
    for (let day = 0; day < 3; day++) {
      cluster.advance(daily.intervalMs);
      await archiver.tick();
    }
    expect((await archiveIn(place)).head!.keepMs).toBe(keepMs);
    expect(bases().includes(before[0]!)).toBe(keepMs === undefined);
  },
);
