/**
 * Replaces a lost store (docs/internals/architecture.md, "Identity").
 *
 * An empty node with a member's id and a different store id is a replacement. The leader adds it as
 * a learner and lets it catch up. It then swaps (id, old store) for (id, new store) in one joint
 * change. A learner's replacement stays a learner.
 *
 * The old store must have been silent for ten election timeouts, all in this leader's term. If it
 * returns first, the replacement is removed instead.
 */

import { includesMember, sameMember } from '../../core/members.ts';
import { lastIndex } from '../../core/raft/log.ts';
import { isChangePending } from '../../core/raft/membership.ts';
import { findProgress } from '../../core/raft/progress.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import { CATALOG_GROUP, type Configuration, type Member } from '../../core/types.ts';
import { findGroup } from '../common.ts';
import { type Group, isLeading } from '../group.ts';
import { stepRaft } from '../replication/step-raft.ts';
import type { RaftStepView } from '../replication/view.ts';
import type { MembershipView } from './view.ts';

export const SILENT_TIMEOUTS = 10;
/** A learner has caught up if it has the log of this long ago. Under load it never has all. */
const CAUGHT_UP_TIMEOUTS = 2;

/** `peers` want to join. placement/steer.ts finds the replacements in the other groups. */
export function addReplacements(node: MembershipView, peers: readonly Member[]): void {
  const group = findGroup(node, CATALOG_GROUP);
  if (group === null || !isLeading(group)) return;
  for (const peer of peers) addLearner(node, group, peer);
}

/** Adds `peer` as a learner if it replaces a silent store. */
export function addLearner(node: RaftStepView, group: Group, peer: Member): void {
  const configuration = currentConfiguration(group.raft);
  const isPredecessor = (member: Member): boolean =>
    member.id === peer.id && !sameMember(member, peer);
  const lost =
    configuration.voters.find(isPredecessor) ?? configuration.learners.find(isPredecessor);
  if (lost === undefined || includesMember(configuration.learners, peer)) return;
  if (isChangePending(group.raft) || !isSilent(node, group, lost)) return;
  const others = configuration.learners.filter((learner) => learner.id !== peer.id);
  reconfigure(node, group, { voters: configuration.voters, learners: [...others, peer] });
}

function isSilent(node: RaftStepView, group: Group, member: Member): boolean {
  if (sameMember(member, node.self!)) return false;
  const leading = group.raft.leading!;
  const progress = findProgress(leading, member);
  const silence = node.now - (progress?.lastContact ?? node.now);
  return silence >= SILENT_TIMEOUTS * node.config.electionTimeoutMs;
}

/** Promotes or removes at most one learner in each group that we lead. */
export function advanceReplacements(node: MembershipView): void {
  const { now, config } = node;
  for (const group of node.groups) {
    const { raft } = group;
    const { caughtUp } = group.membership;
    if (isLeading(group) && !isChangePending(raft)) promoteOrRemove(node, group);
    if (now - caughtUp.at < CAUGHT_UP_TIMEOUTS * config.electionTimeoutMs) continue;
    // Use the last index: the entries that a new leader inherited may commit at any moment.
    group.membership.caughtUp = { index: lastIndex(raft.log), at: now };
  }
}

function promoteOrRemove(node: MembershipView, group: Group): void {
  if (!promote(node, group)) removeSilentReplacement(node, group);
}

/** Makes a replacement that has caught up a voter, in place of the lost store. */
function promote(node: MembershipView, group: Group): boolean {
  const configuration = currentConfiguration(group.raft);
  for (const learner of configuration.learners) {
    const lost = configuration.voters.find((voter) => voter.id === learner.id);
    if (lost === undefined || !isSilent(node, group, lost)) continue;
    const progress = findProgress(group.raft.leading!, learner);
    if (progress === null || progress.matchIndex < Math.max(1, group.membership.caughtUp.index))
      continue;
    const voters = configuration.voters.map((voter) => (voter === lost ? learner : voter));
    const learners = configuration.learners.filter((other) => other !== learner);
    reconfigure(node, group, { voters, learners });
    return true;
  }
  return false;
}

/** Removes a silent replacement if the old store has returned. */
function removeSilentReplacement(node: MembershipView, group: Group): void {
  const { voters, learners } = currentConfiguration(group.raft);
  const gone = learners.find((learner) => {
    const predecessor = voters.find((voter) => voter.id === learner.id);
    if (predecessor === undefined || !isSilent(node, group, learner)) return false;
    return !isSilent(node, group, predecessor);
  });
  if (gone === undefined) return;
  reconfigure(node, group, { voters, learners: learners.filter((learner) => learner !== gone) });
}

export function reconfigure(
  node: RaftStepView,
  group: Group,
  next: Pick<Configuration, 'voters' | 'learners'>,
): void {
  stepRaft(node, group, { kind: 'reconfigure', ...next, wall: node.wall });
}
