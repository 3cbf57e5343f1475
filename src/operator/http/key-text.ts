/** Keys are bytes. In URLs and JSON they are percent-encoded, so every key has a spelling. */
import { encodeUtf8 } from '../../base/text.ts';

const SPELLINGS = Array.from({ length: 256 }, (_, byte) => {
  const character = String.fromCharCode(byte);
  const escaped = `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
  return /[\w.~:/-]/.test(character) ? character : escaped;
});

export function encodeKey(key: Uint8Array): string {
  let text = '';
  for (const byte of key) text += SPELLINGS[byte];
  return text;
}

/** URLSearchParams would replace bytes that are not UTF-8. */
export function bytesParameter(search: string, name: string): Uint8Array | null {
  const text = new RegExp(`[?&]${name}=([^&]*)`).exec(search)?.[1];
  return text === undefined ? null : decodeKey(text.replaceAll('+', ' '));
}

/** A `%` without two hexadecimal digits stands for itself, as in any URL. */
export function decodeKey(text: string): Uint8Array {
  const bytes = text
    .split(/%([\da-f]{2})/i)
    .flatMap((part, at) => (at % 2 === 0 ? [...encodeUtf8(part)] : Number.parseInt(part, 16)));
  return Uint8Array.from(bytes);
}

/** Returns the key that a request names in its path, or else with `?key=`. */
export const keyIn = ({ rest, search }: { rest: string; search: string }) =>
  rest === '' ? bytesParameter(search, 'key') : decodeKey(rest);
