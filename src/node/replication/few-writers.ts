/**
 * With few writers, a commit involves only the followers that a quorum needs (ADR 0021).
 *
 * 1. Writers are *few* after `calmFlushesMin` entries in a row that found at most `fewWritesMax` writes
 *    open, while commits were quick. Otherwise nothing in this file applies.
 * 2. A follower is *spare* for an entry if it is a learner, or if enough voters have acknowledged more
 *    than it has, or the same earlier. The other followers are *quick*. A spare one's frames leave
 *    `spareMs` apart, which to Raft is only a slow link. Heartbeats and all other messages never wait.
 * 3. Those frames leave at once when a client's write has waited `lateCommitMs` for a quick follower that is slow
 *    or stalled. The spare one is then ahead, and they have changed places.
 * 4. A follower whose clients wait for entries is never spare.
 * 5. The leader *invites* a quick follower to sync inside its turn (sync-in-turn.ts), unless clients
 *    read. The voters that cannot be waiting for their disks must remain a quorum, so stalled disks
 *    cost no leader its heartbeats' replies. With several groups nobody is invited, because a follower
 *    may lead another group.
 * 6. Frames leave before the turn writes its log, and an invited follower's before it applies.
 * 7. The end of the leader's own sync takes no turn while it would change nothing.
 */

import { NEVER, type NodeId } from '../../base/units.ts';
import { isJoint, isVoter } from '../../core/members.ts';
import type { Append } from '../../core/raft/message.ts';
import { findProgress } from '../../core/raft/progress.ts';
import { hasQuorum, majorityOf } from '../../core/raft/quorum.ts';
import { currentConfiguration, type Progress, type RaftState } from '../../core/raft/state.ts';
import { hasSeveralGroups, totalReads } from '../common.ts';
import { type Group, hasQuickCommits } from '../group.ts';
import type { FewWritersView, WalStepView } from './view.ts';

/** A follower with listeners asks once in each election timeout, and counts as serving for this many. */
const SERVING_TIMEOUTS = 3;
/** After a read, nobody is invited for this many times `lateCommitMs`. */
const READING_PERIODS = 4;
/** A voter that has been silent for this many heartbeats may be down. */
const SILENT_HEARTBEATS = 2;

export class FewWriters {
  /** The entries in a row that found few writes open. */
  calmEntries = 0;
  isOn = false;
  /** Whether this turn sends its frames before it writes its log. */
  sendsEarly = false;
  /** Whether this turn's last frame has invited this node to sync inside the turn. */
  isInvited = false;
  /** The total of reads, when it is counted next, and until when the last new one counts. */
  reads = 0;
  countReadsAt = 0;
  readingUntil = 0;
  /** Until when each peer counts as a follower with clients. */
  readonly servesUntil = new Map<NodeId, number>();
  /** Each peer may be waiting for its disk until it has acknowledged this entry. */
  readonly invitedIndex = new Map<NodeId, number>();
}

/** Decides whether writers are few. Call it before an entry with `writes` writes is proposed. */
export function judgeWriters(node: FewWritersView, group: Group, writes: number): void {
  const { fewWriters: few, config } = node;
  let open = writes;
  for (const { proposals } of node.awake) {
    const { waiting } = proposals;
    for (let at = 0; at < waiting.length && open <= config.fewWritesMax; at++)
      open += waiting[at]!.writes.count;
  }
  const isCalm = open <= config.fewWritesMax && hasQuickCommits(group, node.now);
  few.calmEntries = isCalm ? Math.min(few.calmEntries + 1, config.calmFlushesMin) : 0;
  few.isOn = few.calmEntries === config.calmFlushesMin;
}

/** Notes that clients of this peer wait for entries or for commits. */
export function noteServing({ fewWriters, now, config }: FewWritersView, peer: NodeId): void {
  fewWriters.servesUntil.set(peer, now + SERVING_TIMEOUTS * config.electionTimeoutMs);
}

