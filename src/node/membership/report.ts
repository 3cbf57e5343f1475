/** How far a leader has taken its group towards the wanted members, for operators. */

import { allMembers, includesMember, isJoint, sameMember } from '../../core/members.ts';
import { bytesBetween, lastIndex } from '../../core/raft/log.ts';
import { findProgress } from '../../core/raft/progress.ts';
import { configurationIndex, currentConfiguration } from '../../core/raft/state.ts';
import { headerOf } from '../../core/snapshots/send.ts';
import type { Member } from '../../core/types.ts';
import { type CommonView, hasSeveralGroups } from '../common.ts';
import type { Group } from '../group.ts';
import { shortfallText, survivesOf } from './plan.ts';
import { afterDemotion, hasCaughtUp, isResponsive } from './steer.ts';

export interface MemberReport {
  readonly id: number;
  /** `changing`: a change of its vote is not committed yet. */
  readonly place: 'voter' | 'learner' | 'changing';
  readonly isReachable: boolean;
  readonly hasCaughtUp: boolean;
  /** In entries. */
  readonly lag: number;
  /** Of the snapshot that it is being sent, and of the leader's log. */
  readonly bytesSent: number;
  readonly bytesTotal: number;
}

export interface GroupReport {
  readonly group: number;
  readonly term: number;
  readonly leader: number;
  readonly voters: readonly number[];
  readonly survives: number;
  /** Why no vote is taken now. */
  readonly blocked: string | null;
  /** One for each id. Of a lost store and its replacement, it is the replacement. */
  readonly members: readonly MemberReport[];
}

/** Call it on a leader. */
export function reportOf(node: CommonView, group: Group): GroupReport {
  const { raft } = group;
  const configuration = currentConfiguration(raft);
  const { voters, outgoing, learners } = configuration;
  const survives = (half: readonly Member[]): number =>
    survivesOf({
      voters: half.map(({ id }) => id),
      reachable: half.filter((it) => isResponsive(node, group, it)).map(({ id }) => id),
    });
  const all = allMembers(configuration);
  const newest = [...new Set(all.map(({ id }) => id))].map(
    (id) => [...learners, ...voters, ...outgoing].find((member) => member.id === id)!,
  );
  const after = hasSeveralGroups(node) ? null : afterDemotion(node, group);
  const isBlocked = after !== null && !isJoint(configuration) && survivesOf(after) < 0;
  return {
    group: group.id,
    term: raft.currentTerm,
    leader: node.config.id,
    voters: voters.map(({ id }) => id),
    survives: Math.min(survives(voters), survives(isJoint(configuration) ? outgoing : voters)),
    blocked: isBlocked ? shortfallText(after) : null,
    members: newest.map((member) => memberReport(node, group, member)),
  };
}

function placeOf({ raft }: Group, member: Member): MemberReport['place'] {
  const pending = configurationIndex(raft) > raft.commitIndex ? 2 : 1;
  const halves = raft.configurations
    .slice(-pending)
    .flatMap(({ configuration: it }) => (isJoint(it) ? [it.voters, it.outgoing] : [it.voters]));
  const votes = halves.filter((half) => includesMember(half, member)).length;
  if (votes === 0) return 'learner';
  return votes === halves.length ? 'voter' : 'changing';
}

export function memberReport(node: CommonView, group: Group, member: Member): MemberReport {
  const { log, leading } = group.raft;
  const last = lastIndex(log);
  const isSelf = sameMember(member, node.self!);
  const matchIndex = isSelf ? last : findProgress(leading!, member)!.matchIndex;
  const transfer = group.files.transfers.find(({ to }) => sameMember(to, member));
  const file = (transfer && (headerOf(transfer) ?? transfer.file?.header))?.fileBytes ?? 0;
  const isCurrent = hasCaughtUp(node, group, member);
  const bytesTo = (index: typeof last): number =>
    isCurrent ? 0 : bytesBetween(log, log.baseIndex, index);
  return {
    id: member.id,
    place: placeOf(group, member),
    isReachable: isResponsive(node, group, member),
    hasCaughtUp: isCurrent,
    lag: last - matchIndex,
    bytesSent: Math.min(file, transfer?.ackedBytes ?? 0) + bytesTo(matchIndex),
    bytesTotal: file + bytesTo(last),
  };
}
