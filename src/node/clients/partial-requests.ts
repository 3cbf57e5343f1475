/**
 * Limits the total bytes of partly received requests on all connections.
 *
 * 1. Small requests do not count. They fit into the connection's buffer, and connections are
 *    limited.
 * 2. Above the limit, the requests of the longest-silent clients are refused. A steady sender gets
 *    through, and a vanished client blocks no other.
 * 3. What a RESP connection holds for MULTI, WATCH or KEYS counts as a partial request.
 */
import type { Millis } from '../../base/units.ts';
import type { ProtocolOut } from '../../core/protocol/requests.ts';
import { heldBytes } from '../../core/protocol/resp/state.ts';
import type { ProtocolEvent } from '../../core/protocol/state.ts';
import { protocol } from '../../core/protocol/step.ts';
import type { ConnectionId } from '../../ports/net.ts';
import type { Connection } from './connection.ts';

export class PartialRequests {
  /** The current total of all connections. */
  bytes = 0;
  readonly #connections: ReadonlyMap<ConnectionId, Connection>;
  readonly #out: ProtocolOut;
  readonly #bytesMax: number;

  constructor(
    connections: ReadonlyMap<ConnectionId, Connection>,
    out: ProtocolOut,
    bytesMax: number,
  ) {
    this.#connections = connections;
    this.#out = out;
    this.#bytesMax = bytesMax;
  }

  /** Steps the connection's protocol machine, then enforces the limit. Returns its new requests. */
  step(connection: Connection, event: ProtocolEvent, now: Millis): number {
    const { protocol: state } = connection;
    const before = this.#out.requests.count;
    protocol.step(state, event, now, this.#out);
    const requests = this.#out.requests.count - before;
    this.forget(connection);
    connection.heldBytes = heldBytes(state.tail, state.resp);
    if (state.http !== null) connection.heldBytes += state.http.heldBytes;
    if (state.long !== null) connection.heldBytes += state.long.heldBytes;
    this.bytes += connection.heldBytes;
    while (this.bytes > this.#bytesMax) this.#refuse(this.#longestSilent(), now);
    return requests;
  }

  /** Stops counting the connection's partial request. */
  forget(connection: Connection): void {
    this.bytes -= connection.heldBytes;
    connection.heldBytes = 0;
  }

  #refuse(connection: Connection, now: Millis): void {
    this.forget(connection);
    protocol.step(connection.protocol, { kind: 'buffer-full' }, now, this.#out);
    // The refusal is a request too.
    connection.requests++;
  }

  #longestSilent(): Connection {
    let found: Connection | null = null;
    for (const connection of this.#connections.values()) {
      if (connection.heldBytes === 0) continue;
      if (found === null || connection.activeAt < found.activeAt) found = connection;
    }
    return found!;
  }
}
