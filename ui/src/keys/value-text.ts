/** A value as text, as JSON and as bytes. Each form shows a bounded part, whatever the size. */
import { isUtf8 } from '../../../src/base/text.ts';
import {
  indentedTokens,
  isJson,
  type JsonToken,
  jsonWords,
} from '../../../src/terminal/json-outline.ts';
import { visible } from '../format.ts';

/** A text area with more would make the page slow. */
export const EDITED_BYTES_MAX = 256 * 1024;
export const PREVIEW_BYTES = 8 * 1024;
const INDENTED_LENGTH_MAX = 4 * EDITED_BYTES_MAX;
const TOKENS_MAX = 20_000;
const LINE_FEED = 0x0a;

export const JSON_ADVICE =
  'JSON has double quotes around names and strings, and no comma before a closing bracket.';

/** Returns advice on `bytes`, if `detail` is the store's error about their syntax. */
export function adviceOnJson(detail: string, bytes: Uint8Array): string | null {
  const offset = /^invalid JSON at offset (\d+)/i.exec(detail)?.[1];
  if (offset === undefined) return null;
  const before = bytes.subarray(0, Number(offset));
  const line = before.reduce((lines, byte) => lines + Number(byte === LINE_FEED), 1);
  return `That is in line ${line}. ${JSON_ADVICE}`;
}

const decode = (bytes: Uint8Array): string =>
  new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes);

export const previewOf = (bytes: Uint8Array): string =>
  visible(decode(bytes.subarray(0, PREVIEW_BYTES)));

/** Returns the length of the start that both have. */
export function equalLength(left: Uint8Array, right: Uint8Array): number {
  let length = 0;
  while (length < left.length && left[length] === right[length]) length++;
  return length;
}

/** Null if a text area would not return these very bytes, or would hide some of them. */
export function editableText(bytes: Uint8Array): string | null {
  if (bytes.length > EDITED_BYTES_MAX || !isUtf8(bytes)) return null;
  const text = decode(bytes);
  return visible(text) === text ? text : null;
}

/** Null: the bytes are not JSON. */
function jsonTextOf(bytes: Uint8Array): string | null {
  if (!isUtf8(bytes)) return null;
  const text = decode(bytes).replace(/^\ufeff/, '');
  return isJson(text) ? text : null;
}

/** Null: not JSON. Parsing a large text would freeze the page, so only the cluster checks such a one. */
export const documentTextOf = (bytes: Uint8Array): string | null =>
  bytes.length > EDITED_BYTES_MAX && isUtf8(bytes) ? decode(bytes) : jsonTextOf(bytes);

/** Null: not JSON, or large. */
export function jsonTokens(bytes: Uint8Array): JsonToken[] | null {
  const text = bytes.length > EDITED_BYTES_MAX ? null : jsonTextOf(bytes);
  if (text === null) return null;
  const words = jsonWords(text);
  return words.length > TOKENS_MAX ? null : indentedTokens(words);
}

/** Returns JSON with one value on each line. It returns any other text as it is, and one that would grow too long. */
export function indented(text: string): string {
  if (!isJson(text)) return text;
  const lines = indentedTokens(jsonWords(text))
    .map((token) => token.text)
    .join('');
  return lines.length > INDENTED_LENGTH_MAX ? text : lines;
}

/** Lines of `width` bytes: the offset, the bytes, and those that are ASCII. */
export function hexDump(bytes: Uint8Array, offset: number, width: number): string {
  const lines: string[] = [];
  for (let at = 0; at < bytes.length; at += width) {
    const row = [...bytes.subarray(at, at + width)];
    const digits = row.map((byte) => byte.toString(16).padStart(2, '0')).join(' ');
    const letters = String.fromCharCode(...row).replace(/[^ -~]/g, '·');
    lines.push(
      `${(offset + at).toString(16).padStart(6, '0')}  ${digits.padEnd(3 * width)} ${letters}`,
    );
  }
  return lines.join('\n');
}
