/**
 * How a node must handle election messages (thesis §3.4, §3.6.1, §4.2.3, §9.6).
 *
 * 1. It grants a vote exactly when the rules allow, and replies to every request. Exception: it
 *    ignores a request that would depose an active leader, or break a promise.
 * 2. A pre-vote request changes no state, except that one for a worse log may hurry its receiver (failover.ts).
 * 3. A reply counts only for the role and term of its request. The node advances to the next role
 *    exactly when it has a quorum.
 * 4. Granting a vote or campaigning resets the election timer (§3.4).
 */
import { NOBODY } from '../../../src/base/units.ts';
import { includesMember, sameMember } from '../../../src/core/members.ts';
import { lastIndex, lastTerm } from '../../../src/core/raft/log.ts';
import type {
  PreVote,
  PreVoteReply,
  TimeoutNow,
  Vote,
  VoteReply,
} from '../../../src/core/raft/message.ts';
import type { Member } from '../../../src/core/types.ts';
import { isQuorum } from '../online/quorum.ts';
import { violate } from '../online/violate.ts';
import { hasPrecedence } from './failover.ts';
import type { Mirror } from './mirror.ts';
import { hasActiveLeader, isPromised, otherVoters, type Step, sentTo } from './step.ts';

function isUpToDate(request: PreVote | Vote, { lastIndex, lastTerm }: Mirror): boolean {
  if (request.lastTerm !== lastTerm) return request.lastTerm > lastTerm;
  return request.lastIndex >= lastIndex;
}

/**
 * Picks the checker to report for a wrong reply: leader-completeness if the node seems to compare
 * logs differently from §3.6.1, otherwise liveness.
 */
function ruleBroken(request: PreVote | Vote, before: Mirror): 'leader-completeness' | 'liveness' {
  const isLonger = request.lastTerm > before.lastTerm && request.lastIndex < before.lastIndex;
  return isLonger || !isUpToDate(request, before) ? 'leader-completeness' : 'liveness';
}

export function checkVoteRequest(step: Step, request: Vote, before: Mirror): void {
  const { raft } = step;
  const isNewTerm = request.term > before.term;
  const isDisturbing = hasActiveLeader(step) && request.from.id !== before.leader;
  if (isNewTerm && isDisturbing && !request.isTransfer) {
    if (raft.currentTerm !== before.term || step.messages.length > 0) {
      violate('liveness', `node ${raft.config.self.id} lets a candidate disrupt an active leader`);
    }
    return;
  }
  if (request.term >= before.term && !request.isTransfer && isPromised(step, request.from)) {
    checkWithheld(step);
    return;
  }
  const reply = sentTo(step, 'vote-reply', request.from);
  if (reply === null) violate('liveness', 'a candidate is not answered');
  if (raft.currentTerm !== Math.max(before.term, request.term)) {
    violate('election-safety', 'the higher term of a vote request is not adopted');
  }
  const isDue = isVoteDue(request, before);
  if (reply.granted) checkTimerReset(step);
  if (reply.granted === isDue) return;
  const isTaken = !isNewTerm && before.votedFor !== null;
  const { id } = raft.config.self;
  if (isDue) {
    const rule = isTaken ? 'liveness' : ruleBroken(request, before);
    violate(rule, `node ${id} wrongly denies a vote`);
  }
  violate(isTaken ? 'one-vote' : 'leader-completeness', 'a vote is wrongly granted');
}

function checkWithheld({ raft, before, messages }: Step): void {
  if (raft.currentTerm === before.term && messages.length === 0) return;
  violate('linearizable', `node ${raft.config.self.id} answers a candidate during a read lease`);
}

function isVoteDue(request: Vote, before: Mirror): boolean {
  if (request.term < before.term) return false;
  const isSameTerm = request.term === before.term;
  if (isSameTerm && before.votedFor !== null) return sameMember(before.votedFor, request.from);
  return (!isSameTerm || before.leader === NOBODY) && isUpToDate(request, before);
}

