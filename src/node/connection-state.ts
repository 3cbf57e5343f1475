/** What the node keeps for one client connection. */
import type { LogIndex, Millis } from '../base/units.ts';
import type { ProtocolState } from '../core/protocol/state.ts';
import { protocol } from '../core/protocol/step.ts';
import type { ConnectionId } from '../ports/net.ts';
import type { ConnectionLimits } from './config.ts';
import { Slots } from './slots.ts';

/** A port may count unsent bytes only after the turn. Large replies wait this long for the count. */
const COUNT_DELAY_MS = 100;
const LARGE_REPLIES_BYTES = 64 * 1024;

export interface Connection {
  readonly id: ConnectionId;
  readonly protocol: ProtocolState;
  readonly slots: Slots;
  isPaused: boolean;
  /** Not read for a while, whatever the limits say: it writes, and the log is long. */
  isSlowed: boolean;
  isClosing: boolean;
  /** The client sends no more, and may still read. */
  isHalfClosed: boolean;
  /** From this time on, the port's count of unsent bytes includes the last large replies. */
  countedAt: number;
  isDirty: boolean;
  /** When something last came from the client, or was answered. */
  activeAt: Millis;
  /** Since when the client has owed us reading; 0 while it does not. */
  stuckSince: number;
  /** The newest entry of each group that a request of this connection is executed with, by group. */
  readonly lastEntries: LogIndex[];
  /** The newest of them with a write of it. */
  readonly lastWrites: LogIndex[];
  unsentBefore: number;
  /** What was owed to it when it was last looked at: answers that it has not taken, or that wait for earlier ones. */
  unsent: number;
}

export function newConnection(id: ConnectionId, now: Millis): Connection {
  return {
    id,
    protocol: protocol.init({ connection: id, mode: 'unknown' }),
    slots: new Slots(),
    isPaused: false,
    isSlowed: false,
    isClosing: false,
    isHalfClosed: false,
    countedAt: 0,
    isDirty: false,
    activeAt: now,
    stuckSince: 0,
    lastEntries: [],
    lastWrites: [],
    unsentBefore: 0,
    unsent: 0,
  };
}

export function noteReplies(connection: Connection, bytes: number, now: Millis): void {
  connection.activeAt = now;
  if (bytes >= LARGE_REPLIES_BYTES) connection.countedAt = now + COUNT_DELAY_MS;
}

/**
 * Whether a half-closed client has taken all its replies. Closing earlier would cut off a slow but
 * steady reader, since a port flushes a closed connection for a few seconds only.
 */
export function isFinished(connection: Connection, now: Millis): boolean {
  const { isHalfClosed, slots, unsent, countedAt } = connection;
  return isHalfClosed && slots.pending === 0 && unsent === 0 && now >= countedAt;
}

/** With this many bytes unsent, a client must make progress or be closed. */
export function unsentLimit({ isHalfClosed }: Connection, limits: ConnectionLimits): number {
  return isHalfClosed ? 1 : limits.unsentBytesMax;
}
