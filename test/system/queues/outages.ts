/** Real workers outlive restarts and a lost quorum, and lose no job at a full quota or in a cache. */
import { setTimeout as sleep } from 'node:timers/promises';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { connect, PATIENCE_MS } from '../harness/redis-server.ts';
import { demand } from '../harness/verdict.ts';
import { insist } from '../scripts/agreement.ts';
import { withJobs } from './jobs.ts';
import { fill } from './quota.ts';
import { installWorkers, JobQueue, PROGRAM_NAMES } from './workers.ts';

const JOB_EVERY_MS = 100;
/** The workers' node starts this long before the others. */
const ALONE_MS = 8000;
const NO_QUORUM_MS = 30_000;
const JOBS_AT_FULL_QUOTA = 40;
const JOBS_IN_CACHE = 10;

async function startQueues(fixture: Fixture, cluster: Cluster): Promise<JobQueue[]> {
  await installWorkers();
  const queues = PROGRAM_NAMES.map((name) => new JobQueue(fixture, name, cluster.address(1)));
  await Promise.all(queues.map((queue) => queue.prove('first')));
  return queues;
}

/** All programs use node 1. */
const OUTAGES: Record<string, (cluster: Cluster) => Promise<void>> = {
  async 'a rolling restart'(cluster) {
    for (const id of cluster.ids) {
      await cluster.end(id, 'SIGTERM');
      await cluster.bringBack(id);
    }
  },
  async 'a restart of all nodes'(cluster) {
    await Promise.all(cluster.ids.map((id) => cluster.end(id, 'SIGTERM')));
    cluster.start(1);
    await sleep(ALONE_MS);
    await cluster.bringBack(2, 3);
  },
  async 'a lost quorum'(cluster) {
    await Promise.all([2, 3].map((id) => cluster.end(id, 'SIGKILL')));
    await sleep(NO_QUORUM_MS);
    await cluster.bringBack(2, 3);
  },
};

export async function outages(fixture: Fixture): Promise<void> {
  const cluster = await fixture.cluster();
  const queues = await startQueues(fixture, cluster);
  // RQ and Celery may exit if they lose their connection while they hold a job, also with Valkey.
  // So they are idle.
  const busy = queues.filter(({ name }) => name !== 'RQ' && name !== 'Celery');
  for (const [round, [outage, cause]] of Object.entries(OUTAGES).entries()) {
    await fixture.step(outage, async () => {
      const stops = busy.map((queue) =>
        fixture.repeat((turn) => queue.add(`during-${round}-${turn}`), JOB_EVERY_MS),
      );
      await sleep(10 * JOB_EVERY_MS);
      await cause(cluster);
      await Promise.all(stops.map((stop) => stop()));
      await Promise.all(queues.map((queue) => queue.prove(`after-${round}`)));
    });
  }
}

export async function fullQuota(fixture: Fixture): Promise<string> {
  const cluster = await fixture.cluster({ flags: ['--quota', '16MiB'] });
  const queues = await startQueues(fixture, cluster);
  for (const { worker } of queues) worker.signal('SIGSTOP');
  const jobs = Array.from({ length: JOBS_AT_FULL_QUOTA }, (_, n) => `job-${n}`);
  for (const queue of queues) {
    for (const job of ['flaky', ...jobs])
      demand((await queue.add(job)) === null, `${job} is refused`);
  }
  await fill(cluster, 'LPUSH', 'ballast');
  // What the pops free must not be enough for the writes that follow them.
  const overfill = "#!lua flags=allow-oom\nredis.call('set', KEYS[1], string.rep('x', 2^17))";
  await insist(cluster, 1, 'EVAL', overfill, '1', 'excess');
  for (const { worker } of queues) worker.signal('SIGCONT');
  await Promise.all(queues.map((queue) => queue.untilRun('job-0')));
  for (const queue of queues) {
    const refusal = (await queue.add('one-more')) ?? 'no error';
    demand(/maxmemory|OutOfMemory/.test(refusal), `the producer of ${queue.name} gets ${refusal}`);
  }
  await Promise.all(queues.map((queue) => queue.untilRun()));
  return `each of ${queues.length} programs ran ${jobs.length + 1} jobs`;
}

/** The policy has no scope, so only the rules of src/core/programs.ts spare the jobs, which are the oldest keys. */
export async function evictionWithoutScope(fixture: Fixture): Promise<string> {
  const flags = ['--quota', '4MiB', '--maxmemory-policy', 'allkeys-lru'];
  const cluster = await fixture.cluster({ size: 1, flags });
  const queues = await startQueues(fixture, cluster);
  for (const { worker } of queues) worker.signal('SIGSTOP');
  for (const queue of queues) {
    for (let n = 0; n < JOBS_IN_CACHE; n++)
      demand((await queue.add(`job-${n}`)) === null, 'a job is refused');
  }
  const other = { count: 2 * JOBS_IN_CACHE, ports: [cluster.address(1).port], prefix: 'shop' };
  await withJobs(other, async ({ allow, progress }) => {
    allow(0.5);
    await until('half of the jobs are added', PATIENCE_MS, async () => progress() >= 0.5);
    await floodCache(cluster);
    allow(1);
  });
  for (const { worker } of queues) worker.signal('SIGCONT');
  await Promise.all(queues.map((queue) => queue.untilRun()));
  return `each of ${queues.length} programs ran ${JOBS_IN_CACHE} jobs, and BullMQ kept those under another prefix`;
}

/** Writes four times the quota, and demands that this evicts an old key. */
async function floodCache(cluster: Cluster): Promise<void> {
  const connection = connect(cluster.address(1));
  for (let n = 0; n < 4000; n++) await connection.call('SET', `page:${n}`, 'x'.repeat(4000));
  const oldest = textOf(await connection.call('GET', 'page:0'));
  connection.close();
  demand(oldest === null, 'the cache has kept its oldest page');
}
