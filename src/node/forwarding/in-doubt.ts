/**
 * Lets a Redis client wait longer for a write whose leader was lost (ADR 0033).
 *
 * Without a quorum nobody can tell whether such a write will commit. No word that clients retry may be
 * used for it, and some workers exit on any other. The outcome is known soon after the next election.
 * So a node that says LOADING holds the requests of that connection beyond their timeout.
 */

import type { Requester } from '../clients/requester.ts';
import { isRedisClient } from '../clients/retry-words.ts';
import type { CommonView } from '../common.ts';
import type { Rows } from '../group-state/batch.ts';

/** A write in doubt waits for at most this many request timeouts. */
export const DOUBT_TIMEOUTS = 12;

/** Whether a write in doubt that was sent at `since` may still wait. */
export const mayStayInDoubt = (node: CommonView, since: number): boolean =>
  node.connections.outage.saysLoading &&
  node.now - since < DOUBT_TIMEOUTS * node.config.requestTimeoutMs;

/** Ends the open rows whose requesters do not wait longer. Returns whether any row is still open. */
export function endImpatientRows(node: CommonView, { count, requester, slot }: Rows): boolean {
  let isOpen = false;
  for (let row = 0; row < count; row++) {
    if (!requester[row]!.isOpen(slot[row]!)) continue;
    if (waitsLonger(node, requester[row]!)) isOpen = true;
    else requester[row]!.endUnknown(slot[row]!);
  }
  return isOpen;
}

/**
 * A follower that finds outcomes in its log decides for its own clients. A client that is being sent
 * to another node does not wait.
 */
function waitsLonger(node: CommonView, { kind, id, origin }: Requester): boolean {
  if (kind === 'peer') return origin !== null;
  const connection = node.connections.find(id);
  if (connection === null || !isRedisClient(connection)) return false;
  return connection.slots.possibleWrites > 0 && (!connection.isClosing || node.stopping !== null);
}
