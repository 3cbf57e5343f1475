/**
 * A machine's state matches its WAL records and the completed syncs.
 *
 * 1. Term, vote and log equal the records. A crash loses whatever is only in memory.
 * 2. The durable prefix is exactly the synced entries. The applied prefix is exactly the entries
 *    that are durable and committed.
 * 3. Only entries that conflict with a leader's append or snapshot are truncated (spec.ts).
 */

import { entryTerm } from '../../../src/core/entry.ts';
import { sameMember } from '../../../src/core/members.ts';
import { lastIndex } from '../../../src/core/raft/log.ts';
import type { RaftState } from '../../../src/core/raft/state.ts';
import { violate } from '../online/violate.ts';
import { entriesOf } from '../online/whole-log.ts';
import { lastOf, type Mirror, termOf, ticketOf } from './mirror.ts';

/** `mirror` must already include the records of the step. */
export function checkRecorded(raft: RaftState, mirror: Mirror): void {
  const { currentTerm, votedFor, log, config } = raft;
  const { id } = config.self;
  if (currentTerm !== mirror.writtenTerm)
    violate('monotonic', `term ${currentTerm} is only in memory`);
  const isSame =
    votedFor === mirror.writtenVote ||
    (votedFor !== null && mirror.writtenVote !== null && sameMember(votedFor, mirror.writtenVote));
  if (!isSame) violate('one-vote', `a vote of node ${id} in ${currentTerm} is only in memory`);
  if (lastIndex(log) !== lastOf(mirror.log)) {
    const ends = `${lastIndex(log)}, its records at ${lastOf(mirror.log)}`;
    violate('durable-quorum', `the log of node ${id} ends at ${ends}`);
  }
  if (termOf(mirror.log, lastOf(mirror.log)) === lastTermOf(raft)) return;
  violate('log-matching', `the log of node ${id} differs from its records`);
}

function lastTermOf({ log }: RaftState): number {
  const entry = entriesOf(log)[entriesOf(log).length - 1];
  return entry === undefined ? log.baseTerm : entryTerm(entry);
}

export function applySync(mirror: Mirror, ticket: number): void {
  const { log } = mirror;
  const last = lastOf(log);
  let index = mirror.durableIndex;
  while (index < last && ticketOf(log, index + 1) <= ticket) index++;
  mirror.durableIndex = index;
  mirror.durableTicket = ticket;
}

export function checkDurable(raft: RaftState, mirror: Mirror): void {
  const { durableIndex, durableTicket, config } = raft;
  const { id } = config.self;
  if (durableTicket !== mirror.durableTicket) {
    violate('durable-quorum', `the durable ticket of node ${id} differs from its last sync`);
  }
  if (durableIndex > mirror.durableIndex) {
    const detail = `${durableIndex} as durable, but synced only ${mirror.durableIndex}`;
    violate('durable-quorum', `node ${id} reports ${detail}`);
  }
  if (durableIndex < mirror.durableIndex) {
    violate('liveness', `the durable index of node ${id} lags its syncs`);
  }
}

export function checkApplied(raft: RaftState, before: Mirror): void {
  const { commitIndex, durableIndex, appliedIndex } = raft;
  const through = Math.max(before.appliedIndex, Math.min(commitIndex, durableIndex));
  if (appliedIndex > through) violate('index-order', `entries after ${through} are applied`);
  if (appliedIndex < through) violate('liveness', `entry ${through} is ready, but not applied`);
}
