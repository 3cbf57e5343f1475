/**
 * How a leader replicates, commits and confirms reads (thesis §3.5, §3.6, §3.10, §4.3, §6.4,
 * §10.2.1).
 *
 * 1. A reply of the current term updates contact, round and match index. Other replies do not.
 * 2. The leader commits exactly the entries of its term that a quorum is known to hold.
 * 3. It sends entries whenever a follower's window allows, and never twice in `replicate` mode.
 *    After a rejection it probes a lower index.
 * 4. A read starts a round to all members, unless it may use a lease. It is then confirmed, rejected or still pending.
 * 5. The leader leaves a committed joint configuration, and steps down once its removal commits.
 */
import { millis } from '../../../src/base/units.ts';
import { isJoint, sameMember } from '../../../src/core/members.ts';
import type { RaftEvent } from '../../../src/core/raft/event.ts';
import { holdsLease } from '../../../src/core/raft/lease.ts';
import { lastIndex } from '../../../src/core/raft/log.ts';
import type { AppendReply } from '../../../src/core/raft/message.ts';
import type { Progress, RaftConfig, RaftState } from '../../../src/core/raft/state.ts';
import type { Configuration, Member } from '../../../src/core/types.ts';
import { hasVote, isQuorum } from '../online/quorum.ts';
import { violate } from '../online/violate.ts';
import { agreedIn, bytesIn, type Mirror, type ProgressCopy, termOf } from './mirror.ts';
import { type Step, sentTo } from './step.ts';

const rowOf = ({ rows }: Mirror, peer: Member): ProgressCopy | null =>
  rows.find(({ member }) => sameMember(member, peer)) ?? null;

const progressOf = ({ leading }: RaftState, peer: Member): Progress | null =>
  leading?.progress.find(({ member }) => sameMember(member, peer)) ?? null;

export function checkAppendReply(step: Step, reply: AppendReply, before: Mirror): void {
  const { raft, now } = step;
  const row = afterRevocation(step, rowOf(before, reply.from), reply);
  const progress = progressOf(raft, reply.from);
  if (before.role === 'leader') checkCredited(step, reply.from, before);
  if (before.role !== 'leader' || row === null || progress === null) return;
  if (reply.term < before.term) {
    checkStaleReply(row, progress);
    return;
  }
  if (reply.term > before.term) return;
  if (progress.lastContact !== now) violate('liveness', 'a reply does not count as contact');
  if (progress.ackedRound !== Math.max(row.round, reply.round)) {
    violate('linearizable', `round ${reply.round} is recorded as ${progress.ackedRound}`);
  }
  const counts = reply.accepted && (reply.durability !== 'unsafe' || raft.durability === 'unsafe');
  const matchIndex = counts ? Math.max(row.matchIndex, reply.matchIndex) : row.matchIndex;
  if (progress.matchIndex > matchIndex) {
    violate('durable-quorum', `match index ${matchIndex} is recorded as ${progress.matchIndex}`);
  }
  if (progress.matchIndex < matchIndex) violate('liveness', 'an acknowledgement is not counted');
  const isWaiting = row.mode === 'snapshot' && matchIndex < row.snapshotIndex;
  // A follower that reports no progress may have had no space for the entries.
  const isFresh = matchIndex > row.matchIndex || row.mode === 'replicate';
  const isKnown = counts && isFresh && !isWaiting && matchIndex >= raft.log.baseIndex;
  if (isKnown && progress.mode !== 'replicate') {
    violate('liveness', `node ${reply.from.id} matches, but replication does not resume`);
  }
  if (!reply.accepted) checkBacktracking(step, row, reply);
  checkWindowUsed(step, progress);
}

/**
 * In `unsafe` mode, a follower revokes its acknowledgements by rejecting an acknowledged index. In the
 * other modes the leader reports such a loss, and durable-quorum.ts checks that it has happened.
 */
function afterRevocation(
  { raft: { durability }, out }: Step,
  row: ProgressCopy | null,
  reply: AppendReply,
): ProgressCopy | null {
  if (row === null || reply.accepted) return row;
  if (durability !== 'unsafe') return out.setBack === null ? row : { ...row, matchIndex: 0 };
  const isProbed = row.mode === 'replicate' || reply.rejectedIndex === row.nextIndex - 1;
  const isTakenBack = row.mode !== 'snapshot' && isProbed && reply.rejectedIndex <= row.matchIndex;
  return isTakenBack ? { ...row, matchIndex: 0 } : row;
}

/** A reply updates only the progress of the store that sent it. */
function checkCredited({ raft }: Step, from: Member, before: Mirror): void {
  for (const row of before.rows) {
    const progress = progressOf(raft, row.member);
    if (progress === null || sameMember(row.member, from)) continue;
    if (sameMember(row.member, raft.config.self)) continue;
    const isSame = progress.matchIndex === row.matchIndex && progress.ackedRound === row.round;
    if (isSame && progress.lastContact === row.contact) continue;
    violate('durable-quorum', `a reply of node ${from.id} counts for another store`);
  }
}

