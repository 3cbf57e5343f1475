/** A row of the table of commands, and the two ways in which a command on keys is written. */
import type { Arguments } from './arguments.ts';
import type { Collection, Job } from './collections/collection.ts';
import type { KeySpace } from './key-space.ts';
import type { Reply } from './replies.ts';
import type { Payload } from './steps.ts';
import type { RespWriter } from './writer.ts';

export const COMMAND = {
  /** It reads keys and changes none. */
  READS: 1,
  WRITES: 2,
  /** It may add data, so a full disk refuses it. */
  GROWS: 4,
  /** It only removes or moves data. It runs on a full disk too, and may exceed the quota a little. */
  FREES: 8,
  /** It may wait for a key. */
  BLOCKS: 16,
  /** It may add much more data than its words hold. */
  EXPANDS: 32,
  /** It acts on all keys, which one group can do only if there is no other. */
  SPANS_KEYS: 64,
  /** With one key and no options it is a native operation, which is faster and needs no level. */
  NATIVE: 128,
  /** The node answers it. */
  LOCAL: 256,
  /** It uses the state of a Redis connection, so a native client cannot send it. */
  CONNECTION: 512,
  /** MULTI does not queue it. */
  CONTROL: 1024,
  /** Its work does not grow with the stored values. Without this flag, they count in full. */
  SHALLOW: 2048,
  /** Words 2 and 3, if it has them, are the first and the last byte that it reads. */
  RANGE: 4096,
  /** Its work may be much more than its values' size. */
  SLOW: 8192,
  /** It is for operators: it needs the right `admin`, and MONITOR omits it. */
  ADMIN: 1 << 14,
  /** Its arguments may hold a password. */
  SECRET: 1 << 15,
  /** A connection may send it without a login. */
  BEFORE_LOGIN: 1 << 16,
  /** It shows what other clients send, so it needs the right to read every key and channel. */
  REVEALS: 1 << 17,
  /** Its reply shows no value, so the right to write its keys is enough. */
  BLIND: 1 << 18,
  /** A number after its keys may be the database of the last key. */
  MOVES: 1 << 19,
  /** It acts on the catalog. It runs in group 0, and only alone. */
  CATALOG: 1 << 20,
  /** It runs other commands, so its entry carries the caller's rights. */
  SCRIPT: 1 << 21,
  /** It is a step of a restore. Word 2 is its group. */
  RESTORES: 1 << 27,
  /** It changes no key, but goes through the log like a write. Word 1 is its channel. */
  PUBLISHES: 1 << 28,
} as const;

export const { READS, EXPANDS, SPANS_KEYS, NATIVE, LOCAL, SHALLOW, RANGE, SLOW, BLIND } = COMMAND;
export const CHANGES = COMMAND.WRITES;
export const GROWS = COMMAND.WRITES | COMMAND.GROWS;
export const FREES = COMMAND.WRITES | COMMAND.FREES;
export const CONNECTION = LOCAL | COMMAND.CONNECTION;
export const CONTROL = CONNECTION | COMMAND.CONTROL;

/** An option that keys follow. */
export interface Keyword {
  readonly word: string;
  /** The first word that it can be. */
  readonly from: number;
  /** True: half of the words after it are keys. False: one is. */
  readonly isList: boolean;
  /** Its position, as the command itself reads the options. 0: it is not there. */
  find(args: Arguments): number;
}

/**
 * The first key, the last (-1: the last word) and the step, as COMMAND INFO reports them. More keys
 * may follow a keyword, or the word `numkeys`, which holds their number.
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
  readonly payload: Payload;
  readonly database: number;
  /** How many databases there are: one below feature level 4. */
  readonly databases: number;
  /** The database of the target of a RENAME or COPY step. Another one needs feature level 4. */
  targetDatabase: number;
  /** The reply needs a transaction's rows, even for a single step. */
  needsRows: boolean;
  /** Only in apply: the collection in the key that a word names, if it holds one. */
  collectionAt?(word: number): Collection | null;
  /** Only in apply: the group's feature level. */
  readonly level?: number;
  /** Only in apply: the TYPE of the keys that a SCAN step returns. Null: any. */
  wantedType?: number | null;
  /** 32 random bits. In apply they are the same on every replica. */
  random(): number;
}

/** Whether word 1 names a collection. Steps that follow a refused one would still run. */
export const holdsCollection = (call: Translation): boolean =>
  (call.collectionAt?.(1) ?? null) !== null;

/**
 * A command that feature level 3 has: it adds steps to `call.payload`, and returns the reply that
 * reads their results. An error adds nothing.
 */
