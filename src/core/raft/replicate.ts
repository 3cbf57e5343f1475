/**
 * Sending the log to followers (thesis §3.5), pipelined and with flow control (§10.2.1).
 *
 * A heartbeat is an append without entries at nextIndex - 1, so that a lost append shows at the
 * next heartbeat at the latest: the follower rejects it and says where its log ends.
 *
 * A member whose next entry is only on disk waits for the driver. The driver finds such members
 * with `wantedFromDisk`, and answers with the event `entries-read`. Raft remembers nothing of a
 * read, so it may be late, repeated or lost.
 */

import { assert } from '../../base/assert.ts';
import { type LogIndex, ZERO_INDEX, ZERO_TERM } from '../../base/units.ts';
import { entryIndex } from '../entry.ts';
import { sameMember } from '../members.ts';
import type { Member } from '../types.ts';
import {
  entriesAfter,
  findConflictByTerm,
  isInLog,
  type LoadedEntries,
  type LogSize,
  lastIndex,
  termAt,
} from './log.ts';
import type { Append, AppendReply } from './message.ts';
import type { RaftOut } from './out.ts';
import { send } from './persist.ts';
import { awaitSnapshot, findProgress, isWindowFull, probeFrom } from './progress.ts';
import type { LeaderState, Progress, RaftState } from './state.ts';

/** Sends each follower its missing entries, within its window. */
export function replicateToAll(state: RaftState, out: RaftOut, leading: LeaderState): void {
  for (const progress of leading.progress) {
    if (!sameMember(progress.member, state.config.self)) replicate(state, out, progress);
  }
}

/** Sends entries until the follower has all of them or its window is full. */
export function replicate(state: RaftState, out: RaftOut, progress: Progress): void {
  while (progress.nextIndex <= lastIndex(state.log) && !isWindowFull(progress, state.config)) {
    if (!sendEntries(state, out, progress)) return;
  }
}

/** How much to read for the member from its `nextIndex` on. Null: it does not wait for the disk. */
export function wantedFromDisk({ log, config }: RaftState, progress: Progress): LogSize | null {
  const { member, mode, nextIndex, matchIndex, inflightBytes } = progress;
  if (nextIndex > log.unloadedIndex || nextIndex <= log.baseIndex) return null;
  if (sameMember(member, config.self) || isWindowFull(progress, config)) return null;
  // A member that is down is probed with every heartbeat, so a probe reads little.
  const entries = mode === 'probe' ? 1 : config.inflightEntriesMax - (nextIndex - 1 - matchIndex);
  return { entries, bytes: config.inflightBytesMax - inflightBytes };
}

/** Sends the entries that the member needs now, if the log still has them. */
export function entriesRead(
  state: RaftState,
  out: RaftOut,
  member: Member,
  entries: readonly Uint8Array[],
): void {
  const progress = state.leading === null ? null : findProgress(state.leading, member);
  if (progress === null || entries.length === 0) return;
  if (!entries.every((entry) => isInLog(state.log, entry))) return;
  const first = entryIndex(entries[0]!);
  const read = { unloadedIndex: (first - 1) as LogIndex, entries };
  while (progress.nextIndex >= first && progress.nextIndex < first + entries.length) {
    if (isWindowFull(progress, state.config) || !sendEntries(state, out, progress, read)) return;
  }
  replicate(state, out, progress);
}

/**
 * Sends each follower a heartbeat, which asserts leadership and carries the commit index and read
 * round. `clock` is the cluster time, or 0 to omit it.
 */
export function heartbeatToAll(
  state: RaftState,
  out: RaftOut,
  leading: LeaderState,
  clock: number,
): void {
  for (const progress of leading.progress) {
    if (!sameMember(progress.member, state.config.self)) heartbeat(state, out, progress, clock);
  }
}

/** One heartbeat out of turn, for a member whose log is known to match. */
export function tellCommit(state: RaftState, out: RaftOut, member: Member): void {
  const progress = state.leading === null ? null : findProgress(state.leading, member);
  if (progress?.mode !== 'replicate' || sameMember(member, state.config.self)) return;
  heartbeat(state, out, progress, 0);
}