function checkStaleReply(row: ProgressCopy, progress: Progress): void {
  const isSame = progress.matchIndex === row.matchIndex && progress.ackedRound === row.round;
  if (!isSame) violate('durable-quorum', 'a reply of an older term counts');
  if (progress.lastContact !== row.contact) violate('liveness', 'a stale reply counts as contact');
}

/** A current rejection makes the leader probe a lower index. A stale one changes nothing. */
function checkBacktracking(step: Step, row: ProgressCopy, reply: AppendReply): void {
  const { raft, before } = step;
  const isFresh =
    row.mode === 'probe'
      ? reply.rejectedIndex === row.nextIndex - 1
      : row.mode === 'replicate' && reply.rejectedIndex > row.matchIndex;
  const progress = progressOf(raft, reply.from)!;
  const isMoved = row.mode === 'probe' && progress.nextIndex !== row.nextIndex;
  if (!isFresh && (isMoved || (row.mode === 'snapshot' && progress.mode !== row.mode))) {
    violate('liveness', `a stale rejection of node ${reply.from.id} moves the probe`);
  }
  if (!isFresh || reply.rejectedIndex <= row.matchIndex) return;
  const append = sentTo(step, 'append', reply.from);
  const isSnapshotAsked = step.out.snapshotsWanted.some((to) => sameMember(to, reply.from));
  const isWaiting = isSnapshotAsked || needsRead(raft, progress);
  if (append === null && !isWaiting && progress.nextIndex <= lastIndex(raft.log)) {
    violate('liveness', `node ${reply.from.id} lacks entries, but is not probed`);
  }
  if (progress.mode === 'snapshot') return;
  if (progress.nextIndex > reply.rejectedIndex) {
    violate(
      'liveness',
      `node ${reply.from.id} rejects ${reply.rejectedIndex}, but is sent it again`,
    );
  }
  // Backtracking takes one round trip per conflicting term, not per entry (§3.5).
  const agreed = agreedIn(before.log, reply.hintIndex, reply.hintTerm);
  const next = Math.max(Math.min(reply.rejectedIndex, agreed + 1), row.matchIndex + 1);
  if (progress.nextIndex === next) return;
  violate('liveness', `node ${reply.from.id} may agree up to ${next - 1}, but is probed elsewhere`);
}

/** Computed from the limits, so that a machine that does not pipeline is caught. */
export function isFull(
  progress: Progress,
  { inflightBytesMax, inflightEntriesMax }: RaftConfig,
): boolean {
  const { mode, isProbeOut, inflightBytes, nextIndex, matchIndex } = progress;
  if (mode !== 'replicate') return mode === 'snapshot' || isProbeOut;
  return inflightBytes >= inflightBytesMax || nextIndex - 1 - matchIndex >= inflightEntriesMax;
}

/** ../invariants/entry-memory.ts checks that the node reads for such a member. */
export const needsRead = ({ log }: RaftState, { nextIndex }: Progress): boolean =>
  nextIndex > log.baseIndex && nextIndex <= log.unloadedIndex;

/** The leader sends missing entries whenever the window allows. */
function checkWindowUsed({ raft }: Step, progress: Progress): void {
  if (progress.nextIndex > lastIndex(raft.log) || isFull(progress, raft.config)) return;
  if (needsRead(raft, progress)) return;
  violate('liveness', `node ${progress.member.id} lacks entries, but is not sent them`);
}

/** Checks a leader's flow control after a step. */
export function checkFlowControl(step: Step, before: Mirror): void {
  const { raft } = step;
  const { self } = raft.config;
  for (const progress of raft.leading!.progress) {
    if (sameMember(progress.member, self)) continue;
    checkFlow(step, progress, rowOf(before, progress.member));
  }
  checkUncommitted(raft, before);
}

function checkFlow(step: Step, progress: Progress, row: ProgressCopy | null): void {
  const { before } = step;
  const { mode, matchIndex, nextIndex, inflightBytes, member } = progress;
  if (mode === 'snapshot' && row?.mode !== mode) checkNewest(step, progress);
  if (mode !== 'replicate') return;
  const bytes = bytesIn(before.log, matchIndex, nextIndex - 1);
  if (inflightBytes !== bytes && matchIndex >= before.log.baseIndex) {
    violate('queue-bound', `node ${member.id}: ${bytes} bytes are in flight, not ${inflightBytes}`);
  }
  checkWindowUsed(step, progress);
  if (row?.mode !== 'replicate') return;
  let next = row.nextIndex;
  for (const message of step.messages) {
    if (message.type !== 'append' || message.entries.length === 0) continue;
    if (!sameMember(message.to, member)) continue;
    if (message.previousIndex + 1 < next) {
      violate('queue-bound', `node ${member.id} is sent ${message.previousIndex + 1} again`);
    }
    next = message.previousIndex + 1 + message.entries.length;
    checkWindow(step, matchIndex, message.previousIndex);
  }
}

