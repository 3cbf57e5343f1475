/**
 * Checks JSON (RFC 8259) and writes its compact text (text.ts), in one pass and without a tree.
 *
 * It is a state machine, so it can pause after any token, and inside a string. It does not remove
 * repeated names, but only notes that an object may have some. parse.ts then takes a second pass.
 */
import { LOOP_BLOCK_BYTES } from '../../../base/copy.ts';
import { decodeUtf8, putCodePoint, sequenceSize } from '../../../base/text.ts';
import { WORK } from '../../budget/budget.ts';
import { refuse } from '../../budget/refusal.ts';
import { EMPTY, type Span } from '../../commands/collection.ts';
import { DEPTH_MAX, DOCUMENT_BYTES_MAX, NUMBER_BYTES_MAX, TOO_DEEP, tooLarge } from './limits.ts';
import { fitsInteger, NUMBER_WORK, numberText, readDouble } from './numbers.ts';
import {
  BACKSLASH,
  CLOSE_ARRAY,
  CLOSE_OBJECT,
  COLON,
  COMMA,
  hexDigit,
  LETTER_U,
  OPEN_ARRAY,
  OPEN_OBJECT,
  QUOTE,
  SPELLINGS,
  UNESCAPED,
} from './text.ts';

/** What may come next. FIRST_ITEM and FIRST_NAME also allow the end of an empty array or object. */
const VALUE = 0;
const FIRST_ITEM = 1;
const NAME = 2;
const FIRST_NAME = 3;
const AFTER_NAME = 4;
const AFTER_VALUE = 5;
const IN_NAME = 6;
const IN_STRING = 7;

const MINUS = 0x2d;
const POINT = 0x2e;
const ZERO = 0x30;

/** Each name is compared with the earlier ones of its object. A larger object takes the second pass. */
const COMPARED_NAMES_MAX = 128;
const HASHED_NAME_BYTES_MAX = 32;
const TOKEN_WORK = 4 * WORK.STEP;
/** Every decimal number with this many digits is the shortest text of its double. */
const EXACT_DIGITS = 15;
/** Every integer with this many digits fits into 64 bits. */
const SHORT_INTEGER_DIGITS = 18;
/** A number with more zeros after its point is written with an exponent. */
const LEADING_ZEROS_MAX = 4;
/** Beyond this length, a number may need big integers to be rounded. */
const LONG_NUMBER_BYTES = 21;

/** 1 for the bytes that stand for themselves in a string. */
const IS_PLAIN = Uint8Array.from({ length: 256 }, (_, byte) =>
  Number(byte >= 0x20 && byte < 0x80 && byte !== QUOTE && byte !== BACKSLASH),
);

export class Compactor {
  /** The compact text so far is the first `used` bytes. It has room for the rest of the input. */
  output = EMPTY.source;
  used = 0;
  /** How many arrays and objects have enclosed each other. */
  deepest = 0;
  mayRepeatNames = false;
  bytesMax = DOCUMENT_BYTES_MAX;
  #source = EMPTY.source;
  #start = 0;
  #at = 0;
  #end = 0;
  #state = VALUE;
  #work = 0;
  #depth = 0;
  /** By depth: the bracket that closes the array or object, and where its names start in `#hashes`. */
  readonly #closers = new Uint8Array(DEPTH_MAX + 1);
  readonly #firstHashes = new Int32Array(DEPTH_MAX + 1);
  /** The hashes of the names in all open objects. */
  readonly #hashes = new Int32Array(DEPTH_MAX * COMPARED_NAMES_MAX);
  #hashCount = 0;
  /** Where the current name starts in `output`. */
  #nameAt = 0;

  get isDone(): boolean {
    return this.#at === this.#end;
  }

  begin({ source, at, bytes }: Span): void {
    if (this.output.length < bytes) this.output = new Uint8Array(bytes);
    this.#source = source;
    this.#start = at;
    this.#at = at;
    this.#end = at + bytes;
    this.#state = VALUE;
    this.#depth = 0;
    this.#hashCount = 0;
    this.used = 0;
    this.deepest = 0;
    this.mayRepeatNames = false;
  }

  /** Keeps the input from staying alive. */
  release(): void {
    this.#source = EMPTY.source;
  }

