/**
 * Ten times the quota passes through a cache prefix, while BullMQ works beside it and leaders are killed.
 * No job is lost, no write gets OOM, and resident memory stays level.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import { connect, PATIENCE_MS } from '../harness/redis-server.ts';
import { demand } from '../harness/verdict.ts';
import { sampleMemory } from '../heavy/figures.ts';
import { insist } from '../scripts/agreement.ts';
import { withJobs } from './jobs.ts';
import { setQuota } from './quota.ts';
import { killLeaders } from './shared.ts';

const MIB = 1024 * 1024;
const QUOTAS = 10;
const VALUE = 'v'.repeat(4000);
const BATCH = 32;
/** Logs and buffers fill during the first quotas, and V8's heap swings. */
const LEVEL = { share: 1.25, bytes: 64 * MIB } as const;

export interface CachePlan {
  readonly quotaMib: number;
  readonly jobs: number;
  readonly kills: number;
}

async function infoOf(cluster: Cluster, id: number, field: string): Promise<number> {
  const text = textOf(await insist(cluster, id, 'INFO'))!;
  return Number(new RegExp(`^${field}:(\\d+)`, 'm').exec(text)![1]);
}

/** Writes new keys at each node in turn. A batch that a kill interrupts is sent again. */
class Pages {
  written = 0;
  allowed = 0;
  isOver = false;
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async write(count: number): Promise<void> {
    const { ids } = this.#cluster;
    for (let turn = 0; this.written < count && !this.isOver; turn++) {
      if (this.written >= this.allowed) await sleep(20);
      else await this.#writeAt(ids[turn % ids.length]!, Math.min(count, this.written + 8 * BATCH));
    }
  }

  async #writeAt(id: number, end: number): Promise<void> {
    const connection = connect(this.#cluster.address(id));
    for (let isWell = true; isWell && this.written < end;) {
      const sets = Array.from({ length: BATCH }, (_, n) => [
        'SET',
        `page:${this.written + n}`,
        VALUE,
      ]);
      const texts = await connection.pipeline(sets).then(
        (replies) => replies.map((reply) => textOf(reply)!),
        () => ['lost'],
      );
      const refusal = texts.find((text) => /OOM|QUOTA_EXCEEDED/.test(text));
      isWell = texts.every((text) => text === 'OK');
      if (isWell) this.written += BATCH;
      else connection.close();
      demand(refusal === undefined, `a write to the cache got ${refusal}`);
    }
    connection.close();
  }
}

export async function cache(cluster: Cluster, plan: CachePlan): Promise<string> {
  const call = (line: string) => insist(cluster, 1, ...line.split(' '));
  const ofAll = async (field: string): Promise<number> =>
    Math.max(...(await Promise.all(cluster.ids.map((id) => infoOf(cluster, id, field)))));
  // An earlier test may have caused OOM on purpose, at a node that has not restarted since.
  for (const id of cluster.ids) await insist(cluster, id, 'CONFIG', 'RESETSTAT');
  await call('FLUSHALL');
  await setQuota(cluster, `${plan.quotaMib}MiB`);
  await call('CONFIG SET maxmemory-prefixes page: maxmemory-policy allkeys-lru');
  const count = Math.ceil((QUOTAS * plan.quotaMib * MIB) / VALUE.length);
  const pages = new Pages(cluster);
  const ports = cluster.ids.map((id) => cluster.address(id).port);
  const resident: number[] = [];

  // The kills come in the first half, so that the same processes are measured in the second.
  const verdict = await withJobs({ count: plan.jobs, ports }, async (jobs) => {
    const allow = (share: number): void => {
      jobs.allow(share);
      pages.allowed = share * count;
    };
    const progress = (): number => Math.min(jobs.progress(), pages.written / count);
    const disturb = async (): Promise<void> => {
      const half = { allow: (share: number) => allow(share / 2), progress: () => 2 * progress() };
      await killLeaders(cluster, plan.kills, half);
      for (const share of [0.75, 1]) {
        allow(share);
        // A node returns its garbage while stalled jobs leave it idle, so each quarter's peak counts.
        const peaks: number[] = [];
        await sampleMemory(cluster, peaks, async () => {
          await until('the work goes on', 5 * PATIENCE_MS, async () => progress() >= share);
        });
        resident.push(Math.max(...Object.values(peaks), await ofAll('used_memory_rss')));
      }
    };
    await Promise.all([pages.write(count), disturb()]).finally(() => {
      pages.isOver = true;
    });
  });

  const [before, after] = resident as [number, number];
  const memory = `resident memory went from ${Math.round(before / MIB)} to ${Math.round(after / MIB)} MiB`;
  demand(after <= Math.max(LEVEL.share * before, before + LEVEL.bytes), memory);
  for (const id of cluster.ids) {
    const errors = textOf(await insist(cluster, id, 'INFO', 'errorstats'))!;
    demand(!errors.includes('errorstat_OOM'), `node ${id} has refused a write with OOM`);
  }
  demand((await ofAll('evicted_keys')) > 0, 'INFO shows no eviction');
  demand((await ofAll('used_memory')) > (plan.quotaMib * MIB) / 2, 'the cache is half empty');
  await call('CONFIG SET maxmemory-policy noeviction');
  await call('FLUSHALL');
  await setQuota(cluster, '1GiB');
  return `${QUOTAS * plan.quotaMib} MiB passed without OOM; ${verdict}, over ${plan.kills} kills; ${memory}`;
}
