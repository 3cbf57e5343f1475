/** The words of one command. They are offsets into `source`, so reading them copies nothing. */

import { concatBytes } from '../../base/bytes.ts';
import { eightLetters, equalsIgnoringCase, parseClampedI64, parseI64 } from '../../base/text.ts';
import { type Span, spanOf } from './collection.ts';

/** A command with more words has more keys than the steps of a transaction can hold. */
export const COMMAND_WORDS_MAX = 2 ** 20;

const WORDS_FIRST = 16;
/** Longer columns are freed before the next command. */
const WORDS_KEPT_MAX = 4096;
/** An error reply repeats at most this much of a word. */
export const QUOTED_BYTES_MAX = 128;

export class Arguments {
  source: Uint8Array = new Uint8Array(0);
  /** The number of words. Word 0 is the command's name. */
  count = 0;
  at = new Int32Array(WORDS_FIRST);
  bytes = new Int32Array(WORDS_FIRST);
  /** Reused spans of the first few words, at the index of their word. */
  readonly #spans: { source: Uint8Array; at: number; bytes: number }[] = [];

  static of(words: readonly Uint8Array[]): Arguments {
    const args = new Arguments();
    args.source = concatBytes(words);
    let at = 0;
    for (const { length } of words) {
      args.push(at, length);
      at += length;
    }
    return args;
  }

  /** `words`: how many will probably follow. */
  begin(source: Uint8Array, words = 0): void {
    if (source !== this.source) this.use(source);
    this.count = 0;
    const isTooLong = this.at.length > Math.max(WORDS_KEPT_MAX, 2 * words);
    if (isTooLong || words > this.at.length) this.#resize(Math.max(WORDS_FIRST, words));
  }

  push(at: number, bytes: number): void {
    if (this.count === this.at.length) this.#resize(2 * this.count);
    this.at[this.count] = at;
    this.bytes[this.count++] = bytes;
  }

  /** The bytes from the start of the first word to the end of the last. */
  get spanBytes(): number {
    return this.at[this.count - 1]! + this.bytes[this.count - 1]! - this.at[0]!;
  }

  /** A copy that stays valid after the next command is parsed. */
  copy(): Arguments {
    const copy = new Arguments();
    const from = this.at[0]!;
    copy.source = new Uint8Array(this.source.subarray(from, from + this.spanBytes));
    for (let word = 0; word < this.count; word++)
      copy.push(this.at[word]! - from, this.bytes[word]!);
    return copy;
  }

  view(word: number): Uint8Array {
    return this.source.subarray(this.at[word]!, this.at[word]! + this.bytes[word]!);
  }

  /** It is valid until the next `begin`. */
  span(word: number): Span {
    const { source } = this;
    if (word >= WORDS_FIRST) return { source, at: this.at[word]!, bytes: this.bytes[word]! };
    const spans = this.#spans;
    while (spans.length <= word) spans.push({ source, at: 0, bytes: 0 });
    const span = spans[word]!;
    span.at = this.at[word]!;
    span.bytes = this.bytes[word]!;
    return span;
  }

  /** The word with one character for each byte. */
  text(word: number): string {
    return latin1In(this.source, this.at[word]!, this.bytes[word]!);
  }

  /** The word as an error reply repeats it: shortened, and ended by a zero byte as in C. */
  quoted(word: number, bytesMax = QUOTED_BYTES_MAX): string {
    const text = latin1In(this.source, this.at[word]!, Math.min(this.bytes[word]!, bytesMax));
    const end = text.indexOf('\0');
    return end < 0 ? text : text.slice(0, end);
  }

  /** Whether the word exists and is `upper`, in any case. */
  is(word: number, upper: string): boolean {
    if (word >= this.count) return false;
    const at = this.at[word]!;
    return equalsIgnoringCase(this.source, at, at + this.bytes[word]!, upper);
  }

  /** The option that the word spells, or null. */
  oneOf<Option extends string>(word: number, options: readonly Option[]): Option | null {
    for (const option of options) if (this.is(word, option)) return option;
    return null;
  }

  /** The word as an i64, or null. */
  bigint(word: number): bigint | null {
    const at = this.at[word]!;
    return parseI64(this.source, at, at + this.bytes[word]!);
  }

  /** Like `bigint`, clamped to ±(2^53 − 1). It makes no bigint. */
  integer(word: number): number | null {
    const at = this.at[word]!;
    return parseClampedI64(this.source, at, at + this.bytes[word]!);
  }

  /** Makes the words' offsets refer to other bytes. */
  use(source: Uint8Array): void {
    const spans = this.#spans;
    this.source = source;
    for (let word = 0; word < spans.length; word++) spans[word]!.source = source;
  }

  #resize(words: number): void {
    const { at, bytes, count } = this;
    this.at = new Int32Array(words);
    this.bytes = new Int32Array(words);
    this.at.set(at.subarray(0, count));
    this.bytes.set(bytes.subarray(0, count));
  }
}

export const clampSafe = (value: number): number =>
  Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, value));

const LATIN1_PIECE = 4096;

/** The bytes as a text with one character for each byte. */
export function latin1(bytes: Uint8Array): string {
  // Unlike a spread, this needs no iterator.
  if (bytes.length <= LATIN1_PIECE) return Reflect.apply(String.fromCharCode, null, bytes);
  let text = '';
  for (let at = 0; at < bytes.length; at += LATIN1_PIECE) {
    text += Reflect.apply(String.fromCharCode, null, bytes.subarray(at, at + LATIN1_PIECE));
  }
  return text;
}

/** The same for `length` bytes from `at`. A short word, such as a cursor or an option, needs no view. */
function latin1In(source: Uint8Array, at: number, length: number): string {
  if (length > 8 || at + 8 > source.length) return latin1(source.subarray(at, at + length));
  return eightLetters(source, at).slice(0, length);
}

/** Undoes `latin1`. */
export function latin1Bytes(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) bytes[at] = text.charCodeAt(at);
  return bytes;
}

/** `text` has one character for each byte. */
export const spanOfText = (text: string): Span => spanOf(latin1Bytes(text));
