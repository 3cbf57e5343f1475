/**
 * Counts the most used keys in fixed memory, after Misra and Gries. A use of a key without a cell takes
 * a vote from the weakest cell of its bucket, and takes over a cell that has no votes left.
 */
import { idOf } from './use-counts.ts';

const WAYS = 4;
const CELLS = 1024;

export interface HotCount {
  readonly database: number;
  readonly hashHigh: number;
  readonly reads: number;
  readonly writes: number;
}

export class HotCounts {
  readonly #hashes = new Int32Array(CELLS);
  readonly #databases = new Uint8Array(CELLS);
  readonly #votes = new Float64Array(CELLS);
  readonly #reads = new Float64Array(CELLS);
  readonly #writes = new Float64Array(CELLS);

  /** Counts one use of a key. `hashHigh` is the upper half of its hash, as a signed integer. */
  note(database: number, hashHigh: number, isRead: boolean): void {
    const votes = this.#votes;
    const bucket = idOf(database, hashHigh) & (CELLS - WAYS);
    let weakest = bucket;
    for (let at = bucket; at < bucket + WAYS; at++) {
      if (this.#hashes[at] === hashHigh && this.#databases[at] === database) {
        this.#count(at, isRead);
        return;
      }
      if (votes[at]! < votes[weakest]!) weakest = at;
    }
    if (--votes[weakest]! > 0) return;
    this.#hashes[weakest] = hashHigh;
    this.#databases[weakest] = database;
    votes[weakest] = 0;
    this.#reads[weakest] = 0;
    this.#writes[weakest] = 0;
    this.#count(weakest, isRead);
  }

  /** Multiplies every count by `share`, so that older uses weigh less. */
  fade(share: number): void {
    for (const counts of [this.#votes, this.#reads, this.#writes]) {
      for (let at = 0; at < CELLS; at++) counts[at]! *= share;
    }
  }

  /** Returns the counts of the tracked keys, unsorted. */
  list(): HotCount[] {
    return Array.from(this.#hashes, (hash, at) => ({
      database: this.#databases[at]!,
      hashHigh: hash >>> 0,
      reads: this.#reads[at]!,
      writes: this.#writes[at]!,
    })).filter(({ reads, writes }) => reads + writes >= 1);
  }

  #count(at: number, isRead: boolean): void {
    this.#votes[at]!++;
    (isRead ? this.#reads : this.#writes)[at]!++;
  }
}
