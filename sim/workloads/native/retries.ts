/**
 * Requests that a client retries in its session, with the same sequence. A refusal means that this
 * attempt was not executed. It says nothing about earlier attempts.
 */
import type { ErrorCode } from '../../../src/base/errors.ts';

/** The client retries after these codes. */
const RETRYABLE: ReadonlySet<string> = new Set<ErrorCode>([
  'UNAVAILABLE',
  'NO_LEADER',
  'UNCERTAIN',
  'OVERLOADED',
  'STORES_MISSING',
]);

const TRIES_MAX = 40;

export interface Retried {
  readonly sequence: number;
  readonly view: { readonly session: number };
  tries: number;
}

export class Retries<Asked extends Retried> {
  #waiting: Asked[] = [];

  get waiting(): readonly Asked[] {
    return this.#waiting;
  }

  /** Queues the request for a retry. False: the refusal is final. */
  keep(asked: Asked, session: number, code: string): boolean {
    const isSame = asked.sequence > 0 && asked.view.session === session;
    if (!isSame || !RETRYABLE.has(code) || ++asked.tries > TRIES_MAX) return false;
    this.#waiting.push(asked);
    return true;
  }

  /** The requests to retry now, oldest first. */
  take(): Asked[] {
    const waiting = this.#waiting;
    this.#waiting = [];
    return waiting.sort((left, right) => left.sequence - right.sequence);
  }
}