/** A transfer starts with the newest snapshot. The log may not reach back to an older one. */
function checkNewest({ raft }: Step, { member, snapshotIndex }: Progress): void {
  if (snapshotIndex === raft.snapshotIndex) return;
  violate(
    'liveness',
    `node ${member.id} waits for snapshot ${snapshotIndex}, and there is a newer one`,
  );
}

/** An append after `previousIndex` is sent only if the window has capacity (§10.2.1). */
function checkWindow({ raft, before }: Step, matchIndex: number, previousIndex: number): void {
  const { inflightBytesMax, inflightEntriesMax } = raft.config;
  const entries = previousIndex - matchIndex;
  const bytes =
    matchIndex < before.log.baseIndex ? 0 : bytesIn(before.log, matchIndex, previousIndex);
  if (entries < inflightEntriesMax && bytes < inflightBytesMax) return;
  violate('queue-bound', `a full window of ${entries} entries and ${bytes} bytes is exceeded`);
}

function checkUncommitted({ leading, commitIndex, log }: RaftState, before: Mirror): void {
  const bytes = bytesIn(before.log, commitIndex, lastIndex(log));
  const counted = leading!.uncommittedBytes;
  if (counted !== bytes) violate('liveness', `${bytes} bytes are uncommitted, not ${counted}`);
}

export function checkCommitIndex(step: Step, before: Mirror, hasInstalled: boolean): void {
  const { raft } = step;
  if (hasInstalled) return;
  const held = heldByQuorum(raft);
  const wasLeading = before.role === 'leader';
  if (wasLeading && raft.commitIndex > Math.max(before.commitIndex, held)) {
    violate('durable-quorum', `${held} is held by a quorum, ${raft.commitIndex} is committed`);
  }
  if (held <= raft.commitIndex || termOf(before.log, held) !== raft.currentTerm) return;
  violate('liveness', `${held} is held by a quorum, and ${raft.commitIndex} is committed`);
}

/** The highest index that a quorum is known to hold. */
function heldByQuorum(raft: RaftState): number {
  const { voters, outgoing } = raft.configurations.at(-1)!.configuration;
  const incoming = heldByMajority(raft, voters);
  return outgoing.length === 0 ? incoming : Math.min(incoming, heldByMajority(raft, outgoing));
}

function heldByMajority(raft: RaftState, voters: Configuration['voters']): number {
  // The leader's unsynced entries count only if the group's durability is `unsafe`.
  const own = raft.kept === 'unsafe' && raft.durability !== 'unsafe' ? 0 : raft.durableIndex;
  const held = voters.map((voter) =>
    sameMember(voter, raft.config.self) ? own : (progressOf(raft, voter)?.matchIndex ?? 0),
  );
  // A majority of five, or of four, holds the third highest index.
  held.sort((left, right) => right - left);
  return held[Math.floor(held.length / 2)] ?? 0;
}

/** Call after a step in which the leader may act on a committed configuration. */
export function checkCommittedConfiguration({ raft }: Step): void {
  const { index, configuration } = raft.configurations.at(-1)!;
  if (raft.commitIndex < index) return;
  if (isJoint(configuration)) violate('liveness', 'a joint configuration is not left');
  if (!hasVote(configuration, raft.config.self)) {
    violate('liveness', `node ${raft.config.self.id} still leads after its removal`);
  }
}

/** A new leader appends an entry of its term and contacts every member (§3.4). */
export function checkNewLeader(step: Step, before: Mirror): void {
  const { raft, out } = step;
  const { self } = raft.config;
  const isWritten = out.records.some(
    (record) => record.kind === 'entry' && record.term === raft.currentTerm,
  );
  if (!isWritten) violate('liveness', `new leader ${self.id} writes no entry of its term`);
  for (const { member, matchIndex } of raft.leading!.progress) {
    if (matchIndex > 0 && !sameMember(member, self)) {
      violate('durable-quorum', `a new leader assumes that node ${member.id} holds ${matchIndex}`);
    }
    if (sameMember(member, self) || sentTo(step, 'append', member) !== null) continue;
    const isSnapshotAsked = out.snapshotsWanted.some((to) => sameMember(to, member));
    if (!isSnapshotAsked) violate('liveness', `the new leader does not contact node ${member.id}`);
  }
  if (before.role === 'candidate' || raft.currentTerm > before.term) return;
  violate('election-safety', `a ${before.role} leads`);
}

