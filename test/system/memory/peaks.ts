/**
 * Compares the peak resident memory of three nodes with their data, all of which stays in memory.
 *
 * 1. It fills the quota.
 * 2. It pauses a follower, and overwrites at full speed until the leader has dropped the entries that
 *    the follower needs. The follower then loads a snapshot, while the writes go on.
 * 3. The nodes are idle. They must give their garbage back, without an election.
 * 4. It kills all nodes shortly before a snapshot would shorten the log, and starts them again.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { encodeCommands } from '../../../src/core/protocol/resp/client.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { demand } from '../harness/verdict.ts';
import { exchange, succeed } from '../heavy/exchange.ts';
import { residentBytesMax } from '../storms/figures.ts';
import {
  bootNodes,
  inMib,
  MIB,
  peakBytesOf,
  pidOf,
  showPurposes,
  snapshotIndexOf,
  statusOf,
} from './nodes.ts';
import type { Shape } from './shapes.ts';

const CATCH_UP_WITHIN_MS = 300_000;
const REST_WITHIN_MS = 120_000;
/** Node itself, its heap, and the buffers of the disk and the links. */
const RESTING_BYTES_MAX = 224 * MIB;
const FULL_SHARE = 0.96;
const MILLION_KEYS = "for i = 1, 1e6 do redis.call('PFADD', 'visitors:' .. i, 'v') end";

class Writer {
  readonly #cluster: Cluster;
  readonly #shape: Shape;
  readonly #quotaBytes: number;
  readonly leader: number;
  #pieces = Number.POSITIVE_INFINITY;
  #written = 0;

  constructor(cluster: Cluster, shape: Shape, leader: number, quotaBytes: number) {
    this.#quotaBytes = quotaBytes;
    this.#cluster = cluster;
    this.#shape = shape;
    this.leader = leader;
  }

  async fill(): Promise<void> {
    do await this.writeBatch();
    while ((await statusOf(this.#cluster, this.leader)).bytes < FULL_SHARE * this.#quotaBytes);
    this.#pieces = this.#written;
  }

  async writeBatch(): Promise<void> {
    // The last batch of the fill must fit into the rest of the quota.
    const batchBytes = Math.min(8 * MIB, this.#quotaBytes / 100);
    const batch: Uint8Array[] = [];
    for (let bytes = 0; bytes < batchBytes; bytes += batch.at(-1)!.length) {
      const round = Math.floor(this.#written / this.#pieces);
      batch.push(encodeCommands(this.#shape(this.#written++ % this.#pieces, round)));
    }
    await succeed(this.#cluster.address(this.leader), batch);
  }

  /** Writes until the leader has finished its next snapshot. Returns the number of batches. */
  async untilSnapshot(): Promise<number> {
    const before = await snapshotIndexOf(this.#cluster, this.leader);
    for (let batches = 1; ; batches++) {
      await this.writeBatch();
      if ((await snapshotIndexOf(this.#cluster, this.leader)) > before) return batches;
    }
  }
}

const statusesOf = (cluster: Cluster) =>
  Promise.all(cluster.ids.map((id) => statusOf(cluster, id)));

const untilApplied = (cluster: Cluster): Promise<void> =>
  until('all nodes have applied the log', CATCH_UP_WITHIN_MS, async () => {
    const groups = (await cluster.healthOf(cluster.ids)).map((health) => health?.groups[0]);
    return groups.every((it) => it !== undefined && it.appliedIndex === groups[0]!.commitIndex);
  });

/** Returns the number of batches between two snapshots. */
async function catchUp(cluster: Cluster, writer: Writer, follower: number): Promise<number> {
  cluster.signal(follower, 'SIGSTOP');
  // The first snapshot may have begun before the pause.
  await writer.untilSnapshot();
  const batches = await writer.untilSnapshot();
  cluster.signal(follower, 'SIGCONT');
  await writer.untilSnapshot();
  await untilApplied(cluster);
  return batches;
}

async function rest(cluster: Cluster): Promise<void> {
  const terms = async () => `${(await statusesOf(cluster)).map(({ groups }) => groups[0]!.term)}`;
  const before = await terms();
  await until('idle nodes give their garbage back', REST_WITHIN_MS, async () => {
    // Frequent questions would keep the nodes busy.
    await sleep(10_000);
    const statuses = await statusesOf(cluster);
    return statuses.every(({ memory }) => memory!.heap + memory!.other <= RESTING_BYTES_MAX);
  }).finally(() => showPurposes(cluster));
  demand((await terms()) === before, 'the idle nodes had an election');
}

async function runLargestRequests(cluster: Cluster): Promise<void> {
  // The later ones meet the garbage of the earlier ones.
  for (let round = 0; round < 3; round++) {
    const script = encodeCommands([['EVAL', MILLION_KEYS, '0']]);
    const { error, lost } = await exchange(cluster.address(await cluster.untilLeader()), [script]);
    demand(lost === null && /^(OOM|UNCERTAIN)/.test(error ?? 'OOM'), `${lost ?? error}`);
    await untilApplied(cluster);
  }
}

function judge(cluster: Cluster, phase: string, bytesMax: number): void {
  const peaks = cluster.ids.map((id) => residentBytesMax(pidOf(cluster, id)));
  const figures = `${phase}: peaks of ${peaks.map(inMib).join(', ')} MiB`;
  demand(Math.max(...peaks) <= bytesMax, `${figures}, above ${inMib(bytesMax)}`);
  console.log(`  ${figures}, within ${inMib(bytesMax)}`);
}

/** Returns the nodes, whose quota is full. */
export async function checkPeaks(
  fixture: Fixture,
  shape: Shape,
  quotaBytes: number,
): Promise<Cluster> {
  const cluster = await bootNodes(fixture, quotaBytes);
  const bytesMax = peakBytesOf(quotaBytes);
  const writer = new Writer(cluster, shape, await cluster.untilLeader(), quotaBytes);
  await writer.fill();
  judge(cluster, `node ${writer.leader} leads, and the quota is full`, bytesMax);
  const follower = cluster.others(writer.leader)[0]!;
  const batches = await catchUp(cluster, writer, follower);
  await rest(cluster);
  for (let batch = 0; batch < Math.floor(0.9 * batches); batch++) await writer.writeBatch();
  judge(cluster, `node ${follower} has caught up`, bytesMax);
  await Promise.all(cluster.ids.map((id) => cluster.end(id, 'SIGKILL')));
  for (const id of cluster.ids) cluster.start(id);
  await cluster.untilReady(cluster.ids, CATCH_UP_WITHIN_MS);
  await untilApplied(cluster);
  judge(cluster, 'a restart with a full log', bytesMax);
  return cluster;
}

/** Scripts of a million keys take more, and so does their garbage. */
export async function checkLargestRequests(cluster: Cluster, quotaBytes: number): Promise<void> {
  await runLargestRequests(cluster);
  judge(cluster, 'the largest requests', peakBytesOf(quotaBytes) + 1536 * MIB);
  await rest(cluster);
}