  /** Reads the next block of the input, and returns the work that this took. */
  readBlock(): number {
    const source = this.#source;
    const from = this.#at;
    const limit = Math.min(this.#end, from + LOOP_BLOCK_BYTES);
    let tokens = 0;
    this.#work = 0;
    while (this.#at < limit) {
      const state = this.#state;
      const byte = source[this.#at]!;
      tokens++;
      if (state >= IN_NAME) this.#readString(limit);
      else if (byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09) this.#at++;
      else if (state === AFTER_VALUE) this.#readAfterValue(byte);
      else if (state <= FIRST_ITEM) this.#readValue(byte);
      else if (state === AFTER_NAME) this.#expect(byte, COLON, VALUE);
      else if (state === FIRST_NAME && byte === CLOSE_OBJECT) this.#close(byte);
      else {
        this.#nameAt = this.used;
        this.#expect(byte, QUOTE, IN_NAME);
      }
    }
    if (this.used > this.bytesMax) refuse(tooLarge(this.bytesMax));
    if (this.isDone && (this.#state !== AFTER_VALUE || this.#depth > 0)) {
      this.#fail('the text ends too early');
    }
    return this.#work + TOKEN_WORK * tokens + 2 * (this.#at - from);
  }

  #fail(what: string): never {
    return refuse(`ERR invalid JSON at offset ${this.#at - this.#start}: ${what}`);
  }

  /** The byte at `at`, or 0 beyond the input. */
  #byteAt(at: number): number {
    return at < this.#end ? this.#source[at]! : 0;
  }

  #keep(byte: number, state: number): void {
    this.output[this.used++] = byte;
    this.#at++;
    this.#state = state;
  }

