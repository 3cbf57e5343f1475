/**
 * Finds the shard whose expiry heap has the earliest deadline. Every turn asks for it, and so does each
 * removal of an expired key. Shards are in hash order, so the first shard wins a tie.
 */
import type { ExpiryHeap } from './expiry.ts';

const UNKNOWN = -1;

export class Earliest {
  readonly #heaps: readonly ExpiryHeap[];
  /** The first deadline of each heap. Side by side, they take a sixteenth of the cache lines. */
  readonly #deadlines: Float64Array;
  #shard = 0;

  /** The heaps are empty. */
  constructor(heaps: readonly ExpiryHeap[]) {
    this.#heaps = heaps;
    this.#deadlines = new Float64Array(heaps.length).fill(Number.POSITIVE_INFINITY);
  }

  /** The earliest deadline; Infinity when there is none. */
  get deadline(): number {
    return this.#deadlines[this.#find()]!;
  }

  /** The record that has it. */
  get first(): number {
    return this.#heaps[this.#find()]!.first;
  }

  /** Call it after each change of this shard's heap. */
  note(shard: number): void {
    const deadlines = this.#deadlines;
    const { deadline } = this.#heaps[shard]!;
    if (deadline === deadlines[shard]) return;
    const known = this.#shard;
    if (known === shard || (known !== UNKNOWN && deadline <= deadlines[known]!)) {
      this.#shard = UNKNOWN;
    }
    deadlines[shard] = deadline;
  }

  #find(): number {
    if (this.#shard !== UNKNOWN) return this.#shard;
    const deadlines = this.#deadlines;
    let found = 0;
    for (let shard = 1; shard < deadlines.length; shard++) {
      if (deadlines[shard]! < deadlines[found]!) found = shard;
    }
    this.#shard = found;
    return found;
  }
}
