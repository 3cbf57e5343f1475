/**
 * Sends a pipeline on a new Redis connection. It counts the replies and keeps only errors, so they
 * may be gigabytes long.
 *
 * A command may silence the connection or change its mode. So RESET follows the pipeline, and then
 * an unknown command, whose error marks the end.
 */
import net from 'node:net';
import type { Address } from '../../../src/client/address.ts';
import { RespConnection } from '../../../src/client/resp-connection.ts';
import {
  encodeCommands,
  type RespReply,
  type Word,
} from '../../../src/core/protocol/resp/client.ts';
import { demand } from '../harness/verdict.ts';

/** Only catches hangs. */
export const SILENCE_MS_MAX = 120_000;
const END = 'end-of-the-pipeline';
const TAIL = encodeCommands([['RESET'], [END]]);
const UNAVAILABLE =
  /^(TRYAGAIN|LOADING|CLUSTERDOWN|REFUSED|UNCERTAIN|MISCONF|OOM(?! too many subscriptions))\b/;
const CR = 13;
const LF = 10;
const ZERO = 0x30;

export type Words = readonly Word[];

export interface Outcome {
  replies: number;
  /** The first error, and the number of the reply that holds it. */
  error: string | null;
  errorAt: number;
  /** The first error that blames the cluster, not the command. */
  unavailable: string | null;
  /** Why the connection ended early. */
  lost: string | null;
}

class ReplyCounter {
  readonly outcome: Outcome = {
    replies: 0,
    error: null,
    errorAt: -1,
    unavailable: null,
    lost: null,
  };
  isAtEnd = false;
  /** The current line's first character, its number so far, and its text if it is an error. */
  #kind = '';
  #number = 0;
  #text = '';
  #bulkBytesLeft = 0;
  #elementsLeft = 0;

  /** It makes no string of other lines, or it would be slower than the node that it tests. */
  receive(bytes: Buffer): void {
    let at = this.#bulkBytesLeft;
    while (at < bytes.length) {
      const byte = bytes[at++]!;
      if (this.#kind === '') this.#kind = String.fromCharCode(byte);
      else if (byte === LF) {
        at += this.#read(this.#kind, this.#number, this.#text);
        this.#kind = '';
        this.#number = 0;
        this.#text = '';
      } else if (byte === CR) continue;
      else if (this.#kind === '-') this.#text += String.fromCharCode(byte);
      // A minus sign lies below the digits, so it makes the number negative.
      else this.#number = (10 * this.#number + byte - ZERO) | 0;
    }
    this.#bulkBytesLeft = at - bytes.length;
  }

  /** Returns the bytes of the bulk string that follows the line, or 0. */
  #read(kind: string, number: number, text: string): number {
    const { outcome } = this;
    if (kind === '-' && text.includes(END)) {
      this.isAtEnd = true;
      // The reply to RESET.
      outcome.replies--;
      return 0;
    }
    if (this.#elementsLeft > 0) this.#elementsLeft--;
    else outcome.replies++;
    if (kind === '-') {
      if (outcome.error === null) outcome.errorAt = outcome.replies - 1;
      outcome.error ??= text;
      if (UNAVAILABLE.test(text)) outcome.unavailable ??= text;
    }
    if (number < 0) return 0;
    if (kind === '*' || kind === '~') this.#elementsLeft += number;
    else if (kind === '%') this.#elementsLeft += 2 * number;
    return kind === '$' || kind === '=' ? number + 2 : 0;
  }
}

/** One command, encoded once and sent `times` times. */
export const repeated = (words: Words, times: number): Uint8Array[] =>
  Array(times).fill(encodeCommands([words]));

export function exchange(address: Address, pieces: readonly Uint8Array[]): Promise<Outcome> {
  const counter = new ReplyCounter();
  const socket = net.connect(address).setNoDelay().setTimeout(SILENCE_MS_MAX);
  socket.cork();
  for (const piece of [...pieces, TAIL]) socket.write(piece);
  socket.uncork();
  return new Promise((resolve) => {
    const end = (lost: string | null): void => {
      resolve({ ...counter.outcome, lost });
      socket.destroy();
    };
    socket.on('data', (bytes: Buffer) => {
      counter.receive(bytes);
      if (counter.isAtEnd) end(null);
    });
    socket.on('timeout', () => end(`no reply for ${SILENCE_MS_MAX / 1000} s`));
    socket.on('error', ({ message }) => end(message));
    socket.on('close', () => end('the node closed the connection'));
  });
}

/** Returns the replies, on a new connection. */
export function ask(address: Address, commands: readonly Words[]): Promise<RespReply[]> {
  const connection = new RespConnection(address, { timeoutMs: SILENCE_MS_MAX });
  return connection.pipeline(commands).finally(() => connection.close());
}

/** Fails unless every command succeeds. */
export async function succeed(address: Address, pieces: readonly Uint8Array[]): Promise<void> {
  const { lost, error } = await exchange(address, pieces);
  demand(lost === null && error === null, `${lost ?? error}`);
}
