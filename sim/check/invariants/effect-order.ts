/**
 * effect-order: a node sends a promise only after its disk backs it.
 *
 * 1. A granted vote is durable, and is the only vote of its term.
 * 2. An acknowledgement covers only durable entries.
 * 3. A node that reports an empty store has no log. Other nodes bootstrap a cluster on that report.
 */
import type { AppendReply, VoteReply } from '../../../src/core/raft/message.ts';
import type { RaftState } from '../../../src/core/raft/state.ts';
import { nameOf, type Replica } from '../online/records.ts';
import { violate } from '../online/violate.ts';
import { checkSentVote } from './one-vote.ts';

export function checkEmpty({ config, durableIndex }: RaftState): void {
  if (durableIndex === 0) return;
  violate('effect-order', `node ${config.self.id} reports an empty store, but has a log`);
}

/** Checks a reply. Returns true if it grants a vote or acknowledges entries. */
export function checkPromise(replica: Replica, message: VoteReply | AppendReply): boolean {
  if (message.type === 'vote-reply') {
    if (message.granted) checkSentVote(replica, message.term, nameOf(message.to));
    return message.granted;
  }
  if (!message.accepted) return false;
  noteAcknowledged(replica, message);
  checkAcknowledged(replica, message);
  return true;
}

function noteAcknowledged({ group, store }: Replica, { term, to, matchIndex }: AppendReply): void {
  const key = `${term} ${nameOf(to)} ${store.name}`;
  const before = group.acknowledged.get(key) ?? 0;
  if (matchIndex > before) group.acknowledged.set(key, matchIndex);
}

function checkAcknowledged({ raft }: Replica, { term, matchIndex, durability }: AppendReply): void {
  if (durability === 'unsafe' || matchIndex <= raft.durableIndex) return;
  // A later term arrived in the same turn and may have truncated durable entries.
  if (term < raft.currentTerm) return;
  const state = `${matchIndex} is acknowledged, ${raft.durableIndex} is durable`;
  violate('effect-order', state);
}
