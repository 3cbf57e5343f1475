/**
 * Encodes RESP values, which are the replies of all commands. All connections use one writer in turn,
 * and a store has its own.
 *
 * Strings have one character for each byte. RESP3 differs only in nulls, booleans, doubles, maps, sets and text.
 */

import { putDigits } from '../../base/bytes.ts';
import { copyBytes } from '../../base/copy.ts';
import { Arena } from '../arena.ts';
import { TX_RESULT_BYTES_MAX } from '../transaction.ts';
import type { Span } from './collection.ts';

const CR = 13;
const LF = 10;
const LOW_PART = { DIGITS: 9, LIMIT: 1_000_000_000 } as const;
/** It holds nothing between calls. */
const DIGITS = new Uint8Array(10);

export class RespWriter {
  readonly arena = new Arena();
  /** The version of the reply that is being written. */
  isResp3 = false;
  /** In a store: the most bytes that the running request may reply with. */
  bytesMax = TX_RESULT_BYTES_MAX;

  /** Writes `text` as it is. */
  raw(text: string): void {
    const at = this.arena.reserve(text.length);
    const { bytes } = this.arena;
    for (let n = 0; n < text.length; n++) bytes[at + n] = text.charCodeAt(n);
  }

  /** Copies replies that are already encoded. */
  copy(source: Uint8Array, from: number, length: number): void {
    const at = this.arena.reserve(length);
    copyBytes(this.arena.bytes, at, source, from, length);
  }

  /** Like `copy` for all of `source`, which needs no view. */
  whole(source: Uint8Array): void {
    const at = this.arena.reserve(source.length);
    this.arena.bytes.set(source, at);
  }

  /** `text` starts with the error's word, such as ERR. */
  error(text: string): void {
    this.raw(`-${text.replace(/[\r\n]/g, ' ')}\r\n`);
  }

  integer(value: number): void {
    if (value >= 0 && value <= 0x7fff_ffff) this.#header(0x3a, value, 0);
    else if (value > 0 && Number.isSafeInteger(value)) this.#largeInteger(value);
    else this.raw(`:${value}\r\n`);
  }

  /** In RESP2 it is 1 or 0. */
  boolean(value: boolean): void {
    if (this.isResp3) this.raw(value ? '#t\r\n' : '#f\r\n');
    else this.integer(Number(value));
  }

  bigint(value: bigint): void {
    this.raw(`:${value}\r\n`);
  }

  /** An integer that is already in decimal. */
  digits(source: Uint8Array, from: number, length: number): void {
    const at = this.arena.reserve(length + 3);
    this.arena.bytes[at] = 0x3a;
    this.#line(at + 1, source, from, length);
  }

  bulk(source: Uint8Array, from: number, length: number): void {
    this.#line(this.#header(0x24, length, length + 2), source, from, length);
  }

  /** Begins a bulk string. The caller writes its bytes with `copy` and `zeros`, and may yield between them. */
  beginPieces(length: number): void {
    this.#header(0x24, length, 0);
  }

  zeros(length: number): void {
    const at = this.arena.reserve(length);
    this.arena.bytes.fill(0, at, at + length);
  }

  endPieces(): void {
    this.raw('\r\n');
  }

  span(span: Span): void {
    const { pieces } = span;
    if (pieces === undefined) {
      this.bulk(span.source, span.at, span.bytes);
      return;
    }
    const end = this.#header(0x24, span.bytes, span.bytes + 2) + span.bytes;
    for (let n = 0, to = end - span.bytes; to < end; n++, to += pieces.pieceBytes) {
      const { source, at, bytes } = pieces.read(n);
      copyBytes(this.arena.bytes, to, source, at, bytes);
    }
    this.#line(end, DIGITS, 0, 0);
  }

  /** A bulk string with a JSON array whose only element has this text. */
  bracketed({ source, at, bytes }: Span): void {
    const start = this.#header(0x24, bytes + 2, bytes + 4);
    const target = this.arena.bytes;
    target[start] = 0x5b;
    copyBytes(target, start + 1, source, at, bytes);
    target[start + bytes + 1] = 0x5d;
    this.#line(start + bytes + 2, source, at, 0);
  }

  /** A place in the output, for `insertHeader`. */
  get mark(): number {
    return this.arena.pendingBytes;
  }

  /** Puts a header before what was written since `mark`, for elements that were not counted first. */
  insertHeader(mark: number, kind: 'array' | 'set' | 'map', count: number): void {
    const end = this.mark;
    this[kind](count);
    this.moveBefore(mark, end);
  }

  /** Takes back what was written since `mark`. */
  cut(mark: number): void {
    this.arena.used = this.arena.start + mark;
  }

  /** Replaces the array's header between the marks `from` and `to`. */
  recount(from: number, to: number, count: number): void {
    const { bytes, start, used } = this.arena;
    bytes.copyWithin(start + from, start + to, used);
    this.arena.used -= to - from;
    this.insertHeader(from, 'array', count);
  }

