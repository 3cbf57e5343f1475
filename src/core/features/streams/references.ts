/**
 * What the removal of an entry does about the groups that still need it.
 *
 * KEEPREF leaves it pending, as XDEL does. DELREF acknowledges it in every group. ACKED removes it
 * only if every group has read and acknowledged it.
 */
import { equalRanges } from '../../../base/copy.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import { type Collection, EMPTY, type Span } from '../../commands/collection.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { Group, groupsOf } from './groups.ts';
import { ID_BYTES, ID_MAX, type Id, idIn } from './ids.ts';
import { entryKey, rankOf } from './stream.ts';

export const POLICIES = ['KEEPREF', 'DELREF', 'ACKED'] as const;
export type Policy = (typeof POLICIES)[number];
export const POLICY_SYNTAX = `[${POLICIES.join(' | ')}]`;
/** The policies that visit the groups and their pending entries. */
export const VISITING_POLICIES = ['DELREF', 'ACKED'] as const;

const VISIT_WORK = 2 * WORK.KEY;
/** Groups times entries can be any number of visits, so each also counts for the request's limit, as so many cells. */
const VISITED_CELLS = 8;
/** Below level 9, a group and one more entry of a run of pending ones count so many bytes. */
const VISIT_BYTES = 64;
const PASSED_BYTES = 2;

/** The group lacks its name, so it must not be saved. */
function groupAt(stream: Collection, rank: number, keys: KeySpace): Group {
  keys.spend(VISIT_WORK);
  if (keys.level < SINCE.leanRemovals) keys.charge(VISIT_BYTES);
  else keys.visit(VISITED_CELLS);
  groupsOf(stream).seek(rank);
  return Group.current(stream, EMPTY);
}

/**
 * Returns the lowest id that some group has not read, and the lowest pending one from `first` on,
 * with a group in which that one is pending.
 */
function* neededFrom(stream: Collection, first: Id, keys: KeySpace) {
  const lowest = { unread: ID_MAX + 1n, pending: ID_MAX + 1n, holder: null as Group | null };
  for (let rank = 0; rank < groupsOf(stream).count; rank++) {
    const group = groupAt(stream, rank, keys);
    if (group.lastId < lowest.unread) lowest.unread = group.lastId + 1n;
    const { from, to } = group.pendingRanks(first, lowest.pending - 1n);
    if (from < to && group.pending.seek(from)) {
      lowest.pending = idIn(group.pending.key);
      lowest.holder = group;
    }
    if (keys.isDue) yield;
  }
  return lowest;
}

/** Applies the policy to one id. Returns whether its entry may be removed. */
export function* settle(stream: Collection, id: Id, policy: Policy, keys: KeySpace) {
  for (let rank = 0; policy !== 'KEEPREF' && rank < groupsOf(stream).count; rank++) {
    const group = groupAt(stream, rank, keys);
    if (policy === 'DELREF') group.acknowledge(id);
    else if (id > group.lastId || group.deliveryOf(id) !== null) return false;
    if (keys.isDue) yield;
  }
  return true;
}

/** Removes the first `count` entries, and acknowledges them in every group. */
export function* trimWithReferences(stream: Collection, count: number, keys: KeySpace): Job {
  const { cells } = stream;
  if (count === 0) return;
  const [first, last] = [0, count - 1].map((rank) => (cells.seek(rank) ? idIn(cells.key) : 0n));
  for (let rank = 0; rank < groupsOf(stream).count; rank++) {
    const group = groupAt(stream, rank, keys);
    for (let { from, to } = group.pendingRanks(first, last); from < to; to--) {
      group.pending.seek(to - 1);
      const id = idIn(group.pending.key);
      if (cells.findKey(entryKey(id))) group.acknowledge(id);
      keys.spend(VISIT_WORK);
      if (keys.isDue) yield;
    }
    if (keys.isDue) yield;
  }
  cells.removeRange(0, count);
}

/** Removes up to `most` of the entries below `end` that no group needs, a whole run at a time. */
export function* trimAcknowledged(stream: Collection, most: number, end: Id, keys: KeySpace): Job {
  const { cells } = stream;
  for (let left = most, rank = 0; left > 0 && cells.seek(rank);) {
    const { unread, pending, holder } = yield* neededFrom(stream, idIn(cells.key), keys);
    const stop = unread < end ? unread : end;
    const isLastRun = pending >= stop;
    const count = Math.min(left, rankOf(cells, isLastRun ? stop : pending) - rank);
    if (count > 0) cells.removeRange(rank, rank + count);
    if (isLastRun) return;
    left -= count;
    if (left > 0) rank = yield* passPending(holder!, pending + 1n, stop, keys);
  }
}

/**
 * Passes the entries from the id `first` on, while they are the group's next pending ones and lie
 * below `stop`. Returns the rank of the entry after them. A stuck consumer leaves long runs of these.
 */
function* passPending(group: Group, first: Id, stop: Id, keys: KeySpace) {
  const { pending, stream } = group;
  const { cells } = stream;
  const { from, to } = group.pendingRanks(first, stop - 1n);
  const rank = rankOf(cells, first);
  let passed = 0;
  let hasBoth = from < to && pending.seek(from) && cells.seek(rank);
  while (hasBoth && endsWithId(pending.key, cells.key)) {
    if (keys.level < SINCE.leanRemovals) keys.charge(PASSED_BYTES);
    if (keys.isDue) yield;
    hasBoth = ++passed < to - from && pending.next() && cells.next();
  }
  return rank + passed;
}

const endsWithId = ({ source, at, bytes }: Span, id: Span): boolean =>
  equalRanges(source, at + bytes - ID_BYTES, id.source, id.at, ID_BYTES);
