/**
 * When the reader may confirm reads with other readers (ports/mandate.ts, ADR 0041).
 *
 * 1. A follower's mandate says that this node has voted in no later term. A leader's also says that
 *    its commit index covers all that any node has applied, so it needs the term's no-op.
 * 2. A mandate is given at the end of a turn, for at most 500 ms. It follows each step of Raft before
 *    a message of that step can leave (mandate-state.ts).
 * 3. There is no mandate during a change of members, a transfer, a repair or a stop.
 * 4. A reader's question overtakes the forwarding stream. That is harmless for a write with a result,
 *    which is committed. After any other end of a write, the follower first needs an answer through
 *    the stream, which the leader gives only once the stream's writes are committed.
 * 5. Raft never sees these frames, so they are no heartbeat, no contact and no ground for a lease.
 */
import { fromHex } from '../../base/bytes.ts';
import { allMembers, isJoint, isVoter, sameMember } from '../../core/members.ts';
import { majorityOf } from '../../core/raft/quorum.ts';
import { configurationIndex, currentConfiguration, type RaftState } from '../../core/raft/state.ts';
import { CATALOG_GROUP, type Member } from '../../core/types.ts';
import type { Quorum } from '../../ports/mandate.ts';
import { findGroup, hasSeveralGroups } from '../common.ts';
import { type Group, isLeading, isTied, usesLeases } from '../group.ts';
import { stampOf } from '../replication/log-clock.ts';
import { stepRaft } from '../replication/step-raft.ts';
import { HORIZON_MARGIN_MS, PERMIT_MS_MAX } from './permit.ts';
import type { DirectView } from './view.ts';

/** With up to this many voters, the leader and one other voter are a quorum. */
const PAIR_VOTERS_MAX = 3;

/** Notes that the reader had no mandate to answer a peer. That peer uses tickets, and asks again. */
export function wantMandate({ direct }: DirectView): void {
  direct.mandate.isWanted = direct.port !== null;
}

export function renewMandate(node: DirectView): void {
  const { direct, now } = node;
  const { mandate } = direct;
  const { published } = mandate;
  const group = findGroup(node, CATALOG_GROUP);
  const isOn = group !== null && isFit(node, group);
  if (!isOn || group.raft !== mandate.raft) mandate.withdraw();
  if (!isOn) return;
  if (now >= mandate.countAt) countConfirmed(node, group);
  const { raft } = group;
  const mayAsk = isLeading(group) ? !usesLeases(group) : mayFollowerAsk(node, group);
  if (published.quorum === null) {
    // A lone member has nobody to ask.
    if (raft.leading?.progress.length === 1) mandate.isWanted = false;
    if (!mandate.isWanted || !isSettled(raft)) return;
    mandate.raft = raft;
    mandate.configuration = currentConfiguration(raft);
    published.quorum = quorumOf(node, raft);
    published.commitIndex = raft.commitIndex;
  } else if (published.end === now + PERMIT_MS_MAX && published.mayAsk === mayAsk) return;
  published.end = now + PERMIT_MS_MAX;
  published.wallOffset = node.wall - now;
  published.stampOffset = stampOf(node, group) - now + HORIZON_MARGIN_MS;
  published.mayAsk = mayAsk && published.quorum.needed > 0;
  direct.port!.setMandate(published);
}

function isFit(node: DirectView, group: Group): boolean {
  if (node.phase !== 'serving' || node.stopping !== null || hasSeveralGroups(node)) return false;
  return node.roster.standing === 'member' && group.rebuild === null && !isTied(group);
}

function isSettled(raft: RaftState): boolean {
  const { leading, commitIndex } = raft;
  const configuration = currentConfiguration(raft);
  if (isJoint(configuration) || configurationIndex(raft) > commitIndex) return false;
  if (leading === null) return raft.leaderMember !== null;
  if (!isVoter(configuration, raft.config.self)) return false;
  return leading.transfer === null && commitIndex >= leading.noopIndex;
}

function quorumOf({ nonce, cluster, config }: DirectView, raft: RaftState): Quorum {
  const { self } = raft.config;
  const configuration = currentConfiguration(raft);
  const isLeader = raft.leading !== null;
  const own = { from: self.id, cluster: fromHex(cluster!), fromStore: fromHex(self.store) };
  const peerOf = (member: Member) => ({
    address: { ...own, to: member.id, toStore: fromHex(member.store) },
    isVoter: !isLeader || isVoter(configuration, member),
  });
  const members = isLeader ? allMembers(configuration) : [raft.leaderMember!];
  return {
    boot: nonce,
    term: raft.currentTerm,
    isLeader,
    peers: members.filter((member) => !sameMember(member, self)).map(peerOf),
    needed: isLeader ? majorityOf(configuration.voters.length) - 1 : 1,
    patienceMs: Math.ceil(config.heartbeatMs / 2),
  };
}

function mayFollowerAsk({ direct }: DirectView, group: Group): boolean {
  const { stream } = group.routing;
  if (stream === null || stream !== direct.source) return false;
  // A question must not overtake a forwarded write whose outcome is unknown (rule 4).
  if (stream.held.asker.answer.round <= direct.mandate.uncertainForwardRound) return false;
  if ((stream.outstanding[0]?.waitingClients ?? 'all') !== 'all') return false;
  if (!usesLeases(group)) return true;
  // Where the leader's reader would need a round, its core answers sooner from the lease.
  const configuration = currentConfiguration(group.raft);
  const isPair = configuration.voters.length <= PAIR_VOTERS_MAX;
  return isPair && isVoter(configuration, group.raft.config.self);
}

/**
 * Sends the commit index to a follower whose reads wait for it. The follower would otherwise learn
 * it only with the next append.
 */
export function tellCommit(node: DirectView, peer: number): void {
  const group = findGroup(node, CATALOG_GROUP);
  if (node.phase !== 'serving' || group === null) return;
  for (const { member } of group.raft.leading?.progress ?? []) {
    if (member.id === peer) stepRaft(node, group, { kind: 'tell-commit', member });
  }
}

/**
 * Counts the reads that readers have confirmed. A group's reads count at its leader, as they do
 * under tickets.
 */
export function countConfirmed({ direct, now, config }: DirectView, group: Group): void {
  direct.mandate.countAt = now + config.heartbeatMs;
  const counts = direct.port!.takeConfirmed();
  if (counts === null) return;
  direct.mandate.confirmedReads += counts.own;
  group.counters.reads += counts.ofFollowers + (direct.permit.isLeader ? counts.own : 0);
}