export function checkPreVoteRequest(step: Step, request: PreVote, before: Mirror): void {
  const { raft } = step;
  if (!hasActiveLeader(step) && isPromised(step, request.from)) {
    checkWithheld(step);
    return;
  }
  const isDisturbing = hasActiveLeader(step) && request.from.id !== before.leader;
  const mayBeGiven =
    request.askedTerm > before.term && !isDisturbing && !hasPrecedence(step, request);
  const isDue = mayBeGiven && isUpToDate(request, before);
  const reply = sentTo(step, 'pre-vote-reply', request.from);
  if (reply === null || reply.askedTerm !== request.askedTerm) {
    violate('liveness', 'a pre-vote request gets no reply');
  }
  const { id } = raft.config.self;
  if (isDue !== reply.granted) {
    const rule = mayBeGiven ? ruleBroken(request, before) : 'liveness';
    violate(rule, `node ${id} ${isDue ? 'denies' : 'gives'} a pre-vote wrongly`);
  }
  const isSame = raft.currentTerm === before.term && raft.role === before.role;
  const isTimerUnchanged = raft.electionDeadline === before.electionDeadline;
  const isHurried = step.now < raft.hurriesUntil && !isUpToDate(request, before);
  if (isSame && (isHurried || (isTimerUnchanged && raft.leader === before.leader))) return;
  violate('liveness', `node ${id} changes state on a pre-vote request`);
}

export function checkPreVoteReply(step: Step, reply: PreVoteReply, before: Mirror): void {
  if (reply.term > before.term) return;
  const isAsked = before.role === 'pre-candidate' && reply.askedTerm === before.term + 1;
  if (!isAsked) {
    checkUncounted(step, before);
    return;
  }
  const granted = including(before.granted, reply.granted ? reply.from : null);
  const denied = including(before.denied, reply.granted ? null : reply.from);
  const end = outcome(before, granted, denied);
  if (end === 'won') checkCampaignStarted(step, before.term + 1);
  else checkRemains(step, before, end === 'lost');
}

export function checkVoteReply(step: Step, reply: VoteReply, before: Mirror): void {
  if (reply.term > before.term) return;
  if (before.role !== 'candidate' || reply.term !== before.term) {
    checkUncounted(step, before);
    return;
  }
  const granted = including(before.granted, reply.granted ? reply.from : null);
  const denied = including(before.denied, reply.granted ? null : reply.from);
  const end = outcome(before, granted, denied);
  if (end !== 'won') checkRemains(step, before, end === 'lost');
  else if (step.raft.role !== 'leader' || step.raft.currentTerm !== before.term) {
    violate('liveness', `node ${step.raft.config.self.id} is elected, but does not lead`);
  }
}

/** After any step, a node that campaigns must be one whose vote may be needed. */
export function checkEligible({ role, isNeeded }: Mirror, self: Member): void {
  if (isNeeded || (role !== 'pre-candidate' && role !== 'candidate')) return;
  violate('election-safety', `node ${self.id} is a ${role}, but not a voter`);
}

/** A candidate's own vote counts once it is durable. */
export function checkOwnVote({ raft }: Step, before: Mirror): void {
  if (before.role !== 'candidate' || before.hardStateTicket > before.durableTicket) return;
  const end = outcome(before, including(before.granted, raft.config.self), before.denied);
  if (end !== 'won' || raft.role === 'leader') return;
  violate('liveness', `node ${raft.config.self.id} is elected, but does not lead`);
}

type Members = Mirror['granted'];

const including = (members: Members, member: Members[number] | null): Members =>
  member === null || includesMember(members, member) ? members : [...members, member];

function outcome(before: Mirror, granted: Members, denied: Members): 'won' | 'lost' | 'open' {
  const { configuration } = before;
  if (isQuorum(configuration, (voter) => includesMember(granted, voter))) return 'won';
  const mayWin = isQuorum(configuration, (voter) => !includesMember(denied, voter));
  return mayWin ? 'open' : 'lost';
}

