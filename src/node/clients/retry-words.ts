/**
 * Decides whether a refusal may start with a word that Redis clients retry by themselves.
 *
 * Some clients send a whole pipeline again if its first reply has such a word (`PROGRAMS.repeatsPipelines`).
 * So that word promises that no later write that the client has already sent has run or will run.
 *
 * 1. The refusal starts with REFUSED if a later write has run or may run, or if input is unparsed.
 * 2. The rest of a pipeline may still be in the network. So the refusal waits until the connection
 *    has been silent for a while. If more arrives first, it starts with REFUSED.
 * 3. It need not wait if nothing more can run: the connection is closing, or the node refuses everything.
 * 4. Others send a whole pipeline again if any of its replies is LOADING. So that word also promises
 *    that no earlier write of the pipeline has run. If one may have, the refusal keeps the word
 *    CLUSTERDOWN or TRYAGAIN, after which those clients do not retry.
 * 5. A pipeline ends when the client has been sent all its replies and has begun no further command.
 * 6. A `kv` from before feature level 7 retries only after the other two words, so `kv` keeps those.
 */

import { errorRow } from '../../base/errors.ts';
import type { Millis } from '../../base/units.ts';
import type { Outage } from '../../core/protocol/resp/server.ts';
import { commandRow } from '../../core/protocol/wire.ts';
import { isRead } from '../../core/types.ts';
import { HTTP_ADDRESS } from '../config.ts';
import type { Connection } from './connection.ts';
import { SLOT, type Slots } from './slots.ts';

/** Longer than TCP's shortest retransmission timeout, which is 200 ms on Linux. */
export const SILENCE_MS = 250;

/** The newest unanswered write that was not refused. -1: none. */
export function lastPossibleWrite(slots: Slots): number {
  for (let slot = slots.tail - 1; slot >= slots.head; slot--) {
    const at = slots.at(slot);
    const { operation } = commandRow(slots.command[at]!)!;
    if (operation === 0 || isRead(operation)) continue;
    if (slots.state[at] !== SLOT.FAILED) return slot;
    if (errorRow(slots.failure[at]!.code).outcome !== 'not-applied') return slot;
  }
  return -1;
}

/** Whether writes that follow `slot` may be on their way. 'wait': ask again after the silence. */
export function hasUnseenInput(
  { protocol, isPaused, isClosing, isHalfClosed, heardAt, firstSlotHeard }: Connection,
  slot: number,
  now: Millis,
): boolean | 'wait' {
  if (isClosing) return false;
  if (protocol.tail.used + protocol.backlog.length > 0 || isPaused) return true;
  if (protocol.resp?.postponed || protocol.resp?.long) return true;
  if (isHalfClosed || now - heardAt >= SILENCE_MS) return false;
  return slot < firstSlotHeard || 'wait';
}

/** The node's own connections for HTTP are no clients of Redis. */
export const isRedisClient = ({ protocol, address }: Connection): boolean =>
  protocol.resp !== null && address !== HTTP_ADDRESS;

/** Whether a refusal that clients retry starts with LOADING (rules 4 and 6). */
export const saysLoadingTo = (connection: Connection, { saysLoading }: Outage): boolean =>
  saysLoading &&
  connection.slots.possibleWrites === 0 &&
  isRedisClient(connection) &&
  !connection.protocol.resp!.isOfKv;
