/**
 * Raft's timers (thesis §3.4, §6.2, §9.6).
 *
 * 1. Only leader contact, a granted vote, a campaign or a step-down resets the election timer. The
 *    timeout is random in [T, 2T). A change of T resets it too, and failover.ts has the shorter ones.
 * 2. An eligible node campaigns when the timer expires, and not before.
 * 3. A leader sends heartbeats to all members in every interval. It steps down if it hears no
 *    quorum within T. It aborts a transfer at its deadline.
 */
import { sameMember } from '../../../src/core/members.ts';
import type { RaftEvent } from '../../../src/core/raft/event.ts';
import type { RaftState } from '../../../src/core/raft/state.ts';
import { raft as machine } from '../../../src/core/raft/step.ts';
import { isQuorum } from '../online/quorum.ts';
import { violate } from '../online/violate.ts';
import { asksWithWorseLog } from './failover.ts';
import type { Mirror } from './mirror.ts';
import { isPromised, otherVoters, type Step, sentTo } from './step.ts';

/** A node with a skewed clock may campaign after this many timeouts of silence. */
const SKEW_TIMEOUTS = 10;
/** This many random draws are practically never equal. */
const DRAWS = 8;
/** This many random draws practically never fit in half of the range. */
const SPREAD_DRAWS = 64;

/** A node's last timeout, how often it repeated, and the count and range of recent draws. */
interface Drawn {
  span: number;
  times: number;
  draws: number;
  least: number;
  most: number;
}

export class TimeoutDraws {
  readonly #drawn = new Map<string, Drawn>();

  checkDeadline(step: Step, event: RaftEvent, before: Mirror): void {
    const { raft, now } = step;
    const { electionDeadline: deadline, config } = raft;
    if (event.kind === 'election-timeout') this.#drawn.delete(`${config.self.id} ${config.group}`);
    if (deadline === before.electionDeadline) return;
    const isRepeat =
      event.kind === 'tick' && deadline > now && deadline <= now + config.heartbeatMs;
    const isSooner = now >= before.hurriesUntil || deadline < before.electionDeadline;
    const isReport = event.kind === 'leader-gone' || (isSooner && asksWithWorseLog(event, before));
    if (now < raft.hurriesUntil && (isRepeat || isReport)) return;
    if (!isRenewalDue(step, event, before)) {
      violate('liveness', `node ${config.self.id} resets its timer for no reason: ${event.kind}`);
    }
    const span = deadline - now;
    const { electionTimeoutMs } = config;
    if (span < electionTimeoutMs || span >= 2 * electionTimeoutMs) {
      violate('liveness', `node ${config.self.id} waits ${span} ms for its leader`);
    }
    this.#note(raft, span);
  }

  #note({ config }: RaftState, span: number): void {
    const name = `${config.self.id} ${config.group}`;
    const drawn = this.#drawn.get(name);
    if (drawn === undefined) {
      this.#drawn.set(name, { span, times: 1, draws: 1, least: span, most: span });
      return;
    }
    drawn.times = drawn.span === span ? drawn.times + 1 : 1;
    drawn.span = span;
    if (drawn.times >= DRAWS) {
      violate('liveness', `node ${config.self.id} always waits ${span} ms for its leader`);
    }
    checkSpread(config, drawn);
  }
}

/** Nearly equal timeouts cause repeated split votes. */
function checkSpread({ self, electionTimeoutMs }: RaftState['config'], drawn: Drawn): void {
  drawn.draws++;
  drawn.least = Math.min(drawn.least, drawn.span);
  drawn.most = Math.max(drawn.most, drawn.span);
  if (drawn.draws < SPREAD_DRAWS) return;
  const { least, most } = drawn;
  if (2 * (most - least) < electionTimeoutMs) {
    violate('liveness', `node ${self.id} draws timeouts only from ${least} to ${most} ms`);
  }
  drawn.draws = 1;
  drawn.least = drawn.span;
  drawn.most = drawn.span;
}

function isRenewalDue({ raft, now, messages }: Step, event: RaftEvent, before: Mirror): boolean {
  if (before.role !== raft.role || before.role !== 'follower') return true;
  const endsHurry = now < before.hurriesUntil && raft.currentTerm > before.term;
  if (endsHurry || event.kind === 'election-timeout') return true;
  if (event.kind === 'tick') return now >= before.electionDeadline;
  if (event.kind !== 'message') return false;
  const { message } = event;
  if (message.type === 'append') return message.term >= before.term;
  // A campaign may have begun and ended in one step.
  if (message.type === 'timeout-now') return raft.currentTerm > before.term;
  return messages.some((reply) => reply.type === 'vote-reply' && reply.granted);
}

