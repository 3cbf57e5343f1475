/**
 * When a follower may campaign before its election timeout (ADR 0083).
 *
 * 1. The report that its leader is gone starts a hurry. So does a pre-vote for a worse log, once the
 *    leader has been silent for an election timeout. A leader or a new term ends it.
 * 2. A hurry lasts one election timeout, and begins when the node's promise ends.
 * 3. A node in a hurry denies a pre-vote for an equal log to the voters after it.
 */
import { NOBODY } from '../../../src/base/units.ts';
import type { RaftEvent } from '../../../src/core/raft/event.ts';
import type { PreVote } from '../../../src/core/raft/message.ts';
import { violate } from '../online/violate.ts';
import type { Step } from './step.ts';

export function checkHurry({ raft, before, now }: Step, event: RaftEvent): void {
  if (now >= raft.hurriesUntil) return;
  const { self, electionTimeoutMs } = raft.config;
  if (raft.leader !== NOBODY || raft.currentTerm !== before.term) {
    violate('liveness', `node ${self.id} still hurries with a leader, or in a new term`);
  }
  const isSame = raft.hurriesUntil === before.hurriesUntil;
  if (isSame && raft.electionDeadline >= before.electionDeadline) return;
  const freeAt = Math.max(now, before.promise.until);
  if (raft.electionDeadline < freeAt) {
    violate('linearizable', `node ${self.id} plans a campaign during a read lease`);
  }
  const isSilent = now - before.contact >= electionTimeoutMs;
  const isReported = event.kind === 'leader-gone' || (isSilent && asksWithWorseLog(event, before));
  if (isSame || (isReported && raft.hurriesUntil === freeAt + electionTimeoutMs)) return;
  violate('liveness', `node ${self.id} hurries without a reason, or for too long: ${event.kind}`);
}

export function asksWithWorseLog(
  event: RaftEvent,
  { lastIndex, lastTerm }: Step['before'],
): boolean {
  if (event.kind !== 'message' || event.message.type !== 'pre-vote') return false;
  const asked = event.message;
  return asked.lastTerm === lastTerm ? asked.lastIndex < lastIndex : asked.lastTerm < lastTerm;
}

export function hasPrecedence({ raft, before, now }: Step, request: PreVote): boolean {
  if (now >= before.hurriesUntil) return false;
  if (request.lastIndex !== before.lastIndex || request.lastTerm !== before.lastTerm) return false;
  const { self, group } = raft.config;
  const order = before.configuration.voters.map(({ id }) => id);
  for (let n = 0; n < group; n++) order.unshift(order.pop()!);
  return order.find((id) => id === self.id || id === request.from.id) === self.id;
}
