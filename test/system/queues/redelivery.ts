/**
 * Real workers of Sidekiq and Celery run every job while their node is killed.
 *
 * The real producers add all jobs first. The test then hands them to the workers in portions, so that
 * both are busy at each kill, and so that this also works at a full quota.
 */

import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import { succeed } from '../harness/programs.ts';
import { connect } from '../harness/redis-server.ts';
import { demand } from '../harness/verdict.ts';
import { setQuota } from './quota.ts';
import { ask, figure, RECOVERY_MS, Runs } from './runs.ts';
import { JobQueue } from './workers.ts';

/** The workers use the first node. The test uses the last, which is never killed. */
const [VICTIM, WITNESS] = [1, 3];
const LISTS = { Celery: 'celery', Sidekiq: 'queue:default' } as const;
/** Celery itself puts back the tasks that it had fetched ahead. By default it waits an hour. */
const CELERY = { VISIBILITY_SECONDS: '5' };
const MOVE = "for _ = 1, ARGV[1] do redis.call('RPOPLPUSH', KEYS[1], KEYS[2]) end";
const BALLAST = 'b'.repeat(4096);

export interface Plan {
  readonly jobs: number;
  readonly kills: number;
  readonly isQuotaFull: boolean;
}

/** Returns once the jobs wait in a list that no worker reads, and the worker has started. */
async function prepare(fixture: Fixture, cluster: Cluster, name: keyof typeof LISTS, jobs: number) {
  const queue = new JobQueue(fixture, name, cluster.address(VICTIM), CELERY);
  queue.worker.signal('SIGSTOP');
  for (let job = 0; job < jobs; job++) {
    demand((await queue.add(`job-${job}`)) === null, `${name} has not added job ${job}`);
  }
  const [list, runs] = [LISTS[name], new Runs(queue)];
  demand((await ask(cluster, WITNESS, 'RENAME', list, `later:${list}`)) === 'OK', 'no jobs wait');
  queue.worker.signal('SIGCONT');
  await queue.prove('first');
  const release = async (count: number): Promise<void> => {
    const reply = await ask(cluster, WITNESS, 'EVAL', MOVE, '2', `later:${list}`, list, `${count}`);
    demand(reply === '', `the jobs were not released: ${reply}`);
  };
  return { runs, release };
}

/** Takes whatever room the finished jobs have freed. */
async function fillQuota(cluster: Cluster): Promise<void> {
  const connection = connect(cluster.address(WITNESS));
  const pushes = Array.from({ length: 64 }, () => ['LPUSH', 'ballast', BALLAST]);
  await until('the quota is full', RECOVERY_MS, async () =>
    /^OOM/.test(textOf((await connection.pipeline(pushes)).at(-1)!)!),
  ).finally(() => connection.close());
}

export async function redelivery(fixture: Fixture, plan: Plan): Promise<string> {
  const { jobs, kills, isQuotaFull } = plan;
  const cluster = await fixture.cluster();
  const [celery, sidekiq] = await Promise.all([
    prepare(fixture, cluster, 'Celery', jobs),
    prepare(fixture, cluster, 'Sidekiq', jobs),
  ]);
  if (isQuotaFull) await setQuota(cluster, `${await figure(cluster, WITNESS, 'used_memory')}`);
  const portion = Math.ceil(jobs / kills);
  let waiting = 0;
  for (let kill = 0; kill < kills; kill++) {
    if (kill % 2 === 1) await leadAt(cluster, VICTIM);
    if (isQuotaFull) await fillQuota(cluster);
    for (const { runs, release } of [celery, sidekiq]) {
      await release(portion);
      await runs.untilRun(Math.floor((kill + 0.4) * portion));
    }
    await cluster.end(VICTIM, 'SIGKILL');
    await cluster.bringBack(VICTIM);
    // Both have connected again, and have emptied their queues.
    await until('the workers wait', RECOVERY_MS, async () => {
      for (const { runs } of [celery, sidekiq]) runs.supervise();
      const clients = (await ask(cluster, VICTIM, 'CLIENT', 'LIST')).match(/cmd=brpop/g) ?? [];
      waiting = Math.max(waiting, clients.length);
      const lengths = Object.values(LISTS).map((list) => ask(cluster, WITNESS, 'LLEN', list));
      return clients.length > 1 && (await Promise.all(lengths)).every((it) => it === '0');
    });
  }
  for (const { runs } of [celery, sidekiq]) await runs.untilRun(jobs);
  await until(
    'nothing is held',
    RECOVERY_MS,
    async () => (await figure(cluster, WITNESS, 'redeliver_held')) === 0,
  );
  const returned = await figure(cluster, WITNESS, 'redeliver_returned');
  const [ofCelery, ofSidekiq] = [celery.runs.total - jobs, sidekiq.runs.total - jobs];
  const figures = `${kills} kills with ${waiting} waiting connections: ${returned} jobs were put back. Sidekiq ran ${ofSidekiq} twice, and Celery ${ofCelery}. Celery was restarted ${celery.runs.restarts} times`;
  // A crash of Celery ends one more connection, whose pop may be put back too.
  demand(returned <= kills * waiting + celery.runs.restarts, figures);
  demand(ofSidekiq + ofCelery <= kills * waiting, figures);
  // Celery has one of those connections. It also repeats tasks by itself, if it could not acknowledge them.
  demand(ofSidekiq <= kills * (waiting - 1), figures);
  return figures;
}

async function leadAt(cluster: Cluster, id: number): Promise<void> {
  if ((await cluster.untilLeader()) === id) return;
  await succeed([
    LAUNCHER,
    'member',
    'transfer-leader',
    `${id}`,
    '--http',
    cluster.httpAddress(await cluster.untilLeader()),
  ]);
  await until(`node ${id} leads`, RECOVERY_MS, async () => (await cluster.leader()) === id);
}
