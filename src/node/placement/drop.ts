/**
 * Gives up replicas, and decides which messages may create one.
 *
 * 1. A replica is dropped once a leader has announced a committed configuration without it, at a
 *    position that its own log has not passed. So no later configuration can have counted on it.
 * 2. The WAL keeps its term and vote, and that position as a snapshot mark without a file. The
 *    files are removed once the mark is durable.
 * 3. Only a message from a log beyond that position brings it back. It then is a replica whose state
 *    is lost (repair/rebuild.ts): it votes by the position, does not campaign, and asks for a snapshot.
 */

import { assert } from '../../base/assert.ts';
import { type GroupId, logIndex, ZERO_INDEX } from '../../base/units.ts';
import { allMembers, includesMember } from '../../core/members.ts';
import { lastIndex, lastTerm } from '../../core/raft/log.ts';
import type { Message } from '../../core/raft/message.ts';
import { CATALOG_GROUP, type RecoveredGroup } from '../../core/types.ts';
import { findGroup, wake } from '../common.ts';
import { type Group, isLeading } from '../group.ts';
import { beginRebuild } from '../repair/rebuild.ts';
import { addGroup, ensureGroup, newStore, openFiles } from '../replicas/create-group.ts';
import { forgetReplica, isReplicaBusy } from '../replicas/replica-changes.ts';
import type { RaftStepView } from '../replication/view.ts';
import type { Heard } from '../route.ts';
import type { PlacementView } from './view.ts';

export function dropReplicas(node: PlacementView): void {
  const homes = node.placement.record?.homes;
  for (const group of node.groups.filter(({ id }) => id !== CATALOG_GROUP)) {
    const { heard } = group.route;
    const { cold } = group.store.slab;
    const isAway = heard !== null && homes?.[group.id]?.includes(node.config.id) === false;
    cold.isClosing = isAway && isOut(group, heard);
    if (cold.isClosing && cold.tasks === 0 && isIdle(node, group)) drop(node, group, heard!);
  }
}

/**
 * Whether the announced configuration lets this replica be dropped (rule 1). A settled leader's
 * entry at its commit index is of its own term.
 */
function isOut({ raft }: Group, { isSettled, configuration, term, commitIndex }: Heard): boolean {
  if (!isSettled || includesMember(allMembers(configuration), raft.config.self)) return false;
  const isPast = (lastTerm(raft.log) - term || lastIndex(raft.log) - commitIndex) > 0;
  return !isPast && raft.commitIndex <= commitIndex;
}

/** No leader sends it anything, so its work ends. */
function isIdle(node: PlacementView, group: Group): boolean {
  const { raft, files } = group;
  if (isLeading(group) || raft.durableTicket < raft.lastTicket) return false;
  if (files.phase !== 'open' || files.pending.size + files.pins.length > 0) return false;
  return !isReplicaBusy(node, group);
}

function drop(node: PlacementView, group: Group, { term, commitIndex: index }: Heard): void {
  const { id, raft } = group;
  assert(!node.placement.vacancies.has(id), 'membership', 'a replica is dropped twice');
  const kept = { term: raft.currentTerm, votedFor: raft.votedFor };
  // No log has an entry of a later term than its own.
  const hardState = kept.term >= term ? kept : { term, votedFor: null };
  if (hardState !== kept) node.records.push({ kind: 'hard-state', group: id, hardState });
  if (lastIndex(raft.log) > index) {
    node.records.push({
      kind: 'truncate',
      group: id,
      from: logIndex(index + 1),
      term: hardState.term,
    });
  }
  node.records.push({ kind: 'snapshot', group: id, index, term, isDrop: true });
  const tombstone: RecoveredGroup = {
    group: id,
    hardState,
    snapshotIndex: index,
    snapshotTerm: term,
    entries: [],
    isDropped: true,
  };
  node.placement.vacancies.set(id, { tombstone, ticket: node.lastTicket + 1, files: null });
  wake(node, group);
  for (const list of [node.groups, node.awake]) list.splice(list.indexOf(group), 1);
  group.route.replica = null;
  forgetReplica(node, group);
}

/** Removes the files of groups without a replica. A discarded store leaves some too. */
export function sweepFiles(node: PlacementView): void {
  const { vacancies, record } = node.placement;
  for (const { id, replica } of node.routes) {
    if (replica !== null || record === null) continue;
    // A replica that is about to come removes them itself.
    if (!vacancies.has(id) && record.homes[id]!.includes(node.config.id)) continue;
    const vacancy = vacancies.getOrInsert(id, { tombstone: null, ticket: 0, files: null });
    if (vacancy.files !== null || vacancy.ticket > node.wal!.durableTicket) continue;
    vacancy.files = openFiles(node, id, ZERO_INDEX);
  }
}

/** The replica that `message` is for, which may be a new one. Null: drop the message. */
export function replicaToFill(
  node: PlacementView,
  id: GroupId,
  message: Message | null,
): Group | null {
  const known = findGroup(node, id);
  if (known !== null || id >= (node.ring?.groups ?? id + 1)) return known;
  const { vacancies } = node.placement;
  const { tombstone = null, ticket = 0, files = null } = vacancies.get(id) ?? {};
  if (ticket > node.wal!.durableTicket || (files !== null && files.phase !== 'open')) return null;
  if (tombstone !== null && (message === null || !isBeyond(message, tombstone))) return null;
  vacancies.delete(id);
  if (tombstone === null) return ensureGroup(node, id);
  const parts = { storeState: newStore(node, id), files: openFiles(node, id, ZERO_INDEX) };
  const group = addGroup(node, { recovered: tombstone, ...parts });
  awaitState(node, group);
  return group;
}

/** Rule 3. Leaders and candidates write only to the members of their newest configuration. */
function isBeyond(message: Message, { snapshotTerm, snapshotIndex }: RecoveredGroup): boolean {
  const isAfter = (term: number, index: number): boolean =>
    (term - snapshotTerm || index - snapshotIndex) > 0;
  if (message.type === 'vote' || message.type === 'pre-vote') {
    return isAfter(message.lastTerm, message.lastIndex);
  }
  if (message.type !== 'append') return false;
  const { term, commitIndex, previousIndex, entries } = message;
  return isAfter(term, Math.max(commitIndex, previousIndex + entries.length));
}

/**
 * Makes the replica wait for a later snapshot than its own. Only such a one gets a mark in the log,
 * which replaces the mark of the drop.
 */
export function awaitState(node: RaftStepView, group: Group): void {
  beginRebuild(node, group, 'UNAVAILABLE', 'the group is being copied to this node');
  group.rebuild!.minIndex = logIndex(group.raft.snapshotIndex + 1);
}
