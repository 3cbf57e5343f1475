/**
 * Disk writes, and the messages that wait for them.
 *
 * 1. All records of a step share one ticket, which is higher than all earlier ones.
 * 2. No message carries a term or vote that is not durable. `send` holds a message until the hard
 *    state is durable, and also until `afterTicket` if it reports more than that.
 * 3. No other file in this folder pushes to the outbox's lists of messages or of records.
 */
import { assert } from '../../base/assert.ts';
import type { LogIndex, Term } from '../../base/units.ts';
import { ENTRY_KIND, entryIndex, entryKind, entryTerm } from '../entry.ts';
import type { Member, WalRecord } from '../types.ts';
import { adoptConfiguration, dropConfigurationsFrom } from './configurations.ts';
import { appendEntry, lastIndex, termAt, ticketAt, truncateLog, unloadThrough } from './log.ts';
import type { Message } from './message.ts';
import type { RaftOut } from './out.ts';
import type { RaftState } from './state.ts';

function record(state: RaftState, out: RaftOut, walRecord: WalRecord): void {
  if (out.records.length === 0) {
    state.lastTicket++;
    out.ticket = state.lastTicket;
  }
  out.records.push(walRecord);
}

/** Sets and persists the term and the vote. */
export function persistHardState(
  state: RaftState,
  out: RaftOut,
  term: Term,
  votedFor: Member | null,
): void {
  assert(term >= state.currentTerm, 'monotonic', 'the term never decreases');
  assert(
    term > state.currentTerm || state.votedFor === null || votedFor === state.votedFor,
    'one-vote',
    'a vote never changes within its term',
  );
  state.currentTerm = term;
  state.votedFor = votedFor;
  const hardState = { term, votedFor };
  record(state, out, { kind: 'hard-state', group: state.config.group, hardState });
  state.hardStateTicket = state.lastTicket;
}

/** Appends `entry` to the log. A configuration takes effect immediately (§4.1). */
export function persistEntry(state: RaftState, out: RaftOut, entry: Uint8Array): void {
  const index = entryIndex(entry);
  assert(index === lastIndex(state.log) + 1, 'log-matching', 'a log has no gaps');
  record(state, out, {
    kind: 'entry',
    group: state.config.group,
    index,
    term: entryTerm(entry),
    bytes: entry,
  });
  appendEntry(state.log, entry, state.lastTicket);
  if (entryKind(entry) !== ENTRY_KIND.COMMANDS) adoptConfiguration(state, entry);
}

/** Truncates the log at `from` and restores the configuration before it. */
export function persistTruncation(state: RaftState, out: RaftOut, from: LogIndex): void {
  assert(from > state.commitIndex, 'committed-immutable', 'a committed entry is never removed');
  record(state, out, {
    kind: 'truncate',
    group: state.config.group,
    from,
    term: state.currentTerm,
  });
  truncateLog(state.log, from);
  dropConfigurationsFrom(state, from);
  state.durableIndex = Math.min(state.durableIndex, from - 1) as LogIndex;
}

export function persistSnapshotMark(
  state: RaftState,
  out: RaftOut,
  index: LogIndex,
  term: Term,
): void {
  assert(index >= state.snapshotIndex, 'monotonic', 'snapshots never go back');
  record(state, out, { kind: 'snapshot', group: state.config.group, index, term });
  state.snapshotIndex = index;
}

/** Sends `message` as soon as the term, the vote and the write `afterTicket` are durable. */
export function send(state: RaftState, out: RaftOut, message: Message, afterTicket = 0): void {
  assert(message.term === state.currentTerm, 'internal', 'messages carry the current term');
  const ticket = Math.max(state.hardStateTicket, afterTicket);
  if (ticket <= state.durableTicket) out.sendNow.push(message);
  else out.sendAfter.push({ ticket, message });
}

/** The disk confirmed `ticket`: entries written under it or earlier are durable. */
export function markDurable(state: RaftState, ticket: number): void {
  assert(ticket <= state.lastTicket, 'durable-quorum', 'the disk confirmed what was never written');
  assert(ticket >= state.durableTicket, 'monotonic', 'durability never goes back');
  state.durableTicket = ticket;
  const last = lastIndex(state.log);
  let index = state.durableIndex;
  while (index < last && ticketAt(state.log, (index + 1) as LogIndex) <= ticket) index++;
  state.durableIndex = index as LogIndex;
  assert(termAt(state.log, state.durableIndex) !== null, 'index-order', 'durable but not held');
}

export function unload(state: RaftState, index: LogIndex): void {
  assert(
    index <= state.durableIndex,
    'durable-quorum',
    'an entry is unloaded before it is durable',
  );
  unloadThrough(state.log, index);
}
