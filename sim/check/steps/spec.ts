/**
 * Checks every step of every Raft machine against the thesis.
 *
 * The invariants (../invariants) see a bug once it has done harm. This checker derives the required
 * result of a step from the previous state and the event. Any other result is a violation, even if
 * it is harmless in this run. The other files in this folder hold the rules, by topic.
 *
 * Where the thesis leaves a choice, the checker follows docs/internals/architecture.md. It prefers
 * the machine's WAL records to the machine's own state.
 */
import { sameMember } from '../../../src/core/members.ts';
import type { RaftEvent } from '../../../src/core/raft/event.ts';
import type { Message } from '../../../src/core/raft/message.ts';
import type { RaftOut } from '../../../src/core/raft/out.ts';
import type { RaftState } from '../../../src/core/raft/state.ts';
import type { StepObserver } from '../../../src/node/contract.ts';
import { violate } from '../online/violate.ts';
import { checkAppended, type Fit, fitOf } from './appends.ts';
import { CodecCheck } from './codec-round-trip.ts';
import { checkHurry } from './failover.ts';
import {
  checkAppendReply,
  checkCommitIndex,
  checkCommittedConfiguration,
  checkFlowControl,
  checkNewLeader,
  checkRead,
  checkReads,
  checkReadsDue,
} from './leader.ts';
import { applyRecords, copy, type Mirror, newMirror, rebase, termOf } from './mirror.ts';
import { checkSent } from './outgoing-messages.ts';
import { applySync, checkApplied, checkDurable, checkRecorded } from './persistence.ts';
import {
  checkChange,
  checkOwnChange,
  checkProposal,
  checkTransfer,
  checkTransferProgress,
  sampleCommits,
} from './proposals.ts';
import { checkConnected, checkInstalled, checkSnapshotSent, checkTaken } from './snapshots.ts';
import type { IsMovingAway, Step } from './step.ts';
import { checkLeaderTimers, checkMembersTracked, checkStepDown } from './step-down.ts';
import { checkTick, checkWakes, type TimeoutDraws } from './timers.ts';
import { TimestampCheck } from './timestamps.ts';
import {
  checkEligible,
  checkOutgoingVoteRequests,
  checkOwnVote,
  checkPreVoteReply,
  checkPreVoteRequest,
  checkTimeoutNow,
  checkVoteReply,
  checkVoteRequest,
} from './votes.ts';

export class StepSpec implements StepObserver {
  /** Machines that started or stepped. The caller clears the set after checking them. */
  readonly steppedMachines = new Set<RaftState>();
  isOff = false;
  readonly #mirrors = new WeakMap<RaftState, Mirror>();
  readonly #clocks = new TimestampCheck();
  readonly #codec = new CodecCheck();
  readonly #draws: TimeoutDraws;
  readonly #now: () => number;
  readonly #isMovingAway: IsMovingAway;

  constructor(draws: TimeoutDraws, now: () => number, isMovingAway: IsMovingAway = () => false) {
    this.#isMovingAway = isMovingAway;
    this.#draws = draws;
    this.#now = now;
  }

  began(raft: RaftState): void {
    this.#mirrors.set(raft, newMirror(raft));
    this.steppedMachines.add(raft);
  }

  stepped(raft: RaftState, event: RaftEvent, out: RaftOut): void {
    this.steppedMachines.add(raft);
    if (this.isOff) return;
    const before = this.#mirrors.get(raft)!;
    const messages = out.sendAfter.length === 0 ? out.sendNow : allOf(out);
    const isMovingAway = this.#isMovingAway;
    const step: Step = { raft, before, out, now: this.#now(), messages, isMovingAway };
    const fit = fitIn(event, before);
    const termAtSnapshot =
      event.kind === 'snapshot-installed' ? termOf(before.log, event.meta.index) : 0;
    const truncatedFrom = applyRecords(before, out.records, out.ticket);
    rebase(before, raft.log.baseIndex, raft.log.baseTerm);
    if (event.kind === 'synced') applySync(before, event.ticket);
    checkRecorded(raft, before);
    checkDurable(raft, before);
    checkVote(step);
    checkHurry(step, event);
    this.#draws.checkDeadline(step, event, before);
    noteTransferTarget(step, event);
    checkOutgoingVoteRequests(step, before);
    checkSent(step, event);
    this.#codec.check(step);
    checkEvent(step, event, { fit, termAtSnapshot });
    this.#checkClocks(step, event);
    checkTruncation(event, { truncatedFrom, fit, termAtSnapshot });
    checkApplied(raft, before);
    checkWakes(step);
    checkReads(step, before, event.kind === 'read' ? event.id : null);
    if (raft.leading !== null) checkLeading(step, event, before);
    else if (before.role === 'leader') checkStepDown(step, event, before);
    copy(before, raft);
    sampleCommits(step);
    checkEligible(before, raft.config.self);
  }

  #checkClocks(step: Step, event: RaftEvent): void {
    if (event.kind === 'propose') this.#clocks.checkStamp(step, event);
    if (event.kind !== 'message' || event.message.type !== 'append-reply') return;
    this.#clocks.answered(step, event.message);
  }
}

/** Facts about the log before the step's records are applied to the mirror. */
interface PriorLog {
  readonly fit: Fit | null;
  /** The term that the log had where a snapshot ends. */
  readonly termAtSnapshot: number | null;
}

