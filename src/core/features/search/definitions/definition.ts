/**
 * What FT.CREATE declares. All strings have one character for each byte.
 *
 * A definition never changes. FT.ALTER replaces it by one with more attributes.
 */

import { SINCE } from '../../../capabilities.ts';
import { TYPE } from '../../../commands/collection.ts';
import { JSON_DOCUMENT } from '../../json/public.ts';
import type { Language } from '../text/languages.ts';
import { isPairedWord, type WordRules } from '../text/words.ts';
import type { VectorOptions } from '../vectors/attribute.ts';

export const SEARCH_INDEXES_MAX = 1024;
export const ALIASES_MAX = 1024;
export const ATTRIBUTES_MAX = 256;
export const PREFIXES_MAX = 64;
/** So many indexes may cover one key. */
export const INDEXES_PER_KEY_MAX = 32;
/** The limit on the name of an index, an alias or an attribute, on a prefix and on a path. */
export const NAME_BYTES_MAX = 1024;
/** The limit on all words of one definition together. */
export const DEFINITION_BYTES_MAX = 64 * 1024;

/**
 * An index's format decides how its words are split and stemmed, and how its numbers and lists are stored.
 * That holds for its documents and its queries alike. PLAIN is the format of feature level 7, and never changes.
 */
export const FORMAT = { PLAIN: 1, PACKED: 2 } as const;

export type Format = (typeof FORMAT)[keyof typeof FORMAT];

/** The format of the indexes that are created at this feature level. */
export const formatAt = (level: number): Format =>
  level >= SINCE.packedIndexes ? FORMAT.PACKED : FORMAT.PLAIN;

export type AttributeType = 'TAG' | 'NUMERIC' | 'TEXT' | 'GEO' | 'VECTOR';

/** In the order in which FT.INFO lists them. */
export const ATTRIBUTE_FLAGS = [
  'CASESENSITIVE',
  'SORTABLE',
  'UNF',
  'NOSTEM',
  'WITHSUFFIXTRIE',
  'INDEXEMPTY',
  'INDEXMISSING',
  'NOINDEX',
] as const;

export type AttributeFlag = (typeof ATTRIBUTE_FLAGS)[number];

export interface Attribute {
  /** Its place in `Definition.attributes`. */
  readonly position: number;
  /** The field of a hash, or the JSONPath, that holds its value. */
  readonly identifier: string;
  /** What queries call it: the word after AS, or else the identifier. */
  readonly name: string;
  readonly type: AttributeType;
  readonly flags: ReadonlySet<AttributeFlag>;
  /** For TEXT: how much each of its words counts in a score. */
  readonly weight: number;
  /** For TEXT: the matcher after PHONETIC, such as `dm:en`. Null: its words are not found by their sound. */
  readonly phonetic: string | null;
  /** For TAG: the character between two tags. It is empty if a value is one tag. */
  readonly separator: string;
  /** Only a VECTOR has these options. */
  readonly vector: VectorOptions | null;
}

export interface Definition {
  /** It tells the index's cells from others. An index that is created later may get it again. */
  readonly id: number;
  readonly format: Format;
  readonly name: string;
  readonly keyType: 'HASH' | 'JSON';
  /** At least one. The empty prefix covers all keys. */
  readonly prefixes: readonly string[];
  /** The score of every document, from 0 to 1. */
  readonly score: number;
  /** The language of queries without LANGUAGE, and of documents that name none. */
  readonly language: Language;
  /** The field of a hash, or the JSONPath, in which a document may name its language. Null: there is none. */
  readonly languageField: string | null;
  /** In folded case. */
  readonly stopWords: ReadonlySet<string>;
  readonly hasOwnStopWords: boolean;
  /** The words of the options that change nothing here, which FT.INFO repeats. */
  readonly options: readonly string[];
  readonly attributes: readonly Attribute[];
  /** The words that follow FT.CREATE, from the name on. They include those of FT.ALTER. */
  readonly words: readonly string[];
}

export const attributeNamed = ({ attributes }: Definition, name: string): Attribute | null =>
  attributes.find((attribute) => attribute.name === name) ?? null;

/**
 * Recognizes the indexes of LangGraph's store. It gets and deletes whatever a search for a namespace finds,
 * so a namespace must match no other one by a character, a stem, its case or as a stop word.
 */
export const isLangGraphStore = ([first, second]: readonly Attribute[]): boolean =>
  first?.identifier === '$.prefix' &&
  first.name === 'prefix' &&
  first.type === 'TEXT' &&
  second?.name === 'key' &&
  second.type === 'TAG';

/** How an index splits the TEXT attribute of this name. Null stands for several attributes. */
export function wordRulesOf({ format, attributes }: Definition, name: string | null): WordRules {
  if (format === FORMAT.PLAIN) return 'plain';
  return name === 'prefix' && isLangGraphStore(attributes) ? 'names' : 'unicode';
}

export const isStopWord = ({ stopWords, format }: Definition, word: string): boolean =>
  stopWords.has(word) && (format === FORMAT.PLAIN || !isPairedWord(word));

export const coversKey = ({ prefixes }: Definition, key: string): boolean =>
  prefixes.some((prefix) => key.startsWith(prefix));

/** The code of the type of the keys that an index covers, by the word after ON. */
export const KEY_TYPES = { HASH: TYPE.HASH, JSON: JSON_DOCUMENT.code } as const;

export const isIndexable = (type: number): boolean =>
  type === KEY_TYPES.HASH || type === KEY_TYPES.JSON;