/** A copy of a heartbeat that the follower accepts even before the appends that are in flight. */
export function overtakingHeartbeat({ log }: RaftState, to: Progress, usual: Append): Append {
  const term = termAt(log, to.matchIndex);
  const previousIndex = term === null ? ZERO_INDEX : to.matchIndex;
  return { ...usual, previousIndex, previousTerm: term ?? ZERO_TERM };
}

function heartbeat(state: RaftState, out: RaftOut, progress: Progress, clock: number): void {
  if (progress.mode === 'snapshot') {
    // Level-triggered, so a transfer lost in a crash of its sender is requested again.
    out.snapshotsWanted.push(progress.member);
    sendAppend(state, out, { progress, previousIndex: 0 as LogIndex, entries: [], clock });
    return;
  }
  const previousIndex = (progress.nextIndex - 1) as LogIndex;
  if (termAt(state.log, previousIndex) === null) {
    wantSnapshot(state, out, progress);
    sendAppend(state, out, { progress, previousIndex: 0 as LogIndex, entries: [], clock });
    return;
  }
  sendAppend(state, out, { progress, previousIndex, entries: [], clock });
}

/**
 * Sends one append with entries. Returns false after a probe, or if the member needs a snapshot
 * or a read from disk.
 */
function sendEntries(
  state: RaftState,
  out: RaftOut,
  progress: Progress,
  source: LoadedEntries = state.log,
): boolean {
  const previousIndex = (progress.nextIndex - 1) as LogIndex;
  if (termAt(state.log, previousIndex) === null) {
    wantSnapshot(state, out, progress);
    return false;
  }
  if (previousIndex < source.unloadedIndex) return false;
  const { appendEntriesMax, appendBytesMax } = state.config;
  const entries = entriesAfter(source, previousIndex, appendEntriesMax, appendBytesMax);
  sendAppend(state, out, { progress, previousIndex, entries, clock: 0 });
  if (progress.mode === 'probe') {
    progress.isProbeOut = true;
    return false;
  }
  for (const entry of entries) progress.inflightBytes += entry.length;
  progress.nextIndex = (progress.nextIndex + entries.length) as LogIndex;
  return true;
}

function wantSnapshot(state: RaftState, out: RaftOut, progress: Progress): void {
  assert(state.snapshotIndex >= state.log.baseIndex, 'index-order', 'compacted without snapshot');
  awaitSnapshot(progress, state.snapshotIndex);
  out.snapshotsWanted.push(progress.member);
}

function sendAppend(
  state: RaftState,
  out: RaftOut,
  append: {
    readonly progress: Progress;
    readonly previousIndex: LogIndex;
    readonly entries: readonly Uint8Array[];
    readonly clock: number;
  },
): void {
  const { progress, previousIndex, entries, clock } = append;
  const leading = state.leading!;
  const previousTerm = previousIndex === 0 ? 0 : termAt(state.log, previousIndex);
  send(state, out, {
    type: 'append',
    from: state.config.self,
    to: progress.member,
    term: state.currentTerm,
    previousIndex,
    previousTerm: previousTerm as typeof state.currentTerm,
    commitIndex: state.commitIndex,
    round: leading.round,
    clock,
    durability: state.durability,
    isPromiseWaived: state.waivesPromises,
    entries,
  });
}

/** The follower's log differs at `rejectedIndex`: look for the match point by its hint. */
export function receiveRejection(state: RaftState, progress: Progress, reply: AppendReply): void {
  if (progress.mode === 'snapshot') return;
  // Ignore a rejection that is stale or answers another probe.
  if (progress.mode === 'probe' && reply.rejectedIndex !== progress.nextIndex - 1) return;
  if (reply.rejectedIndex <= progress.matchIndex) {
    if (state.durability !== 'unsafe') return;
    // The follower restarted and lost entries that it had acknowledged.
    progress.matchIndex = ZERO_INDEX;
  }
  const agreed = findConflictByTerm(state.log, reply.hintIndex, reply.hintTerm);
  probeFrom(progress, Math.min(reply.rejectedIndex, agreed + 1));
}
