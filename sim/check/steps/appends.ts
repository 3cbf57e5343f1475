/**
 * How a node must handle an append (thesis figure 3.1), given its log before the step.
 *
 * 1. It rejects an append of an older term and changes nothing.
 * 2. Otherwise it follows the sender and records the contact. If the logs match, it keeps the
 *    entries it has, truncates from the first conflict and appends the rest. It adopts the leader's
 *    commit index up to the end of the append.
 * 3. The reply names the round, and the end of the append or the point of mismatch. A heartbeat
 *    reply names the durable prefix and does not wait for entries to be synced.
 */
import { entryIndex, entryTerm } from '../../../src/core/entry.ts';
import { sameMember } from '../../../src/core/members.ts';
import { lastIndex } from '../../../src/core/raft/log.ts';
import type { Append, AppendReply } from '../../../src/core/raft/message.ts';
import { violate } from '../online/violate.ts';
import { agreedIn, termOf } from './mirror.ts';
import { type Step, sentTo } from './step.ts';

/** How an append relates to the log before the step. */
export interface Fit {
  readonly matches: boolean;
  /** The last index after the append is applied. */
  readonly lastIndex: number;
  /** The first conflicting index, or 0. */
  readonly conflict: number;
}

/** `termAt` reads the log before the step and returns null for a missing entry. */
export function fitOf(
  append: Append,
  log: { readonly last: number; readonly commit: number },
  termAt: (index: number) => number | null,
): Fit {
  const { previousIndex, previousTerm, entries } = append;
  const matches = previousIndex <= log.commit || termAt(previousIndex) === previousTerm;
  if (!matches) return { matches, lastIndex: log.last, conflict: 0 };
  for (const entry of entries) {
    const index = entryIndex(entry);
    if (index <= log.commit || index > log.last || termAt(index) === entryTerm(entry)) continue;
    return { matches, lastIndex: previousIndex + entries.length, conflict: index };
  }
  const end = Math.max(log.last, previousIndex + entries.length);
  return { matches, lastIndex: end, conflict: 0 };
}

export function checkAppended(step: Step, append: Append, fit: Fit): void {
  const { raft, before } = step;
  const { id } = raft.config.self;
  const reply = sentTo(step, 'append-reply', append.from);
  if (reply === null) violate('liveness', `node ${id} does not answer an append`);
  if (append.term < before.term) {
    checkRejected(step, reply, append);
    if (raft.role !== before.role || raft.currentTerm !== before.term) {
      violate('election-safety', `node ${id} follows a leader of an older term`);
    }
    return;
  }
  checkFollows(step, append);
  if (!append.isPromiseWaived)
    before.promise = { to: append.from, until: step.now + raft.config.readLeaseMs };
  if (!fit.matches) checkRejected(step, reply, append);
  else checkAccepted(step, reply, append);
  const end = append.previousIndex + append.entries.length;
  const mayCommit = fit.matches ? Math.min(append.commitIndex, end) : 0;
  const commitIndex = Math.max(before.commitIndex, mayCommit);
  if (lastIndex(raft.log) !== fit.lastIndex) {
    violate('log-matching', `a log ends at ${lastIndex(raft.log)}, not at ${fit.lastIndex}`);
  }
  if (raft.commitIndex > commitIndex) {
    violate('state-machine-safety', `node ${id} commits ${raft.commitIndex}, past ${commitIndex}`);
  }
  if (raft.commitIndex < commitIndex) {
    violate('liveness', `node ${id} ignores commit index ${commitIndex}`);
  }
}

function checkFollows({ raft, now }: Step, { from, term }: Append): void {
  const { role, leader, leaderMember, lastLeaderContact, currentTerm, config } = raft;
  const isKnown = leader === from.id && leaderMember !== null && sameMember(leaderMember, from);
  const isFollowing = role === 'follower' && currentTerm === term && isKnown;
  const isTimerReset = raft.electionDeadline >= now + config.electionTimeoutMs;
  if (isFollowing && isTimerReset && lastLeaderContact === now) return;
  violate('liveness', `node ${config.self.id} does not follow the leader of term ${term}`);
}

function checkRejected({ raft, before }: Step, reply: AppendReply, append: Append): void {
  const { previousIndex, previousTerm } = append;
  // A rejection also confirms the leader's round, but only within the same term.
  if (reply.round !== (append.term === raft.currentTerm ? append.round : 0)) {
    violate('linearizable', `a rejection names round ${reply.round}, not ${append.round}`);
  }
  if (reply.accepted) violate('durable-quorum', 'a mismatched append is acknowledged');
  if (reply.rejectedIndex !== previousIndex) {
    violate('liveness', `an append after ${previousIndex} is rejected as ${reply.rejectedIndex}`);
  }
  const agreed = agreedIn(before.log, previousIndex, previousTerm);
  if (reply.hintIndex !== agreed) {
    violate('liveness', `logs may agree up to ${agreed}, but the hint is ${reply.hintIndex}`);
  }
  // With a wrong hint term the leader would probe one entry at a time.
  const term = termOf(before.log, agreed) ?? 0;
  if (reply.hintTerm === term) return;
  violate('liveness', `entry ${agreed} has term ${term}, but the hint is ${reply.hintTerm}`);
}

function checkAccepted({ raft, out }: Step, reply: AppendReply, append: Append): void {
  const { previousIndex, entries, round } = append;
  const isHeartbeat = entries.length === 0;
  const end = isHeartbeat
    ? Math.min(previousIndex, raft.durableIndex)
    : previousIndex + entries.length;
  if (!reply.accepted) violate('liveness', `a matching append after ${previousIndex} is rejected`);
  if (reply.matchIndex !== end) {
    violate('durable-quorum', `an append up to ${end} is acknowledged up to ${reply.matchIndex}`);
  }
  if (reply.round !== round) violate('linearizable', 'a reply names the wrong round');
  // An installed snapshot counts only once its mark is durable.
  const isKnown = raft.hardStateTicket <= raft.durableTicket && end > raft.log.baseIndex;
  if (isHeartbeat && isKnown && !out.sendNow.includes(reply)) {
    violate('liveness', 'a heartbeat reply waits for the disk');
  }
}
