/**
 * Handshakes with `node:tls`, for the plain net and for HTTP.
 *
 * A handshake completes whatever the other side's certificate is. `NodeTls` then decides, so a
 * refusal can give its cause. Sessions are not resumed: each connection shows its whole chain.
 */

import { constants, type X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import tls, { type SecureContext, type SecureContextOptions, type TLSSocket } from 'node:tls';
import { HandshakeQueue } from './handshake-queue.ts';
import { HANDSHAKE_WITHIN_MS, type Handshake, type NodeTls, PEER_SERVER_NAME } from './node-tls.ts';
import { pemOf } from './pem.ts';
import { CIPHERS, type Credential } from './set.ts';

const CHAIN_LENGTH_MAX = 10;
/** What a connection may send while it waits for its handshake. A ClientHello has about 2 KiB. */
const HELLO_BYTES_MAX = 16 * 1024;
/** OpenSSL's trust settings in DER: a list with the OID of anyExtendedKeyUsage. */
const TRUSTED_FOR_ANY_USAGE = Buffer.from('300830060604551d2500', 'hex');

interface Pending {
  readonly secured: (socket: TLSSocket) => void;
  problem: string | null;
}

export class TlsSockets {
  readonly #tls: NodeTls;
  readonly #server: tls.Server;
  readonly #pending = new WeakMap<Socket, Pending>();
  /** A crowd of clients must not keep a peer waiting. */
  readonly #queues = { peers: new HandshakeQueue(), clients: new HandshakeQueue() };
  #nodeContext: SecureContext | undefined;

  /** `hasGrpc`: the port serves gRPC, whose clients require ALPN. */
  constructor(own: NodeTls, hasGrpc = false) {
    this.#tls = own;
    this.#server = tls.createServer({
      requestCert: true,
      rejectUnauthorized: false,
      ...(hasGrpc && { ALPNCallback: chooseProtocol }),
      SNICallback: (name, use) =>
        use(null, name === PEER_SERVER_NAME ? this.#nodeContext : undefined),
    });
    this.#server.on('secureConnection', (socket) => this.#pendingOf(socket)?.secured(socket));
    this.#server.on('tlsClientError', (error, socket) => {
      const pending = this.#pendingOf(socket);
      if (pending !== undefined) pending.problem ??= reasonOf(error);
      socket.destroy();
    });
    this.#useCurrentSet();
    own.certificates.onChange(() => this.#useCurrentSet());
  }

  /**
   * `first` are the bytes already read from `tcp`, which has no other reader. If the handshake
   * fails, `tcp` closes.
   */
  accept(tcp: Socket, first: Buffer, secured: (socket: TLSSocket) => void): void {
    const address = addressOf(tcp);
    let hello = first;
    const destroy = (): void => void tcp.destroy();
    const gather = (chunk: Buffer): void => {
      hello = Buffer.concat([hello, chunk]);
      if (hello.length > HELLO_BYTES_MAX) destroy();
    };
    tcp.on('data', gather).once('end', destroy);
    const queue = first.includes(PEER_SERVER_NAME) ? this.#queues.peers : this.#queues.clients;
    const leave = queue.add((done) => {
      if (tcp.destroyed) return false;
      tcp.off('data', gather).off('end', destroy).pause().unshift(hello);
      this.#shakeHands(tcp, address, done, secured);
      return true;
    });
    if (first.length > HELLO_BYTES_MAX) destroy();
    tcp.once('close', leave);
  }

  /** Starts a handshake with a peer. Its certificate must name it, whatever its host is. */
  connect(tcp: Socket): TLSSocket {
    return tls.connect({
      socket: tcp,
      servername: PEER_SERVER_NAME,
      secureContext: this.#nodeContext!,
      rejectUnauthorized: false,
      checkServerIdentity: () => undefined,
    });
  }

  #shakeHands(tcp: Socket, address: string, done: () => void, next: Pending['secured']): void {
    const timer = setTimeout(() => {
      pending.problem = `not finished within ${HANDSHAKE_WITHIN_MS / 1000} s`;
      tcp.destroy();
    }, HANDSHAKE_WITHIN_MS).unref();
    const end = (): void => {
      clearTimeout(timer);
      tcp.removeListener('close', failed);
      done();
    };
    const failed = (): void => {
      end();
      // The cause may come just after the close.
      setImmediate(() => this.#tls.handshakeFailed(address, pending.problem ?? 'closed'));
    };
    const secured = (socket: TLSSocket): void => {
      end();
      this.#pending.delete(tcp);
      socket.on('error', () => socket.destroy());
      next(socket);
    };
    const pending: Pending = { secured, problem: null };
    this.#pending.set(tcp, pending);
    tcp.once('close', failed);
    this.#server.emit('connection', tcp);
  }

  /** Node has no public way from a TLS socket to the socket that it wraps. */
  #pendingOf(socket: TLSSocket): Pending | undefined {
    return this.#pending.get((socket as TLSSocket & { _parent: Socket })._parent);
  }

  #useCurrentSet(): void {
    const { node, public: shown, authorities } = this.#tls.certificates.set;
    const ca = authorities.map(anchorOf);
    this.#nodeContext = tls.createSecureContext(optionsOf(node, ca));
    this.#server.setSecureContext(optionsOf(shown ?? node, ca));
  }
}

/**
 * HTTP/2 goes first, because a proxy that offers both may carry gRPC. Node ends a handshake in which
 * nothing is chosen, so a client with other protocols gets its first.
 */
function chooseProtocol({ protocols }: { protocols: string[] }): string | undefined {
  return ['h2', 'http/1.1'].find((name) => protocols.includes(name)) ?? protocols[0];
}

/**
 * Marks an authority as trusted even if it is no root, as `openssl x509 -addtrust` does.
 * `tls.Server` ignores the option `allowPartialTrustChain`.
 */
function anchorOf({ raw }: X509Certificate): string {
  const body = Buffer.concat([raw, TRUSTED_FOR_ANY_USAGE]).toString('base64');
  return pemOf({ label: 'TRUSTED CERTIFICATE', body });
}

function optionsOf({ cert, key }: Credential, ca: string[]): SecureContextOptions {
  return {
    cert,
    key,
    // Also when it is empty: without a list Node would trust the system's authorities.
    ca,
    minVersion: 'TLSv1.2',
    ciphers: CIPHERS,
    sessionIdContext: 'apex-kv',
    secureOptions: constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION,
  };
}

export function handshakeOf(socket: TLSSocket): Handshake {
  const chain: X509Certificate[] = [];
  let link = socket.getPeerX509Certificate();
  for (; link !== undefined && chain.length < CHAIN_LENGTH_MAX; link = link.issuerCertificate) {
    chain.push(link);
  }
  const isGood = socket.authorized || chain.length === 0;
  return { chain, error: isGood ? null : String(socket.authorizationError) };
}

export const addressOf = ({ remoteAddress, remotePort }: Socket): string =>
  `${remoteAddress ?? '?'}:${remotePort ?? 0}`;

/** OpenSSL's messages have a source file and a line. Its `reason` is the part for people. */
export function reasonOf(error: Error): string {
  const { reason, code, message } = error as NodeJS.ErrnoException & { reason?: string };
  return reason ?? (code === 'ECONNRESET' ? 'the other side has closed the connection' : message);
}
