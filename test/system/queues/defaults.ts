/**
 * A cluster without any setting repeats no job while nothing fails, or while its nodes restart
 * in turn. It loses none while they are killed.
 *
 * Producers and workers are real, and use one address that leads to all nodes. Sidekiq also gets scheduled jobs
 * and jobs that fail once. Celery's queue has a name of its own. RQ reads two queues, so it uses BLPOP.
 */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Cluster, until } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { output, REPOSITORY } from '../harness/programs.ts';
import { demand } from '../harness/verdict.ts';
import { CLIENTS } from '../redis/install.ts';
import { startBalancer } from './balancer.ts';
import { ask, figure, RECOVERY_MS, Runs } from './runs.ts';
import { keepSchedulerBusy, restart, sidekiqDrops, untilQuiet } from './schedulers.ts';
import { JobQueue, type ProgramName } from './workers.ts';

const KINDS = { Sidekiq: ['job', 'later-job', 'flaky-job'], Celery: ['job'], RQ: ['job'] } as const;
const VARIABLES = { CELERY_QUEUE: 'invoices', RQ_QUEUES: 'urgent default' };
const KEYS = ['schedule', 'retry', 'queue:default', 'invoices', 'rq:queue:default'];
/** Longer than a node takes to return an element whose reply it has not seen arrive. */
const RETURN_MS = 15_000;
/** So many plain jobs wait for each worker, so that it is busy at a kill. */
const BACKLOG = 10;
/** RQ forks for each job, so it gets fewer. */
const RQ_SLOWDOWN = 6;
const JEDIS = join(CLIENTS, 'workers/jedis');
const JARS = join(REPOSITORY, 'build/queue-workers/jars');

/** One program, and the jobs that its producer has seen acknowledged. */
class Load {
  readonly runs: Runs;
  readonly added: string[] = [];
  readonly queue: JobQueue;
  /** The producer adds these kinds of jobs by turns. */
  kinds: readonly string[];
  #count = 0;

  constructor(queue: JobQueue) {
    this.queue = queue;
    this.kinds = KINDS[queue.name as keyof typeof KINDS];
    this.runs = new Runs(queue);
  }

  get missing(): string[] {
    return this.added.filter((job) => !this.runs.jobs.has(job));
  }

  get repeats(): number {
    return this.runs.total - this.runs.jobs.size;
  }

  async addOne(): Promise<void> {
    const { kinds } = this;
    const job = `${kinds[this.#count % kinds.length]}-${this.#count++}`;
    if ((await this.queue.add(job)) === null) this.added.push(job);
  }

  async keepBusy(): Promise<void> {
    this.runs.supervise();
    if (this.missing.filter((job) => job.startsWith('job')).length < BACKLOG) await this.addOne();
  }
}

async function startLoads(fixture: Fixture, cluster: Cluster, more = {}): Promise<Load[]> {
  const address = await startBalancer(fixture, cluster);
  const names = Object.keys(KINDS) as ProgramName[];
  const queues = names.map(
    (name) => new JobQueue(fixture, name, address, { ...VARIABLES, ...more }),
  );
  await Promise.all(queues.map((queue) => queue.prove('first')));
  return queues.map((queue) => new Load(queue));
}

const untilNothingIsHeld = (cluster: Cluster): Promise<void> =>
  until(
    'nothing is held',
    RECOVERY_MS,
    async () => (await figure(cluster, 1, 'redeliver_held')) === 0,
  );

export async function withoutKills(fixture: Fixture, jobs: number): Promise<string> {
  const cluster = await fixture.cluster();
  const loads = await startLoads(fixture, cluster);
  const work = async (load: Load): Promise<void> => {
    const count = load.queue.name === 'RQ' ? jobs / RQ_SLOWDOWN : jobs;
    for (let job = 0; job < count; job++) await load.addOne();
    // Each job has its own timeout, so that a slow machine does not fail the test.
    for (let job = 1; job <= count; job++) await load.runs.untilRun(job);
  };
  const [ofJedis] = await Promise.all([runJedis(cluster, jobs), ...loads.map(work)]);
  await untilNothingIsHeld(cluster);
  for (const { queue, repeats, runs } of loads)
    demand(
      repeats + runs.restarts === 0,
      `${queue.name} ran ${repeats} jobs twice, with ${runs.restarts} restarts`,
    );
  demand(
    ofJedis.length === jobs && new Set(ofJedis).size === jobs,
    `Jedis ran ${ofJedis.length} of ${jobs} jobs`,
  );
  const returned = await figure(cluster, 1, 'redeliver_returned');
  demand(returned === 0, `${returned} jobs were put back`);
  return `Sidekiq, Celery and Jedis each ran ${jobs} jobs once, and RQ ${jobs / RQ_SLOWDOWN}`;
}

/** Returns the jobs that Jedis has run. */
async function runJedis(cluster: Cluster, jobs: number): Promise<string[]> {
  const copy = ['dependency:copy-dependencies', `-DoutputDirectory=${JARS}`];
  await output(['mvn', '--quiet', '--batch-mode', ...copy], { cwd: JEDIS });
  const ports = cluster.ids.map((id) => `${cluster.address(id).port}`);
  const words = [cluster.address(1).host, `${jobs}`, `${RETURN_MS / 1000}`, ...ports];
  const said = await output(['java', '-cp', `${JARS}/*`, 'Jobs.java', ...words], { cwd: JEDIS });
  return said.match(/(?<=ran )\S+/g) ?? [];
}