  /** Moves the few bytes that were written since the mark `end` before those since `mark`. */
  moveBefore(mark: number, end: number): void {
    const { bytes, start, used } = this.arena;
    const header = bytes.slice(start + end, used);
    bytes.copyWithin(start + mark + header.length, start + mark, start + end);
    bytes.set(header, start + mark);
  }

  /** A bulk string. */
  string(text: string): void {
    this.#textLine(this.#header(0x24, text.length, text.length + 2), text);
  }

  /** A simple string. `text` has no line break. */
  status(text: string): void {
    const at = this.arena.reserve(text.length + 3);
    this.arena.bytes[at] = 0x2b;
    this.#textLine(at + 1, text);
  }

  #textLine(at: number, text: string): void {
    const { length } = text;
    const { bytes } = this.arena;
    for (let n = 0; n < length; n++) bytes[at + n] = text.charCodeAt(n);
    bytes[at + length] = CR;
    bytes[at + length + 1] = LF;
  }

  /** `text` is from `formatDouble`. */
  double(text: string): void {
    if (this.isResp3) this.raw(`,${text}\r\n`);
    else this.string(text);
  }

  /** The same as `double` for a natural number below 2^31, without a string. */
  wholeDouble(value: number): void {
    if (this.isResp3) this.#header(0x2c, value, 0);
    else {
      const from = putDigits(DIGITS, DIGITS.length, value, 1);
      this.bulk(DIGITS, from, DIGITS.length - from);
    }
  }

  /** Text for people, which a RESP3 client shows without escapes. */
  verbatim(text: string): void {
    if (this.isResp3) this.raw(`=${text.length + 4}\r\ntxt:${text}\r\n`);
    else this.string(text);
  }

  null(): void {
    this.raw(this.isResp3 ? '_\r\n' : '$-1\r\n');
  }

  nullArray(): void {
    this.raw(this.isResp3 ? '_\r\n' : '*-1\r\n');
  }

  /** Makes a bulk string of all that was written since `mark`, or a text as `verbatim` does. */
  endBulk(mark: number, isVerbatim = false): void {
    const end = this.mark;
    if (isVerbatim && this.isResp3) this.raw(`=${end - mark + 4}\r\ntxt:`);
    else this.#header(0x24, end - mark, 0);
    this.moveBefore(mark, end);
    this.raw('\r\n');
  }

  /** Writes a map of names and their texts or integers. */
  fields(pairs: readonly (readonly [name: string, value: string | number])[]): void {
    this.map(pairs.length);
    for (const [name, value] of pairs) {
      this.string(name);
      if (typeof value === 'string') this.string(value);
      else this.integer(value);
    }
  }

  /** The caller writes the elements after each of these four. */
  array(count: number): void {
    this.#header(0x2a, count, 0);
  }

  set(count: number): void {
    this.#header(this.isResp3 ? 0x7e : 0x2a, count, 0);
  }

  /** What a subscriber gets. In RESP2 it looks like a reply. */
  push(count: number): void {
    this.#header(this.isResp3 ? 0x3e : 0x2a, count, 0);
  }

  map(pairs: number): void {
    if (this.isResp3) this.#header(0x25, pairs, 0);
    else this.array(2 * pairs);
  }

  /** Writes a line with a natural number, and reserves `more` bytes. Returns their offset. */
  #header(kind: number, number: number, more: number): number {
    if (number < 10) {
      const at = this.arena.reserve(4 + more);
      const { bytes } = this.arena;
      bytes[at] = kind;
      bytes[at + 1] = 0x30 + number;
      bytes[at + 2] = CR;
      bytes[at + 3] = LF;
      return at + 4;
    }
    let digits = 1;
    for (let rest = number; rest >= 10; rest = (rest / 10) | 0) digits++;
    const at = this.arena.reserve(digits + 3 + more);
    const { bytes } = this.arena;
    bytes[at] = kind;
    for (let place = digits, rest = number; place > 0; place--, rest = (rest / 10) | 0) {
      bytes[at + place] = 0x30 + (rest % 10);
    }
    bytes[at + digits + 1] = CR;
    bytes[at + digits + 2] = LF;
    return at + digits + 3;
  }

  /** Writes the number in two small parts, because the engine makes text of a large one slowly. */
  #largeInteger(value: number): void {
    const low = value % LOW_PART.LIMIT;
    const at = this.#header(0x3a, ((value - low) / LOW_PART.LIMIT) | 0, LOW_PART.DIGITS) - 2;
    const { bytes } = this.arena;
    putDigits(bytes, at + LOW_PART.DIGITS, low, LOW_PART.DIGITS);
    bytes[at + LOW_PART.DIGITS] = CR;
    bytes[at + LOW_PART.DIGITS + 1] = LF;
  }

  #line(at: number, source: Uint8Array, from: number, length: number): void {
    const { bytes } = this.arena;
    copyBytes(bytes, at, source, from, length);
    bytes[at + length] = CR;
    bytes[at + length + 1] = LF;
  }
}
