/**
 * Runs many seeds on a few threads and reports them in seed order.
 *
 * Threads start on demand and restart after a crash. When the caller stops iterating, all threads
 * stop and unfinished runs are abandoned.
 */
import { Worker } from 'node:worker_threads';
import { type RunSpec, reportWithoutRun, type SeedReport } from './report.ts';
import type { WorkerOrder, WorkerTask } from './worker.ts';

export interface ThreadOptions {
  /** The id of the mutant to inject, or null. */
  readonly mutant: string | null;
  /** A run is aborted as undecided when the process has used this much CPU; null: no limit. */
  readonly seedCpuMsMax: number | null;
}

export interface PoolOptions extends ThreadOptions {
  readonly spec: RunSpec;
  readonly view: WorkerOrder['view'];
  readonly jobs: number;
}

/** One thread and its current seed. */
export class SeedThread {
  readonly #options: ThreadOptions;
  #worker: Worker | null = null;
  #seed = '';
  #isDone: ((report: SeedReport) => void) | null = null;

  constructor(options: ThreadOptions) {
    this.#options = options;
  }

  async run(order: WorkerOrder): Promise<SeedReport> {
    const { seedCpuMsMax } = this.#options;
    this.#seed = order.seed;
    this.#worker ??= this.#start();
    const worker = this.#worker;
    const answer = new Promise<SeedReport>((resolve) => {
      this.#isDone = resolve;
    });
    const timer = seedCpuMsMax === null ? null : this.#abortAfter(seedCpuMsMax);
    worker.postMessage(order);
    const report = await answer;
    if (timer !== null) clearInterval(timer);
    return report;
  }

  stop(): void {
    void this.#worker?.terminate();
    this.#worker = null;
  }

  #abortAfter(limitMs: number): NodeJS.Timeout {
    const before = process.cpuUsage();
    const timer = setInterval(() => {
      if (process.cpuUsage(before).user < limitMs * 1_000) return;
      this.stop();
      const message = `timed out after ${limitMs / 1_000} s of CPU time`;
      this.#isDone?.(reportWithoutRun(this.#seed, 'undecided', message));
    }, 1_000);
    // A stopped thread never answers, so the timer must not keep the process alive.
    return timer.unref();
  }

  #start(): Worker {
    const { mutant } = this.#options;
    const workerData: WorkerTask = { mutant };
    const worker = new Worker(new URL('./worker.ts', import.meta.url), { workerData });
    worker.on('message', (report: SeedReport) => this.#isDone?.(report));
    worker.on('error', (error: Error) => {
      this.stop();
      const report = reportWithoutRun(this.#seed, 'violation', error.message);
      this.#isDone?.({ ...report, stack: error.stack ?? '' });
    });
    return worker;
  }
}

/** The reports of `seeds`, in their order. */
export async function* runSeeds(
  seeds: Iterator<string>,
  options: PoolOptions,
): AsyncGenerator<SeedReport, void> {
  const done = new Map<number, SeedReport>();
  const threads = Array.from({ length: options.jobs }, () => new SeedThread(options));
  let handed = 0;
  let working = threads.length;
  let isOver = false;
  let wake = (): void => {};
  const work = async (thread: SeedThread): Promise<void> => {
    for (let next = seeds.next(); !isOver && next.done !== true; next = seeds.next()) {
      const at = handed++;
      done.set(at, await thread.run({ seed: next.value, spec: options.spec, view: options.view }));
      wake();
    }
    working--;
    wake();
  };
  for (const thread of threads) void work(thread);
  try {
    for (let at = 0; ; at++) {
      while (!done.has(at)) {
        if (working === 0) return;
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      }
      yield done.get(at)!;
      done.delete(at);
    }
  } finally {
    isOver = true;
    for (const thread of threads) thread.stop();
  }
}

/** Runs one seed in a new thread, which loads the sources again. */
export async function runInThread(order: WorkerOrder, mutant: string | null): Promise<SeedReport> {
  const thread = new SeedThread({ mutant, seedCpuMsMax: null });
  try {
    return await thread.run(order);
  } finally {
    thread.stop();
  }
}
