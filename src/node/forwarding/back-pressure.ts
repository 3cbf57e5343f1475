/**
 * A follower stops reading from clients that write, as a leader does when its log is long
 * (log-limits.ts).
 *
 * 1. It pauses while its window to a leader is full (follower.ts).
 * 2. It pauses while the leader asks for it because of its own log. The leader repeats the request
 *    every heartbeat and cancels it at the end. A pause also expires, so a lost message does no
 *    harm.
 * 3. A follower that has forwarded less than one window in this term does not fill the log, and is
 *    not asked.
 */
import { millis } from '../../base/units.ts';
import {
  encodeRequestHead,
  FORWARD_TYPE,
  type ForwardRequest,
  PAUSE_NONCE,
} from '../../core/forward/codec.ts';
import { CHANNEL } from '../../core/protocol/peer-frame.ts';
import type { NodeState } from '../state.ts';
import type { ForwardStream } from './follower.ts';

const PAUSE_ELECTION_TIMEOUTS = 2;

export function isForwardingPaused({ groups, config, now }: NodeState): boolean {
  for (const { routing } of groups) {
    const { stream } = routing;
    if (stream === null) continue;
    if (stream.waitingBytes >= config.forwardWindowBytes || now < stream.pausedUntil) return true;
  }
  return false;
}

/** Once a turn. */
export function paceFollowers(node: NodeState, isLogLong: boolean): void {
  const { served, config, now } = node;
  const askedAt = served.pauseAskedAt;
  const isDue = askedAt === null ? isLogLong : !isLogLong || now - askedAt >= config.heartbeatMs;
  if (!isDue) return;
  served.pauseAskedAt = isLogLong ? now : null;
  const pauseMs = isLogLong ? PAUSE_ELECTION_TIMEOUTS * config.electionTimeoutMs : 0;
  for (const { from, group, term, requestBytes } of served.streams()) {
    if (requestBytes < config.forwardWindowBytes) continue;
    const pause = { nonce: PAUSE_NONCE, term, sequence: 0, lowestUnanswered: 0, count: pauseMs };
    const head = { channel: CHANNEL.FORWARD, type: FORWARD_TYPE.PROGRESS, group: group.id };
    node.peers!.send(from, head, [encodeRequestHead(pause)]);
  }
}

export function receivePause(node: NodeState, stream: ForwardStream, pause: ForwardRequest): void {
  if (pause.term === stream.term) stream.pausedUntil = millis(node.now + pause.count);
}
