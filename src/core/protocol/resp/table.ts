/** The table of all commands: finds one by name, and describes them for COMMAND. */
import { asciiBytes, toUpperAscii } from '../../../base/text.ts';
import type { Arguments } from './arguments.ts';
import { type Command, commandGroup, NO_KEY, type Translate } from './command.ts';
import { CONNECTION_COMMANDS } from './commands/connection.ts';
import { EXPIRY_COMMANDS } from './commands/expiry.ts';
import { KEY_COMMANDS } from './commands/keys.ts';
import { LISTING_COMMANDS } from './commands/listing.ts';
import { MULTI_COMMANDS } from './commands/multi.ts';
import { SERVER_COMMANDS } from './commands/server.ts';
import { SET_COMMANDS } from './commands/set.ts';
import { STRING_COMMANDS } from './commands/strings.ts';
import { helpCommand } from './help.ts';
import { EMPTY_ARRAY } from './replies.ts';
import type { RespWriter } from './writer.ts';

export interface Entry {
  readonly command: Command;
  /** The word that selects it, in upper case. */
  readonly word: string;
  readonly subcommands: Entry[];
}

/** Bounds the reply. Later names are ignored. */
const NAMED_MAX = 1024;

/** The entries that the words after the subcommand name. All, if there are no such words. */
function named(args: Arguments): (Entry | null)[] {
  if (args.count <= 2) return ENTRIES;
  const length = Math.min(args.count - 2, NAMED_MAX);
  return Array.from({ length }, (_, n) => findEntry(args, n + 2));
}

const ACCESS_FLAGS = { read: ['readonly'], write: ['write'], local: ['fast'], control: ['fast'] };

function writeInfo(out: RespWriter, { command, subcommands }: Entry): void {
  out.array(10);
  out.string(command.name);
  out.integer(command.arity);
  out.set(ACCESS_FLAGS[command.access].length);
  for (const flag of ACCESS_FLAGS[command.access]) out.raw(`+${flag}\r\n`);
  for (const number of command.keys) out.integer(number);
  // ACL categories, tips and key specifications.
  for (let field = 0; field < 3; field++) out.set(0);
  out.array(subcommands.length);
  for (const entry of subcommands) writeInfo(out, entry);
}

function writeDocs(out: RespWriter, entries: readonly Entry[]): void {
  out.map(entries.length);
  for (const { command, subcommands } of entries) {
    out.string(command.name);
    out.map(subcommands.length > 0 ? 3 : 2);
    for (const text of ['summary', command.summary, 'group', command.group]) out.string(text);
    if (subcommands.length === 0) continue;
    out.string('subcommands');
    writeDocs(out, subcommands);
  }
}

const commandInfo: Translate = ({ args }) => {
  const entries = named(args);
  return (out) => {
    out.array(entries.length);
    for (const entry of entries) entry === null ? out.null() : writeInfo(out, entry);
  };
};

const commandDocs: Translate = ({ args }) => {
  const entries = named(args).filter((entry) => entry !== null);
  return (out) => writeDocs(out, entries);
};

const commandCount: Translate = () => (out) => out.integer(ENTRIES.length);

export const COMMANDS: readonly Command[] = [
  ...STRING_COMMANDS,
  ...SET_COMMANDS,
  ...KEY_COMMANDS,
  ...EXPIRY_COMMANDS,
  ...LISTING_COMMANDS,
  ...MULTI_COMMANDS,
  ...CONNECTION_COMMANDS,
  ...SERVER_COMMANDS,
  ...commandGroup('server', [
    ['command', -1, 'local', NO_KEY, commandInfo, 'Describes all commands'],
    ['command|count', 2, 'local', NO_KEY, commandCount, 'Counts the commands'],
    ['command|info', -2, 'local', NO_KEY, commandInfo, "Returns commands' arity and keys"],
    ['command|docs', -2, 'local', NO_KEY, commandDocs, "Returns commands' summaries"],
  ]),
];

/** A command such as CLIENT. Its arity requires a subcommand, so it is never translated. */
const container = (name: string, group: string): Command =>
  commandGroup(group, [[name, -2, 'local', NO_KEY, () => EMPTY_ARRAY, 'Has subcommands']])[0]!;

function buildEntries(): Entry[] {
  const entries: Entry[] = [];
  for (const command of COMMANDS) {
    const [word, subword] = command.name.toUpperCase().split('|') as [string, string?];
    let entry = entries.find((known) => known.word === word);
    if (entry === undefined) {
      const parent = subword === undefined ? command : container(word.toLowerCase(), command.group);
      entry = { command: parent, word, subcommands: [] };
      entries.push(entry);
    }
    if (subword !== undefined) entry.subcommands.push({ command, word: subword, subcommands: [] });
  }
  for (const { command, subcommands } of entries) {
    if (subcommands.length === 0) continue;
    const others = subcommands.map((entry) => entry.command);
    subcommands.push({ command: helpCommand(command, others), word: 'HELP', subcommands: [] });
  }
  return entries;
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

const ENTRIES = buildEntries();
const BY_BUCKET: readonly (readonly Entry[])[] = Array.from({ length: BUCKETS }, (_, bucket) =>
  ENTRIES.filter(({ word }) => bucketOf(asciiBytes(word), 0, word.length) === bucket),
);

/** The command that a word names. Allocates nothing. */
export function findEntry(args: Arguments, word: number): Entry | null {
  const bucket = bucketOf(args.source, args.at[word]!, args.bytes[word]!);
  return findAmong(BY_BUCKET[bucket]!, args, word);
}

export function findAmong(entries: readonly Entry[], args: Arguments, word: number): Entry | null {
  for (const entry of entries) if (args.is(word, entry.word)) return entry;
  return null;
}
