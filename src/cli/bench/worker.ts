/** A benchmark thread: connects, waits for the start message, runs its shares and reports. */
import { parentPort, workerData } from 'node:worker_threads';
import { Load } from './load.ts';
import type { Plan, Share } from './plan.ts';
import { Tally, type TallyCopy } from './tally.ts';

export interface WorkerInput {
  readonly plan: Plan;
  readonly shares: readonly Share[];
}

export type WorkerMessage =
  | { readonly kind: 'ready'; readonly problem: string | null }
  | {
      readonly kind: 'done';
      readonly tally: TallyCopy;
      /** Milliseconds since 1970, with fractions: threads have no other clock in common. */
      readonly startedAt: number;
      readonly endedAt: number;
      readonly cpuSeconds: number;
      readonly problem: string | null;
    };

async function work({ plan, shares }: WorkerInput, port: NonNullable<typeof parentPort>) {
  const say = (message: WorkerMessage) => port.postMessage(message);
  const loads = shares.map((share) => new Load(plan, share));
  const complaints = await Promise.all(loads.map((load) => load.connect()));
  const problem = complaints.find((one) => one !== null) ?? null;
  say({ kind: 'ready', problem });
  if (problem !== null) return;
  await new Promise((resolve) => port.once('message', resolve));
  const before = process.threadCpuUsage();
  const ends = await Promise.all(loads.map((load) => load.run()));
  const { user, system } = process.threadCpuUsage(before);
  const tally = new Tally();
  for (const load of loads) tally.add(load.tally);
  say({
    kind: 'done',
    tally,
    startedAt: performance.timeOrigin + Math.min(...loads.map((load) => load.startedAt)),
    endedAt: performance.timeOrigin + Math.max(...loads.map((load) => load.endedAt)),
    cpuSeconds: (user + system) / 1e6,
    problem: ends.find((end) => end !== null) ?? null,
  });
}

if (parentPort !== null) void work(workerData as WorkerInput, parentPort);
