/**
 * A row of the table of commands: all that the rest of the program knows about one command.
 *
 * Routing, rights, limits, notifications, COMMAND, the prompt and docs/reference/commands.md read
 * the row, and never the name. So a new command needs only its function and its row
 * (docs/internals/hacking.md).
 *
 * Every replica reads a row when it applies the log. So the row of a released feature level keeps
 * its arity, its keys and the flags marked "replicated". test/released-levels holds that.
 */

import type { Job } from '../budget/job.ts';
import type { Arguments } from './arguments.ts';
import type { Audit } from './audit.ts';
import { type Collection, isString, type Span, spanOf, TYPE } from './collection.ts';
import type { Events } from './events.ts';
import type { KeySpace } from './key-space.ts';
import { ANY_WORD, type MayBeLong } from './long-words.ts';
import type { Reply } from './replies.ts';
import type { Steps } from './steps.ts';
import type { RespWriter } from './writer.ts';

/**
 * The bits of a row's `flags`. There are 31, of which 7, 12 and 23 are free. A bit is for what many rows
 * have, or what is asked of a whole request at once. Anything else is a column of `Traits`.
 */
export const COMMAND = {
  // What it does to the store. A command that reaches the store has either READS or WRITES.

  /** It changes nothing, so it needs no log entry, and the right to read its keys. Replicated. */
  READS: 1,
  /** It goes through the log, and needs the rights to read and to write its keys. Replicated. */
  WRITES: 2,
  /** With WRITES: it may add data, so a full disk refuses it. */
  GROWS: 4,
  /**
   * With WRITES: it only removes or moves data. It runs on a full disk and may exceed the quota a
   * little, so that users can make room. Replicated.
   */
  FREES: 8,
  /** It may wait for a key. The store never waits: the client's node sends the command again. */
  BLOCKS: 16,
  /** It reaches keys that its words do not name. `scope` says which. Replicated. */
  SPANS_KEYS: 64,
  /** A number after its keys may name the database of the last key. Replicated. */
  MOVES: 1 << 19,
  /** It acts on the catalog, the cluster's own records. It runs alone, in group 0. Replicated. */
  CATALOG: 1 << 20,
  /** It runs other commands, so its log entry carries the caller's rights. Replicated. */
  SCRIPT: 1 << 21,
  /** It is a step of a restore or a move, and runs in the group that word 2 names. Replicated. */
  RESTORES: 1 << 27,
  /** With RESTORES: other commands may follow it, and write to the group that is being restored. */
  FILLS: 1 << 29,
  /** With WRITES: it changes no key, but sends a message to the channel in word 1. Replicated. */
  PUBLISHES: 1 << 28,

  // Who may run it, and who may see it.

  /**
   * With WRITES: the right to write its keys is enough. Its reply must then show nothing that is
   * stored: counts are allowed, values and names are not (test/commands/command-table.test.ts). Replicated.
   */
  BLIND: 1 << 18,
  /** It checks rights itself, on keys that its words do not name. So its log entry carries them. */
  USES_RIGHTS: 1 << 26,
  /** It needs the right `admin`. MONITOR omits it, and scripts cannot call it. Replicated. */
  ADMIN: 1 << 14,
  /** Its words may hold a password, so MONITOR and the slow log hide them. */
  SECRET: 1 << 15,
  /** A connection may send it without a login. */
  BEFORE_LOGIN: 1 << 16,
  /** It shows what other clients send, so it needs the right to read every key and channel. */
  REVEALS: 1 << 17,
  /** It may leave a record in the audit trail. A row with the trait `audit` has it by itself. */
  AUDITED: 1 << 30,

  // What it costs. A node estimates that to decide how much input one turn takes (ADR 0026). Without
  // these flags, a command costs as much as the stored values of its keys.

  /** Its work does not grow with the stored values. */
  SHALLOW: 2048,
  /** It may store much more data than its words hold. */
  EXPANDS: 32,
  /** Its work may be much more than its values' size. Its connection waits until it has run, unless `cost` says more. */
  SLOW: 8192,

  // How the client's node treats it.

  /** It lists all keys at once. That needs the right `keys`. Outside MULTI the node reads pages. */
  PAGED: 1 << 24,
  /** With DD it deletes the keys of a search index. Outside MULTI the node has that done in steps. */
  DROPS: 1 << 25,
  /** The node answers it, and the store never sees it. */
  LOCAL: 256,
  /** With LOCAL: it uses the state of a Redis connection, so a native client cannot send it. */
  CONNECTION: 512,
  /** With CONNECTION: MULTI does not queue it. */
  CONTROL: 1024,
  /** With LOCAL: a connection that has subscribed in RESP2 may still send it. */
  WHILE_SUBSCRIBED: 1 << 22,
} as const;