  #expect(byte: number, wanted: number, state: number): void {
    if (byte !== wanted) this.#fail(wanted === COLON ? 'expected a colon' : 'expected a name');
    this.#keep(byte, state);
  }

  #readAfterValue(byte: number): void {
    if (this.#depth === 0) this.#fail('characters follow the value');
    const closer = this.#closers[this.#depth]!;
    if (byte === COMMA) this.#keep(byte, closer === CLOSE_ARRAY ? VALUE : NAME);
    else if (byte === closer) this.#close(byte);
    else this.#fail(`expected a comma or ${String.fromCharCode(closer)}`);
  }

  #readValue(byte: number): void {
    if (byte === QUOTE) this.#keep(byte, IN_STRING);
    else if (byte === MINUS || (byte >= ZERO && byte <= 0x39)) this.#readNumber();
    else if (byte === OPEN_OBJECT) this.#open(byte, CLOSE_OBJECT, FIRST_NAME);
    else if (byte === OPEN_ARRAY) this.#open(byte, CLOSE_ARRAY, FIRST_ITEM);
    else if (byte === CLOSE_ARRAY && this.#state === FIRST_ITEM) this.#close(byte);
    else this.#readWord(byte === 0x74 ? 'true' : byte === 0x66 ? 'false' : 'null');
  }

  #open(byte: number, closer: number, state: number): void {
    if (this.#depth === DEPTH_MAX) refuse(TOO_DEEP);
    const depth = ++this.#depth;
    if (depth > this.deepest) this.deepest = depth;
    this.#closers[depth] = closer;
    this.#firstHashes[depth] = this.#hashCount;
    this.#keep(byte, state);
  }

  #close(byte: number): void {
    this.#hashCount = this.#firstHashes[this.#depth--]!;
    this.#keep(byte, AFTER_VALUE);
  }

  #readWord(word: string): void {
    for (let n = 0; n < word.length; n++) {
      if (this.#byteAt(this.#at + n) !== word.charCodeAt(n)) this.#fail('expected a value');
    }
    this.#write(word);
    this.#at += word.length;
    this.#state = AFTER_VALUE;
  }

  #write(text: string): void {
    for (let n = 0; n < text.length; n++) this.output[this.used++] = text.charCodeAt(n);
  }

  /** Copies the input up to `to`. */
  #copy(to: number): void {
    const { output } = this;
    const source = this.#source;
    let { used } = this;
    for (let at = this.#at; at < to; at++) output[used++] = source[at]!;
    this.used = used;
    this.#at = to;
  }

  /** Reads plain characters up to `limit`, and then at most one other. */
  #readString(limit: number): void {
    const { output } = this;
    const source = this.#source;
    let { used } = this;
    let at = this.#at;
    let byte = 0;
    for (; at < limit; at++) {
      byte = source[at]!;
      if (IS_PLAIN[byte] === 0) break;
      output[used++] = byte;
    }
    this.used = used;
    this.#at = at;
    if (at === limit) return;
    if (byte === QUOTE) {
      if (this.#state === IN_NAME && !this.mayRepeatNames) this.#noteName();
      this.#keep(byte, this.#state === IN_NAME ? AFTER_NAME : AFTER_VALUE);
    } else if (byte === BACKSLASH) this.#readEscape();
    else if (byte < 0x20) this.#fail('a control character in a string is not escaped');
    else {
      const size = sequenceSize(source, at, this.#end);
      if (size < 0) this.#fail('a string is not UTF-8');
      this.#copy(at + size);
    }
  }

  /** No spelling is longer than the escape that it replaces, so the output has room for it. */
  #readEscape(): void {
    const letter = this.#byteAt(this.#at + 1);
    let point = UNESCAPED[letter]!;
    if (letter === LETTER_U) point = this.#readCodePoint();
    else if (point === 0) this.#fail('invalid escape');
    else this.#at += 2;
    if (point < 0x80) this.#write(SPELLINGS[point]!);
    else this.used = putCodePoint(this.output, this.used, point);
  }

  #readCodePoint(): number {
    const first = this.#readUnit();
    if (first < 0xd800 || first > 0xdfff) return first;
    const hasSecond = first < 0xdc00 && this.#byteAt(this.#at) === BACKSLASH;
    const second = hasSecond && this.#byteAt(this.#at + 1) === LETTER_U ? this.#readUnit() : 0;
    if (second < 0xdc00 || second > 0xdfff) this.#fail('a surrogate lacks its other half');
    return 0x1_0000 + ((first - 0xd800) << 10) + (second - 0xdc00);
  }

  #readUnit(): number {
    let unit = 0;
    for (let n = 2; n < 6; n++) unit = (unit << 4) | hexDigit(this.#byteAt(this.#at + n));
    if (unit < 0) this.#fail('invalid escape');
    this.#at += 6;
    return unit;
  }

  #noteName(): void {
    const { output, used } = this;
    const hashes = this.#hashes;
    const count = this.#hashCount;
    const first = this.#firstHashes[this.#depth]!;
    let hash = used - this.#nameAt;
    for (let at = Math.max(this.#nameAt, used - HASHED_NAME_BYTES_MAX); at < used; at++) {
      hash = Math.imul(hash ^ output[at]!, 0x0100_0193);
    }
    let earlier = first;
    while (earlier < count && hashes[earlier] !== hash) earlier++;
    this.#work += count - first;
    if (earlier < count || count - first === COMPARED_NAMES_MAX) this.mayRepeatNames = true;
    else hashes[this.#hashCount++] = hash;
  }

  /** Returns the end of the digits that start at `from`. There must be at least one. */
  #skipDigits(from: number): number {
    const source = this.#source;
    const limit = Math.min(this.#end, this.#at + NUMBER_BYTES_MAX + 1);
    let at = from;
    while (at < limit && source[at]! >= ZERO && source[at]! <= 0x39) at++;
    if (at - this.#at > NUMBER_BYTES_MAX) {
      this.#fail(`a number is longer than ${NUMBER_BYTES_MAX} bytes`);
    }
    if (at === from) this.#fail('invalid number');
    return at;
  }

  #readNumber(): void {
    const source = this.#source;
    const first = source[this.#at] === MINUS ? this.#at + 1 : this.#at;
    const point = this.#skipDigits(first);
    if (source[first] === ZERO && point > first + 1) this.#fail('invalid number');
    const exponent = this.#byteAt(point) === POINT ? this.#skipDigits(point + 1) : point;
    let end = exponent;
    if ((this.#byteAt(exponent) | 0x20) === 0x65) {
      const sign = this.#byteAt(exponent + 1);
      end = this.#skipDigits(exponent + (sign === MINUS || sign === 0x2b ? 2 : 1));
    }
    const isCompact =
      end === point
        ? this.#isInteger(first, end)
        : end === exponent && this.#isShortest(first, point, end);
    if (isCompact) this.#copy(end);
    else this.#rewriteDouble(end);
    this.#state = AFTER_VALUE;
  }

  /** Whether the digits [first, end) stay an integer. `-0` is a double. */
  #isInteger(first: number, end: number): boolean {
    if (end - first <= SHORT_INTEGER_DIGITS) {
      return first === this.#at || this.#source[first] !== ZERO;
    }
    this.#work += NUMBER_WORK;
    return fitsInteger(BigInt(decodeUtf8(this.#source, this.#at, end)));
  }

  /** Whether a number with a point is certainly written as `numberText` would write it. */
  #isShortest(first: number, point: number, end: number): boolean {
    const source = this.#source;
    if (source[end - 1] === ZERO && end > point + 2) return false;
    if (source[first] !== ZERO) return end - first - 1 <= EXACT_DIGITS;
    let digit = point + 1;
    while (digit < end && source[digit] === ZERO) digit++;
    return digit - point - 1 <= LEADING_ZEROS_MAX && end - digit <= EXACT_DIGITS;
  }

  #rewriteDouble(end: number): void {
    const bytes = end - this.#at;
    const value = readDouble(this.#source, this.#at, end);
    if (!Number.isFinite(value)) this.#fail('a number is out of range');
    const text = numberText(value);
    const needed = this.used + text.length + this.#end - end;
    if (needed > this.output.length) {
      const output = new Uint8Array(needed + (needed >>> 1));
      output.set(this.output.subarray(0, this.used));
      this.output = output;
    }
    this.#write(text);
    this.#work += NUMBER_WORK + (bytes > LONG_NUMBER_BYTES ? WORK.CELL * bytes : 0);
    this.#at = end;
  }
}
