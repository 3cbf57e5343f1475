/** TLS for the HTTP port. A connection's first byte decides whether it is encrypted. */
import type { IncomingMessage, Server } from 'node:http';
import type { Socket } from 'node:net';
import type { Failure } from '../../base/errors.ts';
import { HANDSHAKE_WITHIN_MS, type Handshake, type NodeTls, TLS_FIRST_BYTE } from './node-tls.ts';
import { addressOf, handshakeOf, TlsSockets } from './sockets.ts';

/** For probes, which seldom know an authority. They show no keys and change nothing. */
const PLAIN_PATHS: readonly string[] = ['/livez', '/readyz', '/health'];

export interface Security {
  readonly isEncrypted: boolean;
  /** The user that the client's certificate names. */
  readonly user: string | null;
}

const PLAIN: Security = { isEncrypted: false, user: null };
const verdicts = new WeakMap<Socket, Security | Failure>();

export function securityOf({ socket }: IncomingMessage): Security {
  const verdict = verdicts.get(socket) ?? PLAIN;
  return 'code' in verdict ? PLAIN : verdict;
}

/** Why the request gets no answer from any route, or null. */
export function tlsRefusal(
  tls: NodeTls,
  { socket }: IncomingMessage,
  path: string,
): Failure | null {
  const verdict = verdicts.get(socket) ?? PLAIN;
  if ('code' in verdict) return verdict;
  if (verdict.isEncrypted || tls.mode !== 'require' || PLAIN_PATHS.includes(path)) return null;
  return tls.refusePlain('an HTTP request', addressOf(socket));
}

/** Returns a function that closes the connections which the server has not been given yet. */
export function acceptTls(server: Server, tls: NodeTls): () => void {
  const sockets = new TlsSockets(tls);
  const early = new Set<Socket>();
  const handlers = server.listeners('connection');
  const serve = (socket: Socket, handshake: Handshake | null): void => {
    const destroy = (): void => void socket.destroy();
    const admitted = tls.admitHttp({ address: addressOf(socket), handshake, destroy });
    if ('code' in admitted) verdicts.set(socket, admitted);
    else {
      verdicts.set(socket, { isEncrypted: handshake !== null, user: admitted.user });
      socket.once('close', admitted.closed);
    }
    for (const handler of handlers) handler.call(server, socket);
  };
  const sniff = (tcp: Socket, first: Buffer): void => {
    if (first[0] === TLS_FIRST_BYTE) {
      sockets.accept(tcp, first, (socket) => {
        early.delete(tcp);
        serve(socket, handshakeOf(socket));
      });
      return;
    }
    early.delete(tcp);
    tcp.pause().unshift(first);
    serve(tcp, null);
    tcp.resume();
  };
  server.removeAllListeners('connection').on('connection', (tcp) => {
    const destroy = (): void => void tcp.destroy();
    const timer = setTimeout(destroy, HANDSHAKE_WITHIN_MS).unref();
    early.add(tcp);
    tcp.on('error', () => {}).once('end', destroy);
    tcp.once('close', () => {
      clearTimeout(timer);
      early.delete(tcp);
    });
    tcp.once('data', (first: Buffer) => {
      clearTimeout(timer);
      tcp.removeListener('end', destroy);
      sniff(tcp, first);
    });
  });
  return () => {
    for (const tcp of early) tcp.destroy();
  };
}
