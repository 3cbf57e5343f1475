/**
 * What scripts have cost on this node. Nothing else can tell the intake the work of the next one.
 *
 * 1. A script is expected to cost as much as its recent runs did at most.
 * 2. A new script goes alone: the connection's next request waits for its reply. That is left out
 *    while many new ones come and none is long, as when a program writes its values into the source.
 * 3. A node does not run all scripts that it forwards. Such an unknown one gets a fixed share of a
 *    connection's open work. If one exceeds a limit, or the leader says that it is busy, unknown
 *    scripts go one at a time for a while.
 * 4. Runs on small values say nothing about a call that names a huge one. Such a call is expected to
 *    read the whole value, unless the script has run since the first such call and stayed cheap.
 */
import { getU32 } from '../../base/bytes.ts';
import { crc32c } from '../../base/crc32c.ts';
import type { Millis } from '../../base/units.ts';
import type { Arguments } from '../../core/commands/arguments.ts';
import { HUGE_BYTES } from '../../core/engine/table/slab.ts';
import type { NodeConfig } from '../config.ts';

const KNOWN_MAX = 4096;
/** A script is known by this many bytes of its source or SHA-1. */
const NAME_BYTES_MAX = 64 * 1024;
/** A connection has at most this many scripts open, and this many unknown ones. */
const OPEN_MAX = 128;
const OPEN_UNKNOWN_MAX = 16;
/** So many new scripts go alone, within a timeout. */
const ALONE_MAX = 16;
/** In place of the work of a script that was accepted, and has not run here. */
const UNKNOWN = -1;
/** What is left of an estimate after a cheaper run. */
const DECAY = 0.75;
/** The work of a long script: about 2 ms. */
const LONG_WORK = 2 * 1024 * 1024;
/** Rule 4 starts afresh this often, so that one dear run does not count for ever. */
const PEAKS_MS = 60_000;

type Config = Pick<NodeConfig, 'limits' | 'requestTimeoutMs'>;

function nameOf({ source, at, bytes }: Arguments): number {
  // In EVALSHA and EVALSHA_RO, the fifth letter is an S.
  if (bytes[0]! > 4 && (source[at[0]! + 4]! | 0x20) === 0x73 && bytes[1]! >= 8) {
    return (Math.imul(getU32(source, at[1]!), 0x9e37_79b1) ^ getU32(source, at[1]! + 4)) >>> 2;
  }
  return crc32c(source, at[1]!, at[1]! + Math.min(bytes[1]!, NAME_BYTES_MAX)) >>> 2;
}

export class ScriptCosts {
  readonly #config: Config;
  readonly #known = new Map<number, number>();
  /** For rule 4: each script's most work since a call of it has named a huge value. */
  readonly #peaks = new Map<number, number>();
  #peaksUntil = 0;
  #waryUntil = 0;
  /** The new scripts since the last pause between them, and when the last one came. */
  #newCount = 0;
  #newAt = 0;

  constructor(config: Config) {
    this.#config = config;
  }

  /** `args`: the words of EVAL or one of its relatives. `namedBytes`: the largest value that they name. */
  estimate(args: Arguments, now: Millis, namedBytes = 0): number {
    const { openWorkMax } = this.#config.limits;
    const name = nameOf(args);
    const work = this.#known.get(name);
    if (work !== undefined && work !== UNKNOWN) {
      const readBytes = namedBytes >= HUGE_BYTES && this.#mayReadHuge(name, now) ? namedBytes : 0;
      return Math.ceil(Math.max(openWorkMax / OPEN_MAX, work, readBytes));
    }
    const isAlone = (work === undefined && this.#noteNew(name, now)) || now < this.#waryUntil;
    return Math.ceil(isAlone ? openWorkMax : openWorkMax / OPEN_UNKNOWN_MAX);
  }

  #mayReadHuge(name: number, now: Millis): boolean {
    const peaks = this.#peaks;
    if (now >= this.#peaksUntil || peaks.size === KNOWN_MAX) {
      peaks.clear();
      this.#peaksUntil = now + PEAKS_MS;
    }
    const peak = peaks.get(name) ?? UNKNOWN;
    if (peak === UNKNOWN) peaks.set(name, UNKNOWN);
    return peak === UNKNOWN || peak >= HUGE_BYTES;
  }

  /** Returns whether the script goes alone. */
  #noteNew(name: number, now: Millis): boolean {
    if (this.#known.size === KNOWN_MAX) this.#known.clear();
    this.#known.set(name, UNKNOWN);
    if (now - this.#newAt > this.#config.requestTimeoutMs) this.#newCount = 0;
    this.#newAt = now;
    return ++this.#newCount <= ALONE_MAX;
  }

  /** `work` is what the script has done so far. Returns whether that makes it a long script. */
  ran(args: Arguments, work: number, now: Millis): boolean {
    const known = this.#known;
    const name = nameOf(args);
    const before = known.get(name) ?? UNKNOWN;
    if (before === UNKNOWN && known.size === KNOWN_MAX) known.clear();
    known.set(name, Math.max(work, Math.floor(DECAY * before)));
    if (this.#peaks.size > 0 && work > (this.#peaks.get(name) ?? work)) this.#peaks.set(name, work);
    if (work >= LONG_WORK && before < LONG_WORK) this.beWary(now);
    return work >= LONG_WORK;
  }

  /** A script was dearer than expected, so unknown ones may be too. */
  beWary(now: Millis): void {
    this.#waryUntil = now + this.#config.requestTimeoutMs;
    this.#newCount = 0;
  }
}
