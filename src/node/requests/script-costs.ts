/**
 * What scripts have cost on this node. Nothing else can tell the intake the work of the next one.
 *
 * 1. A script is expected to cost as much as its recent runs did at most.
 * 2. An unknown one gets a fixed share of a connection's open work. A follower never runs the
 *    read-only scripts that it forwards. If one of them exceeds a limit, unknown scripts go one at a
 *    time for a while.
 * 3. Other arguments can make a cheap script run away when many are already in the log. They must
 *    all run, so the time that long scripts take is added to the timeout of requests.
 */
import { getU32 } from '../../base/bytes.ts';
import { crc32c } from '../../base/crc32c.ts';
import type { Millis } from '../../base/units.ts';
import type { Arguments } from '../../core/commands/arguments.ts';
import type { NodeConfig } from '../config.ts';

const KNOWN_MAX = 4096;
/** A script is known by this many bytes of its source or SHA-1. */
const NAME_BYTES_MAX = 64 * 1024;
/** A connection has at most this many scripts open, and this many unknown ones. */
const OPEN_MAX = 128;
const OPEN_UNKNOWN_MAX = 16;
/** What is left of an estimate after a cheaper run. */
const DECAY = 0.75;
/** The work of a long script: about 2 ms. */
const LONG_WORK = 2 * 1024 * 1024;
/** Rule 3 adds at most this many timeouts. */
const TIMEOUTS_ADDED_MAX = 24;

type Config = Pick<NodeConfig, 'limits' | 'requestTimeoutMs'>;

function nameOf({ source, at, bytes }: Arguments): number {
  // In EVALSHA and EVALSHA_RO, the fifth letter is an S.
  if (bytes[0]! > 4 && (source[at[0]! + 4]! | 0x20) === 0x73 && bytes[1]! >= 8) {
    return (Math.imul(getU32(source, at[1]!), 0x9e37_79b1) ^ getU32(source, at[1]! + 4)) >>> 2;
  }
  return crc32c(source, at[1]!, at[1]! + Math.min(bytes[1]!, NAME_BYTES_MAX)) >>> 2;
}

export class ScriptCosts {
  /** What rule 3 adds now. */
  #addedMs = 0;
  readonly #config: Config;
  readonly #known = new Map<number, number>();
  #now = 0;
  #waryUntil = 0;
  #hasRunLong = false;
  #ranLongAt = 0;

  constructor(config: Config) {
    this.#config = config;
  }

  /** How long a request may have waited, for the share of the timeout that the caller allows it. */
  patienceMs(share = 1): number {
    return share * this.#config.requestTimeoutMs + this.#addedMs;
  }

  /** `args`: the words of EVAL or one of its relatives. */
  estimate(args: Arguments): number {
    const { openWorkMax } = this.#config.limits;
    const unknown = this.#now < this.#waryUntil ? openWorkMax : openWorkMax / OPEN_UNKNOWN_MAX;
    return Math.ceil(Math.max(openWorkMax / OPEN_MAX, this.#known.get(nameOf(args)) ?? unknown));
  }

  ran(args: Arguments, work: number, isLogged: boolean): void {
    const known = this.#known;
    const name = nameOf(args);
    const before = known.get(name);
    if (before === undefined && known.size === KNOWN_MAX) known.clear();
    known.set(name, Math.max(work, Math.floor(DECAY * (before ?? 0))));
    if (work < LONG_WORK) return;
    if (before === undefined) this.beWary();
    // Reads go on without a quorum, and must not put off the timeouts that report that.
    this.#hasRunLong ||= isLogged;
  }

  /** An unknown script was expensive, so others may be too. */
  beWary(): void {
    this.#waryUntil = this.#now + this.#config.requestTimeoutMs;
  }

  beginTurn(now: Millis): void {
    const { requestTimeoutMs } = this.#config;
    if (this.#hasRunLong) {
      const most = TIMEOUTS_ADDED_MAX * requestTimeoutMs;
      this.#addedMs = Math.min(this.#addedMs + now - this.#now, most);
      this.#ranLongAt = now;
      this.#hasRunLong = false;
    } else if (this.#addedMs > 0 && now - this.#ranLongAt > requestTimeoutMs) this.#addedMs = 0;
    this.#now = now;
  }
}
