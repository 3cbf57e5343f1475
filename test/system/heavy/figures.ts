/** What the measurements read from /proc, and their summary. */
import { readFileSync } from 'node:fs';
import type { Cluster } from '../harness/cluster.ts';
import { residentBytes } from '../storms/figures.ts';

const TICK_MS = 10;
const SAMPLE_EVERY_MS = 10;

const pidsOf = ({ members }: Cluster): number[] => members.map(({ process }) => process!.pid);

export const median = (figures: readonly number[]): number =>
  [...figures].sort((left, right) => left - right)[figures.length >>> 1]!;

/** User and system time of all nodes. */
export function cpuMs(cluster: Cluster): number {
  let ticks = 0;
  for (const pid of pidsOf(cluster)) {
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ');
    ticks += Number(fields[11]) + Number(fields[12]);
  }
  return ticks * TICK_MS;
}

/** Raises each node's entry in `peaks` to its resident bytes, while `action` runs. */
export async function sampleMemory(cluster: Cluster, peaks: number[], action: () => Promise<void>) {
  const sample = (): void => {
    for (const [node, { process }] of cluster.members.entries()) {
      if (process!.isRunning) peaks[node] = Math.max(peaks[node] ?? 0, residentBytes(process!.pid));
    }
  };
  const timer = setInterval(sample, SAMPLE_EVERY_MS);
  await action().finally(() => clearInterval(timer));
  sample();
}
