/**
 * When a leader steps down, and what stays fixed until then (thesis §3.4, §4.2.2, §6.2).
 *
 * 1. It steps down only for a higher term, a lost quorum, its committed removal or a quarantine.
 * 2. It then waits a full election timeout before it campaigns.
 * 3. Unrelated events do not move its deadlines. Only a member's own message counts as contact.
 */
import { sameMember } from '../../../src/core/members.ts';
import type { RaftEvent } from '../../../src/core/raft/event.ts';
import { hasVote, membersOf } from '../online/quorum.ts';
import { violate } from '../online/violate.ts';
import type { Mirror } from './mirror.ts';
import type { Step } from './step.ts';

/** Call when a leader stepped down in this step. */
export function checkStepDown({ raft, now }: Step, event: RaftEvent, before: Mirror): void {
  const { self, electionTimeoutMs } = raft.config;
  const { index, configuration } = raft.configurations.at(-1)!;
  const isRemoved = index <= raft.commitIndex && !hasVote(configuration, self);
  // timers.ts checks a step-down on a tick.
  const isDue = raft.currentTerm > before.term || isRemoved || event.kind === 'tick';
  if (!isDue && event.kind !== 'quarantine') {
    violate('liveness', `node ${self.id} steps down without a reason: ${event.kind}`);
  }
  if (raft.electionDeadline >= now + electionTimeoutMs) return;
  violate('liveness', `node ${self.id} steps down and campaigns again at once`);
}

/**
 * Call after an election or a membership change. The leader tracks every member. A new member
 * counts as heard, or it would time out before it could reply.
 */
export function checkMembersTracked({ raft, now }: Step, before: Mirror): void {
  const { leading, configurations } = raft;
  const known = before.leading === leading ? before.rows : [];
  for (const member of membersOf(configurations.at(-1)!.configuration)) {
    const row = leading!.progress.find((progress) => sameMember(progress.member, member));
    if (row === undefined) violate('liveness', `the leader does not track member ${member.id}`);
    if (row.lastContact === now || known.some((one) => sameMember(one.member, member))) continue;
    violate('liveness', `node ${member.id} has just joined, but counts as silent`);
  }
}

/** Call when the node is leader before and after the step. */
export function checkLeaderTimers({ raft, now }: Step, event: RaftEvent, before: Mirror): void {
  const { transfer, nextQuorumCheck, progress } = raft.leading!;
  const { self } = raft.config;
  const isTick = event.kind === 'tick';
  const isHeartbeatMoved = raft.heartbeatDeadline !== before.heartbeatDeadline;
  if (isHeartbeatMoved && !(isTick && now >= before.heartbeatDeadline)) {
    violate('liveness', `node ${self.id} postpones its heartbeat: ${event.kind}`);
  }
  const isShortened = (deadline: number, was: number): boolean =>
    event.kind === 'election-timeout' && deadline < was;
  const isChecked =
    nextQuorumCheck !== before.nextQuorumCheck &&
    !isShortened(nextQuorumCheck, before.nextQuorumCheck);
  if (isChecked && !(isTick && now >= before.nextQuorumCheck)) {
    violate('liveness', `node ${self.id} postpones its quorum check: ${event.kind}`);
  }
  const isUnderWay =
    transfer !== null &&
    Number.isFinite(before.transferDeadline) &&
    !isShortened(transfer.deadline, before.transferDeadline);
  if (isUnderWay && event.kind !== 'transfer' && transfer.deadline !== before.transferDeadline) {
    violate('liveness', `node ${self.id} moves the deadline of its leadership transfer`);
  }
  if (event.kind === 'message') return;
  for (let at = 0; at < progress.length; at++) {
    const { member, lastContact, ackedRound } = progress[at]!;
    const row = before.rows[at];
    if (row?.member !== member || sameMember(member, self)) continue;
    if (row.contact === lastContact && row.round === ackedRound) continue;
    violate('liveness', `node ${member.id} counts as heard without a message: ${event.kind}`);
  }
}
