/**
 * The cells of the tree that holds all search indexes of a group. Their keys and values are strings
 * here, with one character for each byte. docs/internals/formats/search.md describes them.
 *
 * A key starts with the u16 id of its index. What follows is one of these:
 *
 *   TOTALS                      → the build's progress, and sums over all documents
 *   LEFT_OUT · attribute · document → a hash of the values that a partial document lacks
 *   WAITING · key               → nothing: the key is yet to become a partial document
 *   NAME · key                  → its document
 *   FAILURE · key               → why it is no document, or a partial one
 *   DOCUMENT · document         → its key, its length, and its terms
 *   a term · document           → for a word, a stem or a sound, its positions
 *
 * A PACKED index has that last cell only for numbers. Its other terms have blocks (blocks.ts).
 *
 * A *term* is a word, a stem, a sound, or an attribute with one tag, one number or no value. Integers are
 * big-endian, so that the documents of a term are in order.
 */

import { getU32BE } from '../../../../base/bytes.ts';
import { copyBytes } from '../../../../base/copy.ts';
import { latin1, latin1Bytes } from '../../../commands/arguments.ts';
import type { Span } from '../../../commands/collection.ts';
import { putScore, SCORE_BYTES, scoreIn } from '../../zsets/public.ts';
import { type Attribute, type Definition, FORMAT } from '../definitions/definition.ts';
import type { Exact } from '../definitions/numbers.ts';
import type { Occurrences } from '../definitions/reader.ts';

import type { Progress } from './progress.ts';

export const KIND = {
  TOTALS: '\x00',
  /** These two came with feature level 9, when no byte was free below the kinds of the terms. */
  LEFT_OUT: '\x00\x01',
  WAITING: '\x00\x02',
  NAME: '\x01',
  FAILURE: '\x02',
  DOCUMENT: '\x03',
  TAG: '\x04',
  NUMBER: '\x05',
  MISSING: '\x06',
  WORD: '\x07',
  STEM: '\x08',
  SOUND: '\x09',
  /** No cell has it. */
  END: '\x0a',
} as const;

export const HEAD_BYTES = 2;
export const DOCUMENT_BYTES = 4;
/** It sorts after every document, because none is that large. */
export const AFTER_DOCUMENTS = '\xff';
/** It ends the text of a term, and so sorts a text before all longer ones that start with it. */
export const TEXT_END = '\x00';

const char = String.fromCharCode;
/** It holds nothing between calls. */
const SCORE = new Uint8Array(SCORE_BYTES);

/** The top bit tells a PACKED index from the PLAIN one with its id, which it replaces (rebuild.ts). */
export const headOf = ({ id, format }: Definition): string =>
  char((id >>> 8) | (format === FORMAT.PACKED ? 0x80 : 0), id & 0xff);

export const u32 = (value: number): string =>
  char(value >>> 24, (value >>> 16) & 0xff, (value >>> 8) & 0xff, value & 0xff);

/** The document at the end of a cell's key, or in the value of a NAME. */
export const documentIn = ({ source, at, bytes }: Span): number =>
  getU32BE(source, at + bytes - DOCUMENT_BYTES) | 0;

/** Seven bits in each byte, the lowest first. All bytes but the last have their top bit set. */
export const varint = (value: number): string =>
  value < 0x80 ? char(value) : char(0x80 | (value & 0x7f)) + varint(value >>> 7);

class ValueReader {
  at: number;
  readonly source: Uint8Array;
  readonly end: number;

  constructor({ source, at, bytes }: Span, skipped: number) {
    this.source = source;
    this.at = at + skipped;
    this.end = at + bytes;
  }

