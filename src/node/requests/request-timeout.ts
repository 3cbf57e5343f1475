/**
 * The timeout of requests, which long work extends.
 *
 * Requests wait for the work that is ahead of them. So the time of all turns that long scripts take,
 * here or at the leader, is added to the timeout. So is the rest of any other job that has become long
 * (store-jobs.ts).
 */
import type { Millis } from '../../base/units.ts';
import type { NodeConfig } from '../config.ts';

/** Long work adds at most this many timeouts. */
const TIMEOUTS_ADDED_MAX = 24;
/** A node says that it is busy for this fraction of a timeout after long work. */
const BUSY_PER_TIMEOUT = 5;

type Config = Pick<NodeConfig, 'requestTimeoutMs'>;

export class RequestTimeout {
  readonly #config: Config;
  #addedMs = 0;
  #now = 0;
  /** This turn extends the timeout, and so does the rest of the job that is paused. */
  #hasRunLong = false;
  /** When long work last ran on this node or its leader, and when on this node. */
  #ranLongAt = 0;
  #ranHereAt = Number.NEGATIVE_INFINITY;

  constructor(config: Config) {
    this.#config = config;
  }

  /** How long a request may have waited, for the share of the timeout that the caller allows it. */
  patienceMs(share = 1): number {
    return share * this.#config.requestTimeoutMs + this.#addedMs;
  }

  /** What this node's own long work adds to the timeout. 0: none has run lately. */
  get busyMs(): number {
    return this.#now - this.#ranHereAt > this.#config.requestTimeoutMs / BUSY_PER_TIMEOUT
      ? 0
      : this.#addedMs;
  }

  /** This turn extends the timeout, and so does the rest of the running job. */
  noteLongWork(): void {
    this.#hasRunLong = true;
  }

  /** A leader that this node waits for has reported its `busyMs`. */
  followLeader(busyMs: number): void {
    this.#extendTo(Math.max(this.#addedMs, busyMs), this.#now);
  }

  /** `isInJob`: the last turn has left a paused job. */
  beginTurn(now: Millis, isInJob: boolean): void {
    if (this.#hasRunLong) {
      this.#extendTo(this.#addedMs + now - this.#now, now);
      this.#ranHereAt = now;
      this.#hasRunLong = isInJob;
    }
    this.#now = now;
  }

  /** Call it before requests are timed out. The extension ends one timeout after the last long work. */
  sweep(): void {
    if (this.#now - this.#ranLongAt > this.#config.requestTimeoutMs) this.#addedMs = 0;
  }

  #extendTo(addedMs: number, now: number): void {
    this.#addedMs = Math.min(addedMs, TIMEOUTS_ADDED_MAX * this.#config.requestTimeoutMs);
    this.#ranLongAt = now;
  }
}