export const { READS, EXPANDS, SPANS_KEYS, LOCAL, SHALLOW, SLOW, BLIND } = COMMAND;
// These include the flags that they depend on. A row that writes has one of the first three.
export const CHANGES = COMMAND.WRITES;
export const GROWS = COMMAND.WRITES | COMMAND.GROWS;
export const FREES = COMMAND.WRITES | COMMAND.FREES;
export const CONNECTION = LOCAL | COMMAND.CONNECTION;
export const CONTROL = CONNECTION | COMMAND.CONTROL;
/** A request with one of these flags carries the caller's rights. */
export const CARRIES_RIGHTS = COMMAND.SCRIPT | COMMAND.USES_RIGHTS;
/** A write with one of these flags carries its author. */
export const CARRIES_AUTHOR = COMMAND.SCRIPT | COMMAND.AUDITED;

/** An option that keys follow. */
export interface Keyword {
  readonly word: string;
  /** Another option that may stand in its place. */
  readonly synonym?: string;
  /** The first word that it can be. */
  readonly from: number;
  /** True: half of the words after it are keys. False: one is. */
  readonly isList: boolean;
  /** Its position, as the command itself reads the options. 0: it is not there. */
  find(args: Arguments): number;
}

/**
 * The first key, the last (-1: the last word) and the step, as COMMAND INFO reports them. More keys
 * may follow a keyword, or the word `numkeys`, which holds their number. The step applies to those too.
 */
export type KeyWords = readonly [
  first: number,
  last: number,
  step: number,
  numkeys?: number | Keyword,
];

export const NO_KEY: KeyWords = [0, 0, 0];
export const ONE_KEY: KeyWords = [1, 1, 1];
export const TWO_KEYS: KeyWords = [1, 2, 1];
export const ALL_KEYS: KeyWords = [1, -1, 1];
export const PAIRS: KeyWords = [1, -1, 2];

/** A command that is being translated: its words in, a transaction's steps out. */
export interface Translation {
  readonly args: Arguments;
  readonly payload: Steps;
  readonly database: number;
  /** The database of the target of a RENAME or COPY step. Another one needs feature level 4. */
  targetDatabase: number;
  /** Only in apply: the collection in the key that a word names, if it holds one. */
  collectionAt?(word: number): Collection | null;
  /** Only in apply: what DIGEST returns for the string that a word names. */
  digestAt?(word: number): string | null;
  /** Only in apply: the setting `request-memory`. */
  readonly memoryBytesMax?: number;
  /** Only in apply: the group's feature level. */
  readonly level?: number;
  /** Only in apply: the TYPE of the keys that a SCAN step returns. Null: any. */
  wantedType?: number | null;
  /** 32 random bits. In apply they are the same on every replica. */
  random(): number;
}

/** Whether word 1 names a value that is no string. Steps that follow a refused one would still run. */
export const holdsCollection = (call: Translation): boolean =>
  !isString(call.collectionAt?.(1)?.type.code ?? TYPE.STRING);

/**
 * A command that feature level 3 has: it adds steps to `call.payload`, and returns the reply that
 * reads their results. An error adds nothing.
 */
export type Translate = (call: Translation) => Reply;

/**
 * Any later command: it acts on the keys, and writes exactly one reply. It runs on every replica,
 * and must do the same on each. A long one is a generator, and yields whenever `keys.isDue`.
 */
