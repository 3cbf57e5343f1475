/**
 * The entry point of Raft, a pure machine (Ongaro, "Consensus: bridging theory and practice",
 * 2014).
 *
 * This file dispatches events and applies two rules to every message: a higher term makes the node
 * a follower, and a lower term is rejected or ignored. The other files do the work:
 *
 *   election    campaigning               voter           granting votes
 *   leader      proposals, check-quorum   follower        receiving AppendEntries
 *   replicate   sending AppendEntries     replies         handling append replies
 *   commit      commit index              reads           ReadIndex
 *   membership  membership changes        configurations  the active configuration
 *   transfer    leadership transfer       snapshot        compaction and installation
 *   persist     writes, held messages     time            log time
 *   quarantine  intact log, bad state     lease           read leases
 *   failover    a leader that is gone
 *
 * Out of scope: I/O, snapshot contents, sessions, and the meaning of commands.
 */
import { unreachable } from '../../base/assert.ts';
import { type Millis, ZERO_INDEX } from '../../base/units.ts';
import type { Core } from '../core.ts';
import { sameMember } from '../members.ts';
import type { Member } from '../types.ts';
import { checkRaft } from './check.ts';
import { advanceCommit, applyCommitted } from './commit.ts';
import { isVoteNeeded } from './configurations.ts';
import {
  changeElectionTimeout,
  countOwnVote,
  electionTimeout,
  receivePreVoteReply,
  receiveVoteReply,
  retryRequests,
  startElection,
} from './election.ts';
import type { RaftEvent } from './event.ts';
import { leaderGone } from './failover.ts';
import { receiveAppend } from './follower.ts';
import { leaderTick, propose } from './leader.ts';
import { waivePromises } from './lease.ts';
import { advanceMembership, reconfigure } from './membership.ts';
import type { Message, TimeoutNow } from './message.ts';
import type { RaftOut } from './out.ts';
import { markDurable, unload } from './persist.ts';
import { findProgress, probeFrom } from './progress.ts';
import { quarantine, stateRebuilt } from './quarantine.ts';
import { confirmReads, endReads, receiveRead } from './reads.ts';
import { entriesRead, tellCommit } from './replicate.ts';
import { receiveAppendReply } from './replies.ts';
import { entryLost, snapshotInstalled, snapshotSent, snapshotTaken } from './snapshot.ts';
import { formCluster, newRaft } from './start.ts';
import type { RaftConfig, RaftState } from './state.ts';
import { becomeFollower, resetElectionDeadline } from './step-down.ts';
import { continueTransfer, startTransfer } from './transfer.ts';
import { receivePreVote, receiveVote } from './voter.ts';

export const raft: Core<RaftConfig, RaftState, RaftEvent, RaftOut> = {
  init: newRaft,
  step,
  deadline,
  check: checkRaft,
};

function deadline(state: RaftState): Millis {
  if (state.role === 'leader') {
    const { nextQuorumCheck, transfer } = state.leading!;
    const next = Math.min(state.heartbeatDeadline, nextQuorumCheck);
    return Math.min(next, transfer?.deadline ?? next) as Millis;
  }
  const retry = state.candidate?.nextRetry ?? state.electionDeadline;
  return Math.min(state.electionDeadline, retry) as Millis;
}

function step(state: RaftState, event: RaftEvent, now: Millis, out: RaftOut): void {
  switch (event.kind) {
    case 'tick':
      tick(state, out, event.wall, now);
      break;
    case 'message':
      receive(state, out, event, now);
      advanceMembership(state, out, event.wall, now);
      continueTransfer(state, out);
      break;
    case 'propose':
      propose(state, out, event, now);
      break;
    case 'synced':
      synced(state, out, event.ticket, now);
      break;
    case 'read':
      receiveRead(state, out, event, now);
      break;
    case 'end-reads':
      endReads(state, out);
      break;
    case 'transfer':
      startTransfer(state, out, event.target, now);
      break;
    case 'reconfigure':
      reconfigure(state, out, event, now);
      break;
    case 'peer-connected':
      peerConnected(state, event.member);
      break;
    case 'leader-gone':
      leaderGone(state, now);
      break;
    case 'promises':
      waivePromises(state, event.areWaived);
      break;
    case 'election-timeout':
      changeElectionTimeout(state, event.timeoutMs, now);
      break;
    case 'tell-commit':
      tellCommit(state, out, event.member);
      break;
    case 'snapshot-taken':
      snapshotTaken(state, out, event, now);
      break;
    case 'snapshot-installed':
      snapshotInstalled(state, out, event, now);
      break;
    case 'snapshot-sent':
      snapshotSent(state, out, event);
      break;
    case 'unload':
      unload(state, event.index);
      break;
    case 'entries-read':
      entriesRead(state, out, event.member, event.entries);
      break;
    case 'entry-lost':
      entryLost(state, out, event.index);
      break;
    case 'form':
      formCluster(state, out, event, now);
      break;
    case 'durability':
      applyDurability(state, out, event);
      break;
    case 'quarantine':
      quarantine(state, out, now);
      break;
    case 'state-rebuilt':
      stateRebuilt(state, out, event, now);
      break;
    default:
      unreachable(event);
  }
}

