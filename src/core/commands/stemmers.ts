/** Snowball's stemmers, which a store gets as a value. src/stemmers has the real ones. */

/** The languages that Redis stems. */
// biome-ignore format: a list
export const STEMMED_LANGUAGES = [
  'arabic', 'armenian', 'basque', 'catalan', 'danish', 'dutch', 'english', 'finnish', 'french',
  'german', 'greek', 'hindi', 'hungarian', 'indonesian', 'irish', 'italian', 'lithuanian', 'nepali',
  'norwegian', 'portuguese', 'romanian', 'russian', 'serbian', 'spanish', 'swedish', 'tamil',
  'turkish', 'yiddish',
] as const;

export type StemmedLanguage = (typeof STEMMED_LANGUAGES)[number];

/** Returns the stem of a word, both in valid UTF-8. Stored indexes depend on it, so it never changes. */
export type Stemmers = (language: StemmedLanguage, word: Uint8Array) => Uint8Array;
