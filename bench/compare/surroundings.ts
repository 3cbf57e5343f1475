/** Measures background load from the first line of /proc/stat (proc(5)). Linux only. */
import { readFileSync } from 'node:fs';
import type { Server } from '../driver/contestant.ts';
import { ticksOf } from '../driver/processes.ts';
import { sum } from '../driver/rounds.ts';
import type { Surroundings } from './verdict.ts';

/** In ticks, of all cores together. */
export interface Busy {
  readonly busy: number;
  readonly steal: number;
  readonly all: number;
}

const busyNow = (): Busy => busyOf(readFileSync('/proc/stat', 'utf8'));

/** The fields: user nice system idle iowait irq softirq steal. The first two include guest time. */
export function busyOf(stat: string): Busy {
  const numbers = stat.split('\n')[0]!.trim().split(/\s+/).slice(1, 9).map(Number);
  const [user, nice, system, , , irq, softirq, steal] = numbers as [number, ...number[]];
  const busy = user + nice! + system! + irq! + softirq!;
  return { busy, steal: steal!, all: sum(numbers) };
}

/** `ownTicks`: the CPU ticks of our servers and clients in that interval. */
export function surroundingsOf(before: Busy, after: Busy, ownTicks: number): Surroundings {
  const all = after.all - before.all;
  const foreign = Math.max(0, after.busy - before.busy - ownTicks);
  const share = (ticks: number): number => (all === 0 ? 0 : ticks / all);
  return { stealShare: share(after.steal - before.steal), foreignShare: share(foreign) };
}

/** Returns a function that tells the background load since this call. */
export function watchSurroundings(servers: readonly Server[]): () => Surroundings {
  // A server that has ended meanwhile counts among the children of this process.
  const ownTicks = () =>
    sum(
      [process.pid, ...servers.flatMap(({ pids }) => pids)]
        .map(ticksOf)
        .map((it) => it.own + it.children),
    );
  const [before, ownBefore] = [busyNow(), ownTicks()];
  return () => surroundingsOf(before, busyNow(), ownTicks() - ownBefore);
}
