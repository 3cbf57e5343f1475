/** Formats a call's nested reply: arrays, sets and maps of any depth. */
import { ApexError } from '../../../clients/js/apex_kv.mjs';
import { decodeUtf8, isUtf8 } from '../../base/text.ts';
import { escapeControls, printable } from '../../terminal/quoting.ts';
import type { RawReply } from './connect.ts';
import {
  ABSENT_TEXT,
  EMPTY_TEXT,
  isAggregate,
  type Leaf,
  linesOfText,
  textOfLeaf,
} from './reply.ts';

/** Puts `head` before the first line, and indents the others as far. */
export const hanging = (head: string, lines: readonly string[]): string[] =>
  lines.map((line, row) => (row === 0 ? head : ' '.repeat(head.length)) + line);

/** The lines for a terminal: `1) item`, and `1# name => value` for a map. */
export function nestedLines(raw: RawReply): string[] {
  if (raw === null) return [ABSENT_TEXT];
  if (raw instanceof Uint8Array) return [raw.length === 0 ? '""' : printable(raw)];
  if (!isAggregate(raw)) return linesOfText(textOfLeaf(raw)).map(escapeControls);
  const items = raw instanceof Map ? [...raw].map(pairLines) : [...raw].map(nestedLines);
  if (items.length === 0) return [EMPTY_TEXT];
  const mark = raw instanceof Map ? '#' : ')';
  const { length: width } = `${items.length}`;
  return items.flatMap((lines, at) => hanging(`${`${at + 1}`.padStart(width)}${mark} `, lines));
}

const pairLines = ([name, value]: [RawReply, RawReply]): string[] =>
  hanging(`${nestedLines(name).join(' ')} => `, nestedLines(value));

/** In order. A map gives each name, then its value. */
export function leavesOf(raw: RawReply): Leaf[] {
  if (!isAggregate(raw)) return [raw];
  return (raw instanceof Map ? [...raw].flat() : [...raw]).flatMap(leavesOf);
}

/** What JSON cannot hold is text: an integer beyond 2^53, infinity. Other bytes are base64. */
export function nestedJson(raw: RawReply): unknown {
  if (raw instanceof Uint8Array) {
    return isUtf8(raw) ? decodeUtf8(raw) : { base64: raw.toString('base64') };
  }
  if (raw instanceof ApexError) return { error: raw.detail };
  if (typeof raw === 'bigint') return Number.isSafeInteger(Number(raw)) ? Number(raw) : `${raw}`;
  if (typeof raw === 'number') return Number.isFinite(raw) ? raw : textOfLeaf(raw);
  if (!isAggregate(raw)) return raw;
  if (!(raw instanceof Map)) return [...raw].map(nestedJson);
  const pairs = [...raw].map((pair) => pair.map(nestedJson));
  return pairs.every(([name]) => typeof name === 'string') ? Object.fromEntries(pairs) : pairs;
}
