/** Runs simulator seeds: whole clusters of the production machines, with faults. */
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { text } from 'node:stream/consumers';
import { Worker } from 'node:worker_threads';
import { SIMULATOR } from '../sim.ts';

export interface SeedCount {
  readonly passed: number;
  readonly failed: number;
  /** Describes the failures; empty if there are none. */
  readonly detail: string;
}

export async function runSeeds(count: number): Promise<SeedCount> {
  const jobs = `${Math.min(count, availableParallelism())}`;
  const argv = ['--seeds', `1..${count}`, '--jobs', jobs, '--keep-going', '--json'];
  const worker = new Worker(SIMULATOR, { argv, stdout: true, stderr: true });
  const ended = once(worker, 'exit');
  const [stdout, stderr] = await Promise.all([text(worker.stdout), text(worker.stderr), ended]);
  return parseReport(stdout, stderr);
}

/** The last line of `--seeds … --json` is one object. */
export function parseReport(stdout: string, stderr: string): SeedCount {
  try {
    const last = stdout.trimEnd().split('\n').at(-1) ?? '';
    const { passed, failed }: { passed: number; failed: readonly unknown[] } = JSON.parse(last);
    const detail = failed.length === 0 ? '' : `seeds ${failed.join(', ')}; see kv sim --seed N`;
    return { passed, failed: failed.length, detail };
  } catch {
    return { passed: 0, failed: 1, detail: `the simulator did not report: ${stderr.trim()}` };
  }
}
