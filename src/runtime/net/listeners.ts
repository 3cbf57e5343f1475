/**
 * A node's sockets: TCP for clients (and peers, unless they have their own port), UDP for gossip,
 * TCP for HTTP. All are bound first, so a port conflict shows before any byte is written.
 *
 * A server closes new connections until it has a handler. A closed server can listen again, but a
 * closed UDP socket must be replaced.
 */

import dgram from 'node:dgram';
import { once } from 'node:events';
import http from 'node:http';
import net from 'node:net';
import { type Failure, failure } from '../../base/errors.ts';
import { HTTP_PORT_OFFSET } from '../../client/http.ts';
import { DESCRIPTORS } from '../descriptors.ts';

const GOSSIP_PORT_OFFSET = 1000;
export const KEEP_ALIVE_MS = 60_000;
/** Further connections are closed at once. This limits descriptors; the client limit is lower. */
export const SOCKETS_MAX = DESCRIPTORS.sockets;
/** Sockets reserved for peers, and for connections that have not identified themselves yet. */
const RESERVED_SOCKETS = Math.min(256, Math.floor(SOCKETS_MAX / 4));
export const CLIENTS_MAX = SOCKETS_MAX - RESERVED_SOCKETS;
/** Fits the longest key, percent-encoded in a URL. */
const HTTP_HEAD_BYTES_MAX = 208 * 1024;

export interface ListenerPorts {
  readonly port: number;
  /** Null: peers connect to `port`. */
  readonly peerPort: number | null;
  readonly gossipPort: number;
  readonly httpPort: number;
}

/** The node's HTTP server. The net owns its other sockets. */
export interface HttpListener {
  readonly host: string;
  readonly ports: ListenerPorts;
  readonly http: http.Server;
}

export interface Listeners extends HttpListener {
  readonly clients: net.Server;
  readonly peers: net.Server | null;
  readonly gossip: dgram.Socket;
}

/** The other ports of a node with client port `port`. 0: all of them are the kernel's choice. */
export const gossipPortOf = (port: number): number => (port === 0 ? 0 : port + GOSSIP_PORT_OFFSET);
export const httpPortOf = (port: number): number => (port === 0 ? 0 : port + HTTP_PORT_OFFSET);

export async function openListeners(
  host: string,
  wanted: ListenerPorts,
): Promise<Listeners | Failure> {
  const clients = newServer();
  const peers = wanted.peerPort === null ? null : newServer();
  const gossip = newSocket(host);
  const web = newHttpServer();
  const opened: { close(): unknown }[] = [];
  try {
    const port = await listen(clients, host, wanted.port);
    opened.push(clients);
    const peerPort = peers === null ? null : await listen(peers, host, wanted.peerPort!);
    if (peers !== null) opened.push(peers);
    const gossipPort = await bind(gossip, host, wanted.gossipPort);
    opened.push(gossip);
    const httpPort = await listen(web, host, wanted.httpPort);
    const ports = { port, peerPort, gossipPort, httpPort };
    return { host, ports, clients, peers, gossip, http: web };
  } catch (error) {
    for (const one of opened) one.close();
    return failureOf(error as NodeJS.ErrnoException & { port?: number }, host);
  }
}

export function closeListeners({ clients, peers, gossip, http: web }: Listeners): void {
  clients.close();
  peers?.close();
  gossip.close();
  web.close();
}

export function newHttpServer(): http.Server {
  const server = http.createServer({ maxHeaderSize: HTTP_HEAD_BYTES_MAX });
  server.maxConnections = DESCRIPTORS.http;
  // Without this Node closes at the client's FIN, and drops a response that is not ready yet.
  return Object.assign(server, { httpAllowHalfOpen: true });
}

function newServer(): net.Server {
  const server = net.createServer({
    noDelay: true,
    keepAlive: true,
    keepAliveInitialDelay: KEEP_ALIVE_MS,
  });
  server.maxConnections = SOCKETS_MAX;
  server.on('connection', (socket) => {
    if (server.listenerCount('connection') === 1) socket.destroy();
  });
  return server;
}

/** Returns the bound port. Leaves no event handler on the server. */
export async function listen(server: net.Server, host: string, port: number): Promise<number> {
  await once(server.listen(port, host), 'listening');
  return (server.address() as net.AddressInfo).port;
}

/** Another gossip socket on the address of the first. */
export async function reopenGossip({ host, ports }: Listeners): Promise<dgram.Socket> {
  const socket = newSocket(host);
  try {
    await bind(socket, host, ports.gossipPort);
  } catch (error) {
    socket.close();
    throw error;
  }
  return socket;
}

const newSocket = (host: string): dgram.Socket =>
  dgram.createSocket(net.isIPv6(host) ? 'udp6' : 'udp4');

function bind(socket: dgram.Socket, host: string, port: number): Promise<number> {
  return new Promise((resolve, reject) => {
    socket.once('error', (error) => reject(Object.assign(error, { port })));
    socket.bind({ port, address: host, exclusive: true }, () => {
      socket.removeAllListeners('error');
      resolve(socket.address().port);
    });
  });
}

/** `error.port` is the port that could not be bound. */
export function failureOf(error: NodeJS.ErrnoException & { port?: number }, host: string): Failure {
  const where = `${host}:${error.port ?? '?'}`;
  if (error.code === 'EADDRINUSE') return failure('PORT_TAKEN', `${where} is in use`);
  return failure('BAD_FLAG', `cannot listen on ${where}: ${error.code ?? error.message}`);
}
