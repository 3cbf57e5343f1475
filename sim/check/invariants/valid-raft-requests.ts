/**
 * A Raft request matches the state of its sender.
 *
 * 1. A node requests votes or appends only in a durable term. A candidate's own vote is durable.
 * 2. A vote request names the end of the candidate's log. An append matches the leader's log.
 *
 * ../steps/votes.ts checks pre-votes when they are created. By the time they are sent, the node may
 * have heard from a leader and appended its entries.
 */
import type { LogIndex } from '../../../src/base/units.ts';
import { lastIndex, lastTerm, termAt } from '../../../src/core/raft/log.ts';
import type { PreVote, PreVoteReply, TimeoutNow, Vote } from '../../../src/core/raft/message.ts';
import type { RaftState } from '../../../src/core/raft/state.ts';
import type { AppendHead } from '../online/frames.ts';
import { type LogEnd, nameOf, type Replica } from '../online/records.ts';
import { violate } from '../online/violate.ts';
import { checkSentVote } from './one-vote.ts';

export type Request = PreVote | PreVoteReply | Vote | TimeoutNow | AppendHead;

const endOf = ({ log }: RaftState): LogEnd => ({ index: lastIndex(log), term: lastTerm(log) });

/** A frame is sent at the end of its turn, so the sender may already be in a later term. */
export function checkRequest(replica: Replica, message: Request): void {
  const { group, raft, store } = replica;
  if (message.type === 'timeout-now') {
    group.transfers.add(`${message.term} ${nameOf(message.to)}`);
    return;
  }
  if (message.type === 'vote') checkSentVote(replica, message.term, store.name);
  if (message.type === 'pre-vote-reply' && message.granted) notePreVote(replica, message);
  if (message.term !== raft.currentTerm) return;
  switch (message.type) {
    case 'vote':
      if (raft.role === 'candidate') checkLogEnd(raft, message);
      break;
    case 'pre-vote':
      checkPreVote(replica, message);
      break;
    case 'append':
      checkAppend(replica, message);
      break;
  }
}

function checkLogEnd(raft: RaftState, { lastIndex: index, lastTerm: term }: Vote): void {
  const own = endOf(raft);
  if (index === own.index && term === own.term) return;
  violate('leader-completeness', `campaigns with last index ${index}, not ${own.index}`);
}

function checkPreVote({ raft }: Replica, asked: PreVote): void {
  if (raft.role !== 'pre-candidate') return;
  if (asked.askedTerm !== raft.currentTerm + 1) {
    violate('monotonic', `asks for term ${asked.askedTerm} in term ${raft.currentTerm}`);
  }
}

/** A pre-vote counts even if its sender changed terms in the same turn. */
function notePreVote({ group, store }: Replica, { askedTerm, to }: PreVoteReply): void {
  const key = `${askedTerm} ${nameOf(to)}`;
  const granted = group.preVotes.get(key) ?? new Set<string>();
  granted.add(store.name);
  group.preVotes.set(key, granted);
}

function checkAppend({ group, store, raft }: Replica, append: AppendHead): void {
  const { term, previousIndex, previousTerm, commitIndex } = append;
  const leader = group.leaders.get(term);
  if (leader !== undefined && leader !== store.name) {
    violate('election-safety', `appends in term ${term}, which another node leads`);
  }
  if (raft.leading === null) return;
  if (raft.hardStateTicket > raft.durableTicket) {
    violate('effect-order', `appends in term ${term}, which is not durable`);
  }
  if (commitIndex > raft.commitIndex) {
    violate('state-machine-safety', `sends commit index ${commitIndex}, which is above its own`);
  }
  const held = termAt(raft.log, previousIndex as LogIndex);
  if (previousIndex === 0 || held === null || held === previousTerm) return;
  violate('log-matching', `says that entry ${previousIndex} is of term ${previousTerm}`);
}