  varint(): number {
    for (let value = 0, shift = 0; ; shift += 7) {
      const byte = this.source[this.at++]!;
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
  }

  /** Bytes that follow their length. */
  counted(): Span {
    const bytes = this.varint();
    this.at += bytes;
    return { source: this.source, at: this.at - bytes, bytes };
  }
}

const SHORT_BYTES = 24;

/** For a short span this is faster than a view. */
export function textIn({ source, at, bytes }: Span): string {
  if (bytes > SHORT_BYTES) return latin1(source.subarray(at, at + bytes));
  let text = '';
  for (let n = 0; n < bytes; n++) text += char(source[at + n]!);
  return text;
}

/** The name of a record or of a draft's key. */
export const nameIn = (source: Uint8Array, key: { keyAt: number; keyBytes: number }): string =>
  textIn({ source, at: key.keyAt, bytes: key.keyBytes });

/** Bytes 0 and 1 become 1 1 and 1 2, so no text contains TEXT_END, and the order stays. */
export const escaped = (text: string): string =>
  text.includes('\x00') || text.includes('\x01')
    ? text.replaceAll('\x01', '\x01\x02').replaceAll('\x00', '\x01\x01')
    : text;

export const unescaped = (text: string): string =>
  text.includes('\x01') ? text.replaceAll('\x01\x01', '\x00').replaceAll('\x01\x02', '\x01') : text;

export const tagsStart = ({ position }: Attribute): string => KIND.TAG + char(position);

/** `start` is the kind of a word, a stem or a sound, or `tagsStart`. */
export const textTerm = (start: string, text: string): string => start + escaped(text) + TEXT_END;

export const missingTerm = ({ position }: Attribute): string => KIND.MISSING + char(position);

export const leftOutTerm = ({ position }: Attribute): string => KIND.LEFT_OUT + char(position);

/** A bigint is its nearest double, and then this plus its distance from that double as a u16. */
const NO_DISTANCE = 0x8000;

export function numberTerm({ position }: Attribute, number: Exact): string {
  putScore(SCORE, 0, Number(number));
  const term = KIND.NUMBER + char(position) + latin1(SCORE);
  if (typeof number === 'number') return term;
  const distance = NO_DISTANCE + Number(number - BigInt(Number(number)));
  return term + char(distance >>> 8, distance & 0xff);
}

/** The number that is all of this span. */
function exactAt(span: Span): Exact {
  if (span.bytes === SCORE_BYTES) return scoreIn(span);
  const distance =
    (span.source[span.at + SCORE_BYTES]! << 8) | span.source[span.at + SCORE_BYTES + 1]!;
  return BigInt(scoreIn(span)) + BigInt(distance - NO_DISTANCE);
}

/** The number in the key of a NUMBER cell. */
export const numberIn = ({ source, at, bytes }: Span): Exact =>
  exactAt({ source, at: at + HEAD_BYTES + 2, bytes: bytes - HEAD_BYTES - 2 - DOCUMENT_BYTES });

/**
 * The value of a word's or a stem's cell. For each attribute it has the attribute's position, then the
 * distance of each word's position from the one before it, or from −1. A zero ends all but the last.
 */
export class Positions {
  text = '';
  /** The sum of the occurrences' weights. */
  frequency = 0;
  #attribute = -1;
  #last = -1;