export async function throughKills(fixture: Fixture, kills: number): Promise<string> {
  const cluster = await fixture.cluster();
  // Celery itself restores the tasks that it has fetched ahead, by default after an hour.
  const loads = await startLoads(fixture, cluster, { VISIBILITY_SECONDS: '5' });
  const stops = loads.map((load) => fixture.repeat(() => load.keepBusy(), 5));
  for (let kill = 0; kill < kills; kill++) {
    const leader = await cluster.untilLeader();
    const victim = kill % 2 === 0 ? leader : cluster.others(leader)[(kill >> 1) % 2]!;
    const before = loads.map(({ runs }) => runs.jobs.size);
    await Promise.all(loads.map(({ runs }, at) => runs.untilRun(before[at]! + BACKLOG)));
    // Sidekiq's scheduler is then moving the jobs that are due.
    const { worker } = loads[0]!.queue;
    await worker.untilSaid(/ran (later|flaky)/, worker.output.length, RECOVERY_MS);
    await cluster.end(victim, 'SIGKILL');
    await cluster.bringBack(victim);
  }
  await Promise.all(stops.map((stop) => stop()));
  const lost = await lostJobs(cluster, loads);
  const figures = loads.map(
    ({ queue, added, missing, repeats, runs }, at) =>
      `${queue.name}: ${added.length} jobs, ${lost[at]!.length} lost, ${missing.length - lost[at]!.length} kept as started or failed, ${repeats} twice, ${runs.restarts} restarts`,
  );
  const report = `${kills} kills. ${figures.join('. ')}`;
  demand(lost.flat().length === 0, `${report}. Lost: ${lost.flat().slice(0, 20).join(' ')}`);
  return report;
}

export async function throughRollingRestart(fixture: Fixture): Promise<string> {
  const cluster = await fixture.cluster();
  const loads = await startLoads(fixture, cluster);
  const [sidekiq, scheduled] = [loads[0]!, [] as string[]];
  // A steady flow of scheduled jobs could keep the scheduler from ever reaching its retries.
  sidekiq.kinds = ['job'];
  const stops = loads.map((load) => fixture.repeat(() => load.keepBusy(), 100));
  for (const id of cluster.ids) {
    await Promise.all(loads.map(({ runs }) => runs.untilRun(runs.jobs.size + BACKLOG)));
    await keepSchedulerBusy(cluster, scheduled);
    await restart(cluster, id);
  }
  await Promise.all(stops.map((stop) => stop()));
  sidekiq.added.push(...scheduled);
  await untilQuiet(cluster, KEYS, () => {
    for (const { runs } of loads) runs.supervise();
    return loads.reduce((sum, { runs }) => sum + runs.total, 0);
  });
  const setAside: Partial<Record<ProgramName, string>> = {
    Celery: await ask(cluster, 1, 'EVAL_RO', UNACKED_BY_CELERY, '0'),
    RQ: await ask(cluster, 1, 'EVAL_RO', ABANDONED_BY_RQ, '0'),
  };
  const figures = loads.map(({ queue, added, missing, repeats, runs }) => {
    const kept = missing.filter((job) => setAside[queue.name]?.includes(`'${job}'`)).length;
    return `${queue.name}: ${added.length} jobs, ${missing.length - kept} dropped, ${kept} kept as started or failed, ${repeats} twice, ${runs.restarts} restarts`;
  });
  const lost = sidekiq.missing.filter((job) => !sidekiqDrops(sidekiq.queue, job));
  const report = figures.join('. ');
  demand(lost.length === 0, `${report}. Lost: ${lost.slice(0, 20).join(' ')}`);
  demand(
    loads.every(({ repeats }) => repeats === 0),
    report,
  );
  return report;
}

/** Waits for the jobs, and returns for each program those that have neither run nor are known to it as failed. */
async function lostJobs(cluster: Cluster, loads: readonly Load[]): Promise<string[][]> {
  let lost: string[][] = [];
  for (const end = performance.now() + RECOVERY_MS; performance.now() < end; await sleep(500)) {
    for (const { runs } of loads) runs.supervise();
    const abandoned = (await ask(cluster, 1, 'EVAL_RO', ABANDONED_BY_RQ, '0')).match(/job-\d+/g);
    lost = loads.map(({ queue, missing }) =>
      missing.filter((job) => queue.name !== 'RQ' || abandoned?.includes(job) !== true),
    );
    if (lost.flat().length === 0) break;
  }
  return lost;
}

/** Celery restores these tasks itself, after its visibility timeout. */
const UNACKED_BY_CELERY = "return table.concat(redis.call('hvals', 'unacked'), ' ')";

/** RQ gives a job up if its connection breaks after the job's start, and keeps it for an operator to requeue. */
const ABANDONED_BY_RQ = `local found = {}
for _, registry in ipairs({'rq:wip:default', 'rq:failed:default'}) do
  for _, member in ipairs(redis.call('zrange', registry, 0, -1)) do
    found[#found + 1] = redis.call('hget', 'rq:job:' .. member:match('[^:]+'), 'description') or ''
  end
end
return table.concat(found, ' ')`;
