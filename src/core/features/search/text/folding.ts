/**
 * Folds the case of UTF-8 text, so that words and tags match in any case. Strings have one character
 * for each byte. Bytes that are not UTF-8 stay as they are.
 */
import { encodeUtf8 } from '../../../../base/text.ts';
import { latin1 } from '../../../commands/arguments.ts';
import { CASE_RUNS } from './case-table.ts';

const utf8Of = (point: number): string => latin1(encodeUtf8(String.fromCodePoint(point)));

/** From the bytes of a character to the bytes of its folded form. The first use fills it. */
const FOLDED = new Map<string, string>();

function foldedCharacters(): ReadonlyMap<string, string> {
  if (FOLDED.size > 0) return FOLDED;
  for (let point = 0x41; point <= 0x5a; point++) FOLDED.set(utf8Of(point), utf8Of(point + 0x20));
  for (const [first, last, step, offset] of CASE_RUNS) {
    for (let point = first; point <= last; point += step) {
      FOLDED.set(utf8Of(point), utf8Of(point + offset));
    }
  }
  return FOLDED;
}

const BEYOND_ASCII = /[\x80-\xff]/;

/** The bytes of the character at `at`. A byte that starts no complete sequence counts as a character. */
export function characterBytes(text: string, at: number): number {
  const first = text.charCodeAt(at);
  if (first < 0xc2) return 1;
  const bytes = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  for (let next = at + 1; next < at + bytes; next++) {
    if ((text.charCodeAt(next) & 0xc0) !== 0x80) return 1;
  }
  return bytes;
}

export function foldCase(text: string): string {
  if (!BEYOND_ASCII.test(text)) return text.toLowerCase();
  const table = foldedCharacters();
  let folded = '';
  let copied = 0;
  for (let at = 0; at < text.length;) {
    const end = at + characterBytes(text, at);
    const character = table.get(text.slice(at, end));
    if (character !== undefined) {
      folded += text.slice(copied, at) + character;
      copied = end;
    }
    at = end;
  }
  return folded + text.slice(copied);
}
