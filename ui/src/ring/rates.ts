/** Each group's requests a second, from the counters that its leaders announce. */
import type { GroupPlace } from '../../../src/operator/groups/types.ts';

export interface Load {
  readonly reads: number | null;
  readonly writes: number | null;
}

export interface Reading {
  readonly atMs: number;
  readonly groups: readonly Pick<GroupPlace, 'id' | 'leader' | 'term' | 'reads' | 'writes'>[];
}

/** `readings` are oldest first. Only those of one term compare, since each leader has own counters. */
export function loadsOf(readings: readonly Reading[]): Map<number, Load> {
  const loads = new Map<number, Load>();
  const last = readings.at(-1);
  for (const now of last?.groups ?? []) {
    for (const { atMs, groups } of readings.slice(0, -1)) {
      const before = groups.find(({ id }) => id === now.id);
      if (now.leader === null || before?.leader !== now.leader || before.term !== now.term)
        continue;
      const rate = (name: keyof Load): number =>
        (1000 * Math.max(0, now[name] - before[name])) / Math.max(1, last!.atMs - atMs);
      loads.set(now.id, { reads: rate('reads'), writes: rate('writes') });
      break;
    }
  }
  return loads;
}
