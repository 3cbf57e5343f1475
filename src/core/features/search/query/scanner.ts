/** A place in the text of a query, and the small things that can be read there. */

import { parseDouble } from '../../../../base/double.ts';
import { refuse } from '../../../budget/refusal.ts';
import { SINCE } from '../../../capabilities.ts';
import { latin1, latin1Bytes } from '../../../commands/arguments.ts';
import { isBlank } from '../../../commands/inline.ts';
import { type Exact, exactIn } from '../definitions/numbers.ts';
import { isWordByte, unescaped, wordEnd } from '../text/words.ts';
import { PATTERN_BYTES_MAX, QUERY_BYTES_MAX, QUERY_TERMS_MAX, shown } from './limits.ts';
import { ANY_CHARACTER, ANY_RUN } from './patterns.ts';
import type { FieldName, Term } from './syntax.ts';

export type Parameters = ReadonlyMap<string, Uint8Array>;

/** No double needs more. Longer texts would take long to convert. */
const NUMBER_BYTES_MAX = 64;
const SHORT_BLANKS_MAX = 16;
/** The bytes that end a value inside brackets or braces, besides blanks. */
const VALUE_ENDS = ',;()[]{}|@';

/** NaN: the text is no number. */
export const numberOf = (text: string): number =>
  text.length > NUMBER_BYTES_MAX
    ? Number.NaN
    : parseDouble(latin1Bytes(text), 0, text.length, 'round');

