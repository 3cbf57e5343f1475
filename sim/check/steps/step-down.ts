/**
 * How an office ends, and what stays as it is while it lasts (thesis §3.4, §4.2.2, §6.2).
 *
 * 1. It ends with a later term, with the silence of a quorum, with the vote that a committed
 *    configuration takes away, with the loss of the leader's own state; and with nothing else.
 * 2. Who has led waits as long as everybody else before it campaigns.
 * 3. Its deadlines run: only what they are for moves them. What is known of a member's whereabouts
 *    is changed by that member's own word.
 */
import { sameMember } from '../../../src/core/members.ts';
import type { RaftEvent } from '../../../src/core/raft/event.ts';
import { hasVote, membersOf } from '../online/quorum.ts';
import { violate } from '../online/violate.ts';
import type { Mirror } from './mirror.ts';
import type { Step } from './step.ts';

/** Of whoever led before the step, and does no more. */
export function checkLeft({ raft, now }: Step, event: RaftEvent, before: Mirror): void {
  const { self, electionTimeoutMs } = raft.config;
  const { index, configuration } = raft.configurations.at(-1)!;
  const isRemoved = index <= raft.commitIndex && !hasVote(configuration, self);
  // Ticks are judged by whom the leader has heard: see timers.ts.
  const isDue = raft.currentTerm > before.term || isRemoved || event.kind === 'tick';
  if (!isDue && event.kind !== 'quarantine') {
    violate('liveness', `node ${self.id} leaves office, and nothing asks for it: ${event.kind}`);
  }
  if (raft.electionDeadline >= now + electionTimeoutMs) return;
  violate('liveness', `node ${self.id} has led, and campaigns again at once`);
}

/**
 * Of a leader that is new, or whose members are: each of them has a row, and counts as heard when it
 * joins, or it would be given up before it could say anything.
 */
export function checkRows({ raft, now }: Step, before: Mirror): void {
  const { leading, configurations } = raft;
  const known = before.leading === leading ? before.rows : [];
  for (const member of membersOf(configurations.at(-1)!.configuration)) {
    const row = leading!.progress.find((progress) => sameMember(progress.member, member));
    if (row === undefined) violate('liveness', `node ${member.id} is a member, and has no row`);
    if (row.lastContact === now || known.some((one) => sameMember(one.member, member))) continue;
    violate('liveness', `node ${member.id} has just joined, and counts as silent`);
  }
}

/** Of whoever led before the step, and leads on. */
export function checkOfficeRuns({ raft, now }: Step, event: RaftEvent, before: Mirror): void {
  const { transfer, nextQuorumCheck, progress } = raft.leading!;
  const { self } = raft.config;
  const isTick = event.kind === 'tick';
  const isBeaten = raft.heartbeatDeadline !== before.heartbeatDeadline;
  if (isBeaten && !(isTick && now >= before.heartbeatDeadline)) {
    violate('liveness', `node ${self.id} puts its heartbeat off: ${event.kind}`);
  }
  const isChecked = nextQuorumCheck !== before.nextQuorumCheck;
  if (isChecked && !(isTick && now >= before.nextQuorumCheck)) {
    violate('liveness', `node ${self.id} puts off to ask whether it is heard: ${event.kind}`);
  }
  const isUnderWay = transfer !== null && Number.isFinite(before.transferDeadline);
  if (isUnderWay && event.kind !== 'transfer' && transfer.deadline !== before.transferDeadline) {
    violate('liveness', `node ${self.id} hands its office over, and takes longer than it may`);
  }
  if (event.kind === 'message') return;
  for (let at = 0; at < progress.length; at++) {
    const { member, lastContact, ackedRound } = progress[at]!;
    const row = before.rows[at];
    if (row?.member !== member || sameMember(member, self)) continue;
    if (row.contact === lastContact && row.round === ackedRound) continue;
    violate('liveness', `node ${member.id} has said nothing, and counts as heard: ${event.kind}`);
  }
}
