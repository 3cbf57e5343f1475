/**
 * An index as a running command sees it: with the request's own writes, and without expired keys.
 *
 * 1. A document is a number. It stands for one key while the command runs, and means nothing afterwards.
 *    Its order is not that of the keys, and differs in a restored cluster.
 * 2. Every method counts its own work for the turn's budget, and takes logarithmic time. So a loop over
 *    them needs only `if (keys.isDue) yield`.
 * 3. All strings have one character for each byte.
 */
import type { Span } from '../../../commands/collection.ts';
import type { Attribute, Definition } from './definition.ts';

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
  readonly number: number;
}

export interface NumberRange {
  readonly min: number;
  readonly max: number;
  readonly excludesMin: boolean;
  readonly excludesMax: boolean;
}

/** Different terms in the order of their bytes. Some may have no documents unless `areSizesExact`. */
export interface Terms {
  /** Null: there is no further term. */
  next(): string | null;
}

/** What the index keeps of one document. */
export interface IndexedDocument {
  readonly key: string;
  /** The sum of its words' weights, without stop words. It is rounded to a whole number. */
  readonly length: number;
  /** The same sum for the one word that has the largest. */
  readonly frequencyMax: number;
  /** For NUMERIC, its different numbers. For GEO, the scores of its places (geo/grid.ts). */
  numbers(attribute: Attribute): number[];
  tags(attribute: Attribute): string[];
  /** The work that those two have done so far, in the steps of a search. The caller counts it. */
  readonly steps: number;
}

/** The content of a document's key. A span is valid until the next call. */
export interface Source {
  /** For JSON: the document's text. */
  json(): Uint8Array;
  /** For a hash: one field. Null: it is missing. */
  field(name: string): Span | null;
  /** For a hash: all fields with their values, in the order of HGETALL. */
  fields(): Iterable<readonly [name: Span, value: Span]>;
}

/** For each attribute's position, the document's packed vectors. */
export type Vectors = readonly (readonly Uint8Array[])[];

export interface IndexReader {
  readonly definition: Definition;
  /** These two are always exact: the number of documents, and the sum of their lengths. */
  readonly documentCount: number;
  readonly totalLength: number;
  /** The stored documents that the reader leaves out. Their keys have changed or expired. */
  readonly hidden: ReadonlySet<number>;
  /** The vectors of the documents from FIRST_UNSTORED on, in their order. */
  readonly unstoredVectors: readonly Vectors[];
  /** True if nothing is hidden, which is the usual case. */
  readonly areSizesExact: boolean;

  all(): Postings;
  /** All documents: first those from FIRST_UNSTORED on, then the others in the order of their keys. */
  byKey(): Entries;
  /** The tag must be normalized. With INDEXEMPTY it may be empty. */
  tag(attribute: Attribute, tag: string): Postings;
  /** The documents that have the folded word in any TEXT attribute. The empty word is for INDEXEMPTY. */
  word(word: string): Postings;
  /** The documents with a word whose `indexedStemOf` this is, in attributes without NOSTEM. */
  stem(stem: string): Postings;
  /** The documents with a word whose `soundOf` this is, in attributes with PHONETIC. */
  sound(sound: string): Postings;
  /** Only an attribute with INDEXMISSING has such documents. */
  missing(attribute: Attribute): Postings;
  /** For NUMERIC, and for the scores of GEO. */
  numbers(attribute: Attribute, range: NumberRange, isDescending?: boolean): NumberEntries;
  /** The words of all TEXT attributes that start with the prefix. */
  words(prefix: string): Terms;
  tags(attribute: Attribute, prefix: string): Terms;

  keyOf(document: number): string;
  /** It costs one search of the tree, or less soon after a lower document. */
  document(document: number): IndexedDocument;
  /** The same as that field of `document`, at almost no cost. */
  lengthOf(document: number, kind: Length): number;
  /** Null: the key is no document of this index. */
  documentOf(key: string): number | null;
  /** The key joins the request's draft, and counts towards its limit on work. */
  source(document: number): Source;
  /** The same content, for any number of documents. It is valid until the next call, and is no use of the key. */
  peek(document: number): Source;
}