  add({ position: attribute, weight }: Attribute, position: number): void {
    if (attribute !== this.#attribute) {
      this.text += this.text === '' ? char(attribute) : char(0, attribute);
      this.#attribute = attribute;
      this.#last = -1;
    }
    this.text += varint(position - this.#last);
    this.#last = position;
    this.frequency += weight;
  }
}

export function occurrencesIn(value: Span): Occurrences[] {
  const found: Occurrences[] = [];
  for (const reader = new ValueReader(value, 0); reader.at < reader.end;) {
    const positions: number[] = [];
    found.push({ attribute: reader.source[reader.at++]!, positions });
    for (let position = -1; reader.at < reader.end;) {
      const distance = reader.varint();
      if (distance === 0) break;
      position += distance;
      positions.push(position);
    }
  }
  return found;
}

/** `Postings.frequency` of such a value. A distance ends with the only one of its bytes below 0x80. */
export function frequencyIn({ source, at, bytes }: Span, weights: readonly number[]): number {
  let frequency = -1;
  for (let next = at, end = at + bytes; next < end; next++) {
    const weight = weights[source[next++]!]!;
    let count = 0;
    for (; next < end && source[next] !== 0; next++) if (source[next]! < 0x80) count++;
    if (weight >= 0) frequency = Math.max(frequency, 0) + weight * count;
  }
  return frequency;
}

/** What the value of a DOCUMENT cell holds beside its key and terms. Each is a u32. */
export interface DocumentSizes {
  /** The sum of its words' weights, without stop words. It is rounded to a whole number. */
  readonly length: number;
  /** The same sum for the one word that has the largest. */
  readonly frequencyMax: number;
  /** What its vectors count towards the quota. */
  readonly vectorBytes: number;
}

const SIZES_BYTES = 12;

/** Two hashes (fingerprints.ts), and the byte that says whether the document is far from its limits. */
export const FINGERPRINT_BYTES = 17;
/** The most that half a byte holds. */
const NIBBLE_MAX = 15;

/**
 * The words, stems and sounds of a PACKED document in their order, without TEXT_END. Each has a byte with
 * the number of bytes that it shares with the one before, and with the number of its other bytes.
 */
export function packedWords(terms: string[]): string {
  const bytes: number[] = [];
  let before = '';
  for (const term of terms.sort()) {
    const end = term.length - TEXT_END.length;
    const most = Math.min(NIBBLE_MAX, end, before.length - TEXT_END.length);
    let shared = 0;
    while (shared < most && term.charCodeAt(shared) === before.charCodeAt(shared)) shared++;
    bytes.push((shared << 4) | Math.min(end - shared, NIBBLE_MAX));
    if (end - shared >= NIBBLE_MAX) bytes.push(...latin1Bytes(varint(end - shared)));
    for (let at = shared; at < end; at++) bytes.push(term.charCodeAt(at));
    before = term;
  }
  return latin1(new Uint8Array(bytes));
}

interface Document extends DocumentSizes {
  /** Words, stems and sounds come last. */
  readonly terms: ReadonlyMap<string, string>;
  /** It is empty in a PLAIN index. */
  readonly fingerprint: string;
}

/** `keptWords` is the result of `packedWords`, if the document's own terms lack its words. */
export function documentValue(key: string, document: Document, keptWords?: string): string {
  const { length, frequencyMax, vectorBytes, terms, fingerprint } = document;
  let value = u32(length) + u32(frequencyMax) + u32(vectorBytes) + varint(key.length) + key;
  const words: string[] = [];
  for (const term of terms.keys()) {
    if (fingerprint !== '' && term[0]! >= KIND.WORD) words.push(term);
    else value += varint(term.length) + term;
  }
  if (fingerprint === '') return value;
  const rest = KIND.END + fingerprint + (keptWords ?? packedWords(words));
  return value + varint(rest.length) + rest;
}

/** Reads the value of a DOCUMENT cell. It is valid until the tree changes. */
export class DocumentCell implements DocumentSizes {
  readonly length: number;
  readonly frequencyMax: number;
  readonly vectorBytes: number;
  /** The work that `numbers` and `tags` have done so far, in the steps of a search. The caller counts it. */
  steps = 0;
  readonly #value: Span;

  constructor({ source, at, bytes }: Span) {
    this.length = getU32BE(source, at);
    this.frequencyMax = getU32BE(source, at + 4);
    this.vectorBytes = getU32BE(source, at + 8);
    this.#value = { source, at, bytes };
  }