/** A reply to an earlier campaign changes nothing. */
function checkUncounted({ raft }: Step, before: Mirror): void {
  const counted = raft.candidate?.granted.length ?? 0;
  const isSame = raft.role === before.role && raft.currentTerm === before.term;
  if (isSame && counted === before.granted.length) return;
  violate('election-safety', `a ${raft.role} counts a reply to another campaign`);
}

function checkRemains({ raft }: Step, before: Mirror, isLost: boolean): void {
  const role = isLost ? 'follower' : before.role;
  if (raft.role === role && raft.currentTerm === before.term) return;
  violate('election-safety', `a ${before.role} that has not won ends as ${raft.role}`);
}

/** Without a reset the node would compete with its chosen candidate, or abort its own campaign. */
function checkTimerReset({ raft, now }: Step): void {
  const { self, electionTimeoutMs } = raft.config;
  if (raft.electionDeadline >= now + electionTimeoutMs) return;
  violate('liveness', `node ${self.id} votes without resetting its election timer`);
}

/** The node must now be a candidate of `term`, or its leader if it is the only voter. */
export function checkCampaignStarted(step: Step, term: number): void {
  const { raft } = step;
  const hasCampaigned = raft.role === 'candidate' || raft.role === 'leader';
  if (hasCampaigned) checkTimerReset(step);
  if (hasCampaigned && raft.currentTerm === term) return;
  violate('liveness', `node ${raft.config.self.id} could win, but does not campaign in ${term}`);
}

export function checkTimeoutNow(step: Step, { term }: TimeoutNow, before: Mirror): void {
  const { raft } = step;
  const isFollower = term > before.term || before.role === 'follower';
  // Which configuration is in force does not depend on the term.
  const isDue = term >= before.term && isFollower && before.isNeeded && !before.isQuarantined;
  if (isDue) checkCampaignStarted(step, term + 1);
  else if (raft.currentTerm !== Math.max(term, before.term)) {
    violate('election-safety', `node ${raft.config.self.id} campaigns on an invalid TimeoutNow`);
  }
}

/**
 * A candidate or pre-candidate asks every voter and names the end of its log. Every vote request,
 * including a retry, says whether it is part of a leadership transfer.
 */
export function checkOutgoingVoteRequests(step: Step, before: Mirror): void {
  const { raft, messages } = step;
  for (const request of messages) {
    if (request.type === 'vote' || request.type === 'pre-vote') checkLogEnd(step, request);
    // Without the flag, voters that still hear the old leader would ignore the request.
    if (request.type !== 'vote' || request.isTransfer === before.isTransferTarget) continue;
    const { id } = raft.config.self;
    violate('liveness', `node ${id} sends a vote request with the wrong transfer flag`);
  }
  const { role, currentTerm } = raft;
  if (role !== 'candidate' && role !== 'pre-candidate') return;
  const isNew = role !== before.role || currentTerm !== before.term;
  if (!isNew) return;
  // Otherwise the node would forward requests to the leader that just timed out.
  if (raft.leader !== NOBODY) {
    violate(
      'liveness',
      `node ${raft.config.self.id} campaigns, and names ${raft.leader} as leader`,
    );
  }
  const type = role === 'candidate' ? 'vote' : 'pre-vote';
  const configuration = raft.configurations.at(-1)!.configuration;
  for (const voter of otherVoters(configuration, raft.config.self)) {
    if (sentTo(step, type, voter) === null) violate('liveness', `node ${voter.id} is not asked`);
  }
}

function checkLogEnd(
  { raft: { log } }: Step,
  { lastIndex: index, lastTerm: term }: Vote | PreVote,
) {
  if (index === lastIndex(log) && term === lastTerm(log)) return;
  violate('leader-completeness', `campaigns with last index ${index}, not ${lastIndex(log)}`);
}
