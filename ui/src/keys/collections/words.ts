/** The bytes of elements: in base64 for the node, and as one line for people. */
import { isUtf8 } from '../../../../src/base/text.ts';
import type { ElementWord } from '../../../../src/operator/collections/types.ts';
import { printable } from '../../../../src/terminal/quoting.ts';
import type { Bytes } from '../store.ts';

const CHUNK_BYTES = 8192;
const SHOWN_BYTES = 256;

export function bytesOf({ base64 }: ElementWord): Bytes {
  const text = atob(base64);
  return new Uint8Array(text.length).map((_, at) => text.charCodeAt(at));
}

export function base64Of(bytes: Bytes): string {
  let text = '';
  for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
    text += String.fromCharCode(...bytes.subarray(at, at + CHUNK_BYTES));
  }
  return btoa(text);
}

/** As `kv client` shows it. `length` is that of the whole, if `bytes` is its start. */
export function shownBytes(bytes: Bytes, length = bytes.length): string {
  if (length === 0) return '""';
  if (length <= SHOWN_BYTES) return printable(bytes);
  // The cut may have split a character.
  const starts = [0, 1, 2, 3].map((less) => bytes.subarray(0, SHOWN_BYTES - less));
  return `${printable(starts.find((start) => isUtf8(start)) ?? starts[0]!)}…`;
}

export const shownWord = (word: ElementWord): string => shownBytes(bytesOf(word), word.bytes);
