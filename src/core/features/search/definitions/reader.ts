/**
 * What commands read from an index. index/index-reader.ts opens the lists and documents.
 *
 * 1. A document is a number. It stands for one key while the command runs, and means nothing afterwards.
 *    Its order is not that of the keys, and differs in a restored cluster.
 * 2. Every method counts its own work for the turn's budget, and takes logarithmic time. So a loop over
 *    them needs only `if (keys.isDue) yield`.
 * 3. All strings have one character for each byte.
 */

import type { Span } from '../../../commands/collection.ts';
import type { Stemmers } from '../../../commands/stemmers.ts';
import type { Exact } from './numbers.ts';

/** Stored documents count from 0, and fill gaps. Those that the reader has indexed itself start here. */
export const FIRST_UNSTORED = 2 ** 29;
/** It is greater than every document, and ends each list. */
export const NO_DOCUMENT = 2 ** 30 - 1;

/** A list of entries with a cursor, which starts before the first. */
export interface Entries {
  /** At least the number of entries, and equal to it if `IndexReader.areSizesExact`. */
  readonly size: number;
  /** Moves to the next entry and returns its document, or NO_DOCUMENT. */
  next(): number;
}

/** Documents in ascending order, each once. */
export interface Postings extends Entries {
  /** Moves forwards or backwards to the first document that is at least this one, and returns it. */
  seek(document: number): number;
  /** For a word, a stem or a sound: where the current document has it, by ascending attribute. */
  occurrences(): Occurrences[];
  /**
   * The sum of the weights of those occurrences. `weights` is by the attribute's position, and an
   * attribute with a negative one does not count. −1: no occurrence counts.
   */
  frequency(weights: readonly number[]): number;
}

/** What a score may be divided by. */
export type Length = 'length' | 'frequencyMax';

export interface Occurrences {
  /** The attribute's position in the definition. */
  readonly attribute: number;
  /** Ascending. Stop words take no position, and each further text of an attribute starts after a gap. */
  readonly positions: readonly number[];
}

/** Entries by their number, and then by document. A document comes once for each different number. */
export interface NumberEntries extends Entries {
  readonly number: Exact;
}

export interface NumberRange {
  readonly min: Exact;
  readonly max: Exact;
  readonly excludesMin: boolean;
  readonly excludesMax: boolean;
}

/** The content of a document's key. A span is valid until the next call. */
export interface Source {
  /** Those of the store that has the key. */
  readonly stemmers: Stemmers;
  /** The secret seed of that store's tables, in hex digits. */
  readonly seed: string;
  /** That store's feature level. */
  readonly level: number;
  /** For JSON: the document's text. */
  json(): Uint8Array;
  /** For a hash: one field. Null: it is missing. */
  field(name: string): Span | null;
  /** For a hash: all fields with their values, in the order of HGETALL. */
  fields(): Iterable<readonly [name: Span, value: Span]>;
}

/** For each attribute's position, the document's packed vectors. */
export type Vectors = readonly (readonly Uint8Array[])[];
