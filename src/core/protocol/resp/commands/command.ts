/** COMMAND describes the table. All that it says is derived from the rows. */
import { Glob } from '../../../../base/glob.ts';
import { categoriesOf, isFast } from '../../../access/categories.ts';
import { keyFlagsOf } from '../../../access/key-flags.ts';
import { Arguments, latin1Bytes } from '../../../commands/arguments.ts';
import { type CommandIndex, type Entry, hasArity } from '../../../commands/lookup.ts';
import { error, SYNTAX_ERROR } from '../../../commands/replies.ts';
import {
  COMMAND,
  countedKeys,
  hasKeys,
  type Keyword,
  LOCAL,
  NO_KEY,
  SLOW,
  someKey,
  type Traits,
} from '../../../commands/row.ts';
import type { RespWriter } from '../../../commands/writer.ts';
import { ADMIN, type Answer, type AnyCommand, inOrder, localCommands } from '../local.ts';
import type { Call } from '../state.ts';
import { type Argument, argumentsOf } from '../syntax.ts';
import { groupOfModule } from './modules.ts';

type Index = CommandIndex<Answer>;
type IndexOf = (call: Call) => Index;
type Described = Omit<AnyCommand, 'level' | 'translate' | 'run' | keyof Traits>;

/** Bounds the reply. Later names are ignored. */
const NAMED_MAX = 1024;

const everyEntry = ({ entries }: Index): Entry<Answer>[] =>
  entries.flatMap((entry) => [entry, ...entry.subcommands]);

function described({ word, command, subcommands }: Entry<Answer>): Described {
  if (command !== null) return command;
  const { group } = subcommands[0]!.command!;
  const name = word.toLowerCase();
  return { name, syntax: '', arity: -2, flags: 0, keys: NO_KEY, summary: 'Has subcommands', group };
}

const BY_NAME = new WeakMap<Index, ReadonlyMap<string, Entry<Answer>>>();

/** The entries that the words after the subcommand name. All, if there are no such words. */
function named(index: Index, args: Arguments): (Entry<Answer> | null)[] {
  if (args.count <= 2) return index.entries;
  const collect = () => new Map(everyEntry(index).map((entry) => [described(entry).name, entry]));
  const byName = BY_NAME.getOrInsertComputed(index, collect);
  const length = Math.min(args.count - 2, NAMED_MAX);
  return Array.from({ length }, (_, n) => byName.get(args.quoted(n + 2).toLowerCase()) ?? null);
}

const namesOf = (facts: Readonly<Record<string, unknown>>): string[] =>
  Object.keys(facts).filter((name) => facts[name]);

/** PUBLISH goes through the log, but Redis does not call it a write. */
const shownFlags = ({ flags }: Described): number =>
  (flags & COMMAND.PUBLISHES) === 0 ? flags : flags & ~COMMAND.WRITES;

function flagsOf(command: Described): string[] {
  const flags = shownFlags(command);
  return namesOf({
    write: flags & COMMAND.WRITES,
    readonly: flags & COMMAND.READS,
    denyoom: flags & COMMAND.GROWS,
    admin: flags & ADMIN,
    noscript: flags & (ADMIN | COMMAND.CONNECTION) || command.group === 'scripting',
    pubsub: command.group === 'pubsub' && flags & (COMMAND.CONNECTION | COMMAND.PUBLISHES),
    blocking: flags & COMMAND.BLOCKS,
    loading: flags & LOCAL,
    stale: flags & LOCAL,
    fast: isFast(command),
    no_mandatory_keys: flags & COMMAND.SCRIPT,
    movablekeys: command.keys.length > 3,
  });
}

function writeStatuses(out: RespWriter, statuses: readonly string[]): void {
  out.set(statuses.length);
  for (const status of statuses) out.status(status);
}

type Spec = Readonly<Record<string, number | string>>;

const searchOf = (type: string, spec: Spec) => ({ type, fields: Object.entries(spec) });
type Search = ReturnType<typeof searchOf>;

interface KeySpecification {
  readonly flags: readonly string[];
  readonly begin: Search;
  readonly find: Search;
}

function writeSearch(out: RespWriter, name: string, { type, fields }: Search): void {
  out.string(name);
  out.map(2);
  out.string('type');
  out.string(type);
  out.string('spec');
  out.fields(fields);
}

