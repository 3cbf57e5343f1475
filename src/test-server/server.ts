/** The test server's ports. A connection's first bytes say which protocol it speaks. */

import { once } from 'node:events';
import net from 'node:net';
import { type Failure, failure } from '../base/errors.ts';
import { type NodeId, nodeId } from '../base/units.ts';
import { type Address, addressText, isLoopback, isWildcard } from '../client/address.ts';
import { Cluster } from './cluster.ts';
import type { HttpFront } from './http.ts';
import type { RunOptions } from './run.ts';

const LOOPBACK = '127.0.0.1';
const HTTP_LINE = /^[A-Z]+ \/\S* HTTP\/1\.[01]\r$/;
const LINE_BYTES_MAX = 16 * 1024;

export interface ServerOptions extends RunOptions {
  /** 0: a free one. */
  readonly port: number;
  /** The address that the server listens on. The default is 127.0.0.1. */
  readonly host?: string | undefined;
  /** The address that the nodes tell their clients. The default is the one that they listen on. */
  readonly advertise?: Address | undefined;
}

export class TestServer {
  readonly cluster: Cluster;
  readonly port: number;
  /** Where a program on this machine reaches the server. */
  readonly address: string;
  readonly #listeners: readonly net.Server[];
  readonly #sockets = new Set<net.Socket>();
  /** Loaded on demand, so that the server starts sooner. */
  #http: Promise<HttpFront> | null = null;

  static async open(options: ServerOptions): Promise<TestServer | Failure> {
    const { host = LOOPBACK } = options;
    const listeners: net.Server[] = [];
    try {
      for (let node = 0; node <= options.nodes; node++) {
        const listener = net.createServer({ noDelay: true, allowHalfOpen: true });
        listeners.push(listener);
        await once(listener.listen(node === 0 ? options.port : 0, host), 'listening');
      }
    } catch (error) {
      for (const listener of listeners) listener.close();
      const { code, message } = error as NodeJS.ErrnoException;
      if (code === 'EADDRINUSE') return failure('PORT_TAKEN', `${host}:${options.port} is in use`);
      return failure('BAD_FLAG', `cannot listen: ${message}`);
    }
    return new TestServer(options, listeners);
  }

  /** The first listener is the shared one. Each node has one more. */
  private constructor(options: ServerOptions, listeners: readonly net.Server[]) {
    const ports = listeners.map((listener) => (listener.address() as net.AddressInfo).port);
    const bound = (listeners[0]!.address() as net.AddressInfo).address;
    const local = { host: isWildcard(bound) ? LOOPBACK : bound, port: ports[0]! };
    const { advertise = local } = options;
    this.port = local.port;
    this.address = addressText(local);
    this.cluster = new Cluster(options, {
      shared: addressText(advertise),
      own: ports.slice(1).map((port) => addressText({ ...advertise, port })),
      isExposed: !isLoopback(bound),
    });
    this.#listeners = listeners;
    listeners.forEach((listener, at) => {
      listener.on('connection', (socket) => this.#accept(socket, at === 0 ? null : nodeId(at)));
    });
  }

  async close(): Promise<void> {
    this.cluster.close();
    for (const socket of this.#sockets) socket.destroy();
    const closing = this.#listeners.map((listener) => new Promise((done) => listener.close(done)));
    await Promise.all([...closing, this.#http?.then((http) => http.close())]);
  }

  #accept(socket: net.Socket, node: NodeId | null): void {
    this.#sockets.add(socket);
    socket.on('error', () => {}).on('close', () => this.#sockets.delete(socket));
    let first = Buffer.alloc(0);
    const leave = (): void => void socket.end();
    const read = (chunk: Buffer): void => {
      first = Buffer.concat([first, chunk]);
      const speaksHttp = isHttp(first);
      if (speaksHttp === null) return;
      socket.off('data', read).off('end', leave);
      const address = `${socket.remoteAddress}:${socket.remotePort}`;
      if (speaksHttp) void this.#acceptHttp(socket, first, node);
      else this.cluster.attach({ stream: socket, node, address, user: null }, first);
    };
    socket.on('data', read).on('end', leave);
  }

  async #acceptHttp(socket: net.Socket, first: Buffer, node: NodeId | null): Promise<void> {
    socket.pause().unshift(first);
    this.#http ??= import('./http.ts').then(({ HttpFront }) => new HttpFront(this.cluster));
    const http = await this.#http;
    if (!socket.destroyed) http.accept(socket, node);
  }
}

/** Whether the bytes start HTTP/1. Null: more are needed. */
function isHttp(bytes: Buffer): boolean | null {
  const text = bytes.toString('latin1', 0, LINE_BYTES_MAX);
  const end = text.indexOf('\n');
  if (end >= 0) return HTTP_LINE.test(text.slice(0, end));
  return /^[A-Z]/.test(text) && text.length < LINE_BYTES_MAX ? null : false;
}
