/**
 * The catalog's leader takes its group towards the wanted members, one step at a time. It reads only
 * the record and its configuration, so the next leader goes on from there. With several groups, the
 * record of placement decides who votes (placement/steer.ts).
 *
 *   added ──calls──► learner ──caught up──► voter
 *   voter ──hands over──► learner ──drained──► tombstone ──► out of the configuration
 *
 * 1. Members that one command added get their votes in one joint change.
 * 2. Votes are taken only if a majority of the remaining voters is reachable and has caught up.
 * 3. A leaving voter stays a learner for a while. So it learns that it has no vote, and its clients'
 *    open requests end.
 * 4. A leader's record may be older than its configuration. So it leaves a member alone that the
 *    record does not mention.
 */

import { type Millis, millis, type NodeId } from '../../base/units.ts';
import { allMembers, includesMember, isVoter, sameMember } from '../../core/members.ts';
import { holdersOf } from '../../core/placement/codec.ts';
import { isFormed } from '../../core/raft/configurations.ts';
import { isChangePending } from '../../core/raft/membership.ts';
import { findProgress } from '../../core/raft/progress.ts';
import { configurationIndex, currentConfiguration } from '../../core/raft/state.ts';
import { lineOf, type MemberLine } from '../../core/roster/record.ts';
import { CATALOG_GROUP, type Member } from '../../core/types.ts';
import { type CommonView, findGroup, hasSeveralGroups } from '../common.ts';
import { type Group, isLeading, isTransferring } from '../group.ts';
import { transferLeadership } from '../leadership/transfer.ts';
import { chooseTransferTarget } from '../leadership/transfer-target.ts';
import type { ProposingView } from '../proposals/view.ts';
import type { Route } from '../route.ts';
import { proposeChange } from './changes.ts';
import { type Situation, survivesOf } from './plan.ts';
import { reconfigure } from './replacement.ts';
import type { MembershipView } from './view.ts';

const DRAIN_TIMEOUTS = 2;
/** A transfer holds writes up, so one that has failed is not repeated at once. */
const HAND_OVER_TIMEOUTS = 4;

const isFree = (group: Group): boolean =>
  isLeading(group) &&
  isFormed(group.raft) &&
  !isChangePending(group.raft) &&
  !isTransferring(group);

/** Adds the wanted members among `seekers` as learners. */
export function addJoiners(node: MembershipView, seekers: readonly Member[]): void {
  const joiners = seekers.filter((seeker) => {
    const wish = node.roster.wishFor(seeker);
    return (wish === 'voter' || wish === 'learner') && !node.foreign.has(seeker.id);
  });
  const group = findGroup(node, CATALOG_GROUP);
  for (const joiner of joiners) {
    if (group === null || !isFree(group)) return;
    const { voters, learners } = currentConfiguration(group.raft);
    if ([...voters, ...learners].some(({ id }) => id === joiner.id)) continue;
    reconfigure(node, group, { voters, learners: [...learners, joiner] });
  }
}

export function steerMembers(node: MembershipView): void {
  const group = findGroup(node, CATALOG_GROUP);
  if (node.roster.wanted === null || group === null) return;
  forgetDrained(node, group);
  if (!isFree(group) || dropRemoved(node, group) || hasSeveralGroups(node)) return;
  if (!promoteJoiners(node, group)) demoteVoters(node, group);
}

/** Whether the member has answered lately. Call it on a leader. */
export function isResponsive(node: CommonView, { raft }: Group, member: Member): boolean {
  if (sameMember(member, node.self!)) return true;
  const progress = findProgress(raft.leading!, member);
  if (progress === null || progress.clockOffset === null) return false;
  return node.now - progress.lastContact <= 2 * node.config.electionTimeoutMs;
}

/** It has the log of a moment ago, and the configuration that is in force. */
export function hasCaughtUp(node: CommonView, group: Group, member: Member): boolean {
  const { raft, membership } = group;
  if (sameMember(member, node.self!)) return true;
  const goal = Math.max(
    membership.caughtUp.index,
    configurationIndex(raft),
    raft.leading!.noopIndex,
  );
  const matchIndex = findProgress(raft.leading!, member)?.matchIndex ?? 0;
  return isResponsive(node, group, member) && matchIndex >= goal;
}

function dropRemoved(node: MembershipView, group: Group): boolean {
  const { voters, learners } = currentConfiguration(group.raft);
  const kept = learners.filter((learner) => node.roster.wishFor(learner) !== 'removed');
  if (kept.length < learners.length) reconfigure(node, group, { voters, learners: kept });
  return kept.length < learners.length;
}

