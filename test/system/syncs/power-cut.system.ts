/** A power cut under load loses no acknowledged write, whichever way the node syncs. The node stops. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { latin1 } from '../../../src/core/commands/arguments.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { BACKUP_PATH } from '../../../src/operator/backup/types.ts';
import { CHANGE_HEADER } from '../../../src/operator/http/access.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import { COLD_FLAGS, coldCountsOf } from '../harness/cold-values.ts';
import { type Fixture, systemTest } from '../harness/fixture.ts';
import { ask, connect, PATIENCE_MS } from '../harness/redis-server.ts';
import { sized } from '../harness/size.ts';
import { VOLATILE_DISK_NEEDS, VolatileDisk } from './volatile-disk.ts';
import { untilTaken, WAYS } from './ways.ts';

const WRITERS = 4;
const STALL_MS = 300;

/** A node under load, and the last acknowledged value of each writer's counter. */
interface Loaded {
  readonly disk: VolatileDisk;
  readonly cluster: Cluster;
  readonly acknowledged: readonly number[];
}

/** Raises a counter until the node fails, and notes each acknowledged value. */
async function write(cluster: Cluster, acknowledged: number[], writer: number): Promise<void> {
  const connection = connect(cluster.address(1));
  for (;;) {
    const replies = await connection.pipeline([['INCR', `counter-${writer}`]]).catch(() => null);
    const value = replies && /^:(\d+)/.exec(latin1(replies[0]!.bytes));
    if (value === null) return connection.close();
    acknowledged[writer] = Number(value[1]);
  }
}

const sum = (values: readonly number[]): number => values.reduce((all, value) => all + value);

async function slowSyncs(cluster: Cluster): Promise<number> {
  const metrics = (await cluster.get(1, '/metrics'))!;
  const upTo = (edge: string): number =>
    Number(
      metrics.split(`apex_wal_fsync_duration_seconds_bucket{le="${edge}"} `)[1]!.split('\n')[0],
    );
  return upTo('+Inf') - upTo('0.1');
}

/** While the disk stalls, only replies that were under way arrive. The metric then shows the sync. */
async function checkStall({ disk, cluster, acknowledged }: Loaded): Promise<void> {
  const slowBefore = await slowSyncs(cluster);
  await disk.stall(async () => {
    const before = sum(acknowledged);
    await sleep(STALL_MS);
    assert.ok(sum(acknowledged) - before <= WRITERS, 'writes were answered without the disk');
  });
  await until('a slow sync', PATIENCE_MS, async () => (await slowSyncs(cluster)) > slowBefore);
}

/** Returns the number of acknowledged writes, and of those that the cuts have lost. */
async function cutUnderLoad(
  fixture: Fixture,
  flags: readonly string[],
  beforeCut: (loaded: Loaded) => Promise<void>,
  cuts: number,
): Promise<{ total: number; lost: number }> {
  const disk = await VolatileDisk.create(fixture);
  const argsOf = (own: readonly string[]) => ['serve', ...own, '--wal-dir', disk.folder, ...flags];
  const cluster = await fixture.cluster({ size: 1, argsOf });
  const acknowledged = Array<number>(WRITERS).fill(0);
  let lost = 0;
  for (let cut = 0; cut < cuts; cut++) {
    const writing = Promise.all(acknowledged.map((_, at) => write(cluster, acknowledged, at)));
    await beforeCut({ disk, cluster, acknowledged });
    const logged = cluster.output(1).length;
    await disk.cutPower();
    await writing;
    await cluster.member(1).process!.ended;
    assert.match(cluster.output(1).slice(logged), /"code":"DISK_FAILED"/);
    await disk.restorePower();
    await cluster.bringBack(1);
    for (const [at, value] of acknowledged.entries()) {
      const kept = Number(await ask(cluster.address(1), 'INCRBY', `counter-${at}`, '0'));
      lost += Math.max(0, value - kept);
    }
  }
  return { total: sum(acknowledged), lost };
}

const needs = VOLATILE_DISK_NEEDS;

for (const way of WAYS) {
  systemTest(
    `${way.name}: a stall answers no write, and a power cut loses no acknowledged one`,
    async (fixture) => {
      const cuts = sized(1, 1, 20);
      const beforeCut = async (loaded: Loaded): Promise<void> => {
        await untilTaken(loaded.cluster, way);
        await checkStall(loaded);
        await untilTaken(loaded.cluster, way);
      };
      const { total, lost } = await cutUnderLoad(fixture, way.flags, beforeCut, cuts);
      assert.equal(lost, 0);
      return `${total} writes, ${cuts} cuts`;
    },
    { needs },
  );
}

