/** COMMAND describes the table. */
import type { Arguments } from '../../../commands/arguments.ts';
import type { CommandIndex, Entry } from '../../../commands/lookup.ts';
import { COMMAND, hasFlag, LOCAL, NO_KEY } from '../../../commands/row.ts';
import type { RespWriter } from '../../../commands/writer.ts';
import { type Answer, type AnyCommand, localCommands } from '../local.ts';

type Index = CommandIndex<Answer>;
type Described = Pick<AnyCommand, 'name' | 'arity' | 'flags' | 'keys' | 'summary' | 'group'>;

/** Bounds the reply. Later names are ignored. */
const NAMED_MAX = 1024;

/** The entries that the words after the subcommand name. All, if there are no such words. */
function named(index: Index, args: Arguments): (Entry<Answer> | null)[] {
  if (args.count <= 2) return index.entries;
  const length = Math.min(args.count - 2, NAMED_MAX);
  return Array.from({ length }, (_, n) => index.entry(args, n + 2));
}

function described({ word, command, subcommands }: Entry<Answer>): Described {
  if (command !== null) return command;
  const { group } = subcommands[0]!.command!;
  const summary = 'Has subcommands';
  return { name: word.toLowerCase(), arity: -2, flags: LOCAL, keys: NO_KEY, summary, group };
}

function writeInfo(out: RespWriter, entry: Entry<Answer>): void {
  const { name, arity, flags, keys } = described(entry);
  out.array(10);
  out.string(name);
  out.integer(arity);
  out.set(1);
  const isWrite = entry.command !== null && hasFlag(entry.command, COMMAND.WRITES);
  out.raw(`+${isWrite ? 'write' : (flags & LOCAL) === 0 ? 'readonly' : 'fast'}\r\n`);
  for (const number of keys) out.integer(number);
  // ACL categories, tips and key specifications.
  for (let field = 0; field < 3; field++) out.set(0);
  out.array(entry.subcommands.length);
  for (const subcommand of entry.subcommands) writeInfo(out, subcommand);
}

function writeDocs(out: RespWriter, entries: readonly Entry<Answer>[]): void {
  out.map(entries.length);
  for (const entry of entries) {
    const { name, summary, group } = described(entry);
    out.string(name);
    out.map(entry.subcommands.length > 0 ? 3 : 2);
    for (const text of ['summary', summary, 'group', group]) out.string(text);
    if (entry.subcommands.length === 0) continue;
    out.string('subcommands');
    writeDocs(out, entry.subcommands);
  }
}

/** `index` is asked only when a command runs, because it holds these rows too. */
export function describingCommands(index: () => Index): readonly AnyCommand[] {
  const info: Answer = ({ args }) => {
    const entries = named(index(), args);
    return (out) => {
      out.array(entries.length);
      for (const entry of entries) entry === null ? out.null() : writeInfo(out, entry);
    };
  };
  const docs: Answer = ({ args }) => {
    const entries = named(index(), args).filter((entry) => entry !== null);
    return (out) => writeDocs(out, entries);
  };
  const count: Answer = () => (out) => out.integer(index().entries.length);
  return localCommands('server', [
    ['COMMAND', -1, LOCAL, NO_KEY, info, 'Describes all commands'],
    ['COMMAND|COUNT', 2, LOCAL, NO_KEY, count, 'Counts the commands'],
    ['COMMAND|INFO [name ...]', -2, LOCAL, NO_KEY, info, "Returns commands' arity and keys"],
    ['COMMAND|DOCS [name ...]', -2, LOCAL, NO_KEY, docs, "Returns commands' summaries"],
  ]);
}
