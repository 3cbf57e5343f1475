/**
 * Keeps a value that begins with a dash from being read as a flag of `kv client`. Flags may follow
 * the command, so in `SET key "$text"` a text such as `--help` or `--nodes=HOST` would be one.
 *
 * 1. If the command needs all the words after its name, they are text.
 * 2. If it takes any number of words, a flag is refused where it could as well be one value: among
 *    the words that the command needs, and as a single word after them, with the exceptions below.
 * 3. If it takes a fixed number, a flag among those words is refused if flags follow them too.
 * 4. After `--`, every word is text.
 */
import type { Option } from 'commander';
import { COMMAND, hasFlag } from '../../core/commands/row.ts';
import { COMMANDS as ROWS } from '../../core/protocol/resp/table.ts';
import { nameOf } from './commands/rows.ts';
import { commandNamed } from './commands/table.ts';

/** These are the prompt's own commands, with Redis' notation: a negative number is a minimum. */
const OWN_ARITIES: Readonly<Record<string, number>> = { PUT: -3, CAS: -4, APPEND: -3, REVISION: 2 };
const NO_FLAG = /^(?:-|-(?:\d*\.)?\d+(?:e[-+]?\d+)?|[^-].*|)$/s;
/** Reading either of these as a flag sends nothing elsewhere, and they belong beside the value. */
const ABOUT_VALUES = ['--files', '--no-files'];
/** Nor do these, but a write would lose the value that one of them was meant to be. */
const AFTER_READS = /^--(?:tls$|output=|timeout=)/;
const AMBIGUOUS =
  'an argument that begins with a dash could be a flag or a value. Put flags before the command, and -- before a command with such values';

/** Returns the arguments with `--` before the command's words if rule 1 applies, or an error's text. */
export function withTextValues(args: string[], options: readonly Option[]): string[] | string {
  const takesValue = (arg: string): boolean =>
    options.some(({ short, long, required }) => required && (arg === short || arg === long));
  let at = 0;
  while (at < args.length && args[at] !== '--' && shapeAt(args, at) === null)
    at += takesValue(args[at]!) ? 2 : 1;
  const shape = shapeAt(args, at);
  if (shape === null) return args;
  const words = args.slice(at);
  const needed = Math.abs(shape.arity);
  if (words.length <= needed) return [...args.slice(0, at), '--', ...words];
  if (shape.arity > 0 && NO_FLAG.test(words[needed]!)) return args;
  const end = shape.arity > 0 ? needed : words.length;
  const mayFollow = (word: string): boolean =>
    ABOUT_VALUES.includes(word) || (!shape.writes && AFTER_READS.test(word));
  for (let place = 1; place < end && words[place] !== '--'; place++) {
    const word = words[place]!;
    if (NO_FLAG.test(word)) continue;
    if (place < needed || !(takesValue(word) || mayFollow(word))) return AMBIGUOUS;
    if (takesValue(word)) place++;
  }
  return args;
}

/** Describes the command whose name is at this place. Null: none is. */
function shapeAt(args: readonly string[], at: number): { arity: number; writes: boolean } | null {
  const command = commandNamed(args.slice(at, at + 2).join(' ')) ?? commandNamed(args[at] ?? '');
  if (command === null) return null;
  const row = ROWS.find((it) => nameOf(it) === command.name);
  const arity = OWN_ARITIES[command.name] ?? row?.arity ?? -1;
  return { arity, writes: row === undefined ? arity < -1 : hasFlag(row, COMMAND.WRITES) };
}
