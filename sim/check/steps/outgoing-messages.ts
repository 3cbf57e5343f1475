/**
 * What leaves a machine, whatever it answers (thesis §3.5, §10.2.1).
 *
 * 1. Nothing waits for the disk but for what it reveals: a leader's disk and those of the others write side by
 *    side, and a slow one keeps nobody from being heard.
 * 2. An append is no larger than it may be, and tells what was committed and asked when it was made.
 * 3. Heartbeats leave at their time, and for a read. Who answers each answer with another one never ends.
 * 4. Whoever answers says what its clock says.
 */
import type { RaftEvent } from '../../../src/core/raft/event.ts';
import type { Append, HeldMessage } from '../../../src/core/raft/message.ts';
import { violate } from '../online/violate.ts';
import { ticketOf } from './mirror.ts';
import type { Step } from './step.ts';

export function checkSent(step: Step, event: RaftEvent): void {
  for (const held of step.out.sendAfter) checkHeld(step, held);
  for (const message of step.said) {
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
  violate('liveness', `node ${id}: ${message.type} waits for the disk, and tells nothing of it`);
}

function checkAppend({ raft, before }: Step, { entries, commitIndex, round }: Append): void {
  const { appendEntriesMax, appendBytesMax } = raft.config;
  if (entries.length > appendEntriesMax) violate('queue-bound', 'an append of too many entries');
  let bytes = 0;
  for (const entry of entries) bytes += entry.length;
  if (entries.length > 1 && bytes > appendBytesMax) violate('queue-bound', 'an append too large');
  if (commitIndex > raft.commitIndex) {
    violate('state-machine-safety', `${commitIndex} is told, and ${raft.commitIndex} committed`);
  }
  if (commitIndex < before.commitIndex) {
    violate('liveness', `${before.commitIndex} is committed, and ${commitIndex} is told`);
  }
  // The answer to whatever was sent for a read may be lost.
  if (before.role === 'leader' && round < before.round) {
    violate('liveness', `round ${before.round} is under way, and ${round} is asked for`);
  }
}

/** By it the leader tells the time (ADR 0010). */
function checkClock({ raft }: Step, event: RaftEvent, wall: number): void {
  if (!('wall' in event) || wall === event.wall) return;
  violate('liveness', `node ${raft.config.self.id} says ${wall}, and its clock ${event.wall}`);
}

function checkHeartbeat({ raft, before, now }: Step, event: RaftEvent): void {
  const isDue = event.kind === 'tick' && now >= before.heartbeatDeadline;
  if (isDue || event.kind === 'read') return;
  violate(
    'queue-bound',
    `node ${raft.config.self.id} sends a heartbeat for nothing: ${event.kind}`,
  );
}
