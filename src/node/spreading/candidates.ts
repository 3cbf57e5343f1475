/**
 * For `kv group check`: which of some prefixes could be spread without breaking a request.
 *
 * A request *combines* a prefix if it must be atomic and has a key with that prefix, unless all its
 * keys have that prefix and one tag. So any number of prefixes that no request combines can be spread
 * together. Each candidate is a bit.
 */
import type { Ring, RingPoint } from '../../core/router/ring.ts';
import { SpreadPrefixes } from '../../core/spread-prefixes.ts';

export class Candidates {
  /** It has the tag patterns, and no home group. */
  readonly ring: Ring;
  readonly #texts: readonly string[];
  readonly #prefixes: readonly SpreadPrefixes[];
  #combined = 0;

  constructor(texts: readonly string[], ring: Ring) {
    this.ring = ring;
    this.#texts = texts;
    this.#prefixes = texts.map((text) => new SpreadPrefixes(text));
  }

  /** The candidates that some request has combined. */
  get combined(): string[] {
    return this.#texts.filter((_, at) => (this.#combined & (1 << at)) !== 0);
  }

  bitsWhere(test: (prefix: SpreadPrefixes) => boolean): number {
    return this.#prefixes.reduce((bits, prefix, at) => (test(prefix) ? bits | (1 << at) : bits), 0);
  }

  note({ combined }: Combination): void {
    this.#combined |= combined;
  }
}

/** The keys of one request or script that must be atomic. */
export class Combination {
  readonly #candidates: Candidates;
  /** The candidates that some key has, and those that could be spread with all keys in one group. */
  #touched = 0;
  #harmless = -1;
  #point: RingPoint | null = null;

  constructor(candidates: Candidates) {
    this.#candidates = candidates;
  }

  get combined(): number {
    return this.#touched & ~this.#harmless;
  }

  addKey(key: Uint8Array): void {
    const bits = this.#candidates.bitsWhere((prefix) => prefix.spreads(key, 0, key.length));
    const point = this.#candidates.ring.pointOf(key);
    this.#point ??= point;
    const hasSameTag = point.high === this.#point.high && point.low === this.#point.low;
    this.#touched |= bits;
    this.#harmless &= hasSameTag ? bits : 0;
  }

  /** It may use any key that starts with these bytes, which only the home group allows. */
  addPrefix(bytes: Uint8Array): void {
    this.#touched |= this.#candidates.bitsWhere((prefix) => prefix.overlapping(bytes) !== null);
    this.#harmless = 0;
  }
}
