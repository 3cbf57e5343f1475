/**
 * Rules for every outgoing message (thesis §3.5, §10.2.1).
 *
 * 1. A message waits only for the writes that it reveals. So leader and followers write in
 *    parallel, and a slow disk does not silence a node.
 * 2. An append respects the size limits and carries the current commit index and read round.
 * 3. Heartbeats are sent only when due or for a read. A heartbeat per reply would loop forever.
 * 4. A reply carries the sender's wall clock.
 */
import type { RaftEvent } from '../../../src/core/raft/event.ts';
import type { Append, HeldMessage } from '../../../src/core/raft/message.ts';
import { violate } from '../online/violate.ts';
import { ticketOf } from './mirror.ts';
import type { Step } from './step.ts';

export function checkSent(step: Step, event: RaftEvent): void {
  for (const held of step.out.sendAfter) checkHeld(step, held);
  for (const message of step.messages) {
    if ('wall' in message) checkClock(step, event, message.wall);
    if (message.type !== 'append') continue;
    checkAppend(step, message);
    if (message.entries.length === 0) checkHeartbeat(step, event);
  }
}

function checkHeld({ raft, before }: Step, { ticket, message }: HeldMessage): void {
  let revealed = raft.hardStateTicket;
  if (message.type === 'append-reply' && message.accepted) {
    const { matchIndex } = message;
    const { baseIndex, baseTicket } = raft.log;
    const written = matchIndex <= baseIndex ? baseTicket : ticketOf(before.log, matchIndex);
    revealed = Math.max(revealed, written);
  }
  if (ticket <= revealed) return;
  const { id } = raft.config.self;
  violate('liveness', `node ${id}: ${message.type} waits for an unrelated write`);
}

function checkAppend({ raft, before }: Step, { entries, commitIndex, round }: Append): void {
  const { appendEntriesMax, appendBytesMax } = raft.config;
  if (entries.length > appendEntriesMax) violate('queue-bound', 'an append of too many entries');
  let bytes = 0;
  for (const entry of entries) bytes += entry.length;
  if (entries.length > 1 && bytes > appendBytesMax) violate('queue-bound', 'an append too large');
  if (commitIndex > raft.commitIndex) {
    violate('state-machine-safety', `sends commit index ${commitIndex}, above ${raft.commitIndex}`);
  }
  if (commitIndex < before.commitIndex) {
    violate('liveness', `${before.commitIndex} is committed, but ${commitIndex} is sent`);
  }
  // Every append carries the current round, because earlier replies may be lost.
  if (before.role === 'leader' && round < before.round) {
    violate('liveness', `the round is ${before.round}, but ${round} is sent`);
  }
}

/** The leader derives log time from these readings (ADR 0039). */
function checkClock({ raft }: Step, event: RaftEvent, wall: number): void {
  if (!('wall' in event) || wall === event.wall) return;
  violate('liveness', `node ${raft.config.self.id} reports time ${wall}, not ${event.wall}`);
}

function checkHeartbeat({ raft, before, now }: Step, event: RaftEvent): void {
  const isDue = event.kind === 'tick' && now >= before.heartbeatDeadline;
  if (isDue || event.kind === 'read' || event.kind === 'tell-commit') return;
  violate(
    'queue-bound',
    `node ${raft.config.self.id} sends a heartbeat that is not due: ${event.kind}`,
  );
}
