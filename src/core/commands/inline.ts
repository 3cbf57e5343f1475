/**
 * Splits an inline command or a shebang into words, by Redis' rules.
 *
 * Blanks separate words. Double quotes know `\n`, `\r`, `\t`, `\b`, `\a` and `\xHH`; single quotes
 * know only `\'`. A quote may open inside a word, but a closing quote must end the word.
 */
import type { Arguments } from './arguments.ts';

const DOUBLE_QUOTE = 0x22;
const SINGLE_QUOTE = 0x27;
const BACKSLASH = 0x5c;
const ESCAPES: Readonly<Record<string, number>> = { n: 10, r: 13, t: 9, b: 8, a: 7 };

export const isBlank = (byte: number): boolean => byte === 0x20 || (byte >= 9 && byte <= 13);
/** A vertical tab or form feed is skipped before a word, but does not end one. */
const endsWord = (byte: number): boolean => isBlank(byte) && byte !== 11 && byte !== 12;

/** The line is unescaped in place: `to` never overtakes `at`. */
interface Line {
  readonly bytes: Uint8Array;
  at: number;
  to: number;
}

/** Returns false if the quotes are unbalanced. */
export function splitInline(text: Uint8Array, args: Arguments): boolean {
  const line: Line = { bytes: new Uint8Array(text), at: 0, to: 0 };
  args.begin(line.bytes);
  while (line.at < text.length) {
    if (isBlank(text[line.at]!)) {
      line.at++;
      continue;
    }
    const from = line.to;
    if (!readWord(line)) return false;
    args.push(from, line.to - from);
  }
  return true;
}

function readWord(line: Line): boolean {
  const { bytes } = line;
  while (line.at < bytes.length && !endsWord(bytes[line.at]!)) {
    const byte = bytes[line.at++]!;
    if (byte === DOUBLE_QUOTE || byte === SINGLE_QUOTE) return readQuoted(line, byte);
    bytes[line.to++] = byte;
  }
  return true;
}

function readQuoted(line: Line, quote: number): boolean {
  const { bytes } = line;
  while (line.at < bytes.length) {
    const byte = bytes[line.at++]!;
    if (byte === quote) return line.at === bytes.length || isBlank(bytes[line.at]!);
    const mayEscape = quote === DOUBLE_QUOTE ? line.at < bytes.length : bytes[line.at] === quote;
    bytes[line.to++] = byte === BACKSLASH && mayEscape ? readEscape(line) : byte;
  }
  return false;
}

function readEscape(line: Line): number {
  const text = String.fromCharCode(...line.bytes.subarray(line.at, line.at + 3));
  const isHex = /^x[0-9a-fA-F]{2}$/.test(text);
  line.at += isHex ? 3 : 1;
  return isHex ? Number.parseInt(text.slice(1), 16) : (ESCAPES[text[0]!] ?? text.charCodeAt(0));
}
