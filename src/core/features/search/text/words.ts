/**
 * Splits text into the words that an index stores and a query asks for. Strings have one character
 * for each byte. Stored indexes depend on these rules, so they never change.
 *
 * 1. A word consists of ASCII letters and digits, `_`, and all bytes beyond ASCII.
 * 2. A backslash keeps the next byte in the word, and is itself dropped.
 * 3. Words have their case folded.
 */
import { foldCase } from './folding.ts';

const BACKSLASH = 0x5c;

/** About the work, in the units of the turn's budget, of splitting, folding and stemming one byte. */
export const TEXT_BYTE_WORK = 32;

// biome-ignore format: a list
export const DEFAULT_STOP_WORDS: readonly string[] = [
  'a', 'an', 'and', 'are', 'as', 'at', 'be', 'but', 'by', 'for', 'if', 'in', 'into', 'is', 'it',
  'no', 'not', 'of', 'on', 'or', 'such', 'that', 'the', 'their', 'then', 'there', 'these', 'they',
  'this', 'to', 'was', 'will', 'with',
];

export const isWordByte = (byte: number): boolean =>
  (byte >= 0x61 && byte <= 0x7a) ||
  (byte >= 0x41 && byte <= 0x5a) ||
  (byte >= 0x30 && byte <= 0x39) ||
  byte === 0x5f ||
  byte >= 0x80;

/** The end of the word that starts at `from`. It is `from` if no word starts there. */
export function wordEnd(text: string, from: number): number {
  let at = from;
  while (at < text.length) {
    const byte = text.charCodeAt(at);
    if (isWordByte(byte)) at++;
    else if (byte === BACKSLASH && at + 1 < text.length) at += 2;
    else break;
  }
  return at;
}

/** Removes the backslash before each escaped byte. */
export const unescaped = (text: string): string =>
  text.includes('\\') ? text.replace(/\\(.)/gs, '$1') : text;

/** The words of a text in their order, including stop words. */
export function* wordsOf(text: string): Generator<string, void, void> {
  for (let at = 0; at < text.length; at++) {
    const end = wordEnd(text, at);
    if (end > at) yield foldCase(unescaped(text.slice(at, end)));
    at = end;
  }
}