// biome-ignore lint/suspicious/noConfusingVoidType: most commands return nothing.
export type Run = (args: Arguments, keys: KeySpace, out: RespWriter) => void | Job;

/** A command that is one step on the key in word 1, for which the store also has a native operation. */
export interface Native {
  /** The TX of the step. */
  readonly operation: number;
  /** The step's value, or the error that refuses the words. */
  operandOf(args: Arguments): Span | Reply;
  readonly reply: Reply;
}

export const NO_OPERAND = spanOf(new Uint8Array(0));

type Cost = 'values' | 'cells' | 'copy' | 'documents' | 'page' | 'script' | 'square' | 'libraries';

export type Reach = (args: Arguments) => number;

/** How many cells (fields, elements or members) of a collection with `count` these words visit. */
export interface Portion {
  cells(args: Arguments, count: number): number;
  /** What each costs beyond a visit, such as sorting it or changing another sequence. */
  readonly cellWork: number;
}

export const portion = (cells: Portion['cells'], cellWork = 0): Portion => ({ cells, cellWork });

/**
 * Moves over the cells that a command will read of the key in `word`, which holds the type of the row's
 * group. It is only a hint: the words may be invalid, and cold keys and values look empty.
 */
export type CellsAhead = (collection: Collection, args: Arguments, word: number) => void;

/** What WITHCURSOR asks for: the rows of each page, and how long the cursor may go unread. */
export interface CursorOptions {
  readonly count: number;
  readonly idleMs: number;
}

/** Where popped elements go back to: an end of their list, or their score in a sorted set. */
export type PopEnd = 'LEFT' | 'RIGHT' | 'SCORE';

