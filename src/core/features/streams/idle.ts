/**
 * Finds the pending entries that XREADGROUP CLAIM takes: the released ones in the order of their
 * release, and then those that were delivered longest ago. It passes over deleted entries.
 *
 * It reads all pending entries of the group. An index by time would cost every delivery a third cell,
 * also in groups that never claim (ADR 0032).
 */
import { WORK } from '../../budget/budget.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import type { Group } from './groups.ts';
import { type Id, idIn } from './ids.ts';
import { entryKey } from './stream.ts';

/** One call claims no more from a stream, so that sorting them fits into a slice. */
export const CLAIMED_MAX = 10_000;

/** The ids of the first `most` entries that have been idle for at least `idleMs`. */
export function* findIdle(group: Group, idleMs: number, most: number, keys: KeySpace) {
  const { owned } = group;
  const ids: Id[] = [];
  // A released entry counts as delivered at the time 0.
  if (idleMs > keys.clockMs) return ids;
  for (let { from, to } = group.releasedRanks(); from < to && ids.length < most; from++) {
    owned.seek(from);
    if (exists(group, idIn(owned.key), keys)) ids.push(idIn(owned.key));
    if (keys.isDue) yield;
  }
  if (ids.length === most) return ids;
  const latestMs = idleMs === 0 ? Number.POSITIVE_INFINITY : keys.clockMs - idleMs;
  return ids.concat(yield* findOldest(group, latestMs, most - ids.length, keys));
}

function exists({ stream }: Group, id: Id, keys: KeySpace): boolean {
  keys.spend(WORK.KEY);
  return stream.cells.find(entryKey(id));
}

function* findOldest(group: Group, latestMs: number, most: number, keys: KeySpace) {
  const { pending } = group;
  const { from, to } = group.pendingRanks();
  let found: { readonly id: Id; readonly timeMs: number }[] = [];
  // The sort is stable, so entries of one millisecond stay in the order of their ids.
  const oldest = () => found.sort((left, right) => left.timeMs - right.timeMs).slice(0, most);
  let boundMs = latestMs;
  for (let rank = from; rank < to; rank++) {
    if (keys.isDue) yield;
    if (rank === from) pending.seek(rank);
    else pending.next();
    const timeMs = group.currentStamp;
    if (timeMs > boundMs || group.isCurrentReleased) continue;
    const id = idIn(pending.key);
    if (!exists(group, id, keys) || found.push({ id, timeMs }) < 2 * most) continue;
    found = oldest();
    boundMs = found.at(-1)!.timeMs - 1;
  }
  return oldest().map(({ id }) => id);
}
