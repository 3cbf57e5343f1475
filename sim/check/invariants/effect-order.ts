/**
 * effect-order: a node sends a promise only after its disk backs it.
 *
 * 1. A granted vote is durable, and is the only vote of its term.
 * 2. An acknowledgement covers only durable entries.
 * 3. A node that reports an empty store has no log. Other nodes bootstrap a cluster on that report.
 */
import type { AppendReply, VoteReply } from '../../../src/core/raft/message.ts';
import type { RaftState } from '../../../src/core/raft/state.ts';
import { nameOf, type Scene } from '../online/records.ts';
import { violate } from '../online/violate.ts';
import { checkToldVote } from './one-vote.ts';

export function checkEmpty({ config, durableIndex }: RaftState): void {
  if (durableIndex === 0) return;
  violate('effect-order', `node ${config.self.id} says that it is empty, and has a log`);
}

/** Whether the message promises anything, which then is true. */
export function checkPromise(scene: Scene, message: VoteReply | AppendReply): boolean {
  if (message.type === 'vote-reply') {
    if (message.granted) checkToldVote(scene, message.term, nameOf(message.to));
    return message.granted;
  }
  if (!message.accepted) return false;
  noteAcknowledged(scene, message);
  checkAcknowledged(scene, message);
  return true;
}

function noteAcknowledged({ group, store }: Scene, { term, to, matchIndex }: AppendReply): void {
  const key = `${term} ${nameOf(to)} ${store.name}`;
  const before = group.acknowledged.get(key) ?? 0;
  if (matchIndex > before) group.acknowledged.set(key, matchIndex);
}

function checkAcknowledged({ raft }: Scene, { term, matchIndex, durability }: AppendReply): void {
  if (durability === 'unsafe' || matchIndex <= raft.durableIndex) return;
  // A later term came in the same turn, and may have taken away what was durable.
  if (term < raft.currentTerm) return;
  const state = `${matchIndex} is acknowledged, ${raft.durableIndex} is durable`;
  violate('effect-order', state);
}
