/**
 * A scheduler loses no job while nodes stop or lack a quorum. Each fault comes while it is moving jobs.
 *
 * The scheduler is real Sidekiq, or a client that sends the same commands and needs no Ruby.
 */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Address } from '../../../src/client/address.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { connect } from '../harness/redis-server.ts';
import { demand } from '../harness/verdict.ts';
import { startBalancer } from './balancer.ts';
import { ask, isDrained, RECOVERY_MS, Runs } from './runs.ts';
import { JobQueue } from './workers.ts';

const SETS = ['retry', 'schedule'];
const QUEUE = 'queue:default';
const TAKE_DUE = `local job = redis.call('zrangebyscore', KEYS[1], '-inf', ARGV[1], 'limit', 0, 1)[1]
if job then redis.call('zrem', KEYS[1], job) return job end`;
/** So many jobs become due before each fault. Every twentieth fails once. */
const BATCH = 200;
const FLAKY_EVERY = 20;
/** A node refuses a write after 5 s without a leader. */
const OUTAGE_MS = 6500;

/** How often each job has run, once all have had their turn, and whether the program has said that it drops one. */
type Outcome = { readonly total: number; readonly jobs: Set<string>; drops(job: string): boolean };
export type Scheduler = (fixture: Fixture, cluster: Cluster, at: Address) => () => Promise<Outcome>;

export const sidekiq: Scheduler = (fixture, cluster, address) => {
  const queue = new JobQueue(fixture, 'Sidekiq', address);
  const runs = new Runs(queue);
  return async () => {
    await untilQuiet(cluster, [...SETS, QUEUE], () => runs.total);
    return { total: runs.total, jobs: runs.jobs, drops: (job) => sidekiqDrops(queue, job) };
  };
};

/** Sidekiq logs a job that has failed and whose retry it cannot write, and forgets it. */
export const sidekiqDrops = ({ worker }: JobQueue, job: string): boolean =>
  new RegExp(`Internal exception!.*${job}\\b`).test(worker.output);

/** Like Sidekiq, it drops a job whose push is refused, and pushes once more if the connection breaks. */
export const standIn: Scheduler = (fixture, cluster, address) => {
  let connection = connect(address);
  fixture.defer(() => connection.close());
  const send = (...commands: string[][]) =>
    connection.pipeline(commands).catch(() => {
      connection.close();
      connection = connect(address);
      return null;
    });
  const stop = fixture.repeat(async (turn) => {
    const [reply] = (await send(['eval', TAKE_DUE, '1', SETS[turn % 2]!, '+inf'])) ?? [];
    if (reply?.kind !== '$' || reply.value === null) return await sleep(2);
    const push = [
      ['sadd', 'queues', 'default'],
      ['lpush', QUEUE, textOf(reply)!],
    ];
    if ((await send(...push)) === null) await send(...push);
  });
  return async () => {
    await until('all jobs are moved', RECOVERY_MS, () => isDrained(cluster, SETS));
    await stop();
    const all = `return table.concat(redis.call('lrange', KEYS[1], 0, -1))`;
    const jobs = (await ask(cluster, 1, 'EVAL', all, '1', QUEUE)).match(/[a-z]+-job-\d+/g) ?? [];
    return { total: jobs.length, jobs: new Set(jobs), drops: () => false };
  };
};

/** Waits until these keys are empty, nothing is held, and no job has run for a while. */
export async function untilQuiet(cluster: Cluster, keys: readonly string[], runs: () => number) {
  await until('the queues are empty', RECOVERY_MS, async () => {
    const before = runs();
    if (!(await isDrained(cluster, keys))) return false;
    await sleep(2000);
    return runs() === before && (await isDrained(cluster, keys));
  });
}

/** Adds due jobs to one of the two sets by turns, and returns once the scheduler is moving them. */
export async function keepSchedulerBusy(cluster: Cluster, added: string[]): Promise<void> {
  const set = SETS[(added.length / BATCH) % SETS.length]!;
  const members = Array.from({ length: BATCH }, (_, at) => {
    const job = `${at % FLAKY_EVERY === 0 ? 'flaky' : 'due'}-job-${1_000_000 + added.length}`;
    const jid = randomBytes(12).toString('hex');
    added.push(job);
    return JSON.stringify({ class: 'NoteJob', queue: 'default', args: [job], jid, retry: true });
  });
  const score = `${added.length}`;
  const reply = await ask(cluster, 1, 'ZADD', set, ...members.flatMap((it) => [score, it]));
  demand(reply === `${BATCH}`, `the jobs were not added: ${reply}`);
  await until(
    'the scheduler moves jobs',
    RECOVERY_MS,
    async () => Number(await ask(cluster, 1, 'ZCOUNT', set, score, score)) < BATCH,
  );
}

export async function restart(cluster: Cluster, id: number): Promise<void> {
  await cluster.end(id, 'SIGTERM');
  await cluster.bringBack(id);
}

async function loseQuorum(cluster: Cluster): Promise<void> {
  await Promise.all([2, 3].map((id) => cluster.end(id, 'SIGKILL')));
  await sleep(OUTAGE_MS);
  await cluster.bringBack(2, 3);
}

/** `cause` gets the number of the fault. In a rolling restart, the scheduler has an address for all nodes. */
const FAULTS = {
  restarts: { size: 1, cause: (cluster: Cluster) => restart(cluster, 1) },
  outages: { size: 3, cause: loseQuorum },
  rolling: { size: 3, cause: (cluster: Cluster, at: number) => restart(cluster, 1 + (at % 3)) },
};

export async function throughFaults(
  fixture: Fixture,
  scheduler: Scheduler,
  fault: keyof typeof FAULTS,
  count: number,
): Promise<string> {
  const { size, cause } = FAULTS[fault];
  const cluster = await fixture.cluster({ size });
  const address = fault === 'rolling' ? await startBalancer(fixture, cluster) : cluster.address(1);
  const finish = scheduler(fixture, cluster, address);
  const added: string[] = [];
  for (let at = 0; at < count; at++) {
    await keepSchedulerBusy(cluster, added);
    await cause(cluster, at);
  }
  const { total, jobs, drops } = await finish();
  const missing = added.filter((job) => !jobs.has(job));
  const [lost, repeats] = [missing.filter((job) => !drops(job)), total - jobs.size];
  const report = `${added.length} jobs through ${count} faults: ${lost.length} lost, ${missing.length - lost.length} dropped by the program after reading, ${repeats} twice`;
  demand(lost.length === 0, `${report}. Lost: ${lost.slice(0, 20).join(' ')}`);
  demand(fault !== 'rolling' || repeats === 0, report);
  return report;
}
