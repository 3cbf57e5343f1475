/**
 * The follower's side of AppendEntries (thesis §3.5, figure 3.1).
 *
 * 1. Committed entries are never removed, with one exception. In an `unsafe` cluster a majority can
 *    lose power and forget acknowledged entries. Then the leader's log wins (quarantine.ts).
 * 2. Only a real conflict truncates. A shorter append that matches leaves the rest alone.
 * 3. An acknowledgement reports previousIndex + entries, never the end of our log, and is sent once
 *    that index is durable. A heartbeat is answered at once, with the part that is durable so far.
 *    So a busy disk does not look like a lost follower and does not delay reads.
 */
import { assert } from '../../base/assert.ts';
import { type LogIndex, type Millis, ZERO_TERM } from '../../base/units.ts';
import { entryIndex, entryTerm } from '../entry.ts';
import { commitThrough } from './commit.ts';
import { promiseLease } from './lease.ts';
import { findConflictByTerm, lastIndex, termAt, ticketAt } from './log.ts';
import type { Append } from './message.ts';
import type { RaftOut } from './out.ts';
import { persistEntry, persistTruncation, send } from './persist.ts';
import { abandonFrom } from './quarantine.ts';
import type { RaftState } from './state.ts';
import { becomeFollower, resetElectionDeadline } from './step-down.ts';
import { noteClusterTime } from './time.ts';

export function receiveAppend(
  state: RaftState,
  out: RaftOut,
  { append, wall }: { readonly append: Append; readonly wall: number },
  now: Millis,
): void {
  if (append.term < state.currentTerm) {
    reject(state, out, append, wall);
    return;
  }
  assert(state.role !== 'leader', 'election-safety', 'two leaders in one term');
  followLeader(state, out, append, now);
  if (!append.isPromiseWaived) promiseLease(state, append.from, now);
  noteClusterTime(state, append.clock, wall);
  if (!matchesLog(state, append)) {
    if (append.previousIndex < state.log.baseIndex) abandonFrom(state, append.previousIndex);
    reject(state, out, append, wall);
    return;
  }
  const through = (append.previousIndex + append.entries.length) as LogIndex;
  if (!storeEntries(state, out, append)) return;
  commitThrough(state, out, Math.min(append.commitIndex, through) as LogIndex);
  const isHeartbeat = append.entries.length === 0;
  const matchIndex = isHeartbeat ? (Math.min(through, state.durableIndex) as LogIndex) : through;
  accept(state, out, { append, matchIndex, wall });
}

function followLeader(state: RaftState, out: RaftOut, append: Append, now: Millis): void {
  becomeFollower(state, out, append.term, now);
  if (state.leader !== append.from.id) state.leaderChanges++;
  state.leader = append.from.id;
  state.leaderMember = append.from;
  state.demanded = append.durability;
  state.lastLeaderContact = now;
  resetElectionDeadline(state, now);
}

/**
 * Terms never decrease along a log, so a compacted index with a term above the base's is a
 * conflict.
 */
function matchesLog({ log }: RaftState, { previousIndex, previousTerm }: Append): boolean {
  if (previousIndex < log.baseIndex) return previousTerm <= log.baseTerm;
  return termAt(log, previousIndex) === previousTerm;
}

/**
 * Returns false if the conflict is inside our snapshot. Then we cannot store the leader's entries.
 */
function storeEntries(state: RaftState, out: RaftOut, append: Append): boolean {
  // If part of the append is a resend, copy the new entries so that they do not keep all of it in
  // memory.
  const isAllNew = append.previousIndex === lastIndex(state.log);
  for (const entry of append.entries) {
    const index = entryIndex(entry);
    if (index < state.log.baseIndex && entryTerm(entry) <= state.log.baseTerm) continue;
    const held = termAt(state.log, index);
    if (held === entryTerm(entry)) continue;
    if (index <= state.commitIndex && !abandonFrom(state, index)) return false;
    if (held !== null) persistTruncation(state, out, index);
    persistEntry(state, out, isAllNew ? entry : entry.slice());
  }
  return true;
}

function accept(
  state: RaftState,
  out: RaftOut,
  { append, matchIndex, wall }: { append: Append; matchIndex: LogIndex; wall: number },
): void {
  // Our committed entries match the leader's log even if this append covers less.
  const reply = {
    type: 'append-reply',
    from: state.config.self,
    to: append.from,
    term: state.currentTerm,
    round: append.round,
    accepted: true,
    matchIndex,
    rejectedIndex: 0 as LogIndex,
    hintIndex: 0 as LogIndex,
    hintTerm: 0 as typeof append.term,
    durability: state.kept,
    wall,
  } as const;
  send(state, out, reply, ticketAt(state.log, matchIndex));
}

/**
 * Read rounds restart in each term. The reply to a stale append carries our term, in which its
 * sender may be leader again. It must not confirm a round of that term.
 */
const roundOf = (state: RaftState, append: Append): number =>
  append.term === state.currentTerm ? append.round : 0;

function reject(state: RaftState, out: RaftOut, append: Append, wall: number): void {
  const end = Math.min(append.previousIndex, lastIndex(state.log)) as LogIndex;
  const hintIndex = findConflictByTerm(state.log, end, append.previousTerm);
  // Null means compacted. Only a stale leader reaches back that far, and it needs only our term.
  const hintTerm = termAt(state.log, hintIndex) ?? ZERO_TERM;
  send(state, out, {
    type: 'append-reply',
    from: state.config.self,
    to: append.from,
    term: state.currentTerm,
    round: roundOf(state, append),
    accepted: false,
    matchIndex: 0 as LogIndex,
    rejectedIndex: append.previousIndex,
    hintIndex,
    hintTerm,
    durability: state.kept,
    wall,
  });
}