export function checkRead(step: Step, event: Extract<RaftEvent, { kind: 'read' }>): void {
  const { id, minIndex } = event;
  const { raft, out, before } = step;
  const { leading } = raft;
  if (leading === null) {
    if (!out.readsRefused.includes(id)) violate('liveness', 'a follower does not reject a read');
    return;
  }
  const safe = out.readsSafe.find((read) => read.id === id);
  const waiting = leading.reads.find((read) => read.id === id);
  const read = safe ?? waiting;
  const { self, readsMax } = raft.config;
  const seen = Math.min(minIndex, before.lastIndex);
  const least = Math.max(before.commitIndex, leading.noopIndex, seen);
  if (read === undefined) {
    if (before.reads.length >= readsMax) return;
    violate('liveness', `leader ${self.id} rejects a read below its limit`);
  }
  if (read.index < least) violate('linearizable', `a read of ${read.index} must see ${least}`);
  // Uncommitted entries may take long, and no client has seen them.
  if (read.index > least) violate('liveness', `a read waits for ${read.index}, and not ${least}`);
  // ../invariants/read-lease.ts checks the lease itself.
  if (event.wall !== undefined && holdsLease(raft, event.wall, millis(step.now))) {
    if (step.messages.length > 0) violate('liveness', 'a read under a lease starts a round');
    return;
  }
  if (leading.leasedRound > before.round) violate('linearizable', 'a read counts as leased');
  for (const { member } of leading.progress) {
    if (sameMember(member, self)) continue;
    const asked = sentTo(step, 'append', member);
    if (asked !== null && asked.round > before.round) continue;
    violate('linearizable', `node ${member.id} is not asked to confirm a read`);
  }
}

/**
 * Every read is confirmed, rejected or pending. It is confirmed only when a quorum of the current
 * configuration has acknowledged its round.
 */
export function checkReads({ raft, out }: Step, before: Mirror, asked: number | null): void {
  const waiting = raft.leading?.reads ?? [];
  const isWaiting = (id: number): boolean => waiting.some((read) => read.id === id);
  const isOver = (id: number): boolean =>
    out.readsRefused.includes(id) || out.readsSafe.some((read) => read.id === id);
  for (const { id } of before.reads) {
    if (isWaiting(id) === isOver(id)) violate('liveness', 'a read is lost, or answered twice');
  }
  if (asked !== null && isWaiting(asked) === isOver(asked)) violate('liveness', 'a read is lost');
  const known = before.reads.length + (asked === null ? 0 : 1);
  const accounted = out.readsRefused.length + out.readsSafe.length + waiting.length;
  if (accounted !== known) violate('liveness', 'a read is answered that was never requested');
  if (out.readsSafe.length > 0 && raft.leading === null && isStillVoter(raft))
    violate('linearizable', 'a deposed leader confirms a read');
  for (const { id, index } of out.readsSafe) {
    const round = before.reads.find((read) => read.id === id)?.round ?? raft.leading?.round ?? 0;
    checkConfirmed(raft, index, round);
  }
}

/** A leader that has been removed may confirm its last reads in the step in which it resigns. */
const isStillVoter = ({ configurations, config }: RaftState): boolean =>
  configurations.at(-1)!.configuration.voters.some((voter) => sameMember(voter, config.self));

const isAnswered = (raft: RaftState, round: number): boolean =>
  round <= raft.leading!.leasedRound ||
  isQuorum(
    raft.configurations.at(-1)!.configuration,
    (voter) =>
      sameMember(voter, raft.config.self) || (progressOf(raft, voter)?.ackedRound ?? 0) >= round,
  );

/** After a reply or a sync, no read that could be confirmed is still pending. */
export function checkReadsDue({ raft }: Step, event: RaftEvent, before: Mirror): void {
  const { reads } = raft.leading!;
  // A new configuration may need fewer replies. The leader notices that at the next reply.
  if (reads.length === 0 || raft.configurations.at(-1)!.index !== before.configurationIndex) return;
  if (event.kind === 'message') {
    const { type, term, from } = event.message;
    if (type !== 'append-reply' || term !== before.term || rowOf(before, from) === null) return;
  }
  for (const { index, round } of reads) {
    if (index > raft.commitIndex || !isAnswered(raft, round)) continue;
    violate('liveness', `a read of ${index} could be confirmed, but still waits`);
  }
}

function checkConfirmed(raft: RaftState, index: number, round: number): void {
  const { leading, commitIndex } = raft;
  if (leading === null) return;
  if (!isAnswered(raft, round))
    violate('linearizable', `a read is confirmed without a quorum for round ${round}`);
  if (index > commitIndex) violate('linearizable', `a read of ${index} is confirmed too early`);
}
