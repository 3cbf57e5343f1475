/** A power cut under load loses no acknowledged write, whichever way the node syncs. The node stops. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { latin1 } from '../../../src/core/commands/arguments.ts';
import { type Cluster, until } from '../harness/cluster.ts';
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
