/**
 * The stem of a word in each of Redis' languages. Strings have one character for each byte.
 * English has our own stemmer, as in indexes of level 7, so most nodes never load Snowball's.
 */
import { isUtf8 } from '../../../../base/text.ts';
import { latin1, latin1Bytes } from '../../../commands/arguments.ts';
import { STEMMED_LANGUAGES, type Stemmers } from '../../../commands/stemmers.ts';
import { featureState } from '../../../engine/hooks.ts';
import { englishStemOf } from './stemmer.ts';

export const LANGUAGES = [...STEMMED_LANGUAGES, 'chinese'] as const;
export type Language = (typeof LANGUAGES)[number];

/** The program that runs a store sets its stemmers before the first step. */
export const stemmingOf = featureState((): { stemmers: Stemmers | null } => ({ stemmers: null }));

/** The name may have any case. Null: it is no language. */
export const languageNamed = (name: string): Language | null =>
  LANGUAGES.find((it) => it.length === name.length && it === name.toLowerCase()) ?? null;

export const unknownLanguage = (name: string): string =>
  `ERR LANGUAGE ${name} is not supported. Use one of ${LANGUAGES.join(', ')}. Japanese and Korean need none.`;

/** About the work of one of Snowball's stems, in the units of the turn's budget. */
export const SNOWBALL_WORK = 2048;
/** A longer word is its own stem. The limit bounds the work for other data. */
const STEMMED_BYTES_MAX = 128;
/** As in Redis, documents are not found by the stem of a shorter word. */
const INDEXED_STEM_BYTES_MIN = 4;

/** Only a cache: from a language and a word to its stem. It is emptied when it has this many words. */
const REMEMBERED_MAX = 32_768;
const REMEMBERED = new Map<Language, Map<string, string>>();
let rememberedCount = 0;

/** The stem of a word whose case is folded. Latin words in Chinese text count as English. */
export function stemOf(stemmers: Stemmers, language: Language, folded: string): string {
  const remembered = REMEMBERED.get(language)?.get(folded);
  if (remembered !== undefined) return remembered;
  if (folded.length > STEMMED_BYTES_MAX) return folded;
  const bytes = latin1Bytes(folded);
  // A slice of a document would keep all of it in memory, so the cache gets a copy.
  const word = latin1(bytes);
  let stem = word;
  if (language === 'english' || language === 'chinese') stem = englishStemOf(word);
  // The empty word stands for an empty text, so it must not be a stem.
  else if (isUtf8(bytes)) stem = latin1(stemmers(language, bytes)) || word;
  if (rememberedCount++ % REMEMBERED_MAX === 0) REMEMBERED.clear();
  REMEMBERED.getOrInsertComputed(language, () => new Map()).set(word, stem);
  return stem;
}

/** The stem under which an index also lists a word of a document. Null: it lists only the word. */
export function indexedStemOf(
  stemmers: Stemmers,
  language: Language,
  folded: string,
): string | null {
  const stem = folded.length < INDEXED_STEM_BYTES_MIN ? folded : stemOf(stemmers, language, folded);
  return stem === folded ? null : stem;
}
