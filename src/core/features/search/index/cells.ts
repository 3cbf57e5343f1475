/**
 * The cells of the tree that holds all search indexes of a group. Their keys and values are strings
 * here, with one character for each byte. docs/internals/formats/search.md describes them.
 *
 * A key starts with the u16 id of its index. What follows is one of these:
 *
 *   TOTALS                      → the build's progress, and sums over all documents
 *   NAME · key                  → its document
 *   FAILURE · key               → why it is no document
 *   DOCUMENT · document         → its key, its length, and its terms
 *   a term · document           → for a word, a stem or a sound, its positions
 *
 * A *term* is a word, a stem, a sound, or an attribute with one tag, one number or no value. Integers are
 * big-endian, so that the documents of a term are in order.
 */

import { getU32BE } from '../../../../base/bytes.ts';
import { latin1 } from '../../../commands/arguments.ts';
import type { Span } from '../../../commands/collection.ts';
import { putScore, SCORE_BYTES, scoreIn } from '../../zsets/public.ts';
import type { Attribute, Definition } from '../definitions/definition.ts';
import type { Exact } from '../definitions/numbers.ts';
import type { Occurrences } from '../definitions/reader.ts';

export const KIND = {
  TOTALS: '\x00',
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

export const headOf = ({ id }: Definition): string => char(id >>> 8, id & 0xff);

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
  for (const reader = new ValueReader(value, 0); reader.at < reader.end; ) {
    const positions: number[] = [];
    found.push({ attribute: reader.source[reader.at++]!, positions });
    for (let position = -1; reader.at < reader.end; ) {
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

/** The words, stems and sounds must be the last of the terms. */
export function documentValue(key: string, sizes: DocumentSizes, terms: Iterable<string>): string {
  let value = u32(sizes.length) + u32(sizes.frequencyMax) + u32(sizes.vectorBytes);
  value += varint(key.length) + key;
  for (const term of terms) value += varint(term.length) + term;
  return value;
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

  terms(): string[] {
    const terms: string[] = [];
    const reader = this.#atTerms();
    while (reader.at < reader.end) terms.push(textIn(reader.counted()));
    return terms;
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
    for (const reader = this.#atTerms(); reader.at < reader.end; ) {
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

/** The value of a TOTALS cell is these numbers as doubles. */
export interface Totals {
  /** The build has passed the keys whose hash has a lower upper half than this. At most COMPLETE. */
  built: number;
  length: number;
  vectorBytes: number;
}

const TOTALS = new DataView(new ArrayBuffer(24));

export function totalsValue({ built, length, vectorBytes }: Totals): string {
  TOTALS.setFloat64(0, built);
  TOTALS.setFloat64(8, length);
  TOTALS.setFloat64(16, vectorBytes);
  return latin1(new Uint8Array(TOTALS.buffer));
}

/** An index without that cell is new. */
export function totalsIn(value: Span | null): Totals {
  if (value === null) return { built: 0, length: 0, vectorBytes: 0 };
  for (let n = 0; n < value.bytes; n++) TOTALS.setUint8(n, value.source[value.at + n]!);
  const [built, length] = [TOTALS.getFloat64(0), TOTALS.getFloat64(8)];
  return { built, length, vectorBytes: TOTALS.getFloat64(16) };
}
