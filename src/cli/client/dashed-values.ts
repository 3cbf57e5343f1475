/**
 * Keeps a value that begins with a dash from being read as a flag of `kv client`. Flags may follow
 * the command, so in `SET key "$text"` a text such as `--help` or `--nodes=HOST` would be one.
 *
 * 1. If the command needs all the words after its name, they are text.
 * 2. If it takes any number of words, a flag is refused where it could as well be one value: among
 *    the words that the command needs, and as a single word after them.
 * 3. After `--`, every word is text.
 */
import type { Option } from 'commander';
import { COMMANDS as ROWS } from '../../core/protocol/resp/table.ts';
import { nameOf } from './commands/rows.ts';
import { commandNamed } from './commands/table.ts';

/** These are the prompt's own commands, with Redis' notation: a negative number is a minimum. */
const OWN_ARITIES: Readonly<Record<string, number>> = { PUT: -3, CAS: -4, APPEND: -3, REVISION: 2 };
const NO_FLAG = /^(?:-|-(?:\d*\.)?\d+(?:e[-+]?\d+)?|[^-].*|)$/s;
/** Reading either of these as a flag sends nothing elsewhere, and they belong beside the value. */
const ABOUT_VALUES = ['--files', '--no-files'];

/** Returns the arguments with `--` before the command's words if rule 1 applies, or an error's text. */
export function withTextValues(args: string[], options: readonly Option[]): string[] | string {
  const takesValue = (arg: string): boolean =>
    options.some(({ short, long, required }) => required && (arg === short || arg === long));
  let at = 0;
  while (at < args.length && args[at] !== '--' && arityAt(args, at) === null)
    at += takesValue(args[at]!) ? 2 : 1;
  const arity = arityAt(args, at);
  if (arity === null) return args;
  const words = args.slice(at);
  const needed = Math.abs(arity);
  if (words.length <= needed) return [...args.slice(0, at), '--', ...words];
  if (arity > 0) return args;
  for (let place = 1; place < words.length && words[place] !== '--'; place++) {
    const word = words[place]!;
    if (NO_FLAG.test(word)) continue;
    const isFlag = takesValue(word)
      ? ++place > needed
      : ABOUT_VALUES.includes(word) && place >= needed;
    if (!isFlag)
      return 'an argument that begins with a dash could be a flag or a value. Put flags before the command, and -- before a command with such values';
  }
  return args;
}

/** The arity of the command whose name is at this place, or null if none is. */
function arityAt(args: readonly string[], at: number): number | null {
  const name = (commandNamed(args.slice(at, at + 2).join(' ')) ?? commandNamed(args[at] ?? ''))
    ?.name;
  if (name === undefined) return null;
  return OWN_ARITIES[name] ?? ROWS.find((row) => nameOf(row) === name)?.arity ?? -1;
}
