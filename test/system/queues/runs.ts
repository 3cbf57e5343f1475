/** What the tests of redelivery learn from workers and from nodes. */
import { textOf, type Word } from '../../../src/core/protocol/resp/client.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import { connect } from '../harness/redis-server.ts';
import { demand } from '../harness/verdict.ts';
import type { JobQueue } from './workers.ts';

export const RECOVERY_MS = 90_000;

/** Counts the jobs that a worker reports, and supervises it. */
export class Runs {
  total = 0;
  restarts = 0;
  readonly #queue: JobQueue;
  readonly jobs = new Set<string>();
  #goal: { readonly jobs: number; readonly reach: () => void } | null = null;

  constructor(queue: JobQueue) {
    this.#queue = queue;
    this.#watch();
  }

  /** Celery and RQ can exit if they hold a job when they find the server unreachable. */
  supervise(): void {
    const { name, worker } = this.#queue;
    if (worker.isRunning) return;
    demand(
      name === 'Celery' || name === 'RQ',
      `the worker of ${name} has exited:\n${worker.output.slice(-2000)}`,
    );
    this.restarts++;
    this.#queue.replaceWorker();
    this.#watch();
  }

  #watch(): void {
    const { worker } = this.#queue;
    let read = 0;
    const take = (): void => {
      const end = worker.output.lastIndexOf('\n') + 1;
      for (const job of worker.output.slice(read, end).match(/(?<=ran )[a-z-]*job-\d+/g) ?? []) {
        this.total++;
        this.jobs.add(job);
      }
      read = end;
      if (this.#goal !== null && this.jobs.size >= this.#goal.jobs) this.#goal.reach();
    };
    for (const stream of [worker.child.stdout, worker.child.stderr]) stream.on('data', take);
  }

  /** Returns at once when the goal is reached, because a poll would let Sidekiq finish its portion. */
  async untilRun(jobs: number): Promise<void> {
    const reached = new Promise<void>((reach) => {
      this.#goal = { jobs, reach };
    });
    const polled = until(`${this.#queue.name} runs ${jobs} jobs`, RECOVERY_MS, async () => {
      this.supervise();
      return this.jobs.size >= jobs;
    });
    await Promise.race([reached, polled]);
  }
}

export async function ask(cluster: Cluster, id: number, ...words: Word[]): Promise<string> {
  const connection = connect(cluster.address(id));
  return textOf(await connection.call(...words).finally(() => connection.close())) ?? '';
}

export async function figure(cluster: Cluster, id: number, name: string): Promise<number> {
  return Number(new RegExp(`^${name}:(\\d+)`, 'm').exec(await ask(cluster, id, 'INFO'))![1]);
}

/** Whether none of these keys exists, and nothing is held. It looks twice, because a held job may return to them. */
export async function isDrained(cluster: Cluster, keys: readonly string[]): Promise<boolean> {
  const isEmpty = async () => (await ask(cluster, 1, 'EXISTS', ...keys)) === '0';
  return (await isEmpty()) && (await figure(cluster, 1, 'redeliver_held')) === 0 && isEmpty();
}
