/**
 * The English stemmer known as Porter2, written from Martin Porter's description of 2002
 * ("The English (Porter2) stemming algorithm"). Stored indexes depend on it, so it never changes.
 *
 * The steps remove or replace suffixes, most of them only inside one of two regions. R1 is what
 * follows the first consonant that comes after a vowel, and R2 is the same within R1. A step tries
 * only the longest of its suffixes that the word has. A `y` that acts as a consonant is written `Y`
 * until the end.
 *
 * The steps for apostrophes are left out, because an apostrophe separates words.
 */

/** No English word is longer. The limit bounds the work for other data. */
const STEMMED_BYTES_MAX = 64;

// biome-ignore format: a table
const IRREGULAR = new Map([
  ['skis', 'ski'], ['skies', 'sky'], ['dying', 'die'], ['lying', 'lie'], ['tying', 'tie'],
  ['idly', 'idl'], ['gently', 'gentl'], ['ugly', 'ugli'], ['early', 'earli'], ['only', 'onli'],
  ['singly', 'singl'], ['sky', 'sky'], ['news', 'news'], ['howe', 'howe'], ['atlas', 'atlas'],
  ['cosmos', 'cosmos'], ['bias', 'bias'], ['andes', 'andes'],
]);

// biome-ignore format: a list
const FINAL_AFTER_PLURAL = new Set([
  'inning', 'outing', 'canning', 'herring', 'earring', 'proceed', 'exceed', 'succeed',
]);

/** R1 starts after these prefixes. */
const LONG_PREFIXES = ['gener', 'commun', 'arsen'];

/** A suffix, its replacement, and the letters of which one must precede it, if any. */
type Rule = readonly [suffix: string, replacement: string, preceding?: string];

const longestFirst = (rules: readonly Rule[]): readonly Rule[] =>
  [...rules].sort((one, other) => other[0].length - one[0].length);

// biome-ignore format: a table
const STEP_2 = longestFirst([
  ['tional', 'tion'], ['enci', 'ence'], ['anci', 'ance'], ['abli', 'able'], ['entli', 'ent'],
  ['izer', 'ize'], ['ization', 'ize'], ['ational', 'ate'], ['ation', 'ate'], ['ator', 'ate'],
  ['alism', 'al'], ['aliti', 'al'], ['alli', 'al'], ['fulness', 'ful'], ['ousli', 'ous'],
  ['ousness', 'ous'], ['iveness', 'ive'], ['iviti', 'ive'], ['biliti', 'ble'], ['bli', 'ble'],
  ['ogi', 'og', 'l'], ['fulli', 'ful'], ['lessli', 'less'], ['li', '', 'cdeghkmnrt'],
]);

// biome-ignore format: a table
const STEP_3 = longestFirst([
  ['tional', 'tion'], ['ational', 'ate'], ['alize', 'al'], ['icate', 'ic'], ['iciti', 'ic'],
  ['ical', 'ic'], ['ful', ''], ['ness', ''], ['ative', ''],
]);

// biome-ignore format: a table
const STEP_4 = longestFirst([
  ['al', ''], ['ance', ''], ['ence', ''], ['er', ''], ['ic', ''], ['able', ''], ['ible', ''],
  ['ant', ''], ['ement', ''], ['ment', ''], ['ent', ''], ['ism', ''], ['ate', ''], ['iti', ''],
  ['ous', ''], ['ive', ''], ['ize', ''], ['ion', '', 'st'],
]);

const VOWEL = /[aeiouy]/;
const ENDS_SHORT = /(?:^[aeiouy][^aeiouy]|[^aeiouy][aeiouy][^aeiouywxY])$/;
const ENDS_DOUBLE = /(?:bb|dd|ff|gg|mm|nn|pp|rr|tt)$/;

/** Where the region starts that follows the first vowel and consonant from `from` on. */
function regionAfter(word: string, from: number): number {
  const found = word.slice(from).search(/[aeiouy][^aeiouy]/);
  return found < 0 ? word.length : from + found + 2;
}

/** Step 1a. */
function withoutPlural(word: string): string {
  if (word.endsWith('sses')) return word.slice(0, -2);
  if (word.endsWith('ied') || word.endsWith('ies')) return word.slice(0, word.length > 4 ? -2 : -1);
  if (!word.endsWith('s') || word.endsWith('us') || word.endsWith('ss')) return word;
  return VOWEL.test(word.slice(0, -2)) ? word.slice(0, -1) : word;
}

/** Step 1b. */
function withoutParticiple(word: string, r1: number): string {
  const found = /(?:eed|ed|ing)(?:ly)?$/.exec(word);
  if (found === null) return word;
  const rest = word.slice(0, found.index);
  if (found[0].startsWith('eed')) return found.index >= r1 ? `${rest}ee` : word;
  if (!VOWEL.test(rest)) return word;
  if (/(?:at|bl|iz)$/.test(rest)) return `${rest}e`;
  if (ENDS_DOUBLE.test(rest)) return rest.slice(0, -1);
  return rest.length === r1 && ENDS_SHORT.test(rest) ? `${rest}e` : rest;
}

/** Steps 2 to 4: applies the rule of the longest suffix, if that lies in the region. */
function replaced(word: string, rules: readonly Rule[], region: number): string {
  if (region >= word.length) return word;
  for (const [suffix, replacement, preceding] of rules) {
    if (!word.endsWith(suffix)) continue;
    const at = word.length - suffix.length;
    const isAllowed = at >= region && (preceding?.includes(word[at - 1]!) ?? true);
    return isAllowed ? word.slice(0, at) + replacement : word;
  }
  return word;
}

/** Step 5. */
function withoutLastLetter(word: string, r1: number, r2: number): string {
  const rest = word.slice(0, -1);
  if (word.endsWith('ll')) return rest.length >= r2 ? rest : word;
  if (!word.endsWith('e')) return word;
  return rest.length >= r2 || (rest.length >= r1 && !ENDS_SHORT.test(rest)) ? rest : word;
}

/** The stem of a word whose case is folded. Bytes other than ASCII's vowels count as consonants. */
export function englishStemOf(folded: string): string {
  if (folded.length <= 2 || folded.length > STEMMED_BYTES_MAX) return folded;
  const irregular = IRREGULAR.get(folded);
  if (irregular !== undefined) return irregular;
  const hasY = folded.includes('y');
  let word = hasY ? folded.replace(/^y/, 'Y').replace(/([aeiouy])y/g, '$1Y') : folded;
  const r1 = LONG_PREFIXES.find((it) => word.startsWith(it))?.length ?? regionAfter(word, 0);
  const r2 = regionAfter(word, r1);
  word = withoutPlural(word);
  if (FINAL_AFTER_PLURAL.has(word)) return word;
  word = withoutParticiple(word, r1);
  if (hasY) word = word.replace(/(.[^aeiouy])[yY]$/s, '$1i');
  word = replaced(word, STEP_2, r1);
  word = replaced(word, STEP_3, word.endsWith('ative') ? r2 : r1);
  word = withoutLastLetter(replaced(word, STEP_4, r2), r1, r2);
  return hasY ? word.replaceAll('Y', 'y') : word;
}
