/**
 * Reads the words of FT.CREATE. The catalog keeps a definition as these words, and every replica reads
 * them again. So words that a release has accepted must keep their meaning.
 */

import { parseDouble } from '../../../../base/double.ts';
import { refusalOf, refuse } from '../../../budget/refusal.ts';
import { Arguments, latin1Bytes, spanOfText } from '../../../commands/arguments.ts';
import { parsePath } from '../../json/public.ts';
import { foldCase } from '../text/folding.ts';
import { type Language, languageNamed, unknownLanguage } from '../text/languages.ts';
import { DEFAULT_STOP_WORDS } from '../text/words.ts';
import { readVectorOptions, type VectorOptions } from '../vectors/attribute.ts';
import {
  ATTRIBUTES_MAX,
  type Attribute,
  type AttributeFlag,
  type AttributeType,
  DEFINITION_BYTES_MAX,
  type Definition,
  FORMAT,
  type Format,
  isLangGraphStore,
  NAME_BYTES_MAX,
  PREFIXES_MAX,
} from './definition.ts';

const USUAL_STOP_WORDS: ReadonlySet<string> = new Set(DEFAULT_STOP_WORDS);
const WEIGHT_MAX = 1_000_000;

const FLAGS_OF: Readonly<Record<AttributeType, readonly AttributeFlag[]>> = {
  TEXT: ['NOSTEM', 'WITHSUFFIXTRIE', 'INDEXEMPTY', 'INDEXMISSING', 'SORTABLE', 'UNF', 'NOINDEX'],
  // biome-ignore format: a list
  TAG: ['CASESENSITIVE', 'WITHSUFFIXTRIE', 'INDEXEMPTY', 'INDEXMISSING', 'SORTABLE', 'UNF', 'NOINDEX'],
  NUMERIC: ['INDEXMISSING', 'SORTABLE', 'UNF', 'NOINDEX'],
  GEO: ['INDEXMISSING', 'SORTABLE', 'UNF', 'NOINDEX'],
  VECTOR: ['INDEXMISSING'],
};
const TYPES = Object.keys(FLAGS_OF) as AttributeType[];

/** As in Redis, all four are the same algorithm. */
const MATCHERS = ['DM:EN', 'DM:FR', 'DM:PT', 'DM:ES'];

/**
 * Highlighting stores nothing, and TEXT attributes have no lower limit, so the first two always hold. An index
 * covers the keys that are older than it even with SKIPINITIALSCAN (ADR 0120).
 */
const ONLY_REPORTED = ['NOHL', 'MAXTEXTFIELDS', 'SKIPINITIALSCAN'];
// biome-ignore format: a list
const UNSUPPORTED = [
  'FILTER', 'LANGUAGE_FIELD', 'SCORE_FIELD', 'PAYLOAD_FIELD', 'TEMPORARY', 'NOOFFSETS', 'NOFIELDS',
  'NOFREQS', 'INDEXALL',
];

const unsupported = (what: string): string => `ERR ${what} is not supported in an index`;

function checkPath(identifier: string, keyType: Definition['keyType']): void {
  const path = keyType === 'JSON' ? parsePath(spanOfText(identifier)) : null;
  if (typeof path === 'string') refuse(`Invalid JSONPath '${identifier}': ${path}`);
}

class SchemaReader {
  readonly #args: Arguments;
  readonly #format: Format;
  #at = 0;

  constructor(words: readonly string[], format: Format) {
    this.#format = format;
    this.#args = Arguments.of(words.map(latin1Bytes));
  }

