/**
 * How much a word of a query adds to the score of a document. The arithmetic gives the same bits on
 * every machine.
 */
import { binaryLogarithm, exponential, naturalLogarithm } from '../../../../base/logarithm.ts';
import type { Job } from '../../../budget/job.ts';
import type { Length } from '../definitions/reader.ts';
import type { IndexReader } from '../index/index-reader.ts';
import { type Combine, type Hits, rescored, sum } from './hits.ts';
import type { SearchMeter } from './meter.ts';

// biome-ignore format: a list
export const SCORERS = [
  'BM25STD', 'BM25', 'BM25STD.NORM', 'BM25STD.TANH', 'TFIDF', 'TFIDF.DOCNORM', 'DISMAX', 'DOCSCORE',
] as const;

export type ScorerName = (typeof SCORERS)[number];

export const isTfIdf = (name: ScorerName): boolean => name === 'TFIDF' || name === 'TFIDF.DOCNORM';

/** Okapi BM25's usual parameters: how soon repetitions stop counting, and how much length matters. */
const K1 = 1.2;
const B = 0.75;
/** Weights and frequencies are cut to this, so that no score is infinite. */
export const WEIGHT_MAX = 1e30;

export class Scorer {
  /** The score of a document that matches several alternatives. */
  readonly combine: Combine;
  readonly #name: ScorerName;
  readonly #index: IndexReader;
  readonly #meter: SearchMeter;
  /**
   * The caller may read all documents. Otherwise no score depends on other documents, since the
   * rarity of a word would tell how many of them have it.
   */
  readonly #seesAll: boolean;
  /** A frequency is divided by the document's length, or for TFIDF by that of its most frequent word. */
  readonly #divisor: Length;

  constructor(name: ScorerName, index: IndexReader, meter: SearchMeter, seesAll: boolean) {
    this.combine = name === 'DISMAX' ? Math.max : sum;
    this.#name = name;
    this.#index = index;
    this.#meter = meter;
    this.#seesAll = seesAll;
    this.#divisor = name === 'TFIDF' ? 'frequencyMax' : 'length';
  }

  /** The inverse document frequency of a word that `count` documents have. */
  rarity(count: number): number {
    if (this.#name === 'DISMAX' || !this.#seesAll) return 1;
    const all = Math.max(this.#index.documentCount, count);
    if (isTfIdf(this.#name)) return binaryLogarithm(1 + all / Math.max(count, 1));
    return naturalLogarithm(1 + (all - count + 0.5) / (count + 0.5));
  }

  /** What the word's `frequency` in a document counts. Each occurrence has its field's weight. */
  presence(document: number, frequency: number): number {
    const name = this.#name;
    if (name === 'DISMAX' || frequency === 0) return frequency;
    const divisor = this.#index.lengthOf(document, this.#divisor) || 1;
    if (isTfIdf(name)) return frequency / divisor;
    const { totalLength, documentCount } = this.#index;
    const relativeLength = this.#seesAll ? (divisor * documentCount) / Math.max(totalLength, 1) : 1;
    return (frequency * (K1 + 1)) / (frequency + K1 * (1 - B + B * relativeLength));
  }

  /** What `*` counts. For TFIDF it is a word that each document has once. */
  wildcard(document: number): number {
    return isTfIdf(this.#name) ? this.presence(document, 1) : 1;
  }

  /** Turns the sums over a query's words into final scores. */
  *finished(hits: Hits, tanhFactor: number): Job<Hits> {
    const meter = this.#meter;
    const name = this.#name;
    const factor = name === 'DISMAX' ? 1 : this.#index.definition.score;
    if (name === 'DOCSCORE') return yield* rescored(meter, hits, 1, () => factor);
    if (name === 'BM25STD.TANH') {
      const tanh = (x: number): number => 1 - 2 / (exponential(2 * Math.min(x, 32)) + 1);
      return yield* rescored(meter, hits, 2, (_, score) => tanh((factor * score) / tanhFactor));
    }
    if (name === 'BM25STD.NORM') {
      let best = 0;
      for (let row = 0; row < hits.count; row++) {
        best = Math.max(best, hits.scoreAt(row));
        if (meter.isDueAfter(1)) yield;
      }
      return best === 0 ? hits : yield* rescored(meter, hits, 1, (_, score) => score / best);
    }
    return factor === 1 ? hits : yield* rescored(meter, hits, 1, (_, score) => factor * score);
  }
}
