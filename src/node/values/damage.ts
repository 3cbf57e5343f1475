/**
 * Replaces a state that has a damaged value with the leader's (repair/rebuild.ts).
 *
 * 1. If the scrub has found the damage, a follower rebuilds at once. A leader only transfers its
 *    leadership, so that a group whose members are all damaged keeps one that serves.
 * 2. If a request meets it, the store is in the middle of a command, so the node stops. It first
 *    *condemns* the file, by creating an empty one beside it. The next start then refuses a snapshot
 *    that names the file. Otherwise it would apply the same entry and stop again.
 * 3. A failed read condemns nothing, because an outage of shared storage would condemn all members.
 * 4. A replica without peers keeps its state, because no better one exists.
 */
import { failure } from '../../base/errors.ts';
import type { GroupId } from '../../base/units.ts';
import { valueFileName } from '../../core/engine/cold/file-format.ts';
import type { DamagedValue } from '../../core/engine/cold/values.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import { failNode, findGroup, wake } from '../common.ts';
import { type Group, isLeading } from '../group.ts';
import { transferLeadership } from '../leadership/transfer.ts';
import { beginRebuild } from '../repair/rebuild.ts';
import type { Replica } from './state.ts';
import type { ValuesView } from './view.ts';

/** Whether another replica could lead while this one is rebuilt. */
function hasPeers({ raft }: Group): boolean {
  const { voters } = currentConfiguration(raft);
  return voters.some(({ id }) => id !== raft.config.self.id);
}

/** Rule 1. Call it from time to time while the replica has a damaged file. */
export function repairDamage(node: ValuesView, group: Group, replica: Replica): void {
  const { raft } = group;
  if (
    group.rebuild !== null ||
    (raft.leaderMember === null && !isLeading(group)) ||
    !hasPeers(group)
  )
    return;
  wake(node, group);
  if (!isLeading(group)) {
    const [file] = replica.damaged;
    beginRebuild(node, group, 'SNAPSHOT_DAMAGED', `${file!.name} has a damaged value`);
  } else if (node.now >= replica.transferAt) {
    const others = currentConfiguration(raft).voters.filter(({ id }) => id !== node.config.id);
    replica.transferAt = node.now + node.config.valueSettleMs;
    transferLeadership(node, group, others[replica.transfers++ % others.length]!);
  }
}

/** Rule 2. */
export function stopAtDamage(node: ValuesView, damage: DamagedValue): void {
  const { values, file, message, isProven } = damage;
  const group = findGroup(node, values.group as GroupId);
  if (isProven && group !== null && hasPeers(group)) {
    const mark = valueFileName(values.group, file.number, 'damaged');
    const operation = { kind: 'create', file: mark, bytes: 0 } as const;
    // A stopped node takes no completion.
    node.diskRouter.submit('values', values.group, [{ ticket: 0, operation }]);
  }
  failNode(node, failure('VALUE_DAMAGED', message));
}