function keysOf(command: Described): KeySpecification[] {
  const [first, last, keystep, more = 0] = command.keys;
  const [firstFlags, otherFlags] = keyFlagsOf(command, null);
  const keys: KeySpecification[] = [];
  const add = (start: number | Keyword, type: string, spec: Spec): void => {
    const flags = (start === first ? firstFlags : otherFlags).split(' ');
    const begin =
      typeof start === 'number'
        ? searchOf('index', { index: start })
        : searchOf('keyword', { keyword: start.word, startfrom: start.from });
    keys.push({ flags, begin, find: searchOf(type, spec) });
  };
  // The first key of a range gets a specification of its own if its flags differ.
  const isSplit = firstFlags !== otherFlags && last !== first;
  if (isSplit) add(first, 'range', { lastkey: 0, keystep, limit: 0 });
  const from = isSplit ? first + keystep : first;
  if (first > 0) add(from, 'range', { lastkey: last < 0 ? last : last - from, keystep, limit: 0 });
  if (typeof more !== 'number') {
    const spec = { lastkey: more.isList ? -1 : 0, keystep: 1, limit: more.isList ? 2 : 0 };
    add(more, 'range', spec);
    if (more.synonym !== undefined) add({ ...more, word: more.synonym }, 'range', spec);
  } else if (more > 0) add(more, 'keynum', { keynumidx: 0, firstkey: 1, keystep: keystep || 1 });
  return keys;
}

type Describe = (out: RespWriter, entry: Entry<Answer>) => void;

/** An entry's description is a constant of the program, so it is encoded once for each version of RESP. */
function encodedOnce(describe: Describe): Describe {
  const byVersion = [false, true].map(() => new WeakMap<Entry<Answer>, Uint8Array>());
  return (out, entry) => {
    const encoded = byVersion[Number(out.isResp3)]!;
    const known = encoded.get(entry);
    if (known !== undefined) return out.whole(known);
    const { mark, arena } = out;
    describe(out, entry);
    encoded.set(entry, arena.bytes.slice(arena.start + mark, arena.used));
  };
}

const writeInfo: Describe = encodedOnce((out, entry) => {
  const command = described(entry);
  const categories = categoriesOf(command).map((name) => `@${name}`);
  const keys = keysOf(command);
  out.array(10);
  out.string(command.name);
  out.integer(command.arity);
  writeStatuses(out, flagsOf(command));
  for (let n = 0; n < 3; n++) out.integer(command.keys[0] === 0 ? 0 : (command.keys[n] as number));
  writeStatuses(out, categories);
  // Tips are for clients of a Redis Cluster.
  out.set(0);
  out.set(keys.length);
  for (const key of keys) {
    out.map(3);
    out.string('flags');
    writeStatuses(out, key.flags);
    writeSearch(out, 'begin_search', key.begin);
    writeSearch(out, 'find_keys', key.find);
  }
  out.array(entry.subcommands.length);
  for (const subcommand of entry.subcommands) writeInfo(out, subcommand);
});

function writeArguments(out: RespWriter, list: readonly Argument[]): void {
  out.string('arguments');
  out.array(list.length);
  for (const { name, type, token, isOptional, isMultiple, parts } of list) {
    const texts = ['name', name, 'type', type];
    if (parts.length === 0) texts.push('display_text', name);
    if (token !== null) texts.push('token', token);
    const flags = namesOf({ optional: isOptional, multiple: isMultiple });
    const others = [type === 'key', flags.length > 0, parts.length > 0].filter(Boolean);
    out.map(texts.length / 2 + others.length);
    for (const text of texts) out.string(text);
    if (type === 'key') {
      out.string('key_spec_index');
      out.integer(0);
    }
    if (flags.length > 0) {
      out.string('flags');
      writeStatuses(out, flags);
    }
    if (parts.length > 0) writeArguments(out, parts);
  }
}

const writeDoc: Describe = encodedOnce((out, entry) => {
  const { name, summary, group, syntax } = described(entry);
  out.string(name);
  out.map(2 + Number(syntax !== '') + Number(entry.subcommands.length > 0));
  for (const text of ['summary', summary, 'group', group]) out.string(text);
  if (syntax !== '') writeArguments(out, argumentsOf(syntax));
  if (entry.subcommands.length === 0) return;
  out.string('subcommands');
  writeDocs(out, entry.subcommands);
});