const allOf = (out: RaftOut): Message[] => [
  ...out.sendNow,
  ...out.sendAfter.map(({ message }) => message),
];

function fitIn(event: RaftEvent, before: Mirror): Fit | null {
  if (event.kind !== 'message' || event.message.type !== 'append') return null;
  const { lastIndex: last, commitIndex: commit, log } = before;
  if (event.message.term < before.term) return { matches: false, lastIndex: last, conflict: 0 };
  return fitOf(event.message, { last, commit }, (index) => termOf(log, index));
}

/** The vote changes only when the node campaigns or grants a request. */
function checkVote({ raft, before, messages }: Step): void {
  const { currentTerm, votedFor, role, config } = raft;
  if (currentTerm === before.term && votedFor === before.votedFor) return;
  if (currentTerm < before.term) violate('monotonic', 'the term decreased');
  if (votedFor === null) {
    if (currentTerm === before.term) violate('one-vote', 'a vote is taken back');
    return;
  }
  if (sameMember(votedFor, config.self)) {
    if (role !== 'follower' && currentTerm > before.term) return;
  } else if (messages.some((to) => to.type === 'vote-reply' && to.granted)) return;
  violate(
    'one-vote',
    `node ${config.self.id} votes in term ${currentTerm} without granting a request`,
  );
}

function noteTransferTarget({ raft, before }: Step, event: RaftEvent): void {
  if (raft.currentTerm === before.term) return;
  before.isTransferTarget = event.kind === 'message' && event.message.type === 'timeout-now';
}

function checkEvent(step: Step, event: RaftEvent, was: PriorLog): void {
  const { before } = step;
  switch (event.kind) {
    case 'tick':
      checkTick(step, before);
      break;
    case 'message':
      checkMessage(step, event.message, was.fit);
      break;
    case 'propose':
      checkProposal(step, event, before);
      break;
    case 'synced':
      checkOwnVote(step, before);
      break;
    case 'read':
      checkRead(step, event);
      break;
    case 'transfer':
      checkTransfer(step, event.target, before);
      break;
    case 'reconfigure':
      checkChange(step, event, before);
      break;
    case 'peer-connected':
      checkConnected(step, event.member, before);
      break;
    case 'snapshot-taken':
      checkTaken(step, event, before);
      break;
    case 'snapshot-installed':
      checkInstalled(step, event, before);
      break;
    case 'snapshot-sent':
      checkSnapshotSent(step, event, before);
      break;
    default:
      break;
  }
}

function checkMessage(step: Step, message: Message, fit: Fit | null): void {
  const { raft, before } = step;
  if (!sameMember(message.to, raft.config.self)) {
    if (step.messages.length > 0)
      violate('election-safety', 'a message for another store is handled');
    return;
  }
  checkTerm(step, message);
  switch (message.type) {
    case 'pre-vote':
      checkPreVoteRequest(step, message, before);
      break;
    case 'pre-vote-reply':
      checkPreVoteReply(step, message, before);
      break;
    case 'vote':
      checkVoteRequest(step, message, before);
      break;
    case 'vote-reply':
      checkVoteReply(step, message, before);
      break;
    case 'append':
      checkAppended(step, message, fit!);
      break;
    case 'append-reply':
      checkAppendReply(step, message, before);
      break;
    case 'timeout-now':
      checkTimeoutNow(step, message, before);
      break;
  }
}

/** A higher term makes the node a follower of that term (§3.3). votes.ts covers vote requests. */
function checkTerm({ raft, before }: Step, { type, term }: Message): void {
  if (type === 'vote' || type === 'pre-vote' || term <= before.term) return;
  const { id } = raft.config.self;
  if (raft.currentTerm < term) violate('liveness', `node ${id} ignores term ${term}`);
  const isFollowing = raft.role === 'follower' && raft.currentTerm === term;
  if (isFollowing || type === 'timeout-now') return;
  violate('election-safety', `node ${id} receives term ${term}, but is ${raft.role}`);
}

function checkTruncation(
  event: RaftEvent,
  { truncatedFrom, fit, termAtSnapshot }: PriorLog & { readonly truncatedFrom: number },
): void {
  if (truncatedFrom === 0) return;
  const isInstalled = event.kind === 'snapshot-installed' && termAtSnapshot !== event.meta.term;
  if (isInstalled || (fit !== null && fit.conflict === truncatedFrom)) return;
  violate('log-matching', `entries from ${truncatedFrom} on are truncated without a conflict`);
}

function checkLeading(step: Step, event: RaftEvent, before: Mirror): void {
  const isNew = step.raft.leading !== before.leading;
  if (isNew) checkNewLeader(step, before);
  const { index } = step.raft.configurations.at(-1)!;
  if (isNew || index !== before.configurationIndex) checkMembersTracked(step, before);
  const hasInstalled = event.kind === 'snapshot-installed';
  checkCommitIndex(step, before, hasInstalled);
  checkFlowControl(step, before);
  if (!isNew) checkLeaderTimers(step, event, before);
  const mayAdvanceTransfer =
    event.kind === 'message' || event.kind === 'synced' || event.kind === 'transfer';
  if (mayAdvanceTransfer) checkTransferProgress(step);
  if (isNew || (event.kind !== 'message' && event.kind !== 'synced')) return;
  checkReadsDue(step, event, before);
  checkCommittedConfiguration(step);
  checkOwnChange(step, before);
}
