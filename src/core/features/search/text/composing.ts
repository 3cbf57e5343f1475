/**
 * Gives one form to the different ways of writing a character: Unicode's NFKC. Strings have one character
 * for each byte. Stored indexes depend on the two patterns, so they never change.
 *
 * The engine's `normalize` sees only what the patterns match. Unicode 5.0 has all those characters, and
 * Unicode promises never to change the normal form of an assigned character. So all nodes agree.
 */
import { assert } from '../../../../base/assert.ts';
import { decodeUtf8, encodeUtf8 } from '../../../../base/text.ts';
import { latin1, latin1Bytes } from '../../../commands/arguments.ts';

// Without ICU, `normalize` returns its text unchanged, and this node's indexes would differ from the others'.
assert(
  'ｅ\u0301'.normalize('NFKC') === '\u00e9',
  'internal',
  'this Node.js was built without ICU. Install an official build, or use the single executable of a release',
);

/** A Latin, Greek or Cyrillic letter with its accents, a full-width letter or digit, or a Latin ligature. */
const IN_WORD =
  /(?:[a-zA-Z]|[\xc3-\xc8\xd0-\xd3][\x80-\xbf]|\xce[\x91-\xa1\xa3-\xbf]|\xcf[\x80-\x8e]|\xe1[\xb8\xba][\x80-\x99\xa0-\xbf]|\xe1[\xb9\xbb][\x80-\xb9])(?:\xcc[\x80-\xbf]|\xcd[\x80-\xaf]){1,8}|\xef(?:\xbc[\x90-\x99\xa1-\xba]|\xbd[\x81-\x9a]|\xac[\x80-\x86])/g;

/** A kana with a separate voicing mark, a half-width kana, or a Hangul syllable that is spelled in jamo. */
const SYLLABLE =
  /(?:\xe3\x81[\x81-\xbf]|\xe3\x82[\x80-\x96\x9d\xa1-\xbf]|\xe3\x83[\x80-\xba\xbd]|\xef\xbd[\xa6-\xbf]|\xef\xbe[\x80-\x9d])(?:\xe3\x82[\x99\x9a]|\xef\xbe[\x9e\x9f])|\xef\xbd[\xa6-\xbf]|\xef\xbe[\x80-\x9d]|\xe1\x84[\x80-\x92]\xe1\x85[\xa1-\xb5](?:\xe1\x86[\xa8-\xbf]|\xe1\x87[\x80-\x82])?/y;

/** Only a cache of normal forms. It is emptied when it has this many. */
const REMEMBERED_MAX = 16_384;
const REMEMBERED = new Map<string, string>();

function normalForm(text: string): string {
  const remembered = REMEMBERED.get(text);
  if (remembered !== undefined) return remembered;
  const bytes = latin1Bytes(text);
  const normal = latin1(encodeUtf8(decodeUtf8(bytes).normalize('NFKC')));
  if (REMEMBERED.size === REMEMBERED_MAX) REMEMBERED.clear();
  // A slice of a document would keep all of it in memory, so the cache gets a copy.
  REMEMBERED.set(latin1(bytes), normal);
  return normal;
}

export const composedWord = (word: string): string => word.replace(IN_WORD, normalForm);

/** The bytes of the syllable at `at`, if it has another normal form. Otherwise 0. */
export function syllableBytes(text: string, at: number): number {
  SYLLABLE.lastIndex = at;
  return SYLLABLE.test(text) ? SYLLABLE.lastIndex - at : 0;
}

/** `character` is one character of a script without blanks, or a syllable. */
export const composedSyllable = (character: string): string =>
  syllableBytes(character, 0) === 0 ? character : normalForm(character);
