/** Peer links over plain Node. All links share one name resolver. */
import net, { type LookupFunction } from 'node:net';
import { handshakeOf, reasonOf, type TlsSockets } from '../tls/sockets.ts';
import { plainBytes } from './endpoints.ts';
import type { DialLink, LinkEvents } from './link.ts';

const KEEP_ALIVE_MS = 10_000;

export function plainDial(lookup: LookupFunction, tls: TlsSockets | null = null): DialLink {
  return ({ host, port }, events, isTls) => {
    const tcp = net.connect({
      host,
      port,
      lookup,
      noDelay: true,
      keepAlive: true,
      keepAliveInitialDelay: KEEP_ALIVE_MS,
    });
    let socket = tcp;
    // `close` follows, and the link redials.
    tcp.on('error', () => {});
    tcp.once('close', events.closed);
    tcp.once('connect', () => {
      const address = tcp.remoteAddress ?? null;
      if (isTls) {
        tcp.removeListener('close', events.closed);
        socket = secure(tls!.connect(tcp), address, events);
      } else events.connected(address, null);
      socket.on('data', (chunk: Buffer) => events.received(plainBytes(chunk)));
    });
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

function secure(
  socket: ReturnType<TlsSockets['connect']>,
  address: string | null,
  { connected, failed, closed }: LinkEvents,
): net.Socket {
  let problem: string | null = 'no answer';
  socket.once('secureConnect', () => {
    problem = null;
    connected(address, handshakeOf(socket));
  });
  socket.on('error', (error) => {
    if (problem !== null) problem = reasonOf(error);
  });
  socket.once('close', () => {
    if (problem !== null) failed(problem);
    closed();
  });
  return socket;
}
