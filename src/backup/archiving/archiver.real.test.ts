import { randomBytes } from 'node:crypto';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '../../runtime/testing/cluster.ts';
import { historyOf } from '../history.ts';
import { archiveIn, LoneNode, MemoryPlace, Transcript } from '../testing/backup-stage.ts';
import { holesOf, periodsOf, planAt, planLatest } from '../timeline.ts';
import { verifyArchive } from '../verify.ts';
import { Archiver } from './archiver.ts';

const faultsIn = async (place: MemoryPlace) =>
  verifyArchive(await archiveIn(place), new Transcript());

/** A time by the node's clock, after all earlier writes and before all later ones. */
async function momentOf(node: LoneNode): Promise<number> {
  const now = async () => (await node.asTarget().status(0)).time;
  const moment = await now();
  await until(async () => (await now()) > moment);
  return moment;
}

test('an archive that two runs have written restores to each moment', async () => {
  const [node, target, place] = [await LoneNode.boot(), await LoneNode.boot(), new MemoryPlace()];
  const moments: number[] = [];
  const count = async () => {
    await node.run(['EVAL', "return redis.call('INCR', KEYS[1])", 1, 'count']);
    moments.push(await momentOf(node));
  };
  for (let run = 0; run < 2; run++) {
    const { stop, untilStored } = await node.follow(place);
    await count();
    await untilStored();
    await stop();
    await count();
  }
  await (await node.follow(place)).stop();
  await node.backUp(place);
  expect(await faultsIn(place)).toEqual([]);
  for (const [at, moment] of moments.entries()) {
    await target.run('FLUSHALL');
    await target.restore(planAt(await archiveIn(place), moment, null));
    expect(await target.run('GET count')).toBe(`${at + 1}`);
  }
});

test('an archive gets the entries that have left memory', async () => {
  const node = await LoneNode.boot({}, { entryMemoryBytes: 1_000 });
  const [target, place] = [await LoneNode.boot(), new MemoryPlace()];
  await (await node.follow(place)).stop();
  for (let count = 0; count < 30; count++) await node.run('INCR count');
  const { follower, stop, untilStored } = await node.follow(place);
  await untilStored();
  await stop();
  expect(node.members[0]!.daemon.node.state.wal!.stats.entriesRead).toBeGreaterThan(20);
  expect([follower.counts.gaps, await faultsIn(place)]).toEqual([0, []]);
  await target.restore(planLatest(await archiveIn(place)));
  expect(await target.run('GET count')).toBe('30');
});

test('a place that is down does not hold the log back, and the gap is named', async () => {
  const node = await LoneNode.boot({}, { snapshotLogEntries: 10, trailingEntries: 10 });
  const [target, place] = [await LoneNode.boot(), new MemoryPlace()];
  // Only one large write fills the buffer. Many small ones could outrun the reader, and add a gap.
  const bufferBytes = 10_000;
  const { follower, progress, stop, untilStored } = await node.follow(place, { bufferBytes });
  place.isDown = true;
  await node.run(['SET', 'large', randomBytes(2 * bufferBytes)]);
  await progress.untilSaid(/the buffer is full/);
  const { raft } = node.members[0]!.daemon.node.state.groups[0]!;
  // The moment lies well inside the gap, so that it shares its time with neither end.
  const passEntries = (index = raft.commitIndex + 20) =>
    until(async () => (await node.run('INCR count')) !== null && raft.log.baseIndex > index);
  await passEntries();
  const lost = await momentOf(node);
  await passEntries();
  place.isDown = false;
  await progress.untilSaid(/took the snapshot/, 2);
  await untilStored();
  await stop();
  const archive = await archiveIn(place);
  expect(follower.counts.gaps).toBe(1);
  expect(holesOf(archive)).toMatchObject([{ isGap: true }]);
  expect(await faultsIn(place)).toEqual([]);
  expect(() => planAt(archive, lost, null)).toThrow(/cannot be restored; gap: entries \d+ to \d+/);
  await target.restore(planLatest(archive));
  expect(await target.run('GET count')).toBe(await node.run('GET count'));
});

test('a buffer that fills while no stream is open is reported, once', async () => {
  const [node, place] = [await LoneNode.boot({}, { trailingEntries: 0 }), new MemoryPlace()];
  await (await node.follow(place)).stop();
  await node.run('INCR count');
  await node.compact();
  // The node refuses the stream. The file that ends the log before the gap then fills the buffer.
  const options = { intervalMs: 20, snapshotEveryMs: 1e9, keepMs: 1e9, bufferBytes: 1 };
  const [progress, abort] = [new Transcript(), new AbortController()];
  const archiver = await Archiver.open(place, await node.source(), options, progress.account);
  place.isDown = true;
  const running = archiver.run(abort.signal);
  onTestFinished(() => {
    place.isDown = false;
    abort.abort();
    return running;
  });
  await progress.untilSaid(/the buffer is full/);
  const { failures } = archiver.counts;
  await until(() => archiver.counts.failures > failures + 1);
  expect(progress.lines.filter((line) => /the buffer is full/.test(line))).toHaveLength(1);
  expect(archiver.counts.gaps).toBe(1);
});

