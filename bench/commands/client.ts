/**
 * Sends encoded pipelines, and only counts their replies. It must be much cheaper than the servers, and
 * valkey-benchmark cannot make a request's words depend on each other.
 */
import { connect, type Socket } from 'node:net';
import type { Address } from '../../src/client/address.ts';
import { PATIENCE_MS } from '../driver/contestant.ts';
import type { Words } from './data.ts';

export interface Pipeline {
  readonly bytes: Buffer;
  readonly replies: number;
}

const bulkOf = (word: string): string => `$${word.length}\r\n${word}\r\n`;

export function pipelineOf(commands: readonly Words[]): Pipeline {
  const text = commands.map((words) => `*${words.length}\r\n${words.map(bulkOf).join('')}`);
  return { bytes: Buffer.from(text.join(''), 'latin1'), replies: commands.length };
}

const [CR, ERROR, BULK, ARRAY, MINUS] = [...'\r-$*-'].map((it) => it.charCodeAt(0));

/** Counts replies in RESP2. An error anywhere is a fault. So is a null reply, because its command found nothing. */
export class ReplyCounter {
  fault: string | null = null;
  /** The replies that are still to come. */
  left = 0;
  /** The elements that the current reply still lacks. */
  #elements = 0;
  /** The bytes of a bulk string that are still to come. */
  #skipped = 0;
  #rest: Buffer = Buffer.alloc(0);

  get isDone(): boolean {
    return this.left === 0 && this.#elements === 0 && this.#skipped === 0;
  }

  take(chunk: Buffer): void {
    const bytes = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
    let at = this.#skipped;
    while (at < bytes.length) {
      let end = at + 1;
      let number = 0;
      for (; end < bytes.length && bytes[end] !== CR; end++)
        number = (10 * number + bytes[end]! - 0x30) | 0;
      if (end + 2 > bytes.length) break;
      const kind = bytes[at];
      const isNull = (kind === BULK || kind === ARRAY) && bytes[at + 1] === MINUS;
      if (kind === ERROR) this.fault ??= bytes.toString('latin1', at + 1, end);
      if (this.#elements > 0) this.#elements--;
      else {
        this.left--;
        if (isNull) this.fault ??= 'the reply is null';
      }
      at = end + 2;
      if (kind === BULK && !isNull) at += number + 2;
      else if (kind === ARRAY && !isNull) this.#elements += number;
    }
    this.#skipped = Math.max(0, at - bytes.length);
    this.#rest = bytes.subarray(at);
  }
}

export class Connection {
  readonly #socket: Socket;
  readonly #counter = new ReplyCounter();
  #sending: PromiseWithResolvers<void> | null = null;

  constructor({ host, port }: Address) {
    this.#socket = connect({ host, port, noDelay: true, timeout: PATIENCE_MS });
    this.#socket.on('data', (chunk: Buffer) => {
      const counter = this.#counter;
      counter.take(chunk);
      if (counter.fault !== null) this.#sending?.reject(new Error(counter.fault));
      else if (counter.isDone) this.#sending?.resolve();
    });
    this.#socket.on('error', (error) => this.#sending?.reject(error));
    for (const event of ['close', 'timeout']) {
      this.#socket.on(event, () => this.#sending?.reject(new Error('a reply did not come')));
    }
  }

  /** Resolves when all replies have come. After a rejection, only `close` may follow. */
  send({ bytes, replies }: Pipeline): Promise<void> {
    this.#sending = Promise.withResolvers();
    this.#counter.left = replies;
    this.#socket.write(bytes);
    return this.#sending.promise;
  }

  close(): void {
    this.#socket.destroy();
  }
}
