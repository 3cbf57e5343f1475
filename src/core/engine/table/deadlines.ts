/**
 * Changes the expiry heaps of a table's shards, and knows which has the earliest deadline. Every turn
 * asks for it, and so does each removal of an expired key. Shards are in hash order, so the first
 * shard wins a tie.
 */
import type { ExpiryHeap } from './expiry.ts';

const UNKNOWN = -1;

export class Deadlines {
  readonly #heaps: readonly ExpiryHeap[];
  /** The first deadline of each heap. Side by side, they take a sixteenth of the cache lines. */
  readonly #deadlines: Float64Array;
  /** The shard with the earliest deadline, or UNKNOWN. */
  #shard = 0;

  /** The heaps are empty. */
  constructor(heaps: readonly ExpiryHeap[]) {
    this.#heaps = heaps;
    this.#deadlines = new Float64Array(heaps.length).fill(Number.POSITIVE_INFINITY);
  }

  /** The earliest deadline; Infinity when there is none. */
  get earliest(): number {
    if (this.#shard === UNKNOWN) this.#find();
    return this.#deadlines[this.#shard]!;
  }

  /** The record that has it. */
  get first(): number {
    if (this.#shard === UNKNOWN) this.#find();
    return this.#heaps[this.#shard]!.first;
  }

  add(shard: number, address: number, hashHigh: number): void {
    this.#heaps[shard]!.add(address, hashHigh);
    this.#note(shard);
  }

  remove(shard: number, address: number): void {
    this.#heaps[shard]!.remove(address);
    this.#note(shard);
  }

  renew(shard: number, address: number): void {
    this.#heaps[shard]!.renew(address);
    this.#note(shard);
  }

  moved(shard: number, from: number, to: number): void {
    this.#heaps[shard]!.moved(from, to);
  }

  #note(shard: number): void {
    const deadlines = this.#deadlines;
    const { deadline } = this.#heaps[shard]!;
    if (deadline === deadlines[shard]) return;
    const known = this.#shard;
    if (known === shard || (known !== UNKNOWN && deadline <= deadlines[known]!)) {
      this.#shard = UNKNOWN;
    }
    deadlines[shard] = deadline;
  }

  #find(): void {
    const deadlines = this.#deadlines;
    let found = 0;
    for (let shard = 1; shard < deadlines.length; shard++) {
      if (deadlines[shard]! < deadlines[found]!) found = shard;
    }
    this.#shard = found;
  }
}
