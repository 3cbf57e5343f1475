/**
 * A connection that sends any bytes, and returns each reply as it was sent.
 * Bytes are strings here, with one character for each byte.
 */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import net from 'node:net';
import tls from 'node:tls';
import {
  DATABASE_SHIFT,
  FRAME_HEADER_BYTES,
  FRAME_MAGIC,
  REQUEST,
} from '../../../src/core/protocol/wire.ts';
import { demand } from '../harness/verdict.ts';
import type { Node } from './nodes.ts';

/** Only catches hangs. */
export const PATIENCE_MS = 60_000;

export type Protocol = 'resp' | 'frames';

export const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;
export const command = (...words: string[]): string =>
  `*${words.length}\r\n${words.map(bulk).join('')}`;

export const u32 = (number: number): string =>
  String.fromCharCode(number >>> 24, (number >>> 16) & 255, (number >>> 8) & 255, number & 255);
export const field = (text: string): string => u32(text.length) + text;
export const frame = (type: number, flags: number, seq: number, payload: string): string =>
  `${u32(FRAME_MAGIC)}${String.fromCharCode(type, flags, 0, 0)}${u32(payload.length)}${u32(seq)}${payload}`;
export const getFrame = (key: string, database = 0): string =>
  frame(REQUEST.GET, database << DATABASE_SHIFT, 0, field(key));

/** The beginning of some bytes, for a message. */
export const shown = (bytes: string | undefined): string =>
  bytes === undefined
    ? 'nothing'
    : `${JSON.stringify(bytes.slice(0, 120))} (${bytes.length} bytes)`;

/** These return where the reply at `at` ends, or at least how far `bytes` must still grow. */
const END_OF: Readonly<Record<Protocol, (bytes: string, at: number) => number>> = {
  frames(bytes, at) {
    if (at + FRAME_HEADER_BYTES > bytes.length) return at + FRAME_HEADER_BYTES;
    let payloadBytes = 0;
    for (let n = 8; n < 12; n++) payloadBytes = payloadBytes * 256 + bytes.charCodeAt(at + n);
    return at + FRAME_HEADER_BYTES + payloadBytes;
  },
  resp(bytes, from) {
    let at = from;
    for (let left = 1; left > 0 && at <= bytes.length; left--) {
      const next = bytes.indexOf('\n', at) + 1;
      if (next === 0) return bytes.length + 1;
      const kind = bytes[at]!;
      const size = '$=*~%>'.includes(kind) ? Number(bytes.slice(at + 1, next - 2)) : -1;
      at = next;
      if (!(size >= 0)) continue;
      if (kind === '$' || kind === '=') at += size + 2;
      else left += kind === '%' ? 2 * size : size;
    }
    return at;
  },
};

/** The elements of an array reply. */
export function elementsOf(reply: string): string[] {
  const elements: string[] = [];
  for (let at = reply.indexOf('\n') + 1; at < reply.length; at += elements.at(-1)!.length) {
    elements.push(reply.slice(at, END_OF.resp(reply, at)));
  }
  return elements;
}

export class Wire {
  readonly socket: net.Socket;
  readonly #protocol: Protocol;
  readonly #replies: string[] = [];
  #tail = '';
  #wantedBytes = 1;
  #wake: () => void = () => {};

  private constructor(socket: net.Socket, protocol: Protocol) {
    this.socket = socket.setNoDelay();
    this.#protocol = protocol;
    socket.on('data', (chunk: Buffer) => this.#receive(chunk.toString('latin1')));
    // A close follows.
    socket.on('error', () => {});
    socket.on('close', () => this.#wake());
  }

  static async open(node: Node, protocol: Protocol, isTls = false): Promise<Wire> {
    const { address, cluster } = node;
    const socket = isTls
      ? tls.connect({ ...address, ca: readFileSync(cluster.authority.ca) })
      : net.connect(address);
    await once(socket, isTls ? 'secureConnect' : 'connect');
    return new Wire(socket, protocol);
  }

  send(bytes: string): void {
    this.socket.write(bytes, 'latin1');
  }

  /** The next `count` replies. Fails if they do not come. */
  async take(count: number): Promise<string[]> {
    await this.#until(() => this.#replies.length >= count);
    const { length } = this.#replies;
    demand(length >= count, `${length} of ${count} replies came, and then ${shown(this.#tail)}`);
    return this.#replies.splice(0, count);
  }

  /** A pipeline. */
  ask(requests: readonly string[]): Promise<string[]> {
    this.send(requests.join(''));
    return this.take(requests.length);
  }

  async one(request: string): Promise<string> {
    return (await this.ask([request]))[0]!;
  }

  /** A Redis command that must succeed. */
  async call(...words: string[]): Promise<string> {
    const reply = await this.one(command(...words));
    demand(!reply.startsWith('-'), `${words[0]} got ${shown(reply)}`);
    return reply;
  }

  /** Sends no more. Returns all that comes until the node closes. */
  async finish(): Promise<string[]> {
    this.socket.end();
    await this.#until(() => false);
    demand(this.socket.closed, 'the node does not close a connection that has ended');
    return this.#tail === '' ? this.#replies : [...this.#replies, this.#tail];
  }

  close(): void {
    this.socket.destroy();
  }

  async #until(isReached: () => boolean): Promise<void> {
    let isLate = false;
    const timer = setTimeout(() => {
      isLate = true;
      this.#wake();
    }, PATIENCE_MS);
    while (!isReached() && !this.socket.closed && !isLate) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    clearTimeout(timer);
  }

  #receive(chunk: string): void {
    this.#tail += chunk;
    if (this.#tail.length < this.#wantedBytes) return;
    const bytes = this.#tail;
    const endOf = END_OF[this.#protocol];
    let at = 0;
    let end = endOf(bytes, at);
    for (; end <= bytes.length; end = endOf(bytes, at)) {
      this.#replies.push(bytes.slice(at, end));
      at = end;
    }
    this.#tail = bytes.slice(at);
    this.#wantedBytes = end - at;
    this.#wake();
  }
}
