/** A connection as CLIENT LIST shows it. */
import type { Millis } from '../../base/units.ts';
import type { ClientStatus } from '../../core/protocol/resp/server.ts';
import type { Connection } from './connection.ts';

/** `queuedBytes`: what the port has not sent yet. */
export function clientStatus(
  connection: Connection,
  now: Millis,
  queuedBytes: number,
): ClientStatus {
  const { id, address, protocol, slots, isClosing, bytesIn, bytesOut, borrower } = connection;
  const { resp } = protocol;
  return {
    id,
    address,
    user: protocol.login.user?.name ?? '',
    resp,
    isClosing,
    ageMs: now - connection.openedAt,
    idleMs: Math.max(0, now - connection.activeAt),
    database: resp?.database ?? connection.database,
    lastCommand: resp?.lastCommand ?? connection.lastCommand,
    requests: slots.tail + (borrower?.reads ?? 0),
    openRequests: slots.pending,
    unparsedBytes: protocol.tail.used + protocol.backlog.length,
    unsentBytes: queuedBytes + slots.keptBytes,
    bytesIn: bytesIn + (borrower?.bytesIn ?? 0),
    bytesOut,
  };
}
