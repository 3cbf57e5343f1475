/** Splits the values of a document's attributes into terms, up to the limits of one document. */
import { WORK } from '../../../budget/budget.ts';
import type { Job } from '../../../budget/job.ts';
import type { Meter } from '../../../budget/meter.ts';
import type { Stemmers } from '../../../commands/stemmers.ts';
import {
  type Attribute,
  type Definition,
  FORMAT,
  isStopWord,
  wordRulesOf,
} from '../definitions/definition.ts';
import type { Vectors } from '../definitions/reader.ts';
import type { Value } from '../definitions/values.ts';
import { indexedStemOf, type Language, SNOWBALL_WORK } from '../text/languages.ts';
import { SOUND_WORK, soundOf } from '../text/sounds.ts';
import { tagsOf } from '../text/tags.ts';
import { TEXT_BYTE_WORK, Words, wordEnd } from '../text/words.ts';
import { vectorQuotaBytes } from '../vectors/elements.ts';
import {
  type DocumentSizes,
  escaped,
  KIND,
  missingTerm,
  numberTerm,
  Positions,
  tagsStart,
  textTerm,
} from './cells.ts';

/** What an index takes of one document. analysis.ts says what becomes of a larger one. */
export const DOCUMENT_MAX = {
  TERMS: 65_536,
  TERM_BYTES: 4 * 1024 * 1024,
  /** One word or tag as it is written. Folding its case cannot pause. */
  WORD_BYTES: 256 * 1024,
  /** Words with their repetitions, and 100 for each text. */
  POSITIONS: 1_000_000,
  VECTOR_BYTES: 64 * 1024 * 1024,
  /** What parsing it, following the paths and splitting the values count. That count never changes. */
  WORK: 512 * 1024 * 1024,
} as const;

/** The positions between two texts of one attribute, so that no phrase matches across them. */
const TEXT_GAP = 100;
const U32_MAX = 0xffff_ffff;
/** The work of one word or tag, beside that of its bytes. */
const TERM_WORK = 2 * WORK.CELL;
const LONG_TERM = `${DOCUMENT_MAX.WORD_BYTES} bytes in one word or tag`;
const NO_VECTORS: readonly Uint8Array[] = [];
export const NONE_LEFT_OUT: ReadonlyMap<string, string> = new Map();

export interface Analysis extends DocumentSizes {
  /** From each term to the value of its cell. Words, stems and sounds come last. */
  readonly terms: ReadonlyMap<string, string>;
  readonly vectors: Vectors;
  /** In a PACKED index, the document's hashes (fingerprints.ts) and MODEST or LARGE. Otherwise it is empty. */
  readonly fingerprint: string;
  /** What is as it was in the stored document, and so is missing from the fields above. */
  readonly kept: 'nothing' | 'texts' | 'all';
  /** The LEFT_OUT terms among `terms`, and the limit that the whole document exceeds. Null: it exceeds none. */
  readonly leftOut: ReadonlyMap<string, string>;
  readonly failure: string | null;
}

function hasLongWord(text: string): boolean {
  for (let at = 0; text.length - at > DOCUMENT_MAX.WORD_BYTES; at++) {
    const end = wordEnd(text, at);
    if (end - at > DOCUMENT_MAX.WORD_BYTES) return true;
    at = end;
  }
  return false;
}

function hasLongTag(value: string, separator: string): boolean {
  for (let at = 0; value.length - at > DOCUMENT_MAX.WORD_BYTES; at++) {
    const end = separator === '' ? -1 : value.lastIndexOf(separator, at + DOCUMENT_MAX.WORD_BYTES);
    if (end < at) return true;
    at = end;
  }
  return false;
}

/** The format of level 7 looks for a long word before it splits a text, and counts no work for the text then. */
const hasLongTerm = ({ type, separator }: Attribute, value: string, isPlain: boolean): boolean =>
  type === 'TAG' ? hasLongTag(value, separator) : isPlain && hasLongWord(value);

