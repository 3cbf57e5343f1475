/** Finds the row that a command's first words name. A lookup allocates nothing. */
import { asciiBytes, toUpperAscii } from '../../base/text.ts';
import type { Arguments } from './arguments.ts';
import type { Command } from './row.ts';

export interface Entry<Translator> {
  /** The word that selects it, in upper case. */
  readonly word: string;
  /** Null for a command such as CLIENT, which only has subcommands. */
  command: Command<Translator> | null;
  readonly subcommands: Entry<Translator>[];
}

const NAME_BYTES_MAX = 16;
const BUCKETS = 256;

function bucketOf(source: Uint8Array, at: number, bytes: number): number {
  let hash = 0;
  for (let n = Math.min(bytes, NAME_BYTES_MAX) - 1; n >= 0; n--) {
    hash = (hash * 31 + toUpperAscii(source[at + n]!)) & (BUCKETS - 1);
  }
  return hash;
}

export class CommandIndex<Translator> {
  readonly entries: Entry<Translator>[] = [];
  readonly #buckets: Entry<Translator>[][] = Array.from({ length: BUCKETS }, () => []);

  constructor(commands: readonly Command<Translator>[]) {
    for (const command of commands) {
      const [word, subword] = command.name.toUpperCase().split('|') as [string, string?];
      const entry = this.entries.find((known) => known.word === word) ?? this.#add(word);
      if (subword === undefined) entry.command = command;
      else entry.subcommands.push({ word: subword, command, subcommands: [] });
    }
  }

  #add(word: string): Entry<Translator> {
    const entry = { word, command: null, subcommands: [] };
    this.entries.push(entry);
    this.#buckets[bucketOf(asciiBytes(word), 0, word.length)]!.push(entry);
    return entry;
  }

  entry(args: Arguments, word: number): Entry<Translator> | null {
    const bucket = bucketOf(args.source, args.at[word]!, args.bytes[word]!);
    return findAmong(this.#buckets[bucket]!, args, word);
  }

  /** The command or subcommand. Null: there is none. The caller checks the number of words. */
  find(args: Arguments): Command<Translator> | null {
    const entry = this.entry(args, 0);
    if (entry === null) return null;
    if (entry.subcommands.length === 0 || args.count === 1) return entry.command;
    return findAmong(entry.subcommands, args, 1)?.command ?? null;
  }
}

function findAmong<Translator>(
  entries: readonly Entry<Translator>[],
  args: Arguments,
  word: number,
): Entry<Translator> | null {
  for (const entry of entries) if (args.is(word, entry.word)) return entry;
  return null;
}

export const hasArity = ({ arity }: Command<unknown>, { count }: Arguments): boolean =>
  arity < 0 ? count >= -arity : count === arity;
