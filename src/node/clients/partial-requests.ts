/**
 * Limits the total bytes of partly received requests on all connections.
 *
 * 1. Small requests do not count. They fit into the connection's buffer, and connections are
 *    limited.
 * 2. Above the limit, the requests of the longest-silent clients are refused. A steady sender gets
 *    through, and a vanished client blocks no other.
 */
import type { Millis } from '../../base/units.ts';
import { largeBytes } from '../../core/protocol/gather.ts';
import type { ProtocolOut } from '../../core/protocol/requests.ts';
import { protocol } from '../../core/protocol/step.ts';
import type { ConnectionId } from '../../ports/net.ts';
import type { Connection } from './connections.ts';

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

  receive({ protocol: state }: Connection, bytes: Uint8Array, now: Millis): void {
    const before = largeBytes(state.tail);
    protocol.step(state, { kind: 'received', bytes }, now, this.#out);
    this.bytes += largeBytes(state.tail) - before;
    while (this.bytes > this.#bytesMax) this.#refuse(this.#longestSilent(), now);
  }

  /** Stops counting the connection's partial request. */
  forget({ protocol: state }: Connection): void {
    this.bytes -= largeBytes(state.tail);
  }

  #refuse(connection: Connection, now: Millis): void {
    this.forget(connection);
    protocol.step(connection.protocol, { kind: 'buffer-full' }, now, this.#out);
  }

  #longestSilent(): Connection {
    let found: Connection | null = null;
    for (const connection of this.#connections.values()) {
      if (largeBytes(connection.protocol.tail) === 0) continue;
      if (found === null || connection.activeAt < found.activeAt) found = connection;
    }
    return found!;
  }
}