interface Word {
  readonly positions: Positions;
  /** These two are undefined until an attribute asks for them. */
  stem: string | null | undefined;
  sound: string | null | undefined;
}

export class Collector {
  /** The limit that the document exceeds. Nothing more is added then. */
  excess: string | null = null;
  readonly #definition: Definition;
  readonly #meter: Meter;
  readonly #stemmers: Stemmers;
  readonly #language: Language;
  readonly #isPlain: boolean;
  readonly #terms = new Map<string, string>();
  readonly #words = new Map<string, Word>();
  readonly #stems = new Map<string, Positions>();
  readonly #sounds = new Map<string, Positions>();
  readonly #vectors: (readonly Uint8Array[])[];
  #termCount = 0;
  #termBytes = 0;
  #vectorBytes = 0;
  #position = 0;
  #length = 0;

  constructor(definition: Definition, meter: Meter, stemmers: Stemmers, language: Language) {
    this.#stemmers = stemmers;
    this.#language = language;
    this.#isPlain = definition.format === FORMAT.PLAIN;
    this.#definition = definition;
    this.#meter = meter;
    this.#vectors = definition.attributes.map(() => NO_VECTORS);
  }

  *add(attribute: Attribute, values: readonly Value[] | null): Job {
    const meter = this.#meter;
    if (values === null && attribute.flags.has('INDEXMISSING'))
      this.#addTerm(missingTerm(attribute));
    if (values === null) return;
    if (attribute.vector !== null) return this.#addVectors(attribute, values as Uint8Array[]);
    let gap = 0;
    for (const value of values) {
      this.#position += gap;
      if (attribute.type === 'TEXT') gap = TEXT_GAP;
      if (typeof value === 'number' || typeof value === 'bigint') {
        this.#addTerm(numberTerm(attribute, this.#isPlain ? Number(value) : value));
      } else if (hasLongTerm(attribute, value as string, this.#isPlain)) this.excess = LONG_TERM;
      else if (attribute.type === 'TAG') yield* this.#addTags(attribute, value as string);
      else yield* this.#addText(attribute, value as string);
      if (this.excess !== null) return;
      meter.spend(TERM_WORK);
      if (meter.isDue) yield;
    }
  }

  get isModest(): boolean {
    const { TERMS, TERM_BYTES } = DOCUMENT_MAX;
    return 2 * this.#termCount <= TERMS && 2 * this.#termBytes <= TERM_BYTES;
  }

  analysis(fingerprint: string, kept: Analysis['kept'], leftOut = NONE_LEFT_OUT): Analysis {
    const terms = this.#terms;
    for (const [term, value] of leftOut) terms.set(term, value);
    let frequencyMax = 0;
    for (const [word, { positions }] of this.#words) {
      terms.set(textTerm(KIND.WORD, word), positions.text);
      if (word !== '') frequencyMax = Math.max(frequencyMax, positions.frequency);
    }
    for (const [stem, { text }] of this.#stems) terms.set(textTerm(KIND.STEM, stem), text);
    for (const [sound, { text }] of this.#sounds) terms.set(textTerm(KIND.SOUND, sound), text);
    return {
      terms,
      fingerprint,
      kept,
      leftOut,
      failure: null,
      vectors: this.#vectors,
      length: Math.min(Math.round(this.#length), U32_MAX),
      frequencyMax: Math.min(Math.round(frequencyMax), U32_MAX),
      vectorBytes: this.#vectorBytes,
    };
  }

  #addVectors({ position, vector }: Attribute, vectors: readonly Uint8Array[]): void {
    this.#vectors[position] = vectors;
    this.#vectorBytes += vectors.length * vectorQuotaBytes(vector!);
    if (this.#vectorBytes > DOCUMENT_MAX.VECTOR_BYTES) {
      this.excess = `${DOCUMENT_MAX.VECTOR_BYTES} bytes of vectors`;
    }
  }

  *#addTags(attribute: Attribute, value: string): Job {
    const { separator, flags } = attribute;
    const meter = this.#meter;
    const start = tagsStart(attribute);
    for (const tag of tagsOf(value, separator, flags.has('CASESENSITIVE'))) {
      if (tag !== '' || flags.has('INDEXEMPTY')) this.#addTerm(textTerm(start, tag));
      if (this.excess !== null) return;
      meter.spend(TERM_WORK + WORK.STEP * tag.length);
      if (meter.isDue) yield;
    }
  }

  *#addText(attribute: Attribute, text: string): Job {
    const meter = this.#meter;
    const rules = wordRulesOf(this.#definition, attribute.name);
    // The empty word also marks both ends of a name.
    const isName = rules === 'names';
    if (isName || (text === '' && attribute.flags.has('INDEXEMPTY'))) this.#addWord(attribute, '');
    meter.spend(WORK.STEP * text.length);
    for (const words = new Words(text, rules); words.next();) {
      if (words.to - words.from > DOCUMENT_MAX.WORD_BYTES) this.excess = LONG_TERM;
      if (this.excess !== null) return;
      const { word, pair } = words;
      if (pair !== null) this.#entryOf(pair).positions.add(attribute, this.#position);
      if (!isStopWord(this.#definition, word)) this.#addWord(attribute, word);
      if (this.excess !== null) return;
      meter.spend((pair === null ? 1 : 2) * TERM_WORK + TEXT_BYTE_WORK * word.length);
      if (meter.isDue) yield;
    }
    if (isName) this.#addWord(attribute, '');
  }

  #entryOf(text: string): Word {
    let word = this.#words.get(text);
    if (word === undefined) {
      word = { positions: new Positions(), stem: undefined, sound: undefined };
      this.#words.set(text, word);
      this.#countTerm(escaped(text));
    }
    return word;
  }

  #addWord(attribute: Attribute, text: string): void {
    const position = this.#position++;
    if (position >= DOCUMENT_MAX.POSITIONS) this.excess = `${DOCUMENT_MAX.POSITIONS} words`;
    const word = this.#entryOf(text);
    word.positions.add(attribute, position);
    if (text === '') return;
    this.#length += attribute.weight;
    if (attribute.phonetic !== null) this.#addSound(attribute, word, text, position);
    if (attribute.flags.has('NOSTEM')) return;
    if (word.stem === undefined) {
      word.stem = indexedStemOf(this.#stemmers, this.#language, text);
      if (this.#language !== 'english') this.#meter.spend(SNOWBALL_WORK);
    }
    if (word.stem !== null) this.#positionsIn(this.#stems, word.stem).add(attribute, position);
  }

  #addSound(attribute: Attribute, word: Word, text: string, position: number): void {
    if (word.sound === undefined) {
      word.sound = soundOf(text);
      this.#meter.spend(SOUND_WORK);
    }
    if (word.sound !== null) this.#positionsIn(this.#sounds, word.sound).add(attribute, position);
  }

  #positionsIn(terms: Map<string, Positions>, text: string): Positions {
    let positions = terms.get(text);
    if (positions === undefined) {
      positions = new Positions();
      terms.set(text, positions);
      this.#countTerm(escaped(text));
    }
    return positions;
  }

  #addTerm(term: string): void {
    if (this.#terms.has(term)) return;
    this.#terms.set(term, '');
    this.#countTerm(term);
  }

  #countTerm(text: string): void {
    this.#termBytes += text.length;
    if (++this.#termCount > DOCUMENT_MAX.TERMS) {
      this.excess = `${DOCUMENT_MAX.TERMS} different words, stems, tags and numbers`;
    } else if (this.#termBytes > DOCUMENT_MAX.TERM_BYTES) {
      this.excess = `${DOCUMENT_MAX.TERM_BYTES} bytes of different words and tags`;
    }
  }
}
