/** A pipelined connection to a Redis server, or to a node in Redis' protocol. */
import net from 'node:net';
import { Duplex } from 'node:stream';
import tls from 'node:tls';
import {
  encodeCommands,
  RespReader,
  type RespReply,
  type Word,
} from '../core/protocol/resp/client.ts';
import { tlsFailureOf } from './access.ts';
import type { Address } from './address.ts';
import { reasonOf } from './socket-error.ts';

/** While a command blocks, nothing else shows that the server's machine is gone. */
const KEEP_ALIVE_MS = 5000;

export interface RespOptions {
  /** How long the server may be silent while replies are due. */
  readonly timeoutMs: number;
  /** Null or absent: no TLS. */
  readonly tls?: tls.ConnectionOptions | null;
}

/** The connection ended before the replies came. The commands may have run. */
export class ConnectionLost extends Error {
  /** Node's code for a socket error. Null: the server closed, was silent, or sent nonsense. */
  readonly code: string | null;

  constructor(message: string, code: string | null) {
    super(message);
    this.code = code;
  }
}

export function dial({ host, port }: Address, secure: tls.ConnectionOptions | null): net.Socket {
  const name = net.isIP(host) === 0 ? { servername: host } : {};
  const socket =
    secure === null ? net.connect({ host, port }) : tls.connect({ host, port, ...name, ...secure });
  return socket.setNoDelay().setKeepAlive(true, KEEP_ALIVE_MS);
}

export class RespConnection {
  /** Why TLS failed, or null. */
  tlsFailure: string | null = null;
  readonly #socket: Duplex;
  readonly #reader = new RespReader();
  readonly #replies: RespReply[] = [];
  readonly #timeoutMs: number;
  #lostBecause: string | null = null;
  #lostCode: string | null = null;
  #wake: () => void = () => {};

  /** A stream that is already open has no timeout. */
  constructor(to: Address | Duplex, { timeoutMs, tls: secure = null }: RespOptions) {
    const socket = to instanceof Duplex ? to : dial(to, secure);
    this.#socket = socket;
    this.#timeoutMs = timeoutMs;
    socket.on('data', (bytes: Buffer) => {
      for (const reply of this.#reader.receive(bytes)) this.#replies.push(reply);
      if (this.#reader.isBroken) this.#lose("it does not speak Redis' protocol");
      this.#wake();
    });
    socket.on('timeout', () => this.#lose(`no reply within ${timeoutMs} ms`));
    socket.on('error', (error: NodeJS.ErrnoException) => {
      this.tlsFailure ??= tlsFailureOf(error);
      this.#lose(reasonOf(error), error.code);
    });
    socket.on('close', () => this.#lose('it closed the connection'));
  }

  /** Throws ConnectionLost. Wait for one call before the next. */
  async pipeline(commands: readonly (readonly Word[])[]): Promise<RespReply[]> {
    this.write(encodeCommands(commands));
    const replies = await this.read(commands.length);
    if (replies.length < commands.length)
      throw new ConnectionLost(this.#lostBecause!, this.#lostCode);
    return replies;
  }

  async call(...words: Word[]): Promise<RespReply> {
    return (await this.pipeline([words]))[0]!;
  }

  write(bytes: Uint8Array): void {
    if (this.#lostBecause === null) this.#socket.write(bytes);
  }

  /** The next `count` replies, or fewer if the connection ends. A timeout of 0 is none. */
  async read(count: number, timeoutMs = this.#timeoutMs): Promise<RespReply[]> {
    await this.#await(count, timeoutMs);
    return this.#replies.splice(0, count);
  }

  /** What has come, or none if the connection ends. Nothing is read until the next call. */
  async readSome(timeoutMsMin: number): Promise<RespReply[]> {
    // Not the socket's timeout, which a write resets.
    const timeoutMs = Math.max(timeoutMsMin, this.#timeoutMs);
    const timer = setTimeout(() => this.#lose(`no reply within ${timeoutMs} ms`), timeoutMs);
    await this.#await(1, 0);
    clearTimeout(timer);
    this.#socket.pause();
    return this.#replies.splice(0);
  }

  async #await(count: number, timeoutMs: number): Promise<void> {
    const socket = this.#socket.resume();
    if (socket instanceof net.Socket) socket.setTimeout(timeoutMs);
    while (this.#replies.length < count && this.#lostBecause === null) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    if (socket instanceof net.Socket) socket.setTimeout(0);
  }

  /** Why the connection has ended, or null. */
  get lostBecause(): string | null {
    return this.#lostBecause;
  }

  /** Sends no more, and reads on until the server closes or the time is up. */
  end(withinMs: number): void {
    if (!(this.#socket instanceof net.Socket)) return void setImmediate(() => this.close());
    this.#socket.end();
    setTimeout(() => this.close(), withinMs).unref();
  }

  close(): void {
    this.#lose('the connection was closed');
  }

  #lose(reason: string, code: string | null = null): void {
    if (this.#lostBecause === null) this.#lostCode = code;
    this.#lostBecause ??= reason;
    this.#socket.destroy();
    this.#wake();
  }
}
