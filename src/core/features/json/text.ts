/**
 * The compact text in which documents are stored and returned. Each value has only one such text:
 *
 * 1. It has no white space outside strings, and no object has a name twice.
 * 2. A string is UTF-8. Only quotes, backslashes and control characters are escaped, each in its
 *    shortest form. So two strings are equal exactly if their texts are.
 * 3. An integer has only digits. Any other number has a point or an exponent (numbers.ts).
 */
import { copyBytes, LOOP_BLOCK_BYTES } from '../../../base/copy.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import type { Meter } from '../../budget/meter.ts';
import { refuse } from '../../budget/refusal.ts';
import { type Span, spanOf } from '../../commands/collection.ts';
import { bytesMaxOf, tooLarge } from './limits.ts';

export const QUOTE = 0x22;
export const BACKSLASH = 0x5c;
export const COMMA = 0x2c;
export const COLON = 0x3a;
export const OPEN_ARRAY = 0x5b;
export const CLOSE_ARRAY = 0x5d;
export const OPEN_OBJECT = 0x7b;
export const CLOSE_OBJECT = 0x7d;
export const LETTER_U = 0x75;

/** The letters that may follow a backslash, and the characters that they stand for. */
const ESCAPE_LETTERS = '"\\bfnrt/';
const ESCAPED = '"\\\b\f\n\r\t/';

/** By the letter after a backslash: the character that it stands for, or 0. */
export const UNESCAPED = new Uint8Array(256);
for (let n = 0; n < ESCAPED.length; n++) {
  UNESCAPED[ESCAPE_LETTERS.charCodeAt(n)] = ESCAPED.charCodeAt(n);
}

/** By ASCII character: how a string's text spells it. */
export const SPELLINGS: readonly string[] = Array.from({ length: 0x80 }, (_, code) => {
  const character = String.fromCharCode(code);
  const short = ESCAPED.indexOf(character);
  if (short >= 0 && character !== '/') return `\\${ESCAPE_LETTERS[short]}`;
  return code < 0x20 ? `\\u${code.toString(16).padStart(4, '0')}` : character;
});

/** Returns the text of a short string. Both have one character for each byte. */
export function quoted(content: string): string {
  let text = '"';
  for (const character of content) text += SPELLINGS[character.charCodeAt(0)] ?? character;
  return `${text}"`;
}

/** Moves through the text of a string. Returns the offset of its closing quote, or one from `limit` on. */
export function skipInString(source: Uint8Array, from: number, limit: number): number {
  let at = from;
  while (at < limit && source[at] !== QUOTE) at += source[at] === BACKSLASH ? 2 : 1;
  return at;
}

/** The value of a hexadecimal digit, or -1. */
export function hexDigit(byte: number): number {
  if (byte >= 0x30 && byte <= 0x39) return byte - 0x30;
  const letter = byte | 0x20;
  return letter >= 0x61 && letter <= 0x66 ? letter - 0x57 : -1;
}

/** Returns the UTF-8 bytes of the string whose text is `text`. Without escapes they are a part of it. */
export function* unquoted(text: Span, meter: Meter): Job<Span> {
  const { source } = text;
  const end = text.at + text.bytes - 1;
  const inside = source.subarray(text.at + 1, end);
  meter.spend(WORK.CELL + text.bytes);
  if (!inside.includes(BACKSLASH)) return spanOf(inside);
  const content = new TextBuffer(inside.length, meter);
  for (let at = text.at + 1; at < end;) {
    at = unescapeBlock(content, source, at, Math.min(end, at + LOOP_BLOCK_BYTES));
    meter.spend(WORK.STEP * Math.min(inside.length, LOOP_BLOCK_BYTES));
    if (meter.isDue) yield;
  }
  return content.span;
}

/** Returns where the next block starts. By rule 2, each escape stands for one byte. */
function unescapeBlock(content: TextBuffer, source: Uint8Array, from: number, to: number): number {
  const { bytes } = content;
  let at = from;
  while (at < to) {
    let byte = source[at++]!;
    if (byte === BACKSLASH && source[at] === LETTER_U) {
      byte = 16 * hexDigit(source[at + 3]!) + hexDigit(source[at + 4]!);
      at += 5;
    } else if (byte === BACKSLASH) byte = UNESCAPED[source[at++]!]!;
    bytes[content.used++] = byte;
  }
  return at;
}

/** A text that is being written. It refuses to grow beyond the size of a document. */
export class TextBuffer {
  bytes: Uint8Array;
  used = 0;
  readonly #bytesMax: number;

  constructor(expectedBytes: number, meter: Meter) {
    this.#bytesMax = bytesMaxOf(meter);
    this.bytes = new Uint8Array(Math.min(expectedBytes, this.#bytesMax + 1));
  }

  get span(): Span {
    return { source: this.bytes, at: 0, bytes: this.used };
  }

  /** Adds the bytes [from, to) of `source`. */
  copy(source: Uint8Array, from: number, to: number): void {
    this.#makeRoom(to - from);
    copyBytes(this.bytes, this.used, source, from, to - from);
    this.used += to - from;
  }

  add({ source, at, bytes }: Span): void {
    this.copy(source, at, at + bytes);
  }

  byte(byte: number): void {
    this.#makeRoom(1);
    this.bytes[this.used++] = byte;
  }

  /** Removes the comma that the text ends with, if it has one. */
  dropComma(): void {
    if (this.bytes[this.used - 1] === COMMA) this.used--;
  }

  /** Ends an array or object in which a comma follows every item. */
  close(bracket: number): void {
    this.dropComma();
    this.byte(bracket);
  }

  #makeRoom(more: number): void {
    const size = this.used + more;
    if (size > this.#bytesMax) refuse(tooLarge(this.#bytesMax));
    if (size <= this.bytes.length) return;
    const bytes = new Uint8Array(Math.min(this.#bytesMax, Math.max(size, 2 * this.used)));
    bytes.set(this.bytes.subarray(0, this.used));
    this.bytes = bytes;
  }
}
