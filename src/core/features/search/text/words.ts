/**
 * Splits text into the words that an index stores and a query asks for. Strings have one character
 * for each byte. Stored indexes depend on these rules, so they never change.
 *
 * 1. A word consists of ASCII letters and digits, `_`, and the letters beyond ASCII (characters.ts).
 *    Bytes that are not UTF-8 count as letters.
 * 2. A backslash keeps a following separator or `_` in the word, and is itself dropped.
 * 3. Words have their case folded. They lose invisible characters, and get their normal form (composing.ts).
 * 4. In scripts without blanks, each character is a word. An index also lists it together with the next
 *    one, as a *pair* at the same position. So a query finds any run of characters without a dictionary.
 * 5. An index of level 7 has the *plain* rules: all bytes beyond ASCII are letters, a backslash keeps any
 *    byte, and only the case is folded.
 * 6. A text that is one word by the plain rules and has an escaped separator stays that word. It is a
 *    name, and must not be found by a part of it.
 * 7. The namespaces of LangGraph's store have the rules for *names*. Those are the plain ones, except that
 *    the case stays and `|` is a letter, because the library does not escape it in an id like `auth0|42`.
 */
import { ROLE, roleOf } from './characters.ts';
import { composedSyllable, composedWord, syllableBytes } from './composing.ts';
import { characterBytes, foldCase } from './folding.ts';

export type WordRules = 'unicode' | 'plain' | 'names';

const BACKSLASH = 0x5c;
const BAR = 0x7c;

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

/** The end of the word that starts at `from`, by the plain rules. It is `from` if no word starts there. */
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

const ESCAPED_SEPARATOR = /\\[^\w\x80-\xff]/;

export const hasEscapedSeparator = (text: string): boolean =>
  text.includes('\\') && ESCAPED_SEPARATOR.test(text);

/** Rule 3, apart from the case. */
function simplified(word: string): string {
  const visible = word.replace(/[\xc2-\xf4][\x80-\xbf]+/g, (found) => {
    const bytes = characterBytes(found, 0);
    return bytes > 1 && roleOf(found, 0, bytes) === ROLE.INVISIBLE ? found.slice(bytes) : found;
  });
  return composedWord(visible);
}

/** Whether a character with this first byte may be an accent, a ligature or a full-width letter. */
const mayCompose = (byte: number): boolean => byte === 0xcc || byte === 0xcd || byte === 0xef;

/** What a word may contain that makes it differ from its bytes. */
const HAS = { CAPITAL: 1, ESCAPE_OR_NOT_ASCII: 2, NOT_NORMAL: 4, PAIRED: 8 } as const;

/** A cursor over the words of a text, including stop words. It starts before the first. */
export class Words {
  /** The offsets of the current word's first byte, and of the byte after its last. */
  from = 0;
  to = 0;
  readonly #text: string;
  readonly #isPlain: boolean;
  readonly #isName: boolean;
  /** The bits of HAS for the current word. */
  #has = 0;

  constructor(text: string, rules: WordRules) {
    this.#text = text;
    this.#isName = rules === 'names';
    this.#isPlain =
      rules !== 'unicode' || (hasEscapedSeparator(text) && wordEnd(text, 0) === text.length);
  }

  /** Moves to the next word. False: there is none. */
  next(): boolean {
    const text = this.#text;
    let from = this.to;
    let at = from;
    let has = 0;
    while (at < text.length) {
      const byte = text.charCodeAt(at);
      if (byte < 0x80 && isWordByte(byte)) {
        if (byte >= 0x41 && byte <= 0x5a) has |= HAS.CAPITAL;
        at++;
        continue;
      }
      const isEscape = byte === BACKSLASH && this.#escapes(at + 1);
      const bytes = isEscape ? 1 + this.#bytesAt(at + 1) : this.#bytesAt(at);
      const role = isEscape ? ROLE.LETTER : this.#roleAt(at, bytes);
      if (role === ROLE.LETTER || (role === ROLE.INVISIBLE && at > from)) {
        const isOdd = role === ROLE.INVISIBLE || (mayCompose(byte) && !this.#isPlain);
        has |= HAS.ESCAPE_OR_NOT_ASCII | (isOdd ? HAS.NOT_NORMAL : 0);
        at += bytes;
        continue;
      }
      if (at > from) break;
      at += (role === ROLE.PAIRED && syllableBytes(text, at)) || bytes;
      if (role === ROLE.PAIRED) {
        has = HAS.PAIRED;
        break;
      }
      from = at;
    }
    this.from = from;
    this.to = at;
    this.#has = has;
    return at > from;
  }

  /** The current word as an index stores it. */
  get word(): string {
    const bytes = this.#text.slice(this.from, this.to);
    if (this.#isName) return unescaped(bytes);
    if (this.#has === 0) return bytes;
    if (this.#has === HAS.PAIRED) return composedSyllable(bytes);
    if (this.#has === HAS.CAPITAL) return bytes.toLowerCase();
    const word = unescaped(bytes);
    return foldCase((this.#has & HAS.NOT_NORMAL) === 0 ? word : simplified(word));
  }

  /** Whether the current word is one character of a script without blanks. */
  get isPaired(): boolean {
    return this.#has === HAS.PAIRED;
  }

  /** Rule 4: the current word with the next one. Null: they are no pair. */
  get pair(): string | null {
    if (!this.isPaired) return null;
    let at = this.to;
    while (this.#roleAt(at, this.#bytesAt(at)) === ROLE.INVISIBLE) at += this.#bytesAt(at);
    const bytes = this.#bytesAt(at);
    if (this.#roleAt(at, bytes) !== ROLE.PAIRED) return null;
    const end = at + (syllableBytes(this.#text, at) || bytes);
    return this.word + composedSyllable(this.#text.slice(at, end));
  }

  #bytesAt(at: number): number {
    return this.#isPlain || at === this.#text.length ? 1 : characterBytes(this.#text, at);
  }

  #roleAt(at: number, bytes: number): number {
    if (bytes > 1) return roleOf(this.#text, at, bytes);
    const byte = this.#text.charCodeAt(at);
    return isWordByte(byte) || (this.#isName && byte === BAR) ? ROLE.LETTER : ROLE.SEPARATOR;
  }

  /** Whether a backslash keeps the character at `at` in the word. */
  #escapes(at: number): boolean {
    if (at === this.#text.length) return false;
    if (this.#isPlain || this.#text[at] === '_') return true;
    return this.#roleAt(at, this.#bytesAt(at)) === ROLE.SEPARATOR;
  }
}

/** Whether a word is a character of a script without blanks, or a pair. Those are never stop words. */
export function isPairedWord(word: string): boolean {
  const bytes = characterBytes(word, 0);
  return word !== '' && bytes > 1 && roleOf(word, 0, bytes) === ROLE.PAIRED;
}