/** The columns that most rows leave out, with their defaults. */
const DEFAULT_TRAITS = {
  /** Redis lists the command as fast. access/categories.ts names Redis' own commands that it lists so. */
  isFast: false,
  /** Redis' flags for its keys, if they follow neither from its row nor from access/key-flags.ts. */
  keyFlags: null as string | null,
  /** Sent alone and with its fewest words, the command becomes a native operation, which is faster. */
  native: null as Native | null,
  /** Which of its words may be longer than 8 MiB. Null: none. The default follows from the row's group. Replicated. */
  mayBeLong: null as MayBeLong | null,
  /** For a read with steps: writes its reply piece by piece, if they meet values that are too long for their rows. */
  inPieces: null as Run | null,
  /** Its keyspace notifications. Every `run` that writes keys has them; steps have their own. */
  events: null as Events | null,
  /**
   * How a lone command runs if it concerns several groups. The parts are not atomic together.
   *
   * - null: it is refused with CROSSSLOT.
   * - `by-key`: keys follow the name. Each group gets its own, and any words after the last key.
   * - `to-all`: each group gets the whole command.
   * - `by-prefix`: the same, unless all keys with the prefix in word 1 lie in one group.
   * - `by-cursor`: the cursor in word 1 goes through one group after the other.
   * - `by-index`: it runs in the group of the hash tag in a search index's name, or else in the home group.
   * - `by-group`: with CATALOG, it runs in the group that word 2 names.
   */
  split: null as 'by-key' | 'to-all' | 'by-prefix' | 'by-cursor' | 'by-index' | 'by-group' | null,
  /**
   * What the keys start with that it uses without naming them. If the home group has all such keys,
   * it runs the command alone, also in a transaction or a script.
   */
  keyPrefixes: null as ((args: Arguments) => Uint8Array[]) | null,
  /**
   * What a write does to each of its keys. An importer needs that if the source has run it on keys
   * that lie in several groups here (transfer/replayed/effects.ts). Null: the importer refuses it then.
   *
   * - `deletes`, `sets`: it deletes each key, or sets it to the next word with the options at the end.
   * - `sets-paths`: it is JSON.SET for each key, with the two words after the key.
   * - `renames`, `copies`: the second key gets the value and the expiry of the first.
   * - `moves-member`, `moves-element`: a part of the first set or list goes to the second.
   * - `stores-first`, `stores-last`: it writes only that key, from the values of all its keys.
   */
  effect: null as
    | 'deletes'
    | 'sets'
    | 'sets-paths'
    | 'renames'
    | 'copies'
    | `moves-${'member' | 'element'}`
    | `stores-${'first' | 'last'}`
    | null,
  /** It changes only the expiry of its key, so it may need no cold value. */
  changesExpiry: false,
  /** For `kv group check`: whether its `run` refuses these words with several groups, unless `keyPrefixes` allows them. */
  needsOneGroup: null as ((args: Arguments) => boolean) | null,
  /**
   * How the replies of those parts become one. `latest` takes any. `sum` adds integers, `join` puts
   * arrays end to end, and `in-key-order` orders their items as the keys were given. The others
   * each fit one form of reply: that of RANDOMKEY, RANGE and INDEX LIST.
   */
  merge: 'latest' as
    | 'latest'
    | 'sum'
    | 'join'
    | 'in-key-order'
    | 'random-key'
    | 'pages'
    | 'indexes',
  /**
   * What its work grows with: the `values` of its keys, the `cells` of their collections, a `copy`
   * of either, the JSON `documents` that it parses, a `page` of an index, or a `script`. A SLOW read may
   * grow with the `square` of its values, or with the `libraries`. The default follows from the row's group.
   */
  cost: 'values' as Cost,
  /** With `cells`: how many of them it visits. Null: all, or with SHALLOW none. */
  portion: null as Portion | null,
  /** How a node finds the cold cells that it will read, so that it can fetch them first. */
  cellsAhead: null as CellsAhead | null,
  /** It is a write that returns the cells that it names and keeps them, so it can return one again and again. */
  echoesCells: false,
  /** With one of these words, the command may visit all groups and pending entries of its streams. */
  visitsPendingWith: null as readonly string[] | null,
  /** For a command that pads its key's value: about the length to which these words pad it. */
  reach: null as Reach | null,
  /** It reads only a part of a value: words 2 and 3, if it has them, are the first and last byte. */
  readsRange: false,
  /**
   * With READS, and SPANS_KEYS or SLOW: it searches an index. Sent alone, it reads one moment in slices, and
   * other requests run between them (ADR 0121).
   */
  isPostponable: false,
  /**
   * With READS: whether these words make it write stored values strictly in order, so that its reply may be
   * streamed (ADR 0133). It may read only the keys that it names, and runs `inPieces` or `run`. Null: never.
   */
  streams: null as ((args: Arguments) => boolean) | null,
  /** Finds the cursor that its words ask for. A Redis client's node then hands out the reply in pages. */
  cursorOf: null as ((args: Arguments) => CursorOptions | null) | null,
  /** With PUBLISHES: the channel is a shard channel, which belongs to a group as a key does. */
  isSharded: false,
  /** With CONNECTION: it changes the database or protocol of the commands after it in a MULTI. */
  switches: false,
  /**
   * What it needs rights to, beside the keys that it names. Null: with SPANS_KEYS all keys, and
   * otherwise nothing. So leaving it out never opens a command that spans keys.
   *
   * - `count`: nothing, because it only counts keys.
   * - `database`: it writes only the keys of the selected database.
   * - `databases`: it reads and writes the keys of the databases that its words name.
   * - `index`: nothing, because it checks the rights to the keys of a search index itself.
   * - `prefix`: the keys that start with the word after its own keys.
   * - `pattern`, `match`: the keys that word 1, or the option MATCH, can match.
   * - `channels`, `patterns`: the channels that its words name, or can match.
   * - `libraries`: all keys, because it changes the code that other users run. With several groups
   *   it must come alone, and runs in group 0 before the others follow.
   */
  scope: null as Scope | null,
  /** With BLIND: the options after word 2 that reveal the value, and so need the right to read. */
  readingOptions: null as readonly string[] | null,
  /** Its keys for a script at feature level 4, if a later option has changed how they are found. */
  keysBeforePatterns: null as KeyWords | null,
  /** What apply sees of the row below feature level 6, if an option of that level has changed it. */
  beforeRedis8: null as
    | { readonly keys: KeyWords }
    | { readonly readingOptions: readonly string[] | null }
    | null,
  /** Whether finding a key makes it count as used, for eviction. By default that holds for READS. */
  isUse: false,
  /** With `isUse`: it counts as a use even after CLIENT NO-TOUCH. */
  touches: false,
  /** With LOCAL: clients send it to a Sentinel, so `sentinel-without-login` opens it to everyone. */
  findsMaster: false,
  /** With LOCAL: CLIENT PAUSE ALL does not hold it. Neither does it hold one with BEFORE_LOGIN. */
  passesPause: false,
  /**
   * What it overwrites, so that a cache evicts only for growth: the `values` that follow its keys, a
   * `timed-value` that follows the key and a time, or the `fields` from word 2 on.
   */
  replaces: null as 'values' | 'timed-value' | 'fields' | null,
  /**
   * For a command that adds elements to the list or sorted set in word 1: the words of each. A node
   * sends the pops of that key's waiters right behind it (ADR 0033).
   */
  pushedWords: 0,
  /** With BLOCKS: the end of a list that it pops from, unless a word names it. */
  side: null as 'LEFT' | 'RIGHT' | null,
  /** Only for a pop that has succeeded: where its elements go back to (ADR 0033). Replicated. */
  popEnd: null as ((args: Arguments) => PopEnd) | null,
  /**
   * Its change to the loaded scripts, which every group needs. It `pins` the source in word 2,
   * `keeps` that in word 1 while there is room, or `clears` all.
   */
  scriptCache: null as 'pins' | 'keeps' | 'clears' | null,
  /**
   * With RESTORES: it runs in a group that refuses writes (features/follow/fence.ts). The commands after it act
   * on that group alone.
   */
  passesFence: false,
  /** The record of the catalog that it may change, for those that a node guards. */
  record: null as
    | 'users'
    | 'revoked'
    | 'settings'
    | 'members'
    | 'group-settings'
    | 'placement'
    | null,
  /** What the audit trail records when it succeeds. Such a command is not for scripts. Replicated. */
  audit: null as Audit | null,
};
export type Traits = Readonly<typeof DEFAULT_TRAITS>;

