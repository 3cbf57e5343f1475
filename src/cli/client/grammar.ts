/**
 * Parses a line, or a shell's words, into a command. It does no I/O.
 *
 * A missing or extra argument is an error that shows the usage. A mistyped name gets a suggestion.
 */

import { type ByteString, toByteString } from '../../terminal/quoting.ts';
import { Arguments, BadArguments, TEXT_ONLY, type ValueSource } from './arguments.ts';
import type { Action } from './commands/command.ts';
import { commandNamed, subcommandsOf } from './commands/table.ts';
import { unknownCommand, usageOf } from './help.ts';
import { type Label, type Mistake, mistake } from './reply.ts';
import { LineWords, ShellWords, type Words } from './words.ts';

export interface Parsed extends Label {
  readonly action: Action | Mistake | { readonly kind: 'empty' };
}

const BYTE_ORDER_MARK = toByteString('\ufeff');

/**
 * `line` is without its LF. One CR at its end belongs to the line end. Any line may begin with a
 * byte-order mark, since scripts are joined with `cat`.
 */
export function parseLine(line: ByteString, source: ValueSource = TEXT_ONLY): Parsed {
  const from = line.startsWith(BYTE_ORDER_MARK) ? BYTE_ORDER_MARK.length : 0;
  const to = line.endsWith('\r') ? -1 : line.length;
  return parseCommand(new LineWords(line.slice(from, to)), source);
}

/** Node substitutes this for invalid UTF-8 in its arguments. */
const REPLACEMENT = '\ufffd';

/** Parses a command that the shell has already split. */
export function parseShellWords(words: readonly string[], source: ValueSource = TEXT_ONLY): Parsed {
  if (words.some((word) => word.includes(REPLACEMENT))) {
    const advice = 'put the command on standard input, which takes every byte as it is';
    return malformed(`an argument is not UTF-8, or holds U+FFFD; ${advice}`);
  }
  return parseCommand(new ShellWords(words.map(toByteString)), source);
}

export function malformed(message: string, name = ''): Parsed {
  return { name, key: null, action: mistake('MALFORMED', message) };
}

function parseCommand(words: Words, source: ValueSource): Parsed {
  const first = words.next('leading');
  if (first === null) return { name: '', key: null, action: { kind: 'empty' } };
  if (typeof first === 'string') return malformed(first);
  const second = subcommandsOf(first.text).length > 0 ? words.next('leading') : null;
  if (typeof second === 'string') return malformed(second);
  const name = second === null ? first.text : `${first.text} ${second.text}`;
  const command = commandNamed(name);
  if (command === null) return { name: '', key: null, action: unknownCommand(name) };
  try {
    const args = new Arguments(words, source);
    const action = command.parse(args);
    args.end();
    return { name: command.name, key: args.firstKey, action };
  } catch (error) {
    if (!(error instanceof BadArguments)) throw error;
    return malformed(`${error.message}; usage: ${usageOf(command)}`, command.name);
  }
}