  definition(id: number, words: readonly string[]): Definition {
    const name = this.#name('The name of an index');
    const options = this.#options();
    const attributes: Attribute[] = [];
    while (this.#at < this.#args.count) {
      const attribute = this.#attribute(attributes.length, options.keyType);
      if (attributes.some((other) => other.name === attribute.name)) {
        refuse(`Duplicate field in schema - ${attribute.name}`);
      }
      if (attributes.push(attribute) > ATTRIBUTES_MAX) {
        refuse(`Schema is limited to ${ATTRIBUTES_MAX} fields`);
      }
    }
    if (attributes.length === 0) refuse('Fields arguments are missing');
    if (this.#format !== FORMAT.PLAIN && isLangGraphStore(attributes)) {
      if (!options.hasOwnStopWords) options.stopWords = new Set();
      const key = attributes[1]!;
      attributes[1] = { ...key, flags: new Set([...key.flags, 'CASESENSITIVE']) };
    }
    return { id, format: this.#format, name, ...options, attributes, words };
  }

  /** Reads up to and including SCHEMA. */
  #options() {
    const found = {
      keyType: 'HASH' as Definition['keyType'],
      prefixes: [''],
      score: 1,
      language: 'english' as Language,
      languageField: null as string | null,
      stopWords: USUAL_STOP_WORDS,
      hasOwnStopWords: false,
      options: [] as string[],
    };
    while (!this.#takes('SCHEMA')) {
      if (this.#takes('ON')) found.keyType = this.#keyType();
      else if (this.#takes('PREFIX')) found.prefixes = this.#prefixes();
      else if (this.#takes('SCORE')) found.score = this.#number('SCORE', 1);
      else if (this.#takes('LANGUAGE')) found.language = this.#language();
      else if (this.#format !== FORMAT.PLAIN && this.#takes('LANGUAGE_FIELD')) {
        found.languageField = this.#name('LANGUAGE_FIELD');
      } else if (this.#takes('STOPWORDS')) {
        found.stopWords = new Set(this.#list('STOPWORDS').map(foldCase));
        found.hasOwnStopWords = true;
      } else found.options.push(this.#otherOption());
    }
    // English stop words are ordinary words elsewhere, such as "Not" and "These" in German.
    if (found.language !== 'english' && !found.hasOwnStopWords) found.stopWords = new Set();
    if (found.languageField !== null) checkPath(found.languageField, found.keyType);
    return found;
  }

  #keyType(): Definition['keyType'] {
    const keyType = this.#oneOf(['HASH', 'JSON'] as const);
    if (keyType === null) refuse('Invalid rule type: ON takes HASH or JSON');
    return keyType;
  }

  #prefixes(): string[] {
    const prefixes = this.#list('PREFIX');
    if (prefixes.length > PREFIXES_MAX || prefixes.some(({ length }) => length > NAME_BYTES_MAX)) {
      refuse(
        `ERR An index has at most ${PREFIXES_MAX} prefixes, each of at most ${NAME_BYTES_MAX} bytes`,
      );
    }
    return prefixes.length === 0 ? [''] : prefixes;
  }

  #language(): Language {
    if (this.#takes('ENGLISH')) return 'english';
    const name = this.#word('LANGUAGE');
    if (this.#format === FORMAT.PLAIN) refuse(unsupported(`LANGUAGE ${name}`));
    return languageNamed(name) ?? refuse(unknownLanguage(this.#args.quoted(this.#at - 1)));
  }

  #otherOption(): string {
    if (this.#at === this.#args.count) refuse('No schema found');
    const option = this.#oneOf(ONLY_REPORTED);
    if (option !== null) return option;
    const refused = this.#oneOf(UNSUPPORTED);
    if (refused !== null) refuse(unsupported(refused));
    refuse(`Unknown argument \`${this.#args.quoted(this.#at)}\``);
  }

  #attribute(position: number, keyType: Definition['keyType']): Attribute {
    const identifier = this.#name('A field');
    const name = this.#takes('AS') ? this.#name('The name after AS') : identifier;
    checkPath(identifier, keyType);
    if (this.#takes('GEOSHAPE')) refuse(unsupported('GEOSHAPE'));
    const type = this.#oneOf(TYPES);
    if (type === null) refuse(`Invalid field type for field \`${name}\``);
    const vector = type === 'VECTOR' ? this.#vector() : null;
    const flags = new Set<AttributeFlag>();
    let weight = 1;
    let phonetic: string | null = null;
    let separator = type === 'TAG' && keyType === 'HASH' ? ',' : '';
    for (;;) {
      const flag = this.#oneOf(FLAGS_OF[type]);
      if (flag !== null) flags.add(flag);
      else if (type === 'TEXT' && this.#takes('WEIGHT'))
        weight = this.#number('WEIGHT', WEIGHT_MAX);
      else if (type === 'TEXT' && this.#takes('PHONETIC')) phonetic = this.#matcher();
      else if (type === 'TAG' && this.#takes('SEPARATOR')) separator = this.#separator();
      else break;
    }
    if (flags.has('NOINDEX') && flags.has('INDEXMISSING')) {
      refuse(`Field \`${name}\` cannot have both NOINDEX and INDEXMISSING`);
    }
    // Numbers are never normalized, and Redis reports that.
    if (type === 'NUMERIC' && flags.has('SORTABLE')) flags.add('UNF');
    return { position, identifier, name, type, flags, weight, phonetic, separator, vector };
  }

  #vector(): VectorOptions {
    const read = readVectorOptions(this.#args, this.#at);
    if (typeof read === 'string') refuse(read);
    this.#at = read.next;
    return read.options;
  }

  #matcher(): string {
    const matcher = this.#oneOf(MATCHERS);
    if (matcher !== null) return matcher.toLowerCase();
    refuse('Bad arguments for PHONETIC: it takes dm:en, dm:fr, dm:pt or dm:es');
  }

  #separator(): string {
    const separator = this.#word('SEPARATOR');
    if (separator.length === 1) return separator;
    refuse('Tag separator must be a single character');
  }

  #list(option: string): string[] {
    const count = this.#at < this.#args.count ? this.#args.integer(this.#at++) : null;
    if (count === null || count < 0 || this.#at + count > this.#args.count) {
      refuse(`Bad arguments for ${option}: it takes a count and that many words`);
    }
    return Array.from({ length: count }, () => this.#word(option));
  }

  #number(option: string, max: number): number {
    const word = latin1Bytes(this.#word(option));
    const number = parseDouble(word, 0, word.length, 'refuse');
    if (number >= 0 && number <= max) return number;
    refuse(`Bad arguments for ${option}: it takes a number from 0 to ${max}`);
  }

  #name(subject: string): string {
    const name = this.#word('AS');
    if (name.length <= NAME_BYTES_MAX) return name;
    refuse(`ERR ${subject} has at most ${NAME_BYTES_MAX} bytes`);
  }

  #word(after: string): string {
    if (this.#at < this.#args.count) return this.#args.text(this.#at++);
    refuse(`Bad arguments for ${after}: Expected an argument, but none provided`);
  }

  #takes(upper: string): boolean {
    return this.#oneOf([upper]) !== null;
  }

  #oneOf<Option extends string>(options: readonly Option[]): Option | null {
    const option = this.#args.oneOf(this.#at, options);
    if (option !== null) this.#at++;
    return option;
  }
}

export const DEFINITION_TOO_LONG = `ERR The definition of an index has at most ${DEFINITION_BYTES_MAX} bytes`;

/** `words` start with the index's name. A string is the text of an error reply. */
export function readDefinition(
  id: number,
  words: readonly string[],
  format: Format = FORMAT.PACKED,
): Definition | string {
  const bytes = words.reduce((sum, word) => sum + word.length + 1, 0);
  if (bytes > DEFINITION_BYTES_MAX) return DEFINITION_TOO_LONG;
  try {
    return new SchemaReader(words, format).definition(id, words);
  } catch (error) {
    return refusalOf(error);
  }
}

/** The definition with the attributes that the words of FT.ALTER add. */
export function withAttributes(
  id: number,
  old: Definition,
  added: readonly string[],
): Definition | string {
  const alone = readDefinition(id, [old.name, 'ON', old.keyType, 'SCHEMA', ...added], old.format);
  if (typeof alone === 'string') return alone;
  // A field that is named like an option would otherwise change the attribute before it.
  const first = Arguments.of([latin1Bytes(added[0]!)]);
  if (
    first.oneOf(0, [...FLAGS_OF.TEXT, 'CASESENSITIVE', 'WEIGHT', 'PHONETIC', 'SEPARATOR']) !== null
  ) {
    return `ERR FT.ALTER cannot add the field '${added[0]}' first, because it is named like an option`;
  }
  return readDefinition(id, [...old.words, ...added], old.format);
}