type Scope =
  | 'count'
  | 'database'
  | 'databases'
  | 'index'
  | 'prefix'
  | 'pattern'
  | 'match'
  | 'channels'
  | 'patterns'
  | 'libraries';

/** For a command whose reply may be streamed, whatever its words. */
export const STREAMED = { streams: (): boolean => true } as const;

/** For a command that only asks about a key. */
export const NO_USE = { isUse: false } as const;

const COST_OF_GROUP: Partial<Record<string, Traits['cost']>> = {
  hash: 'cells',
  list: 'cells',
  set: 'cells',
  'sorted-set': 'cells',
  stream: 'cells',
  geo: 'cells',
  scripting: 'script',
};

/** Their commands store no other words than keys and values. */
const GROUPS_OF_VALUES = ['string', 'list', 'json', 'pubsub'];

export interface Command<Translator = Translate> extends Traits {
  /** In lower case, and unique. A subcommand is `client|id`. */
  readonly name: string;
  /** What follows the name: values in lower case, options in upper case. COMMAND DOCS parses it. */
  readonly syntax: string;
  /** The number of words, including the name. Negative: at least that many. Callers check it. */
  readonly arity: number;
  /** COMMAND bits. */
  readonly flags: number;
  /** Which words are keys. Routing and rights see no others, so it must name all that it uses. */
  readonly keys: KeyWords;
  /** The first feature level that has it. 0: the node answers it, at any level. */
  readonly level: number;
  /** Exactly one of the two is set. New commands on keys have `run`. */
  readonly translate: Translator | null;
  readonly run: Run | null;
  /** One line for COMMAND DOCS, HELP and docs/reference/commands.md. */
  readonly summary: string;
  /** Redis' name for its part of the manual. `pubsub` and `scripting` are also rights. */
  readonly group: string;
}

/** A row as the tables write it. `usage` is the name and the syntax: `OBJECT|ENCODING key`. */
type Row<Action> = readonly [
  usage: string,
  arity: number,
  flags: number,
  keys: KeyWords,
  action: Action,
  summary: string,
  traits?: Partial<Traits>,
];

