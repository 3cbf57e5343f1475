/**
 * Finds the commands in a connection's bytes.
 *
 *   *2\r\n $3\r\nGET\r\n $1\r\nk\r\n     an array of bulk strings
 *   GET k\r\n                            an inline command: any line that does not start with *
 *
 * 1. The result does not depend on how the bytes were split.
 * 2. The parser remembers how far an incomplete array was checked. So a command is read at most
 *    twice, in however many pieces it arrives. Only its first few words may be read once more.
 * 3. A command that is too long is reported at once. Its words follow one by one, in parts as they arrive, so none is buffered.
 * 4. It accepts and rejects what Redis does. For example, it does not look at the two bytes after a
 *    bulk string.
 */

import { parseI64 } from '../../../base/text.ts';
import { type Arguments, COMMAND_WORDS_MAX } from '../../commands/arguments.ts';
import { splitInline } from '../../commands/inline.ts';
import { TX_BYTES_MAX } from '../../transaction.ts';

export const LINE_BYTES_MAX = 64 * 1024;
export const COMMAND_BYTES_MAX = TX_BYTES_MAX;
/** Redis' limits. A larger number is a protocol error. */
const BULK_BYTES_MAX = 512 * 1024 * 1024;
const WORDS_MAX = 0x7fff_ffff;

const WORD_BYTES_MIN = 6;
const SHORT_WORDS_MAX = 9;

const CR = 13;
const LF = 10;
const STAR = 0x2a;
const DOLLAR = 0x24;

export type Parsed =
  /** The arguments hold a command. */
  | 'command'
  /** Bytes without a command were consumed. */
  | 'nothing'
  | 'more'
  /** A command of `size` words begins that exceeds `bytesMax`. */
  | 'long'
  /** A word of that command begins, with `size` bytes. */
  | 'word'
  /** The word continues with the `size` bytes at `partAt`. The command has ended unless `isSkipping`. */
  | 'part'
  /** A protocol error, named in `fault`. The parser must not be used again. */
  | 'broken';

export class Parser {
  /** Where the next command starts. The caller sets it when it moves the bytes. */
  at = 0;
  fault = '';
  /** The most bytes of a command that is returned whole. The caller may change it between commands. */
  bytesMax = COMMAND_BYTES_MAX;
  /** The most bytes of a word that one result `part` has. */
  partBytesMax = COMMAND_BYTES_MAX;
  size = 0;
  partAt = 0;
  /** The words of an incomplete array that are still unchecked, and the bytes before them. */
  #wordsLeft = 0;
  #checkedBytes = 0;
  /** The rest of a long command: bytes, then whole words. */
  #skipBytes = 0;
  #skipWords = 0;
  /** The result of `#readHeader`: the line's number, and the offset after the line. */
  #number = 0;
  #next = 0;

  get isSkipping(): boolean {
    return this.#skipBytes > 0 || this.#skipWords > 0;
  }

