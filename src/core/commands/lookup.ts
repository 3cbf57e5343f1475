/** Finds the row that a command's first words name. A lookup allocates nothing. */
import { asciiBytes } from '../../base/text.ts';
import { FEATURE_LEVEL_MAX, SINCE } from '../capabilities.ts';
import type { Arguments } from './arguments.ts';
import type { Command } from './row.ts';

export interface Entry<Translator> {
  /** The word that selects it, in upper case. */
  readonly word: string;
  readonly code: number;
  /** The next entry in the same bucket of the index. */
  readonly next: Entry<Translator> | null;
  /** Null for a command such as CLIENT, which only has subcommands. */
  command: Command<Translator> | null;
  readonly subcommands: Entry<Translator>[];
}

const NAME_BYTES_MAX = 16;
/** A name of at most this many letters is its own code. */
const CODED_BYTES_MAX = 6;
const BUCKET_BITS = 10;

/** Five bits for each letter, in any case. Negative: it is only a hash, which other words may have. */
function codeOf(source: Uint8Array, at: number, bytes: number): number {
  let code = 0;
  let isHash = bytes > CODED_BYTES_MAX;
  for (let n = Math.min(bytes, NAME_BYTES_MAX) - 1; n >= 0; n--) {
    const letter = (source[at + n]! | 0x20) - 0x60;
    isHash ||= letter < 1 || letter > 26;
    code = ((code << 5) | (code >>> 27)) ^ letter;
  }
  return isHash ? code | -0x4000_0000 : code;
}

const bucketOf = (code: number): number => Math.imul(code, 0x9e37_79b1) >>> (32 - BUCKET_BITS);

export class CommandIndex<Translator> {
  readonly commands: readonly Command<Translator>[];
  readonly entries: Entry<Translator>[] = [];
  readonly #buckets: (Entry<Translator> | null)[] = new Array(1 << BUCKET_BITS).fill(null);

  constructor(commands: readonly Command<Translator>[]) {
    this.commands = commands;
    for (const command of commands) {
      const [word, subword] = command.name.toUpperCase().split('|') as [string, string?];
      const entry = this.entries.find((known) => known.word === word) ?? this.#add(word);
      if (subword === undefined) entry.command = command;
      else entry.subcommands.push({ word: subword, code: 0, next: null, command, subcommands: [] });
    }
  }

  #add(word: string): Entry<Translator> {
    const code = codeOf(asciiBytes(word), 0, word.length);
    const next = this.#buckets[bucketOf(code)]!;
    const entry = { word, code, next, command: null, subcommands: [] };
    this.entries.push(entry);
    this.#buckets[bucketOf(code)] = entry;
    return entry;
  }

  entry(args: Arguments, word: number): Entry<Translator> | null {
    const code = codeOf(args.source, args.at[word]!, args.bytes[word]!);
    for (let entry = this.#buckets[bucketOf(code)] ?? null; entry !== null; entry = entry.next) {
      if (entry.code === code && (code >= 0 || args.is(word, entry.word))) return entry;
    }
    return null;
  }

  /** The command or subcommand. Null: there is none. The caller checks the number of words. */
  find(args: Arguments): Command<Translator> | null {
    const entry = this.entry(args, 0);
    if (entry === null) return null;
    if (entry.subcommands.length === 0 || args.count === 1) return entry.command;
    return findAmong(entry.subcommands, args, 1)?.command ?? null;
  }
}

/**
 * An index for each feature level. One lacks the rows of higher levels, as a version that knows only
 * its level does. Levels below 4 share that of level 4, because clients there are told to raise it.
 * Of two rows with one name, a level has the first that it knows.
 */
export function indexByLevel<Translator>(
  commands: readonly Command<Translator>[],
  derived: (rows: readonly Command<Translator>[]) => readonly Command<Translator>[] = () => [],
): (level: number) => CommandIndex<Translator> {
  const indexes: CommandIndex<Translator>[] = [];
  for (let level = SINCE.commandWords; level <= FEATURE_LEVEL_MAX; level++) {
    const names = new Set<string>();
    const rows = commands.filter(
      (row) => row.level <= level && !names.has(row.name) && names.add(row.name),
    );
    const isSame = level > SINCE.commandWords && rows.every((row) => row.level < level);
    indexes.push(isSame ? indexes.at(-1)! : new CommandIndex([...rows, ...derived(rows)]));
  }
  return (level) => indexes[Math.max(0, Math.min(level, FEATURE_LEVEL_MAX) - SINCE.commandWords)]!;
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

/** Null: the words are no command of the table, or too many or too few. */
export type FindCommand = (args: Arguments) => Command | null;