test('each outage that fills the buffer is reported once, and so is its end', async () => {
  const [node, place] = [await LoneNode.boot(), new MemoryPlace()];
  const bufferBytes = 10_000;
  const { follower, progress, stop } = await node.follow(place, { bufferBytes });
  for (const outage of [1, 2]) {
    place.isDown = true;
    // Each of these values fills the buffer only until it is compressed.
    for (let count = 0; count < 5; count++) {
      const before = follower.writer.bufferedBytes;
      await node.run(['SET', 'large', 'x'.repeat(2 * bufferBytes)]);
      await until(() => {
        const { bufferedBytes } = follower.writer;
        return bufferedBytes > before && bufferedBytes < bufferBytes;
      });
    }
    await node.run(['SET', 'large', randomBytes(2 * bufferBytes)]);
    await until(() => follower.writer.bufferedBytes >= bufferBytes);
    await progress.untilSaid(/the buffer is full/, outage);
    place.isDown = false;
    await progress.untilSaid(/the buffer has space again/, outage);
  }
  await stop();
  const said = progress.lines.flatMap(
    (line) => /^the buffer (is full|has space)/.exec(line)?.[1] ?? [],
  );
  expect(said).toEqual(['is full', 'has space', 'is full', 'has space']);
});

test('pruning keeps what the last moments need, and the backups of `create`', async () => {
  const [node, place] = [await LoneNode.boot(), new MemoryPlace()];
  await node.backUp(place);
  const { progress, stop } = await node.follow(place, { snapshotEveryMs: 50, keepMs: 100 });
  await until(async () => {
    await node.run('INCR count');
    return progress.lines.filter((line) => /^pruning/.test(line)).length >= 2;
  });
  await stop();
  const archive = await archiveIn(place);
  const { from, to } = periodsOf(archive).at(-1)!;
  expect(to - from).toBeGreaterThanOrEqual(100);
  expect(place.files.has('full.apexkv')).toBe(true);
  expect(await faultsIn(place)).toEqual([]);
});

test('two archivers that merge and prune show no fault to verify', async () => {
  const [node, target, place] = [await LoneNode.boot(), await LoneNode.boot(), new MemoryPlace()];
  const runs = [
    await node.follow(place, { snapshotEveryMs: 150, keepMs: 300 }),
    await node.follow(place, { snapshotEveryMs: 100, keepMs: 200, intervalMs: 30 }),
  ];
  await until(async () => {
    await node.run('INCR count');
    expect(await faultsIn(place)).toEqual([]);
    return (
      runs.flatMap(({ progress }) => progress.lines).filter((it) => /^pruning/.test(it)).length >= 6
    );
  });
  await Promise.all(runs.map(({ stop }) => stop()));
  expect(await faultsIn(place)).toEqual([]);
  await target.restore(planLatest(await archiveIn(place)));
  expect(await target.run('GET count')).toBe(await node.run('GET count'));
});

test('history tells when a key belonged to a lease', async () => {
  const [node, place] = [await LoneNode.boot(), new MemoryPlace()];
  await node.lease('lease', 'key');
  const { stop, untilStored } = await node.follow(place);
  await node.run('SET key 2');
  await node.lease('lease', 'key');
  await node.run('DEL lease');
  await untilStored();
  await stop();
  const events: string[] = [];
  const question = { key: Buffer.from('key'), database: 0, since: 0, until: Infinity };
  await historyOf(await archiveIn(place), {
    ...question,
    progress: new Transcript(),
    report: ({ event, state }) => events.push(`${event}${state?.isLeased ? ' leased' : ''}`),
  });
  expect(events).toEqual(['snapshot leased', 'write', 'write leased', 'delete']);
});

test("history shows each of a key's values, also within one entry", async () => {
  const [node, place] = [await LoneNode.boot(), new MemoryPlace()];
  await node.run('SET key 1');
  const { stop, untilStored } = await node.follow(place);
  await Promise.all(['INCR key', 'SET other 1', 'INCR key', 'DEL key'].map((it) => node.run(it)));
  await node.run('SADD key a b', 'FLUSHALL', 'FLUSHALL');
  await untilStored();
  await stop();
  const events: string[] = [];
  const question = { key: Buffer.from('key'), database: 0, since: 0, until: Infinity };
  await historyOf(await archiveIn(place), {
    ...question,
    progress: new Transcript(),
    report: ({ event, state }) => events.push(`${event} ${state?.value ?? ''}`.trim()),
  });
  expect(events).toEqual(['snapshot 1', 'write 2', 'write 3', 'delete', 'write 2', 'flush']);
});

test('an archive does not verify before it has its first snapshot', async () => {
  const [node, place, early] = [await LoneNode.boot(), new MemoryPlace(), new MemoryPlace()];
  const write = place.write.bind(place);
  place.write = async (name, chunks) => {
    if (name.includes('-base-')) {
      await until(() => [...place.files.keys()].some((it) => it.includes('-head')));
      for (const [stored, bytes] of place.files) early.files.set(stored, bytes);
    }
    await write(name, chunks);
  };
  await (await node.follow(place)).stop();
  expect(await faultsIn(early)).toEqual([expect.stringContaining('has no snapshot here')]);
  expect(await faultsIn(place)).toEqual([]);
});

test('history counts the items of a Bloom filter, not its blocks', async () => {
  const node = await LoneNode.boot();
  await node.run('BF.MADD key a b c');
  const sizes: unknown[] = [];
  const question = { key: Buffer.from('key'), database: 0, since: 0, until: Infinity };
  await historyOf((await node.backUp()).archive, {
    ...question,
    progress: new Transcript(),
    report: ({ state }) => sizes.push(state?.value),
  });
  expect(sizes).toEqual([3]);
});