  /** Parses what starts at `at`. Advances `at`, unless it needs more bytes. */
  parse(source: Uint8Array, end: number, args: Arguments): Parsed {
    if (this.#skipBytes > 0 || this.#skipWords > 0) return this.#skip(source, end);
    if (source[this.at] !== STAR) return this.#readInline(source, end, args);
    if (this.#wordsLeft === 0 && this.#tryShort(source, end, args)) return 'command';
    if (this.#wordsLeft > 0) {
      const parsed = this.#readWords(source, end, this.at + this.#checkedBytes, null);
      if (parsed !== 'command') return parsed;
    }
    const header = this.#readHeader(source, this.at, end, STAR);
    if (header !== null) return header;
    if (this.#number === 0) {
      this.at = this.#next;
      return 'nothing';
    }
    this.#wordsLeft = this.#number;
    if (this.#number > COMMAND_WORDS_MAX) return this.#beginLong(source, end);
    args.begin(source, Math.min(this.#number, Math.floor((end - this.#next) / WORD_BYTES_MIN)));
    return this.#readWords(source, end, this.#next, args);
  }

  /** Reads a complete array of a few short words, with its state in locals. False: it is another. */
  #tryShort(source: Uint8Array, end: number, args: Arguments): boolean {
    let at = this.at + 4;
    if (at > end) return false;
    const words = source[at - 3]! - 0x30;
    if (words < 1 || words > SHORT_WORDS_MAX || source[at - 2] !== CR) return false;
    args.begin(source, words);
    const { at: starts, bytes: lengths } = args;
    for (let word = 0; word < words; word++) {
      if (at + WORD_BYTES_MIN > end || source[at] !== DOLLAR) return false;
      let length = source[at + 1]! - 0x30;
      if (length < 1 || length > 9) return false;
      const stop = at + 5;
      for (at += 2; source[at] !== CR; at++) {
        const digit = source[at]! - 0x30;
        if (digit < 0 || digit > 9 || at === stop) return false;
        length = length * 10 + digit;
      }
      starts[word] = at + 2;
      lengths[word] = length;
      at += length + 4;
    }
    if (at > end || at - this.at > this.bytesMax) return false;
    args.count = words;
    this.at = at;
    return true;
  }

  /** Without `args`, it only checks whether the command is complete. */
  #readWords(source: Uint8Array, end: number, from: number, args: Arguments | null): Parsed {
    let at = from;
    for (; this.#wordsLeft > 0; this.#wordsLeft--) {
      this.#checkedBytes = at - this.at;
      const header = this.#readHeader(source, at, end, DOLLAR);
      if (header !== null) return header;
      const bytes = this.#number;
      const next = this.#next + bytes + 2;
      if (next - this.at > this.bytesMax) return this.#beginLong(source, end);
      if (next > end) return 'more';
      args?.push(this.#next, bytes);
      at = next;
    }
    if (args !== null) this.at = at;
    return 'command';
  }

  #beginLong(source: Uint8Array, end: number): Parsed {
    this.#readHeader(source, this.at, end, STAR);
    this.at = this.#next;
    this.size = this.#number;
    this.#skipWords = this.#number;
    this.#wordsLeft = 0;
    return 'long';
  }

  #skip(source: Uint8Array, end: number): Parsed {
    if (this.#skipBytes === 0) {
      const header = this.#readHeader(source, this.at, end, DOLLAR);
      if (header !== null) return header;
      this.at = this.#next;
      this.#skipBytes = this.#number + 2;
      this.#skipWords--;
      this.size = this.#number;
      return 'word';
    }
    const wanted = this.#skipBytes - 2 > this.partBytesMax ? this.partBytesMax : this.#skipBytes;
    const skipped = Math.min(wanted, end - this.at);
    this.partAt = this.at;
    this.size = Math.min(skipped, Math.max(0, this.#skipBytes - 2));
    this.#skipBytes -= skipped;
    this.at += skipped;
    return 'part';
  }

  /** Reads a line such as `$3`. Null: it is complete and valid. */
  #readHeader(source: Uint8Array, at: number, end: number, kind: number): Parsed | null {
    // Nearly all lines have one to six digits.
    let number = 0;
    let cursor = at + 1;
    for (const stop = Math.min(end, at + 7); cursor < stop; cursor++) {
      const digit = source[cursor]! - 0x30;
      if (digit < 0 || digit > 9) break;
      number = number * 10 + digit;
    }
    const isCanonical = cursor === at + 2 || (cursor > at + 2 && source[at + 1] !== 0x30);
    if (cursor + 2 > end || source[cursor] !== CR || source[at] !== kind || !isCanonical) {
      return this.#readUnusualHeader(source, at, end, kind);
    }
    this.#number = number;
    this.#next = cursor + 2;
    return null;
  }

  #readUnusualHeader(source: Uint8Array, at: number, end: number, kind: number): Parsed | null {
    const isBulk = kind === DOLLAR;
    const cr = findLineEnd(source, at, end, CR);
    if (cr - at > LINE_BYTES_MAX) {
      return this.#break(`too big ${isBulk ? 'bulk' : 'mbulk'} count string`);
    }
    if (cr + 2 > end) return 'more';
    if (source[at] !== kind) {
      return this.#break(`expected '$', got '${String.fromCharCode(source[at]!)}'`);
    }
    const value = parseI64(source, at + 1, cr);
    if (value === null || value > WORDS_MAX || (isBulk && value < 0)) {
      return this.#break(`invalid ${isBulk ? 'bulk' : 'multibulk'} length`);
    }
    if (isBulk && value > BULK_BYTES_MAX) {
      return this.#break(
        `invalid bulk length (proto-max-bulk-len is at most ${BULK_BYTES_MAX} bytes)`,
      );
    }
    this.#number = value < 0 ? 0 : Number(value);
    this.#next = cr + 2;
    return null;
  }

  #readInline(source: Uint8Array, end: number, args: Arguments): Parsed {
    const lf = findLineEnd(source, this.at, end, LF);
    if (lf - this.at > LINE_BYTES_MAX) return this.#break('too big inline request');
    if (lf === end) return 'more';
    const line = source.subarray(this.at, lf > this.at && source[lf - 1] === CR ? lf - 1 : lf);
    if (!splitInline(line, args)) return this.#break('unbalanced quotes in request');
    this.at = lf + 1;
    return args.count > 0 ? 'command' : 'nothing';
  }

  #break(fault: string): Parsed {
    this.fault = fault;
    return 'broken';
  }
}

/** The offset of the first `byte` in [at, end), or `end`. */
function findLineEnd(source: Uint8Array, at: number, end: number, byte: number): number {
  const found = source.subarray(at, end).indexOf(byte);
  return found < 0 ? end : at + found;
}
