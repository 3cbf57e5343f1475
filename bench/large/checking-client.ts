/** A Redis client for long replies. It compares their bytes as they arrive in one buffer, and keeps none. */
import { connect, type Socket } from 'node:net';
import type { Address } from '../../src/client/address.ts';
import { MIB } from '../backlog/figures.ts';
import { PATIENCE_MS } from '../driver/contestant.ts';

const CRLF = Buffer.from('\r\n');
const SHOWN_BYTES = 200;

/** The parts of an array of bulk strings, or of one alone. The strings are not copied. */
export function* arrayOf(count: number, wordAt: (at: number) => Buffer): Generator<Buffer> {
  yield Buffer.from(`*${count}\r\n`);
  for (let at = 0; at < count; at++) yield* bulkOf(wordAt(at));
}

const heads = new Map<number, Buffer>();

export const bulkOf = (word: Buffer): Buffer[] => [
  heads.getOrInsertComputed(word.length, (bytes) => Buffer.from(`$${bytes}\r\n`)),
  word,
  CRLF,
];

export class CheckingClient {
  readonly #socket: Socket;
  #done = Promise.withResolvers<void>();
  /** The parts of the expected reply, the current one, and how much of that has arrived. */
  #parts: Iterator<Buffer, undefined> = [].values();
  #part: Buffer | undefined;
  #at = 0;

  constructor(address: Address) {
    const buffer = Buffer.allocUnsafe(MIB);
    const callback = (bytes: number) => this.#compare(buffer.subarray(0, bytes));
    this.#socket = connect({ ...address, noDelay: true, onread: { buffer, callback } })
      .setTimeout(PATIENCE_MS, () => this.#socket.destroy(new Error('the server is silent')))
      .on('error', (error) => this.#done.reject(error))
      .on('close', () => this.#done.reject(new Error('the server has closed the connection')));
  }

  /** Sends a command, and rejects unless the reply consists of exactly these parts. */
  async expect(words: readonly (string | Buffer)[], reply: Iterable<Buffer>): Promise<void> {
    if (this.#socket.destroyed) throw new Error('the connection is closed');
    this.#done = Promise.withResolvers();
    this.#parts = reply[Symbol.iterator]();
    this.#nextPart();
    const buffers = words.map((word) => (typeof word === 'string' ? Buffer.from(word) : word));
    this.#socket.cork();
    for (const part of arrayOf(buffers.length, (at) => buffers[at]!)) this.#socket.write(part);
    this.#socket.uncork();
    await this.#done.promise;
  }

  [Symbol.dispose](): void {
    this.#socket.destroy();
  }

  #nextPart(): void {
    this.#part = this.#parts.next().value;
    this.#at = 0;
  }

  /** Returns whether the socket should go on reading. */
  #compare(chunk: Buffer): boolean {
    for (let at = 0; at < chunk.length;) {
      const part = this.#part;
      const bytes = Math.min(chunk.length - at, (part?.length ?? 0) - this.#at);
      if (part?.compare(chunk, at, at + bytes, this.#at, this.#at + bytes) !== 0) {
        const shown = JSON.stringify(chunk.toString('latin1', at, at + SHOWN_BYTES));
        this.#socket.destroy(new Error(`the reply is wrong at ${shown}`));
        return false;
      }
      at += bytes;
      this.#at += bytes;
      if (this.#at === part.length) this.#nextPart();
    }
    if (this.#part === undefined) this.#done.resolve();
    return true;
  }
}
