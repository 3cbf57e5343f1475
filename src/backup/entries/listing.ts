/** An entry's requests as a person or a program reads them. Session ids are secrets, and stay out. */

import { decodeUtf8, isUtf8 } from '../../base/text.ts';
import {
  type CommandSummary,
  commandsOf,
  type EntryRequest,
  type Word,
} from '../../core/apply/entry-summary.ts';
import { countText } from '../../terminal/progress.ts';
import { printable } from '../../terminal/quoting.ts';

/** Without values, a listing is an overview, and cuts what exceeds these. */
const OVERVIEW = { commands: 16, words: 16, keyBytes: 128 } as const;

export interface ListedWord {
  readonly kind: 'key' | 'value';
  /** The length of the whole word. */
  readonly bytes: number;
  /** The word, or the start of a long key. Null: it is a value that was not asked for, or that came in pieces. */
  readonly shown: Uint8Array | null;
}

export interface ListedCommand extends Omit<CommandSummary, 'words'> {
  readonly words: readonly ListedWord[];
}

export interface ListedRequest {
  /** The request's position in its entry, from 1. */
  readonly request: number;
  readonly commandCount: number;
  readonly commands: readonly ListedCommand[];
}

export function listRequest(
  entry: Uint8Array,
  request: EntryRequest,
  showsValues: boolean,
): ListedRequest {
  const listWord = ({ isKey, bytes, stagedBytes }: Word): ListedWord => {
    if (stagedBytes !== undefined) return { kind: 'value', bytes: stagedBytes, shown: null };
    const start = isKey ? bytes.subarray(0, OVERVIEW.keyBytes) : null;
    return {
      kind: isKey ? 'key' : 'value',
      bytes: bytes.length,
      shown: showsValues ? bytes : start,
    };
  };
  const commands: ListedCommand[] = [];
  let commandCount = 0;
  for (const command of commandsOf(entry, request, showsValues ? Infinity : OVERVIEW.words)) {
    if (++commandCount > OVERVIEW.commands && !showsValues) continue;
    commands.push({ ...command, words: command.words.map(listWord) });
  }
  return { request: request.ordinal + 1, commandCount, commands };
}

/** One line that is safe for a terminal, such as `SET "a b" <5 bytes>; DEL c`. */
export function requestText({ commands, commandCount }: ListedRequest): string {
  const more = commandCount - commands.length;
  const rest = more > 0 ? [`<${countText(more, 'more command')}>`] : [];
  return [...commands.map(commandText), ...rest].join('; ') || '(malformed)';
}

function commandText({ name, database, isSecret, words, wordCount }: ListedCommand): string {
  const parts = [name, ...words.map(wordText)];
  const more = wordCount - words.length;
  if (more > 0) parts.push(isSecret ? '<redacted>' : `<${countText(more, 'more word')}>`);
  if (database !== 0) parts.push(`<in database ${database}>`);
  return parts.join(' ');
}

function wordText({ bytes, shown }: ListedWord): string {
  if (shown === null) return `<${countText(bytes, 'byte')}>`;
  const more = bytes - shown.length;
  return quoted(shown) + (more > 0 ? `<${countText(more, 'more byte')}>` : '');
}

/** A user's word must not pass for two words, or for one of our remarks. */
function quoted(bytes: Uint8Array): string {
  const text = printable(bytes);
  const isQuoted = !isUtf8(bytes) || text !== decodeUtf8(bytes);
  return isQuoted || /^[^\s"\\;<]+$/.test(text) ? text : JSON.stringify(text);
}

/** A shown word has `text` if it is UTF-8, and `base64` otherwise. */
export function requestJson({ commands, ...request }: ListedRequest): object {
  const wordJson = ({ shown, ...word }: ListedWord): object => {
    if (shown === null) return word;
    if (isUtf8(shown)) return { ...word, text: decodeUtf8(shown) };
    return { ...word, base64: Buffer.from(shown).toString('base64') };
  };
  return { ...request, commands: commands.map((it) => ({ ...it, words: it.words.map(wordJson) })) };
}
