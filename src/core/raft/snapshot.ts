/**
 * Log compaction after local snapshots, and installation of a leader's snapshot (thesis chapter 5).
 * The driver handles files and transfers, and reports their results to Raft.
 *
 * 1. A snapshot mark goes to the WAL only when the snapshot itself is durable.
 * 2. A snapshot at or below the commit index changes nothing.
 * 3. If the log has the snapshot's last entry with the same term, later entries stay. Otherwise the
 *    whole log is discarded.
 */
import { assert } from '../../base/assert.ts';
import type { LogIndex, Millis } from '../../base/units.ts';
import type { Member, SnapshotMeta } from '../types.ts';
import {
  compactConfigurations,
  isVoteNeeded,
  rebaseConfigurations,
  resetConfigurations,
} from './configurations.ts';
import {
  bytesBetween,
  compactLog,
  type Log,
  type LogSize,
  lastIndex,
  resetLog,
  stampAt,
  termAt,
  ticketAt,
} from './log.ts';
import type { RaftOut } from './out.ts';
import { persistSnapshotMark, persistTruncation, send } from './persist.ts';
import { findProgress, probeFrom } from './progress.ts';
import { replicate, replicateToAll } from './replicate.ts';
import type { RaftState } from './state.ts';
import { becomeFollower } from './step-down.ts';

/** For a follower silent for this many election timeouts, entries outlive at most one snapshot. */
const SILENT_TIMEOUTS = 10;

export function snapshotTaken(
  state: RaftState,
  out: RaftOut,
  { index, keptMax }: { readonly index: LogIndex; readonly keptMax: LogSize },
  now: Millis,
): void {
  if (index <= state.snapshotIndex) return;
  assert(index <= state.appliedIndex, 'index-order', 'a snapshot beyond the applied index');
  const term = termAt(state.log, index);
  assert(term !== null, 'index-order', 'the snapshot index is not in the log');
  const before = state.snapshotIndex;
  persistSnapshotMark(state, out, index, term);
  const { log, config } = state;
  const trailing = { entries: config.trailingEntries, bytes: config.trailingBytesMax };
  const base = newestWithin(log, index, trailing);
  // Measuring the log takes long, and matters only for a follower that received a snapshot.
  const isAwaited = state.leading?.progress.some(
    ({ snapshotIndex, matchIndex }) => snapshotIndex > 0 && matchIndex < base,
  );
  const oldest = Math.min(before, isAwaited ? newestWithin(log, index, keptMax) : base) as LogIndex;
  forgetThrough(state, neededBase(state, { base, before, oldest }, now));
  resumeCompacted(state, out);
}

/** A member that was waiting for a read of entries that are now compacted needs the snapshot. */
function resumeCompacted(state: RaftState, out: RaftOut): void {
  for (const progress of state.leading?.progress ?? []) {
    const isCompacted = progress.mode === 'replicate' && progress.nextIndex <= state.log.baseIndex;
    if (isCompacted) replicate(state, out, progress);
  }
}

/**
 * A follower that received a snapshot needs the entries after it. Compacting them would force
 * another snapshot, endlessly under steady writes. No entries are kept for a follower behind
 * `oldest`, because a new snapshot is cheaper. Nor are any kept for a silent follower behind
 * `before`, the previous snapshot.
 */
function neededBase(
  { leading, config }: RaftState,
  { base, before, oldest }: Readonly<Record<'base' | 'before' | 'oldest', LogIndex>>,
  now: Millis,
): LogIndex {
  const heardSince = now - SILENT_TIMEOUTS * config.electionTimeoutMs;
  let needed = base;
  for (const { snapshotIndex, matchIndex, lastContact } of leading?.progress ?? []) {
    const held = Math.max(snapshotIndex, matchIndex) as LogIndex;
    const least = lastContact < heardSince ? before : oldest;
    if (snapshotIndex > 0 && held >= least && held < needed) needed = held;
  }
  return needed;
}

/** The base index that keeps as many entries up to `index` as both limits allow. */
function newestWithin(log: Log, index: LogIndex, max: LogSize): LogIndex {
  let lowest = Math.max(log.baseIndex, index - max.entries);
  let base = index;
  // The log may have tens of millions of entries, so this is a binary search.
  while (lowest < base) {
    const middle = Math.floor((lowest + base) / 2) as LogIndex;
    if (bytesBetween(log, middle, index) > max.bytes) lowest = middle + 1;
    else base = middle;
  }
  return base;
}