/** Sends the append of a new entry while writers are few. */
export function sendNewEntry(node: FewWritersView, { id, raft }: Group, append: Append): void {
  const { fewWriters: few, peers } = node;
  const progress = findProgress(raft.leading!, append.to)!;
  const isServing = node.now < (few.servesUntil.get(append.to.id) ?? 0);
  const mayWait = !isServing && isSpare(raft, progress);
  peers!.sendRaft(id, append, mayWait ? node.config.spareMs : 0);
  few.sendsEarly = true;
  if (mayWait || isServing || !mayInvite(node, raft, progress)) return;
  few.invitedIndex.set(append.to.id, progress.nextIndex - 1);
  peers!.invite(append.to);
}

/** Tells the peers when the oldest open write becomes late. Call it before the turn's frames leave. */
export function watchCommits({ awake, peers, config }: FewWritersView): void {
  let since: number = NEVER;
  for (const { proposals } of awake)
    if (proposals.waiting.length > 0) since = Math.min(since, proposals.waiting[0]!.since);
  peers!.lateAt = since + config.lateCommitMs;
}

function isSpare(raft: RaftState, progress: Progress): boolean {
  const configuration = currentConfiguration(raft);
  if (progress.mode !== 'replicate' || isJoint(configuration)) return false;
  if (!isVoter(configuration, progress.member)) return true;
  let ahead = 0;
  for (const other of raft.leading!.progress) {
    if (other.mode !== 'replicate' || !isAhead(other, progress)) continue;
    if (other.member.id !== raft.config.self.id && isVoter(configuration, other.member)) ahead++;
  }
  if (isVoter(configuration, raft.config.self)) ahead++;
  return ahead >= majorityOf(configuration.voters.length);
}

const isAhead = (one: Progress, other: Progress): boolean =>
  one.matchIndex === other.matchIndex
    ? one.matchOrder < other.matchOrder
    : one.matchIndex > other.matchIndex;

function mayInvite(node: FewWritersView, raft: RaftState, invited: Progress): boolean {
  if (hasSeveralGroups(node) || invited.mode !== 'replicate' || isReading(node)) return false;
  const heardSince = node.now - SILENT_HEARTBEATS * node.config.heartbeatMs;
  return hasQuorum(currentConfiguration(raft), (voter) => {
    if (voter.id === node.config.id) return true;
    const progress = findProgress(raft.leading!, voter)!;
    if (progress === invited || progress.lastContact < heardSince) return false;
    return progress.matchIndex >= (node.fewWriters.invitedIndex.get(voter.id) ?? 0);
  });
}

/** Counting the reader's replies has a cost, so it is not done for every entry. */
function isReading(node: FewWritersView): boolean {
  const { fewWriters: few, now, config } = node;
  if (now >= few.countReadsAt) {
    const reads = totalReads(node);
    if (reads !== few.reads) few.readingUntil = now + READING_PERIODS * config.lateCommitMs;
    few.reads = reads;
    few.countReadsAt = now + config.lateCommitMs;
  }
  return now < few.readingUntil;
}

/** Sends the frames that are due, in the middle of a turn. */
export function sendEarly({ awake, peers, now }: FewWritersView): void {
  // A commit index that overtook the effects of its scripts would make the followers run their Lua.
  for (const { raft, store } of awake)
    if (raft.leading !== null && store.appliedIndex < raft.commitIndex) return;
  peers!.flushEarly(now);
}

/**
 * Whether the disk's only operation is a flush of new entries, whose end lets this node do nothing yet. A
 * follower's acknowledgement then causes the turn, or at the latest the next heartbeat.
 */
export function letSyncWait(node: WalStepView): boolean {
  const { wal, diskRouter, housekeepingAt } = node;
  if (housekeepingAt === 0 || diskRouter.running !== 1) return false;
  if (wal!.flushes.length !== 1 || wal!.queue.length > 0) return false;
  let hasEntries = false;
  for (const { raft, unsynced } of node.awake) {
    if (unsynced.tickets.length === 0) continue;
    hasEntries = true;
    const { leading, commitIndex, durableIndex } = raft;
    if (leading === null || commitIndex > durableIndex) return false;
    if (unsynced.held.count + unsynced.marks.length > 0) return false;
    if (currentConfiguration(raft).voters.length === 1) return false;
    for (const { matchIndex } of leading.progress) if (matchIndex > commitIndex) return false;
  }
  if (hasEntries) node.timings.syncedAt = node.timings.stopwatch?.() ?? 0;
  return hasEntries;
}
