/** Closes the clients that have been idle for longer than the setting `timeout`. */
import type { Connection } from '../clients/connection.ts';
import { namedOf } from '../common.ts';
import { HTTP_ADDRESS } from '../config.ts';
import type { RoutingView } from './view.ts';

/** One sweep closes at most this many clients. */
const CLOSES_MAX = 1000;
/** A node that was suspended gets this long to read the requests that arrived meanwhile. */
const WAKING_MS = 1000;

/** Call it after `loans.count`, which adds the reader's answers to each client's activity. */
export function closeIdleClients(node: RoutingView, hasWatchers: (id: number) => boolean): void {
  const timeoutMs = 1000 * namedOf(node).timeout;
  if (timeoutMs === 0 || node.now - node.awakeSince < WAKING_MS) return;
  let closes = 0;
  for (const connection of node.connections.all()) {
    if (node.now - connection.activeAt <= timeoutMs) continue;
    if (isSpared(node, connection) || hasWatchers(connection.id)) continue;
    node.connections.kill(connection.id, 'idle');
    if (++closes === CLOSES_MAX) return;
  }
}

/** A client is not idle while it waits for the node. */
function isSpared({ connections }: RoutingView, connection: Connection): boolean {
  const { id, address, slots, unsent, isPaused, protocol } = connection;
  const { mode, resp, http, login, backlog } = protocol;
  if (address === HTTP_ADDRESS || mode === 'peer') return true;
  if (slots.pending > 0 || unsent > 0 || isPaused || backlog.length > 0 || login.wait !== null)
    return true;
  // Closing it now would return a popped element that it has probably read.
  if (connection.receipts?.isWaiting === true) return true;
  if (http !== null) return http.dialect.openCalls > 0;
  if (resp !== null && (resp.flow !== 'open' || resp.subscriptions !== null)) return true;
  return connections.out.call.activity.monitors.connections.has(id);
}
