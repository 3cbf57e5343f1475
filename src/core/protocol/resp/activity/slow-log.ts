/** The newest requests that took long, and the traces of open requests that may still do so. */
import { Excerpt } from './excerpt.ts';

/** Bounds `slowlog-max-len`. An entry has up to 9 KiB. */
export const SLOW_ENTRIES_MAX = 4096;
const SPARE_TRACES_MAX = 1024;
const EXCERPT_LIMITS = { words: 32, wordBytes: 128 };

/** Times are those of turns, in microseconds. */
export interface Trace {
  readonly excerpt: Excerpt;
  arrivedAt: number;
  /** When it was proposed or forwarded. -1: it was not. */
  sentAt: number;
  /** When the first slice of a long search had run. -1: it is none. */
  postponedAt: number;
}

export interface SlowEntry {
  id: number;
  readonly wallMs: number;
  readonly micros: number;
  /** Its words become text only when somebody asks: a stall makes all requests slow at once. */
  readonly trace: Trace;
  readonly address: string;
  readonly name: string;
  /** Where it spent the most time. */
  readonly stage: string;
}

export class SlowLog {
  /** Negative: nothing is logged. */
  thresholdMicros = 10_000;
  /** Oldest first. */
  readonly entries: SlowEntry[] = [];
  #entriesMax = 128;
  #nextId = 0;
  readonly #spare: Trace[] = [];

  get entriesMax(): number {
    return this.#entriesMax;
  }

  set entriesMax(count: number) {
    this.#entriesMax = count;
    this.entries.splice(0, this.entries.length - count);
  }

  /** Numbers the entry, and takes over its trace. */
  add(entry: SlowEntry): void {
    entry.id = this.#nextId++;
    this.entries.push(entry);
    if (this.entries.length > this.#entriesMax) this.recycle(this.entries.shift()!.trace);
  }

  takeTrace(): Trace {
    return (
      this.#spare.pop() ?? {
        excerpt: new Excerpt(EXCERPT_LIMITS),
        arrivedAt: 0,
        sentAt: -1,
        postponedAt: -1,
      }
    );
  }

  recycle(trace: Trace): void {
    if (this.#spare.length < SPARE_TRACES_MAX) this.#spare.push(trace);
  }
}