export type Translate = (call: Translation) => Reply;

/** Any later command: it acts on the keys, and writes exactly one reply. */
// biome-ignore lint/suspicious/noConfusingVoidType: most commands return nothing.
export type Run = (args: Arguments, keys: KeySpace, out: RespWriter) => void | Job;

export type Reach = (args: Arguments) => number;

/** How many cells of a collection with `count` cells these words touch, for the intake's estimate. */
export interface Portion {
  cells(args: Arguments, count: number): number;
  /** What each costs beyond a visit, such as sorting it or changing another sequence. */
  readonly cellWork: number;
}

export const portion = (cells: Portion['cells'], cellWork = 0): Portion => ({ cells, cellWork });

export interface Command<Translator = Translate> {
  /** In lower case. A subcommand is `client|id`. */
  readonly name: string;
  /** What follows the name: values in lower case, and options in upper case. */
  readonly syntax: string;
  /** The number of words, including the name. Negative: at least that many. */
  readonly arity: number;
  /** COMMAND bits. */
  readonly flags: number;
  readonly keys: KeyWords;
  /** The feature level that it needs in general. */
  readonly level: number;
  /** Exactly one of the two is set. */
  readonly translate: Translator | null;
  readonly run: Run | null;
  readonly summary: string;
  /** For a command that pads its key's value: about the length to which these words pad it. */
  readonly reach: Reach | null;
  /** Null: all of a collection, or with SHALLOW nothing. */
  readonly portion: Portion | null;
  /** Redis' name for its part of the manual. */
  readonly group: string;
}

/** `usage` is the name and the syntax: `OBJECT|ENCODING key`. */
type Row<Action> = readonly [
  usage: string,
  arity: number,
  flags: number,
  keys: KeyWords,
  action: Action,
  summary: string,
  extent?: Reach | Portion,
];

function fieldsOf([usage, arity, flags, keys, , summary, extent]: Row<unknown>) {
  const [name, ...syntax] = usage.split(' ');
  const reach = typeof extent === 'function' ? extent : null;
  const part = typeof extent === 'object' ? extent : null;
  const fields = { arity, flags, keys, summary, reach, portion: part };
  return { name: name!.toLowerCase(), syntax: syntax.join(' '), ...fields };
}

export const translated = <Translator = Translate>(
  group: string,
  level: number,
  rows: readonly Row<NoInfer<Translator>>[],
): readonly Command<Translator>[] =>
  rows.map((row) => ({ ...fieldsOf(row), level, group, translate: row[4], run: null }));

export const commands = (
  group: string,
  level: number,
  rows: readonly Row<Run>[],
): readonly Command[] =>
  rows.map((row) => ({ ...fieldsOf(row), level, group, translate: null, run: row[4] }));

export const hasFlag = ({ flags }: Command<unknown>, flag: number): boolean => (flags & flag) !== 0;

export const lastKey = ({ keys }: Command<unknown>, args: Arguments): number =>
  keys[1] < 0 ? args.count + keys[1] : keys[1];

export const hasKeys = ({ keys }: Pick<Command, 'keys'>): boolean => keys[0] > 0 || keys.length > 3;

/** The position of `numkeys` or of the keyword. */
export function beforeCounted({ keys }: Command<unknown>, args: Arguments): number {
  const word = keys[3] ?? 0;
  return typeof word === 'number' ? word : word.find(args);
}

/** How many keys follow `numkeys` or the keyword. Null: the words are invalid, so the command fails. */
export function countedKeys({ keys }: Command<unknown>, args: Arguments): number | null {
  if (keys.length === 3) return 0;
  const word = keys[3]!;
  if (typeof word !== 'number') {
    const at = word.find(args);
    if (!word.isList) return at === 0 ? 0 : 1;
    return at > 0 && (args.count - at) % 2 === 1 ? (args.count - at - 1) / 2 : null;
  }
  const count = args.integer(word);
  return count !== null && count >= 0 && count < args.count - word ? count : null;
}

/** Whether `test` holds for the number of a word that is a key. */
export function someKey(
  command: Command<unknown>,
  args: Arguments,
  test: (args: Arguments, word: number) => boolean,
): boolean {
  const { keys } = command;
  const last = keys[0] === 0 ? -1 : lastKey(command, args);
  for (let word = keys[0]; word <= last; word += keys[2]) if (test(args, word)) return true;
  const counted = countedKeys(command, args) ?? 0;
  const before = counted === 0 ? 0 : beforeCounted(command, args);
  for (let n = 1; n <= counted; n++) if (test(args, before + n)) return true;
  return false;
}