function tick(state: RaftState, out: RaftOut, wall: number, now: Millis): void {
  if (state.role === 'leader') {
    leaderTick(state, out, wall, now);
    return;
  }
  // A new machine has no deadline yet. The first tick starts its election timer.
  if (state.electionDeadline === 0) resetElectionDeadline(state, now);
  if (now >= state.electionDeadline) electionTimeout(state, out, now);
  else retryRequests(state, out, now);
}

function synced(state: RaftState, out: RaftOut, ticket: number, now: Millis): void {
  markDurable(state, ticket);
  countOwnVote(state, out, now);
  advanceCommit(state, out);
  applyCommitted(state, out);
  confirmReads(state, out);
  advanceMembership(state, out, 0, now);
  continueTransfer(state, out);
}

/**
 * When durability rises above `unsafe`, earlier acknowledgements are void, so the leader probes
 * again.
 */
function applyDurability(
  state: RaftState,
  out: RaftOut,
  { durability, kept }: Extract<RaftEvent, { kind: 'durability' }>,
): void {
  if (state.durability === 'unsafe' && durability !== 'unsafe') {
    for (const progress of state.leading?.progress ?? []) {
      progress.matchIndex = ZERO_INDEX;
      if (progress.mode === 'replicate') probeFrom(progress, progress.nextIndex);
    }
  }
  state.durability = durability;
  state.kept = kept;
  advanceCommit(state, out);
}

function peerConnected(state: RaftState, member: Member): void {
  const progress = state.leading === null ? null : findProgress(state.leading, member);
  if (progress === null || progress.mode === 'snapshot') return;
  const { matchIndex } = progress;
  // A probe resumes at the same index: nothing is known to match before its first reply.
  probeFrom(progress, progress.mode === 'probe' ? progress.nextIndex : matchIndex + 1);
}

function receive(
  state: RaftState,
  out: RaftOut,
  { message, wall }: { readonly message: Message; readonly wall: number },
  now: Millis,
): void {
  if (!sameMember(message.to, state.config.self)) return;
  // The vote handler decides whether to adopt a higher term. A pre-vote never changes it (§9.6).
  const isAsking = message.type === 'vote' || message.type === 'pre-vote';
  if (message.term > state.currentTerm && !isAsking) {
    becomeFollower(state, out, message.term, now);
  }
  switch (message.type) {
    case 'pre-vote':
      receivePreVote(state, out, message, now);
      break;
    case 'pre-vote-reply':
      receivePreVoteReply(state, out, message, now);
      break;
    case 'vote':
      receiveVote(state, out, { asked: message, wall }, now);
      break;
    case 'vote-reply':
      receiveVoteReply(state, out, message, now);
      break;
    case 'append':
      receiveAppend(state, out, { append: message, wall }, now);
      break;
    case 'append-reply':
      receiveAppendReply(state, out, message, now);
      break;
    case 'timeout-now':
      receiveTimeoutNow(state, out, message, now);
      break;
    default:
      unreachable(message);
  }
}

/** The leader transfers leadership to us. It may have removed us since it sent this. */
function receiveTimeoutNow(
  state: RaftState,
  out: RaftOut,
  { term }: TimeoutNow,
  now: Millis,
): void {
  if (term !== state.currentTerm || state.role !== 'follower') return;
  if (!isVoteNeeded(state) || state.isQuarantined) return;
  startElection(state, out, now, true);
}
