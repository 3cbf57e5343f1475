/**
 * Runs a plan on worker threads and sums what they report.
 *
 * All connections are made before the first request leaves.
 */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import type { Implementation } from '../../runtime/native/choice.ts';
import type { Plan, Share } from './plan.ts';
import { Tally } from './tally.ts';
import type { WorkerInput, WorkerMessage } from './worker.ts';

export interface Finding {
  /** The load generator that ran. */
  readonly load: Implementation;
  readonly tally: Tally;
  /** From the first request to the last reply. */
  readonly seconds: number;
  readonly workers: number;
  /** CPU time of the client's threads. */
  readonly clientCpuSeconds: number;
  /** Null: everything was done. */
  readonly problem: string | null;
}

type Done = Extract<WorkerMessage, { kind: 'done' }>;

export const STOPPED = 'the load was stopped';

/** Runs the shares. Returns an error message if it cannot connect, or is stopped. */
export async function runShares(
  plan: Plan,
  shares: readonly Share[],
  stop = new AbortController().signal,
): Promise<Finding | string> {
  if (stop.aborted) return STOPPED;
  const stopped = once(stop, 'abort').then(() => STOPPED);
  const count = Math.min(shares.length, plan.threads.node);
  const workers = Array.from({ length: count }, (_, at) => {
    const own = shares.filter(({ number }) => number % count === at);
    return startWorker({ plan, shares: own });
  });
  try {
    const complaints = Promise.all(workers.map((worker) => worker.connected));
    const first = complaints.then((all) => all.find((one) => one !== null) ?? null);
    const problem = await Promise.race([first, stopped]);
    if (problem !== null) return problem;
    for (const { thread } of workers) thread.postMessage('go');
    return await Promise.race([
      Promise.all(workers.map((worker) => worker.done)).then(sum),
      stopped,
    ]);
  } finally {
    await Promise.all(workers.map(({ thread }) => thread.terminate()));
  }
}

function sum(reports: readonly Done[]): Finding {
  const tally = new Tally();
  for (const report of reports) tally.add(report.tally);
  const startedAt = Math.min(...reports.map((report) => report.startedAt));
  const endedAt = Math.max(...reports.map((report) => report.endedAt));
  return {
    load: 'node',
    tally,
    seconds: Math.max(0, endedAt - startedAt) / 1000,
    workers: reports.length,
    clientCpuSeconds: reports.reduce((total, report) => total + report.cpuSeconds, 0),
    problem: reports.find((report) => report.problem !== null)?.problem ?? null,
  };
}

/** A worker thread and its two messages. `connected` gives the connection error, or null. */
function startWorker(input: WorkerInput) {
  const thread = new Worker(new URL('./worker.ts', import.meta.url), { workerData: input });
  const connected = Promise.withResolvers<string | null>();
  const done = Promise.withResolvers<Done>();
  thread.once('error', connected.reject).once('error', done.reject);
  thread.on('message', (message: WorkerMessage) => {
    if (message.kind === 'done') done.resolve(message);
    else connected.resolve(message.problem);
  });
  // Avoids an unhandled rejection. A caller that awaits `done` still gets the error.
  done.promise.catch(() => {});
  return { thread, connected: connected.promise, done: done.promise };
}