  get key(): string {
    return textIn(new ValueReader(this.#value, SIZES_BYTES).counted());
  }

  /** These two are only for a PACKED index. */
  get fingerprint(): string {
    return textIn({ ...this.#packedPart(), bytes: FINGERPRINT_BYTES });
  }

  get packedWords(): string {
    return textIn(this.#packedPart()).slice(FINGERPRINT_BYTES);
  }

  /** Without `hasPacked` it leaves out the words, stems and sounds of a PACKED index. */
  terms(hasPacked = true): string[] {
    const terms: string[] = [];
    for (const reader = this.#atTerms(); reader.at < reader.end;) {
      const term = reader.counted();
      if (term.source[term.at] !== KIND.END.charCodeAt(0)) terms.push(textIn(term));
      else if (hasPacked) addWords(terms, new ValueReader(term, 1 + FINGERPRINT_BYTES));
    }
    return terms;
  }

  /** What follows KIND.END in the place of the last term. */
  #packedPart(): Span {
    const reader = this.#atTerms();
    let last = reader.counted();
    while (reader.at < reader.end) last = reader.counted();
    return { source: last.source, at: last.at + 1, bytes: last.bytes - 1 };
  }

  /** For NUMERIC, its different numbers. For GEO, the scores of its places (geo/grid.ts). */
  numbers(attribute: Attribute): Exact[] {
    return this.#rests(KIND.NUMBER, attribute).map(exactAt);
  }

  tags(attribute: Attribute): string[] {
    return this.#rests(KIND.TAG, attribute).map((rest) => unescaped(textIn(rest).slice(0, -1)));
  }

  /** What follows the kind and the attribute in each of their terms. */
  #rests(kind: string, { position }: Attribute): Span[] {
    const rests: Span[] = [];
    for (const reader = this.#atTerms(); reader.at < reader.end;) {
      const { source, at, bytes } = reader.counted();
      if (source[at]! >= KIND.WORD.charCodeAt(0) || source[at + 1]! > position) break;
      this.steps++;
      if (source[at] !== kind.charCodeAt(0) || source[at + 1] !== position) continue;
      this.steps += 2 + (bytes >>> 3);
      rests.push({ source, at: at + 2, bytes: bytes - 2 });
    }
    return rests;
  }

  #atTerms(): ValueReader {
    const reader = new ValueReader(this.#value, SIZES_BYTES);
    reader.counted();
    return reader;
  }
}

function addWords(terms: string[], reader: ValueReader): void {
  for (let word = ''; reader.at < reader.end; terms.push(word + TEXT_END)) {
    const { source } = reader;
    const first = source[reader.at++]!;
    const bytes = (first & NIBBLE_MAX) === NIBBLE_MAX ? reader.varint() : first & NIBBLE_MAX;
    word = word.slice(0, first >>> 4) + textIn({ source, at: reader.at, bytes });
    reader.at += bytes;
  }
}

/** The value of a TOTALS cell is these numbers as doubles. */
export interface Totals {
  /** A PLAIN index stores only `built` and the next two numbers, unless FT.ALTER has begun a pass. */
  isShort: boolean;
  progress: Progress;
  length: number;
  vectorBytes: number;
  /** The entries in blocks, and what the lists count towards the quota beyond the bytes of those cells. */
  entries: number;
  correctionBytes: number;
}

const TOTALS = new Uint8Array(56);
const DOUBLES = new DataView(TOTALS.buffer);
const SHORT_TOTALS_BYTES = 24;

export const hasShortTotals = ({ format, attributes }: Definition, { passed, ahead }: Progress) =>
  format === FORMAT.PLAIN && passed === attributes.length && ahead === 0;

export function totalsValue(totals: Totals): string {
  const { progress, length, vectorBytes, entries, correctionBytes } = totals;
  const { built, passed, ahead } = progress;
  const numbers = [built, length, vectorBytes, passed, ahead, entries, correctionBytes];
  for (const [at, number] of numbers.entries()) DOUBLES.setFloat64(8 * at, number);
  return latin1(totals.isShort ? TOTALS.subarray(0, SHORT_TOTALS_BYTES) : TOTALS);
}

/** An index without that cell is new. */
export function totalsIn({ format, attributes }: Definition, value: Span | null): Totals {
  TOTALS.fill(0);
  if (value !== null) copyBytes(TOTALS, 0, value.source, value.at, value.bytes);
  const at = (n: number): number => DOUBLES.getFloat64(8 * n);
  const progress = { built: at(0), passed: at(3) || attributes.length, ahead: at(4) };
  const isShort = format === FORMAT.PLAIN && at(3) === 0;
  return {
    isShort,
    progress,
    length: at(1),
    vectorBytes: at(2),
    entries: at(5),
    correctionBytes: at(6),
  };
}