/** One of these between two words belongs to a term, as in `XR-200`, `10:30` and `me@example.com`. An `@` that names a field does not. */
const JOINER = /[-.:](?=[\w\x80-\xff])|@(?=[\w\x80-\xff])(?![\w\x80-\xff]+(?:\\| *[:|=!<>]))/y;
/** From level 9, an apostrophe belongs to a term too. */
const APOSTROPHE = /'(?=[\w\x80-\xff])/y;
/** These marks separate the terms of a query, but `AC/DC` and `C++17` are each one word to a reader. */
const INNER_MARKS = /[,!?/&#+^`<>=]{1,2}(?=[\w\x80-\xff])/y;
const ENDS_WITH_WIDE_BLANK = /(?:\xc2\xa0|\xe3\x80\x80|\xe2\x80[\x80-\x8a\xaf])$/;

export class Scanner {
  readonly text: string;
  /** The group's feature level. */
  readonly level: number;
  at = 0;
  /** Whether the query may measure the distances between its terms. */
  hasSlop = false;
  readonly #parameters: Parameters;
  /** Where each long run of blanks ends. Every level of a nested query may look past the same run. */
  readonly #blankEnds = new Map<number, number>();
  #terms = 0;
  /** The length of the query with the parameters that are filled in so far. */
  #bytes: number;

  constructor(text: string, parameters: Parameters, level: number) {
    this.level = level;
    this.text = text;
    this.#parameters = parameters;
    this.#bytes = text.length;
  }

  /** The next byte that is no blank, or '' at the end. It moves to that byte. */
  peek(): string {
    if (isBlank(this.text.charCodeAt(this.at))) this.#skipBlanks();
    return this.text[this.at] ?? '';
  }

  #skipBlanks(): void {
    const from = this.at;
    this.at = this.#blankEnds.get(from) ?? from;
    while (isBlank(this.text.charCodeAt(this.at))) this.at++;
    if (this.at - from > SHORT_BLANKS_MAX) this.#blankEnds.set(from, this.at);
  }

  /** Moves past `token`, if it comes next after any blanks. */
  take(token: string): boolean {
    this.peek();
    return this.takeAdjacent(token);
  }

  takeAdjacent(token: string): boolean {
    if (!this.text.startsWith(token, this.at)) return false;
    this.at += token.length;
    return true;
  }

  expect(token: string): void {
    if (!this.take(token)) this.fail();
  }

  /** Moves past a keyword in any case. `lower` is in lower case. */
  takeKeyword(lower: string): boolean {
    this.peek();
    const end = this.at + lower.length;
    if (this.text.slice(this.at, end).toLowerCase() !== lower) return false;
    if (isWordByte(this.text.charCodeAt(end))) return false;
    this.at = end;
    return true;
  }

  fail(): never {
    const { text, at } = this;
    const near = text.slice(at, Math.max(at + 1, wordEnd(text, at))) || text.slice(-16);
    refuse(`Syntax error at offset ${at} near ${shown(near)}`);
  }

  countTerms(count: number): void {
    this.#terms += count;
    if (this.#terms > QUERY_TERMS_MAX) {
      refuse(`ERR A query has at most ${QUERY_TERMS_MAX} words, tags and other conditions`);
    }
  }

  get isAtWord(): boolean {
    const byte = this.text.charCodeAt(this.at);
    return isWordByte(byte) || (byte === 0x5c && this.at + 1 < this.text.length);
  }

  /** The word that starts here, without its escapes. */
  word(): string {
    const from = this.at;
    this.at = wordEnd(this.text, from);
    if (this.at === from) this.fail();
    return unescaped(this.text.slice(from, this.at));
  }

  /** The word that starts here by the rules for names, without its escapes. */
  name(): string {
    let name = this.word();
    while (this.takeAdjacent('|')) name += this.isAtWord ? `|${this.word()}` : '|';
    return name;
  }

  /** Whether a word ends directly before this place. */
  get isAfterWord(): boolean {
    const before = this.text.slice(Math.max(0, this.at - 3), this.at);
    return isWordByte(this.text.charCodeAt(this.at - 1)) && !ENDS_WITH_WIDE_BLANK.test(before);
  }

  /** The word that starts here and those that are joined to it, with their escapes. */
  joinedWords(): string {
    const from = this.at;
    const hasApostrophes = this.level >= SINCE.completeSearches;
    do this.word();
    while (this.#takeInWord(JOINER) || (hasApostrophes && this.#takeInWord(APOSTROPHE)));
    return this.text.slice(from, this.at);
  }

  /** Like `joinedWords`, but it also passes INNER_MARKS. */
  compound(): string {
    const from = this.at;
    do this.joinedWords();
    while (this.#takeInWord(INNER_MARKS));
    return this.text.slice(from, this.at);
  }

  #takeInWord(mark: RegExp): boolean {
    mark.lastIndex = this.at;
    if (!this.isAfterWord || !mark.test(this.text)) return false;
    this.at = mark.lastIndex;
    return true;
  }

  field(): FieldName {
    this.expect('@');
    return { offset: this.at - 1, name: this.word() };
  }

  /** The value of the parameter `$name` that comes next. */
  parameter(): Uint8Array {
    this.expect('$');
    const name = this.word();
    return this.#parameters.get(name) ?? refuse(`No such parameter \`${shown(name)}\``);
  }

  parameterText(): string {
    const value = this.parameter();
    this.#bytes += value.length;
    if (this.#bytes > QUERY_BYTES_MAX) {
      refuse(`ERR A query has at most ${QUERY_BYTES_MAX} bytes, with its parameters but vectors`);
    }
    return latin1(value);
  }

  /** A parameter, or the text up to the next blank or bracket. */
  value(): string {
    if (this.peek() === '$') return this.parameterText();
    const { text, at: from } = this;
    while (this.at < text.length && !isBlank(text.charCodeAt(this.at))) {
      if (VALUE_ENDS.includes(text[this.at]!)) break;
      this.at += text[this.at] === '\\' ? 2 : 1;
    }
    if (this.at === from) this.fail();
    return unescaped(text.slice(from, this.at));
  }

  number(): number {
    return Number(this.exactNumber());
  }

  /** A number, `inf`, or a parameter that may have a sign before it. */
  exactNumber(): Exact {
    const isNegated = this.peek() === '-' && this.text[this.at + 1] === '$';
    if (isNegated || this.text.startsWith('+$', this.at)) this.at++;
    const from = this.at;
    const text = this.value();
    const number = exactIn(text, numberOf(text));
    if (!Number.isNaN(number)) return isNegated ? -number : number;
    if (this.text[from] === '$') {
      const name = this.text.slice(from + 1, this.at);
      refuse(`Invalid numeric value (${shown(text)}) for parameter \`${shown(name)}\``);
    }
    this.at = from;
    this.fail();
  }

  /** Where the quote that stands here is closed, or -1. */
  closingQuote(): number {
    const { text } = this;
    for (let at = this.at + 1; at < text.length; at += text[at] === '\\' ? 2 : 1) {
      if (text[at] === text[this.at]) return at;
    }
    return -1;
  }

  /** The text between the quote that stands here and the next one, with its escapes. */
  quoted(): string {
    const end = this.closingQuote();
    if (end < 0) this.fail();
    const text = this.text.slice(this.at + 1, end);
    this.at = end + 1;
    return text;
  }

  /** Reads `w'pattern'`, if that comes next. */
  wildcard(): Term | null {
    if (!this.text.startsWith("w'", this.at)) return null;
    this.at++;
    let text: string;
    if (this.takeAdjacent("'$")) {
      this.at--;
      text = this.parameterText();
      this.expect("'");
    } else text = this.quoted();
    const symbolOf = (found: string): string =>
      found === '*' ? ANY_RUN : found === '?' ? ANY_CHARACTER : found[1]!;
    return patternTerm(boundedPattern(text).replace(/\\.|[*?]/gs, symbolOf));
  }
}

export function boundedPattern(text: string): string {
  if (text.length <= PATTERN_BYTES_MAX) return text;
  refuse(`ERR A prefix, a pattern or a fuzzy word has at most ${PATTERN_BYTES_MAX} bytes`);
}

export const patternTerm = (text: string): Term => ({
  kind: 'pattern',
  text: boundedPattern(text),
});
