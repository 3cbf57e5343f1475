/**
 * Ends the calls whose `grpc-timeout` has passed.
 *
 * Most calls have a deadline and end long before it, so a call gets no timer. A connection keeps only
 * the earliest deadline that it has seen. At that time it looks through its open calls.
 */
import { type Millis, NEVER } from '../../../base/units.ts';
import { GRPC } from '../../etcd/errors.ts';
import type { Call, CallStatus } from '../grpc/call.ts';
import type { HttpState } from './state.ts';

/** The least time between two searches, and so the most by which a call outlasts its deadline. */
const INTERVAL_MS = 50;

const EXCEEDED = { code: GRPC.DEADLINE_EXCEEDED, text: 'context deadline exceeded' };

/** Returns the call's deadline if it stays open. */
export function expireCall(
  call: (Call & { fail(status: CallStatus): void }) | null,
  now: Millis,
): number {
  if (call === null || !call.isOpen) return NEVER;
  if (now < call.deadline) return call.deadline;
  call.fail(EXCEEDED);
  return NEVER;
}

export class Deadlines {
  /** When the node must call `expire`. */
  dueAt: number = NEVER;
  #restsUntil = 0;
  readonly #connections = new Set<HttpState>();

  /** `deadline` is the connection's earliest. */
  add(http: HttpState, deadline: number): void {
    http.deadline = deadline;
    this.#connections.add(http);
    this.dueAt = Math.min(this.dueAt, Math.max(deadline, this.#restsUntil));
  }

  forget(http: HttpState): void {
    http.deadline = NEVER;
    this.#connections.delete(http);
  }

  expire(now: Millis): void {
    this.dueAt = NEVER;
    this.#restsUntil = now + INTERVAL_MS;
    for (const http of this.#connections) {
      const next = now < http.deadline ? http.deadline : http.dialect.expire(now);
      if (next === NEVER) this.forget(http);
      else this.add(http, next);
    }
  }
}