/** The machine's deadline covers all its timers, and no timer is set too far ahead. */
export function checkWakes({ raft, now }: Step): void {
  const at = machine.deadline(raft);
  const { role, leading, candidate } = raft;
  const due =
    role === 'leader'
      ? Math.min(
          raft.heartbeatDeadline,
          leading!.nextQuorumCheck,
          leading!.transfer?.deadline ?? at,
        )
      : Math.min(raft.electionDeadline, candidate?.nextRetry ?? at);
  if (at > due) violate('liveness', `node ${raft.config.self.id} sleeps past a timer`);
  checkSpans(raft, now);
}

function checkSpans({ leading, candidate, heartbeatDeadline, config }: RaftState, now: number) {
  const { self, electionTimeoutMs, heartbeatMs } = config;
  if (candidate !== null && candidate.nextRetry > now + 2 * heartbeatMs) {
    violate('liveness', `node ${self.id} schedules its vote retry too late`);
  }
  if (leading === null) return;
  if (heartbeatDeadline > now + heartbeatMs) {
    violate('liveness', `leader ${self.id} delays its heartbeat by ${heartbeatDeadline - now} ms`);
  }
  const latest = now + electionTimeoutMs;
  if (leading.nextQuorumCheck > latest) {
    violate('liveness', `leader ${self.id} schedules its quorum check too late`);
  }
  if ((leading.transfer?.deadline ?? latest) > latest) {
    violate('liveness', `node ${self.id} allows a transfer to outlast an election timeout`);
  }
}

export function checkTick(step: Step, before: Mirror): void {
  if (before.role === 'leader') checkLeaderTick(step, before);
  else checkElectionTick(step, before);
}

function checkElectionTick(step: Step, before: Mirror): void {
  const { raft, now } = step;
  const { id } = raft.config.self;
  const isSame = raft.role === before.role && raft.currentTerm === before.term;
  if (before.electionDeadline === 0 || now < before.electionDeadline) {
    if (!isSame) violate('liveness', `node ${id} campaigns before its timeout`);
    checkVoteRetry(step, before);
    return;
  }
  const isCampaigning = raft.role !== 'follower';
  const isFree = !before.isQuarantined && !isPromised(step, raft.config.self);
  const isDue = before.isNeeded && isFree && isClockTrusted(step, before);
  // A node that may not start a new campaign continues its current one.
  if (isDue === isCampaigning || (isSame && !isDue)) return;
  if (isDue) violate('liveness', `node ${id} times out, but does not campaign`);
  violate('election-safety', `node ${id} campaigns although it is not eligible`);
}

function isClockTrusted({ raft, now }: Step, before: Mirror): boolean {
  const silence = now - before.contact;
  return !before.isClockSkewed || silence > SKEW_TIMEOUTS * raft.config.electionTimeoutMs;
}

/** A candidate repeats unanswered requests, because messages may be lost. */
function checkVoteRetry(step: Step, before: Mirror): void {
  const { raft, now } = step;
  if (before.role === 'follower' || now < before.nextRetry) return;
  const type = raft.role === 'candidate' ? 'vote' : 'pre-vote';
  const hasAnswered = [...before.granted, ...before.denied];
  for (const voter of otherVoters(before.configuration, raft.config.self)) {
    if (hasAnswered.some((member) => sameMember(member, voter))) continue;
    if (sentTo(step, type, voter) === null) {
      violate('liveness', `node ${voter.id} has not answered, and is not asked again`);
    }
  }
}

function checkLeaderTick(step: Step, before: Mirror): void {
  const { raft, now } = step;
  const { self, electionTimeoutMs } = raft.config;
  const isInTouch = isQuorum(before.configuration, (voter) => {
    if (sameMember(voter, self)) return true;
    const row = before.rows.find(({ member }) => sameMember(member, voter));
    return row !== undefined && now - row.contact <= electionTimeoutMs;
  });
  const isQuorumCheckDue = now >= before.nextQuorumCheck;
  const leads = raft.role === 'leader';
  if (leads === !(isQuorumCheckDue && !isInTouch)) {
    if (leads) checkHeartbeats(step, before);
    return;
  }
  if (leads) violate('liveness', `node ${self.id} stays leader without a quorum`);
  violate('liveness', `node ${self.id} steps down without a failed quorum check`);
}

function checkHeartbeats(step: Step, before: Mirror): void {
  const { raft, now } = step;
  const leading = raft.leading!;
  const { self, heartbeatMs } = raft.config;
  if (now >= before.transferDeadline && leading.transfer !== null) {
    violate('liveness', `node ${self.id} does not abort an overdue transfer`);
  }
  if (now < before.heartbeatDeadline) return;
  if (raft.heartbeatDeadline > now + heartbeatMs) violate('liveness', 'heartbeats stop');
  for (const { member } of leading.progress) {
    if (sameMember(member, self) || sentTo(step, 'append', member) !== null) continue;
    violate('liveness', `node ${member.id} gets no heartbeat`);
  }
}