const textFor = (key: string): string => `${key} `.repeat(100);

/** Sets new keys and reads old ones until the node fails. */
async function writeValues(cluster: Cluster, prefix: string, acknowledged: string[]) {
  const connection = connect(cluster.address(1));
  for (let n = 1; ; n++) {
    const [key, old] = [`${prefix}:${n}`, acknowledged[(n * 7919) % acknowledged.length] ?? 'none'];
    const commands = [
      ['SET', key, textFor(key)],
      ['GET', old],
    ];
    const replies = await connection.pipeline(commands).catch(() => null);
    if (replies === null || textOf(replies[0]!) !== 'OK') return connection.close();
    acknowledged.push(key);
  }
}

function untilMore(acknowledged: readonly string[]): Promise<void> {
  const goal = acknowledged.length + 100 * WRITERS;
  return until('more writes', PATIENCE_MS, async () => acknowledged.length >= goal);
}

/** The next start then needs a snapshot that names value files. */
async function takeSnapshot(cluster: Cluster, disk: VolatileDisk): Promise<void> {
  const snapshots = () =>
    readdirSync(join(disk.folder, 'apex-1')).filter((it) => it.endsWith('.snapshot'));
  const before = snapshots();
  await until('a snapshot', PATIENCE_MS, async () => {
    if (snapshots().some((name) => !before.includes(name))) return true;
    const health = await cluster.health(1);
    if (health === null) return false;
    const query = `cluster=${health.cluster}&group=0&index=${health.groups[0]!.appliedIndex}`;
    const url = `http://${cluster.httpAddress(1)}${BACKUP_PATH}/snapshot?${query}`;
    const answer = await fetch(url, { method: 'POST', headers: { [CHANGE_HEADER]: '1' } });
    await answer.body?.cancel();
    assert.ok(answer.ok, `the request for a snapshot got the status ${answer.status}`);
    return false;
  });
}

systemTest(
  'cold: a power cut loses no value that has left memory',
  async (fixture) => {
    const disk = await VolatileDisk.create(fixture);
    const argsOf = (own: readonly string[]) => [
      'serve',
      ...own,
      '--wal-dir',
      disk.folder,
      ...COLD_FLAGS,
    ];
    const cluster = await fixture.cluster({ size: 1, argsOf });
    const acknowledged: string[] = [];
    const cuts = sized(2, 2, 20);
    for (let cut = 0; cut < cuts; cut++) {
      const writing = Array.from({ length: WRITERS }, (_, at) =>
        writeValues(cluster, `${cut}:${at}`, acknowledged),
      );
      await untilMore(acknowledged);
      await takeSnapshot(cluster, disk);
      await untilMore(acknowledged);
      await disk.cutPower();
      await Promise.all([...writing, cluster.member(1).process!.ended]);
      await disk.restorePower();
      await cluster.bringBack(1);
      await until('all values in files', PATIENCE_MS, async () => {
        const { keys, coldValues } = await coldCountsOf(cluster, 1);
        return coldValues === keys;
      });
      const before = (await coldCountsOf(cluster, 1)).coldReads;
      const connection = connect(cluster.address(1));
      const replies = await connection.pipeline(acknowledged.map((key) => ['GET', key]));
      connection.close();
      assert.deepEqual(
        acknowledged.filter((key, at) => textOf(replies[at]!) !== textFor(key)),
        [],
      );
      assert.ok((await coldCountsOf(cluster, 1)).coldReads - before >= acknowledged.length);
    }
    return `${acknowledged.length} values, ${cuts} cuts`;
  },
  { needs },
);

systemTest(
  'unsafe: the same cut does lose writes that were not synced',
  async (fixture) => {
    const beforeCut = ({ acknowledged }: Loaded) =>
      until('some writes', PATIENCE_MS, async () => acknowledged.every((value) => value > 100));
    const { total, lost } = await cutUnderLoad(fixture, ['--durability', 'unsafe'], beforeCut, 1);
    assert.ok(lost > 0, 'the cut has lost nothing, so it proves nothing');
    return `${lost} of ${total} writes are lost`;
  },
  { needs },
);
