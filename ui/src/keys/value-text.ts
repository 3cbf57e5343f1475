/** A value as text, as JSON and as bytes. Each form shows a bounded part, whatever the size. */
import { isUtf8 } from '../../../src/base/text.ts';
import { visible } from '../format.ts';

/** A text area with more would make the page slow. */
export const EDITED_BYTES_MAX = 256 * 1024;
export const PREVIEW_BYTES = 8 * 1024;
const TOKENS_MAX = 20_000;
const INDENT_MAX = 30;

const decode = (bytes: Uint8Array): string =>
  new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes);

export const previewOf = (bytes: Uint8Array): string =>
  visible(decode(bytes.subarray(0, PREVIEW_BYTES)));

/** Null if a text area would not return these very bytes, or would hide some of them. */
export function editableText(bytes: Uint8Array): string | null {
  if (bytes.length > EDITED_BYTES_MAX || !isUtf8(bytes)) return null;
  const text = decode(bytes);
  return visible(text) === text ? text : null;
}

export interface Token {
  readonly kind: 'name' | 'string' | 'literal' | 'mark';
  readonly text: string;
}

const TOKEN = /"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:]+/g;

/** Indents the text itself, because parsing would round large numbers. Null: not JSON, or large. */
export function jsonTokens(bytes: Uint8Array): Token[] | null {
  if (bytes.length > EDITED_BYTES_MAX || !isUtf8(bytes)) return null;
  const text = decode(bytes).replace(/^\ufeff/, '');
  try {
    JSON.parse(text);
  } catch {
    return null;
  }
  const words = text.match(TOKEN)!;
  if (words.length > TOKENS_MAX) return null;
  let depth = 0;
  const newLine = (change: number): string => {
    depth += change;
    return `\n${'  '.repeat(Math.min(depth, INDENT_MAX))}`;
  };
  return words.map((word, at): Token => {
    if (word === '{' || word === '[') return { kind: 'mark', text: word + newLine(1) };
    if (word === '}' || word === ']') return { kind: 'mark', text: newLine(-1) + word };
    if (word === ',' || word === ':')
      return { kind: 'mark', text: word + (word === ',' ? newLine(0) : ' ') };
    if (!word.startsWith('"')) return { kind: 'literal', text: word.replace(/\s/g, '') };
    return { kind: words[at + 1] === ':' ? 'name' : 'string', text: visible(word) };
  });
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