function writeDocs(out: RespWriter, entries: readonly Entry<Answer>[]): void {
  out.map(entries.length);
  for (const entry of entries) writeDoc(out, entry);
}

/** Null: the words are no filter. */
function listFilter(args: Arguments): ((command: Described) => boolean) | null {
  if (args.count === 2) return () => true;
  if (args.count !== 5 || !args.is(2, 'FILTERBY')) return null;
  const value = args.quoted(4).toLowerCase();
  if (args.is(3, 'MODULE')) return ({ group }) => group === groupOfModule(value);
  if (args.is(3, 'ACLCAT')) return (command) => categoriesOf(command).includes(value);
  if (!args.is(3, 'PATTERN')) return null;
  const glob = new Glob(latin1Bytes(value));
  return ({ name }) => glob.matches(latin1Bytes(name), 0, name.length);
}

const getKeys =
  (index: IndexOf, hasFlags: boolean): Answer =>
  (call) => {
    const { args } = call;
    const words = Arguments.of(Array.from({ length: args.count - 2 }, (_, n) => args.view(n + 2)));
    const command = index(call).find(words);
    if (command === null) return error('ERR Invalid command specified');
    if (!hasKeys(command)) return error('ERR The command has no key arguments');
    if (!hasArity(command, words))
      return error('ERR Invalid number of arguments specified for command');
    // Redis finds no keys in a script whose number of keys is wrong.
    if (countedKeys(command, words) === null && command.group !== 'scripting') {
      return error('ERR Invalid arguments specified for command');
    }
    const [firstFlags, otherFlags] = keyFlagsOf(command, words);
    const keys: number[] = [];
    someKey(command, words, (_, word) => {
      keys.push(word);
      return false;
    });
    return (out) => {
      out.array(keys.length);
      for (const word of keys) {
        if (hasFlags) out.array(2);
        out.bulk(words.source, words.at[word]!, words.bytes[word]!);
        if (hasFlags) writeStatuses(out, (word === keys[0] ? firstFlags : otherFlags).split(' '));
      }
    };
  };

/** `indexAt` is asked only when a command runs, because it holds these rows too. */
export function describingCommands(indexAt: (level: number) => Index): readonly AnyCommand[] {
  const index: IndexOf = ({ server }) => indexAt(server.offeredLevel());
  const info: Answer = (call) => {
    const entries = named(index(call), call.args);
    return inOrder(call, (out) => {
      out.array(entries.length);
      for (const entry of entries) entry === null ? out.null() : writeInfo(out, entry);
    });
  };
  const docs: Answer = (call) => {
    const entries = named(index(call), call.args).filter((entry) => entry !== null);
    return inOrder(call, (out) => writeDocs(out, entries));
  };
  const count: Answer = (call) => (out) => out.integer(index(call).entries.length);
  const list: Answer = (call) => {
    const filter = listFilter(call.args);
    if (filter === null) return SYNTAX_ERROR;
    return inOrder(call, (out) => {
      const found = everyEntry(index(call)).map(described).filter(filter);
      out.array(found.length);
      for (const { name } of found) out.string(name);
    });
  };
  // biome-ignore format: a table
  return localCommands('server', [
    ['COMMAND', -1, LOCAL | SLOW, NO_KEY, info, 'Describes all commands'],
    ['COMMAND|COUNT', 2, LOCAL, NO_KEY, count, 'Counts the commands'],
    ['COMMAND|INFO [name ...]', -2, LOCAL | SLOW, NO_KEY, info, "Returns commands' arity, flags and keys"],
    ['COMMAND|DOCS [name ...]', -2, LOCAL | SLOW, NO_KEY, docs,
      "Returns commands' summaries and arguments"],
    ['COMMAND|LIST [FILTERBY <MODULE name | ACLCAT category | PATTERN pattern>]', -2, LOCAL, NO_KEY,
      list, "Returns the commands' names"],
    ['COMMAND|GETKEYS command [argument ...]', -3, LOCAL, NO_KEY, getKeys(index, false),
      "Returns the keys among a command's arguments"],
    ['COMMAND|GETKEYSANDFLAGS command [argument ...]', -3, LOCAL, NO_KEY, getKeys(index, true),
      "Returns the keys among a command's arguments, and what the command does with each"],
  ]);
}