function fieldsOf(group: string, row: Row<unknown>, shared: Partial<Traits> = {}) {
  const [usage, arity, flags, keys, , summary, traits] = row;
  const [name, ...syntax] = usage.split(' ');
  const cost = COST_OF_GROUP[group] ?? 'values';
  const isUse = (flags & READS) !== 0;
  const all = traits?.audit ? flags | COMMAND.AUDITED : flags;
  const fields = {
    arity,
    flags: all,
    keys,
    summary,
    group,
    ...DEFAULT_TRAITS,
    cost,
    isUse,
    mayBeLong: GROUPS_OF_VALUES.includes(group) ? ANY_WORD : null,
    ...shared,
    ...traits,
  };
  return { name: name!.toLowerCase(), syntax: syntax.join(' '), ...fields };
}

/** Rows whose action is a `Translate`, or the answer of a node. */
export const translated = <Translator = Translate>(
  group: string,
  level: number,
  rows: readonly Row<NoInfer<Translator>>[],
): readonly Command<Translator>[] =>
  rows.map((row) => ({ ...fieldsOf(group, row), level, translate: row[4], run: null }));

/** Rows whose action is a `Run`. `shared` has the traits that all of them have. */
export const commands = (
  group: string,
  level: number,
  rows: readonly Row<Run>[],
  shared?: Partial<Traits>,
): readonly Command[] =>
  rows.map((row) => ({ ...fieldsOf(group, row, shared), level, translate: null, run: row[4] }));

export const hasFlag = ({ flags }: Command<unknown>, flag: number): boolean => (flags & flag) !== 0;

export const lastKey = ({ keys }: Pick<Command, 'keys'>, args: Arguments): number =>
  keys[1] < 0 ? args.count + keys[1] : keys[1];

export const hasKeys = ({ keys }: Pick<Command, 'keys'>): boolean => keys[0] > 0 || keys.length > 3;

/** The position of `numkeys` or of the keyword. */
export function beforeCounted({ keys }: Pick<Command, 'keys'>, args: Arguments): number {
  const word = keys[3] ?? 0;
  return typeof word === 'number' ? word : word.find(args);
}

/** How many keys follow `numkeys` or the keyword. Null: the words are invalid, so the command fails. */
export function countedKeys({ keys }: Pick<Command, 'keys'>, args: Arguments): number | null {
  if (keys.length === 3) return 0;
  const word = keys[3]!;
  if (typeof word !== 'number') {
    const at = word.find(args);
    if (!word.isList) return at === 0 ? 0 : 1;
    return at > 0 && (args.count - at) % 2 === 1 ? (args.count - at - 1) / 2 : null;
  }
  const count = args.integer(word);
  return count !== null && count >= 0 && count * (keys[2] || 1) < args.count - word ? count : null;
}

/** Whether `test` holds for the number of a word that is a key. */
export function someKey(
  command: Pick<Command, 'keys'>,
  args: Arguments,
  test: (args: Arguments, word: number) => boolean,
): boolean {
  const { keys } = command;
  const last = keys[0] === 0 ? -1 : lastKey(command, args);
  for (let word = keys[0]; word <= last; word += keys[2]) if (test(args, word)) return true;
  const counted = countedKeys(command, args) ?? 0;
  const before = counted === 0 ? 0 : beforeCounted(command, args);
  for (let n = 0; n < counted; n++) if (test(args, before + 1 + n * (keys[2] || 1))) return true;
  return false;
}

/**
 * The commands that only nodes, `kv` and the dashboard send, as steps of longer procedures. Some of
 * them close a cluster to its clients, so no list for users has them.
 */
const INTERNAL =
  /^(backup|follow|etcdauth|crossslot|eviction|redeliver)\||^(audit\|deleting|function\|(adopt|offer)|groups\|place|member\|forget|pieces\|(add|drop)|script\|keep|settings\|set|xidmprestore)$/;

export const isInternal = ({ name }: { readonly name: string }): boolean => INTERNAL.test(name);
