/** Expires keys in an idle group. Only an entry advances log time, so the leader proposes one. */
import { ENTRY_HEADER_BYTES, ENTRY_KIND } from '../core/entry.ts';
import { lastIndex } from '../core/raft/log.ts';
import { earliestDeadline } from '../core/store/state.ts';
import { stepRaft } from './drain.ts';
import type { Group } from './group.ts';
import { stampOf } from './reads.ts';
import type { NodeState } from './state.ts';

export function tickExpiry(node: NodeState, group: Group): void {
  if (isExpiryDue(node, group)) proposeEmpty(node, group);
}

/**
 * A key's time is over and no entry is coming that would remove it: the leader proposes an empty
 * one, since existence goes by log time alone.
 */
function isExpiryDue(node: NodeState, group: Group): boolean {
  if (!mayExpire(group)) return false;
  const due = earliestDeadline(group.store);
  return Number.isFinite(due) && due < stampOf(node, group);
}

/**
 * An entry that is under way removes keys too; who cannot commit one must not add another. Whoever hands its office
 * over takes none, and has no reason to try again in each turn.
 */
function mayExpire({ raft }: Group): boolean {
  const { leading, appliedIndex, log } = raft;
  return leading !== null && leading.transfer === null && appliedIndex === lastIndex(log);
}

function proposeEmpty(node: NodeState, group: Group): void {
  stepRaft(node, group, {
    kind: 'propose',
    entryKind: ENTRY_KIND.COMMANDS,
    count: 0,
    bytes: new Uint8Array(ENTRY_HEADER_BYTES),
    wall: node.wall,
  });
}

/** Stamps advance with the clock, so the time until a deadline is a span of this clock. */
export function expiryDeadline(node: NodeState, group: Group): number {
  if (!mayExpire(group)) return Number.POSITIVE_INFINITY;
  const due = earliestDeadline(group.store);
  if (!Number.isFinite(due)) return Number.POSITIVE_INFINITY;
  return Math.max(node.now + 1, node.now + due - stampOf(node, group) + 1);
}
