/**
 * Parses the client's commands into requests. Each command is one table row.
 *
 *   PUT key value        the value is the rest of the line, or a "…"
 *   CAS key (nil) value  a bare (nil) means that the key must not exist; a quoted one is text
 *
 * Names are case-insensitive. A missing or extra argument is an error that shows the usage. A
 * mistyped name gets a suggestion.
 */

import type { RequestParts } from '../../client/client.ts';
import { FLAG, REQUEST } from '../../core/protocol/wire.ts';
import { suggestion } from '../suggestion.ts';
import { type ByteString, toByteString, toBytes } from './quoting.ts';
import { LineWords, ShellWords, type Word, type Words } from './words.ts';

export const ABSENT_TEXT = '(nil)';

export type Parsed =
  | { readonly kind: 'empty' }
  | { readonly kind: 'quit' }
  | { readonly kind: 'help'; readonly text: string }
  | {
      readonly kind: 'mistake';
      readonly code: 'UNKNOWN_COMMAND' | 'MALFORMED';
      readonly message: string;
    }
  | { readonly kind: 'request'; readonly name: string; readonly request: RequestParts };

interface CommandRow {
  readonly name: string;
  readonly words: string;
  readonly does: string;
  /** Any other string is an error message. */
  readonly parse: (words: Words) => RequestParts | string | 'quit' | 'help';
}

/** An error in a command's arguments. It never leaves this file. */
class Mistake extends Error {}

const ROWS: readonly CommandRow[] = [
  {
    name: 'GET',
    words: 'key [STALE]',
    does: 'prints the value, or (nil); STALE reads locally and may return an old value',
    parse: (words) => {
      const key = wordOf(words, 'key');
      const flag = optionalWord(words)?.toUpperCase() ?? null;
      if (flag !== null && flag !== 'STALE') throw new Mistake('only STALE may follow the key');
      return { command: REQUEST.GET, key, flags: flag === null ? 0 : FLAG.STALE };
    },
  },
  {
    name: 'PUT',
    words: 'key value',
    does: 'sets the key; the value is the rest of the line, or a "…" with \\n \\" \\xHH \\u{…}',
    parse: (words) => ({
      command: REQUEST.PUT,
      key: wordOf(words, 'key'),
      value: restOf(words, 'value'),
    }),
  },
  {
    name: 'DEL',
    words: 'key',
    does: 'removes the key; (nil) if there was none',
    parse: (words) => ({ command: REQUEST.DEL, key: wordOf(words, 'key') }),
  },
  {
    name: 'CAS',
    words: `key expected|${ABSENT_TEXT} value`,
    does: `sets the key if it holds what is expected; ${ABSENT_TEXT}: if it does not exist`,
    parse: (words) => ({
      command: REQUEST.COMPARE_AND_SWAP,
      key: wordOf(words, 'key'),
      expected: expectedOf(words),
      value: restOf(words, 'value'),
    }),
  },
  {
    name: 'INCR',
    words: 'key [difference]',
    does: 'adds to an integer (default: 1) and prints the sum',
    parse: (words) => ({
      command: REQUEST.INCREMENT,
      key: wordOf(words, 'key'),
      value: toBytes(optionalWord(words) ?? '1'),
    }),
  },
  {
    name: 'APPEND',
    words: 'key tail',
    does: 'appends to the value; the tail has the same syntax as a PUT value',
    parse: (words) => ({
      command: REQUEST.APPEND,
      key: wordOf(words, 'key'),
      value: restOf(words, 'tail'),
    }),
  },
  { name: 'PING', words: '', does: 'PONG', parse: () => ({ command: REQUEST.PING }) },
  {
    name: 'METRICS',
    words: '',
    does: "prints this node's request counts and latencies",
    parse: () => ({ command: REQUEST.METRICS }),
  },
  { name: 'HELP', words: '', does: 'this list', parse: () => 'help' },
  { name: 'QUIT', words: '', does: 'quits, like EXIT and Ctrl-D', parse: () => 'quit' },
  { name: 'EXIT', words: '', does: 'quits', parse: () => 'quit' },
];

export const COMMAND_NAMES: readonly string[] = ROWS.map(({ name }) => name);

