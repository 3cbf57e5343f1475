/** Peer links over plain Node. All links share one name resolver. */
import net, { type LookupFunction } from 'node:net';
import { plainBytes } from '../net/endpoints.ts';
import type { DialLink } from './link.ts';

const KEEP_ALIVE_MS = 10_000;

export function plainDial(lookup: LookupFunction): DialLink {
  return ({ host, port }, { connected, received, closed }) => {
    const socket = net.connect({
      host,
      port,
      lookup,
      noDelay: true,
      keepAlive: true,
      keepAliveInitialDelay: KEEP_ALIVE_MS,
    });
    socket.once('connect', () => connected(socket.remoteAddress ?? null));
    socket.once('close', closed);
    // `close` follows, and the link redials.
    socket.on('error', () => {});
    socket.on('data', (chunk: Buffer) => received(plainBytes(chunk)));
    return {
      get unsentBytes() {
        return socket.writableLength;
      },
      write: (bytes) => void socket.write(bytes),
      end: () => void socket.end(),
      destroy: () => void socket.destroy(),
    };
  };
}
