/**
 * What the loads of job queues share: producers add numbered jobs while workers complete them.
 *
 * 1. A job counts as one request. A run ends when its last job is done.
 * 2. A run fails unless each of its jobs was done exactly once, and the server has none left.
 * 3. Producers and workers run in the benchmark's process and stay connected between runs, as those of
 *    an application do. So all contestants meet the same client, whose code V8 has compiled.
 */
import { PATIENCE_MS } from '../driver/contestant.ts';
import type { Opened } from './valkey-loads.ts';

/** The workers report to it. */
export interface Outcomes {
  done(job: number): void;
  fail(error: unknown): void;
}

export interface JobQueue {
  /** Each producer adds one job, and is called again when the server has confirmed it. */
  readonly producers: readonly ((job: number) => Promise<unknown>)[];
  /** The number of jobs that the server still has. */
  countJobs(): Promise<number>;
  close(): Promise<unknown>;
}

export async function openJobs(
  connect: (outcomes: Outcomes) => Promise<JobQueue>,
  patienceMs = PATIENCE_MS,
): Promise<Opened> {
  const undone = new Set<number>();
  let [added, done] = [0, 0];
  let onDone = (): void => {};
  // A failure between two runs fails the next one.
  const failure = Promise.withResolvers<never>();
  failure.promise.catch(() => {});
  const queue = await connect({
    fail: failure.reject,
    done(job) {
      if (!undone.delete(job))
        failure.reject(new Error(`job ${job} was done twice, or never added`));
      done++;
      onDone();
    },
  });

  async function run(jobs: number): Promise<{ rate: number }> {
    const [last, startedAt] = [added + jobs, performance.now()];
    const allDone = new Promise<void>((resolve) => {
      onDone = () => done === last && resolve();
    });
    const producing = queue.producers.map(async (add) => {
      while (added < last) {
        undone.add(++added);
        await add(added);
      }
    });
    await Promise.all([allDone, ...producing]);
    const rate = (1000 * jobs) / (performance.now() - startedAt);
    const left = await queue.countJobs();
    if (left !== 0) throw new Error(`all jobs were done, but the server still has ${left}`);
    return { rate };
  }

  async function send(jobs: number): Promise<{ rate: number }> {
    let doneBefore = done;
    const watchdog = setInterval(() => {
      if (done === doneBefore) failure.reject(new Error(`jobs that were not done: ${undone.size}`));
      doneBefore = done;
    }, patienceMs);
    return await Promise.race([failure.promise, run(jobs)]).finally(() => clearInterval(watchdog));
  }

  return { send, close: () => queue.close() };
}