/** What other stores call our commands. By spelling alone SET is nearest to GET. */
const SYNONYMS: ReadonlyMap<string, string> = new Map([
  ['SET', 'PUT'],
  ['MSET', 'PUT'],
  ['HSET', 'PUT'],
  ['SETNX', 'CAS'],
  ['DELETE', 'DEL'],
  ['REMOVE', 'DEL'],
  ['RM', 'DEL'],
  ['INCRBY', 'INCR'],
  ['DECR', 'INCR key -1'],
  ['EXISTS', 'GET'],
  ['INFO', 'METRICS'],
  ['STATS', 'METRICS'],
]);

const BYTE_ORDER_MARK = toByteString('\ufeff');

/**
 * `line` is without its LF. One CR at its end belongs to the line end. Any line may begin with a
 * byte-order mark, since scripts are joined with `cat`.
 */
export function parseLine(line: ByteString): Parsed {
  const from = line.startsWith(BYTE_ORDER_MARK) ? BYTE_ORDER_MARK.length : 0;
  const to = line.endsWith('\r') ? -1 : line.length;
  return parseCommand(new LineWords(line.slice(from, to)));
}

/** Node substitutes this for invalid UTF-8 in its arguments. */
const REPLACEMENT = '\ufffd';

/** Parses a command that the shell has already split. */
export function parseShellWords(words: readonly string[]): Parsed {
  if (words.some((word) => word.includes(REPLACEMENT))) {
    const advice = 'put the command on standard input, which takes every byte as it is';
    return mistake('MALFORMED', `an argument is not UTF-8, or holds U+FFFD; ${advice}`);
  }
  return parseCommand(new ShellWords(words.map(toByteString)));
}

function parseCommand(words: Words): Parsed {
  const first = words.next();
  if (first === null) return { kind: 'empty' };
  const name = typeof first === 'string' ? '' : first.text.toUpperCase();
  const row = ROWS.find((known) => known.name === name);
  if (row === undefined) return unknownCommand(first);
  const parsed = attempt(() => complete(words, row.parse(words)));
  if (typeof parsed !== 'string') return { kind: 'request', name, request: parsed };
  if (parsed === 'quit') return { kind: 'quit' };
  if (parsed === 'help') return { kind: 'help', text: helpText() };
  return mistake('MALFORMED', `${parsed}; usage: ${usageOf(row)}`);
}

function complete<Value>(words: Words, value: Value): Value {
  if (words.next() !== null) throw new Mistake('too many arguments');
  return value;
}

function attempt<Value>(parse: () => Value): Value | string {
  try {
    return parse();
  } catch (error) {
    if (error instanceof Mistake) return error.message;
    throw error;
  }
}

function unknownCommand(first: Word | string): Parsed {
  if (typeof first === 'string') return mistake('MALFORMED', first);
  const name = first.text.toUpperCase();
  const near = SYNONYMS.get(name) ?? suggestion(name, COMMAND_NAMES);
  const hint = near === null ? 'HELP lists the commands' : `did you mean ${near}?`;
  return mistake('UNKNOWN_COMMAND', `"${first.text}"; ${hint}`);
}

export function mistake(code: 'UNKNOWN_COMMAND' | 'MALFORMED', message: string): Parsed {
  return { kind: 'mistake', code, message };
}

function wordOf(words: Words, what: string): Uint8Array {
  return toBytes(found(words.next(), what).text);
}

function restOf(words: Words, what: string): Uint8Array {
  return toBytes(found(words.rest(), what).text);
}

function optionalWord(words: Words): ByteString | null {
  const word = words.next();
  if (typeof word === 'string') throw new Mistake(word);
  return word?.text ?? null;
}

function expectedOf(words: Words): Uint8Array | null {
  const word = found(words.next(), 'expected value');
  return word.text === ABSENT_TEXT && !word.isQuoted ? null : toBytes(word.text);
}

function found(word: Word | string | null, what: string): Word {
  if (word === null) throw new Mistake(`the ${what} is missing (an empty one is written "")`);
  if (typeof word === 'string') throw new Mistake(word);
  return word;
}

const usageOf = ({ name, words }: CommandRow): string => `${name} ${words}`.trimEnd();

export function helpText(): string {
  const width = Math.max(...ROWS.map((row) => usageOf(row).length));
  const lines = ROWS.filter(({ name }) => name !== 'EXIT').map(
    (row) => `${usageOf(row).padEnd(width)}  ${row.does}`,
  );
  return lines.join('\n');
}
