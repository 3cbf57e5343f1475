/** Expires keys in an idle group. Only an entry advances log time, so the leader proposes one. */
import { ENTRY_HEADER_BYTES, ENTRY_KIND } from '../../core/entry.ts';
import { lastIndex } from '../../core/raft/log.ts';
import { earliestDeadline } from '../../core/store/state.ts';
import type { Group } from '../group.ts';
import { stampOf } from '../requests/reads.ts';
import type { NodeState } from '../state.ts';
import { stepRaft } from './step-raft.ts';

export function tickExpiry(node: NodeState, group: Group): void {
  if (isExpiryDue(node, group)) proposeEmpty(node, group);
}

/** Whether a key is past its deadline and no entry in flight would remove it. */
function isExpiryDue(node: NodeState, group: Group): boolean {
  if (!mayExpire(group)) return false;
  const due = earliestDeadline(group.store);
  return Number.isFinite(due) && due < stampOf(node, group);
}

/**
 * An entry in flight expires keys too, and a leader that cannot commit one must not add another.
 * During a leadership transfer Raft refuses proposals, so trying in each turn is pointless.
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

/** Log time advances with the clock, so a span of log time converts directly to a delay. */
export function expiryDeadline(node: NodeState, group: Group): number {
  if (!mayExpire(group)) return Number.POSITIVE_INFINITY;
  const due = earliestDeadline(group.store);
  if (!Number.isFinite(due)) return Number.POSITIVE_INFINITY;
  return Math.max(node.now + 1, node.now + due - stampOf(node, group) + 1);
}