/** The members that should vote, and whose id has no vote yet. */
function awaitedVoters({ roster }: MembershipView, { raft }: Group): MemberLine[] {
  const { voters } = currentConfiguration(raft);
  const lines = roster.wanted?.members ?? [];
  return lines.filter(({ id, role }) => role === 'voter' && voters.every((it) => it.id !== id));
}

function promoteJoiners(node: MembershipView, group: Group): boolean {
  const { voters, learners } = currentConfiguration(group.raft);
  const awaited = awaitedVoters(node, group);
  const readyAs = ({ id }: MemberLine): Member | undefined =>
    learners.find((learner) => learner.id === id && hasCaughtUp(node, group, learner));
  const promoted = awaited
    .filter((line) => awaited.every((other) => other.since !== line.since || readyAs(other)))
    .map((line) => readyAs(line)!);
  if (promoted.length === 0) return false;
  const others = learners.filter((learner) => !promoted.includes(learner));
  reconfigure(node, group, { voters: [...voters, ...promoted], learners: others });
  return true;
}

function stayingVoters({ roster }: CommonView, { raft }: Group): Member[] {
  const { voters } = currentConfiguration(raft);
  return voters.filter((voter) => (roster.wishFor(voter) ?? 'voter') === 'voter');
}

/** The voters once those that should not vote have lost their votes. Null: there are none such. */
export function afterDemotion(node: CommonView, group: Group): Situation | null {
  const staying = stayingVoters(node, group);
  if (staying.length === currentConfiguration(group.raft).voters.length) return null;
  const able = staying.filter((voter) => hasCaughtUp(node, group, voter));
  return { voters: staying.map(({ id }) => id), reachable: able.map(({ id }) => id) };
}

function demoteVoters(node: MembershipView, group: Group): void {
  const after = afterDemotion(node, group);
  if (after === null || survivesOf(after) < 0) return;
  const staying = stayingVoters(node, group);
  if (!includesMember(staying, node.self!)) {
    handOver(node, group, after.reachable);
    return;
  }
  const { voters, learners } = currentConfiguration(group.raft);
  // A lost store that has a replacement need not stay.
  const demoted = voters.filter(
    (voter) => !staying.includes(voter) && learners.every(({ id }) => id !== voter.id),
  );
  reconfigure(node, group, { voters: staying, learners: [...learners, ...demoted] });
}

export function handOver(node: ProposingView, group: Group, heirs: readonly number[]): void {
  const { now, config } = node;
  if (now < group.membership.handOverAt) return;
  group.membership.handOverAt = millis(now + HAND_OVER_TIMEOUTS * config.electionTimeoutMs);
  const target = chooseTransferTarget(node, group, ({ id }) => heirs.includes(id))!;
  transferLeadership(node, group, target.member);
}

/** Whether the record of placement or a leader still counts on the node. */
function hasGroups(node: MembershipView, id: NodeId): boolean {
  const { record } = node.placement;
  if (record === null) return hasSeveralGroups(node);
  const isHeld = ({ id: group, heard }: Route): boolean =>
    record.homes[group]!.includes(id) ||
    (group !== CATALOG_GROUP && heard !== null && holdersOf(heard).includes(id));
  return record.move?.from === id || node.routes.some(isHeld);
}

/** The catalog's leader writes the tombstone while the configurations still name the stores. */
function forgetDrained(node: MembershipView, group: Group): void {
  const { roster, now, config } = node;
  const { drainingSince } = node.memberWatch;
  for (const id of drainingSince.keys()) {
    if (!isLeading(group) || lineOf(roster.wanted!, id)?.role !== 'leaving') {
      drainingSince.delete(id);
    }
  }
  if (!isLeading(group)) return;
  const newest = currentConfiguration(group.raft);
  const configurations = [newest, group.store.configuration ?? newest];
  for (const { id, role } of roster.wanted!.members) {
    if (role !== 'leaving') continue;
    const own = configurations.flatMap(allMembers).filter((member) => member.id === id);
    const votes = own.some((member) => configurations.some((it) => isVoter(it, member)));
    const since: Millis = votes || hasGroups(node, id) ? now : (drainingSince.get(id) ?? now);
    drainingSince.set(id, since);
    if (now - since < DRAIN_TIMEOUTS * config.electionTimeoutMs) continue;
    const stores = [...new Set(own.map(({ store }) => store))];
    proposeChange(node, group, { kind: 'forget', id, stores });
  }
}
