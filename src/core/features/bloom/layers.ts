/**
 * The sizes of a Bloom filter that grows (ADR 0119). They are part of the stored format.
 *
 * A filter is a list of *layers*, each a plain Bloom filter, and new items go to the last one. When
 * that has its capacity, a larger one follows (Almeida et al., "Scalable Bloom filters", 2007).
 *
 * 1. An item may seem to be in any layer, so their rates of false positives add up. Layer n, from 0,
 *    gets 1 / ((n + 1)(n + 2)) of the filter's rate. These shares sum to less than 1. The paper's
 *    geometric series would make each of many equal layers need more hash functions than the last.
 * 2. The layers follow from the shape and the number of items, so nothing else is stored of them.
 */
import { binaryLogarithm, naturalLogarithm, power } from '../../../base/logarithm.ts';

/** With its key, a block is the largest cell that a page of a tree holds without a further record. */
export const BLOCK_BYTES = 232;
export const BLOCK_BITS = 8 * BLOCK_BYTES;
/** An item sets at most so many bits in one block, and goes on in another. */
export const HASHES_PER_BLOCK = 12;
/** Blocks fill unevenly, which raises the rate. This much more room makes up for it. */
const UNEVEN_BLOCKS_FACTOR = 1.05;

/** The limit on the capacity of one layer. */
export const CAPACITY_MAX = 2 ** 32;
export const EXPANSION_MAX = 32_768;
/** A lookup visits every layer. */
export const LAYERS_MAX = 1024;
/** An item's hash has 64 bits, so more room would not make a lower rate true. */
const RATE_MIN = 1e-18;

/** What BF.RESERVE decides. It never changes afterwards. */
export interface Shape {
  /** The highest share of false positives, above 0 and below 1. */
  readonly rate: number;
  /** The capacity of the first layer. */
  readonly capacity: number;
  /** Each layer has this many times the capacity of the one before it. 0: the filter never grows. */
  readonly expansion: number;
}

export interface Layer {
  readonly rate: number;
  readonly capacity: number;
  /** The capacity of this layer and all before it. */
  readonly totalCapacity: number;
  readonly hashes: number;
  readonly blocks: number;
}

export const isSameShape = (left: Shape, right: Shape): boolean =>
  left.rate === right.rate &&
  left.capacity === right.capacity &&
  left.expansion === right.expansion;

/**
 * The layers that filters of one shape have or will have. It computes each when it is first needed.
 * Counting them takes no logarithm, because a chunk of 32 bytes can describe 1,024 layers.
 */
export class Layers implements Shape {
  readonly rate: number;
  readonly capacity: number;
  readonly expansion: number;
  readonly #known: (Layer | undefined)[] = [];
  /** By layer: its `totalCapacity`. */
  readonly #totals: number[] = [];

  constructor({ rate, capacity, expansion }: Shape) {
    this.rate = rate;
    this.capacity = capacity;
    this.expansion = expansion;
  }

  at(index: number): Layer {
    this.#known[index] ??= this.#layer(index);
    return this.#known[index];
  }

  /** The number of layers of a filter with so many items. 0: the filter cannot hold them. */
  countFor(items: number): number {
    const countMax = this.expansion === 0 ? 1 : LAYERS_MAX;
    for (let count = 1; count <= countMax; count++) {
      if (items <= this.#totalAt(count - 1)) return count;
    }
    return 0;
  }

  #totalAt(index: number): number {
    const totals = this.#totals;
    for (let next = totals.length; next <= index; next++) {
      if (next === 0) totals.push(this.capacity);
      else {
        const capacity = Math.min(this.#capacityAt(next - 1) * this.expansion, CAPACITY_MAX);
        totals.push(totals[next - 1]! + capacity);
      }
    }
    return totals[index]!;
  }

  #capacityAt(index: number): number {
    return index === 0 ? this.capacity : this.#totalAt(index) - this.#totalAt(index - 1);
  }

  #layer(index: number): Layer {
    const shares = this.expansion === 0 ? 1 : (index + 1) * (index + 2);
    const rate = Math.max(this.rate / shares, RATE_MIN);
    const capacity = this.#capacityAt(index);
    const hashes = Math.max(1, Math.round(-binaryLogarithm(rate)));
    // This solves rate = (1 − e^(−hashes / bitsPerItem))^hashes.
    const bitsPerItem = -hashes / naturalLogarithm(1 - power(rate, 1 / hashes));
    const blocks = Math.ceil((capacity * bitsPerItem * UNEVEN_BLOCKS_FACTOR) / BLOCK_BITS);
    const totalCapacity = this.#totalAt(index);
    return { rate, capacity, totalCapacity, hashes, blocks: Math.max(1, blocks) };
  }
}