/** The disk no longer has the entry at `index`. A member that needs it gets the snapshot. */
export function entryLost(state: RaftState, out: RaftOut, index: LogIndex): void {
  assert(index <= state.snapshotIndex, 'committed-immutable', 'no snapshot covers a lost entry');
  forgetThrough(state, index);
  if (state.leading !== null) replicateToAll(state, out, state.leading);
}

function forgetThrough(state: RaftState, base: LogIndex): void {
  if (base <= state.log.baseIndex) return;
  state.baseStamp = stampAt(state.log, base);
  compactLog(state.log, base, ticketAt(state.log, base));
  compactConfigurations(state, state.snapshotIndex);
}

/** Whether a snapshot at `index` would advance this node. */
export function isSnapshotUseful(state: RaftState, index: LogIndex): boolean {
  return index > state.commitIndex;
}

export function snapshotInstalled(
  state: RaftState,
  out: RaftOut,
  installed: {
    readonly meta: SnapshotMeta;
    readonly stamp: number;
    readonly from: Member;
    readonly wall: number;
  },
  now: Millis,
): void {
  const { meta, stamp } = installed;
  assert(isSnapshotUseful(state, meta.index), 'monotonic', 'an old snapshot was installed');
  // The sender may be a leader that we do not know yet: its snapshot can overtake its appends.
  if (meta.term > state.currentTerm) becomeFollower(state, out, meta.term, now);
  if (termAt(state.log, meta.index) === meta.term) {
    persistSnapshotMark(state, out, meta.index, meta.term);
    state.baseStamp = stamp;
    compactLog(state.log, meta.index, state.lastTicket);
    rebaseConfigurations(state, meta.index, meta.configuration);
    state.durableIndex = Math.max(state.durableIndex, meta.index) as LogIndex;
  } else {
    startOver(state, out, meta, stamp);
  }
  state.commitIndex = meta.index;
  state.appliedIndex = meta.index;
  state.isQuarantined = false;
  if (state.leading !== null) {
    // We were elected during the transfer. Entries in the snapshot no longer count as uncommitted.
    const { log } = state;
    state.leading.uncommittedBytes = bytesBetween(log, meta.index, lastIndex(log));
    resumeCompacted(state, out);
  }
  // Stop campaigning if the snapshot's configuration gives us no vote.
  if (state.candidate !== null && !isVoteNeeded(state)) {
    becomeFollower(state, out, state.currentTerm, now);
  }
  acknowledge(state, out, installed);
}

/**
 * The mark invalidates the rest of the log. First truncate the entries after its index, and only
 * those. A crash may keep the truncation and lose the mark, and earlier entries may be committed.
 */
function startOver(state: RaftState, out: RaftOut, meta: SnapshotMeta, stamp: number): void {
  if (lastIndex(state.log) > meta.index) {
    persistTruncation(state, out, (meta.index + 1) as LogIndex);
  }
  persistSnapshotMark(state, out, meta.index, meta.term);
  resetLog(state.log, meta, state.lastTicket);
  state.baseStamp = stamp;
  resetConfigurations(state, meta.index, meta.configuration);
  state.durableIndex = meta.index;
}

/** Reports the new match index to the leader once the mark is durable. */
function acknowledge(
  state: RaftState,
  out: RaftOut,
  { meta, from, wall }: { meta: SnapshotMeta; from: Member; wall: number },
): void {
  const reply = {
    type: 'append-reply',
    from: state.config.self,
    to: from,
    term: state.currentTerm,
    round: 0,
    accepted: true,
    matchIndex: meta.index,
    rejectedIndex: 0 as LogIndex,
    hintIndex: 0 as LogIndex,
    hintTerm: 0 as typeof state.currentTerm,
    durability: state.kept,
    wall,
  } as const;
  send(state, out, reply, state.lastTicket);
}

export function snapshotSent(
  state: RaftState,
  out: RaftOut,
  sent: { readonly member: Member; readonly index: LogIndex; readonly isInstalled: boolean },
): void {
  if (state.leading === null) return;
  const progress = findProgress(state.leading, sent.member);
  if (progress === null || progress.mode !== 'snapshot') return;
  if (sent.index < progress.snapshotIndex) return;
  probeFrom(progress, sent.isInstalled ? sent.index + 1 : progress.matchIndex + 1);
  replicate(state, out, progress);
}
