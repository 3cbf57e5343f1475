/** Real workers outlive restarts and a lost quorum, and lose no job at a full quota. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { demand } from '../harness/verdict.ts';
import { insist } from '../scripts/agreement.ts';
import { fill } from './quota.ts';
import { installWorkers, JobQueue, PROGRAM_NAMES } from './workers.ts';

const JOB_EVERY_MS = 100;
/** The workers' node starts this long before the others. */
const ALONE_MS = 8000;
const NO_QUORUM_MS = 30_000;
const JOBS_AT_FULL_QUOTA = 40;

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
