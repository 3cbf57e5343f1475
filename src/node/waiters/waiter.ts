/** One blocking command of a connection, from its arrival to its reply. */
import type { Rights } from '../../core/access/rights.ts';
import type { Wait, Waiting } from '../../core/protocol/resp/waits.ts';
import type { Connection } from '../clients/connection.ts';
import type { Queue } from './queues.ts';

/** Roughly the memory of a waiter without its words, and of its place in one queue. */
const WAITER_BYTES = 1024;
const KEY_BYTES = 256;

export const bytesOf = ({ from, to }: Wait, payloadBytes: number): number =>
  WAITER_BYTES + KEY_BYTES * (to - from) + 3 * payloadBytes;

export interface Arrival {
  readonly connection: Connection;
  readonly slot: number;
  readonly wait: Wait;
  /** The command as the store takes it. */
  readonly payload: Uint8Array;
}

/** How things stood when a waiter blocked without a probe (assumptions.ts). */
interface Assumption {
  /** The term in which this node led the group and had applied all commits, or null. */
  readonly term: number | null;
  /** The last index of the group's log, and the number of the waiters' next request. */
  readonly index: number;
  readonly write: number;
  /** When the probe is due. */
  readonly until: number;
}

export class Waiter implements Waiting {
  readonly connection: Connection;
  readonly slot: number;
  readonly wait: Wait;
  readonly database: number;
  readonly bytes: number;
  payload: Uint8Array;
  /** The rights against which its command was last checked. */
  rights: Rights;
  /** One for each key, in the command's order. Empty until it starts. */
  queues: readonly Queue[] = [];
  spansGroups = false;
  startedAt = 0;
  timeoutAt = Number.POSITIVE_INFINITY;
  /** For XREAD: the id after which it waits, for each key. */
  after: readonly bigint[] = [];
  /** The leader has said what its keys hold, or its assumption is confirmed. */
  isProbed = false;
  isBlocked = false;
  /** Its connection has waited before, so it may block without a probe. */
  mayAssume = false;
  /** Only while it is blocked and not probed. */
  assumption: Assumption | null = null;
  /** The one of `queues` that has something for it. Never null during an attempt. */
  wanted: Queue | null = null;
  /** Only a push that is not yet committed has given it `wanted` (pushes.ts). */
  isEarly = false;
  hasFailedEarly = false;
  /** The number of its reads that have no answer yet. */
  reads = 0;
  /** A write of it may still take an element. */
  isAttempting = false;
  /** After a full quota has refused its attempt: the earliest time for the next one. */
  attemptAt = 0;
  /** When its last request was sent, in microseconds. */
  sentAt = 0;
  unblocked: 'timeout' | 'error' | null = null;
  isOver = false;
  readonly #due: Set<Waiter>;

  /** `due`: the waiters that the next turn looks at. */
  constructor({ connection, slot, wait, payload }: Arrival, due: Set<Waiter>) {
    this.connection = connection;
    this.slot = slot;
    this.wait = wait;
    this.payload = payload;
    this.database = connection.protocol.resp!.database;
    this.bytes = bytesOf(wait, payload.length);
    this.rights = connection.protocol.login.rights;
    this.#due = due;
  }

  review(): void {
    if (!this.isOver) this.#due.add(this);
  }

  /** Like `review`, but it goes behind all waiters that are due already. */
  reviewLast(): void {
    this.#due.delete(this);
    this.review();
  }

  unblock(withError: boolean): boolean {
    if (this.unblocked !== null) return false;
    this.unblocked = withError ? 'error' : 'timeout';
    this.review();
    return true;
  }
}
