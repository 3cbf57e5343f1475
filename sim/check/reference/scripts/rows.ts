/** EVAL and its relatives for the scripts of family.ts, written from docs/develop/scripts.md. */
import { sha1Hex } from '../../../../src/base/sha1.ts';
import { SINCE } from '../../../../src/core/capabilities.ts';
import { bytesOf } from '../commands.ts';
import type { Draft } from '../draft.ts';
import {
  databaseIn,
  ErrorReply,
  fail,
  integer,
  OK,
  type Reply,
  type Rows,
  upper,
} from '../words/row.ts';
import { aboutNodes } from './about-nodes.ts';
import {
  FAMILY,
  isDeniedByName,
  type Known,
  NAMING_RIGHTS,
  Returned,
  RIGHTS,
  TAKE_DUE,
} from './family.ts';
import { flushScripts, keep, sourceOf } from './library.ts';

/** A command on keys, as the table of the reference has it. */
export interface Found {
  readonly name: string;
  readonly isWrite: boolean;
  readonly frees: boolean;
  run(draft: Draft): Reply;
}

export type Find = (words: readonly string[], level: number) => Found;

const BY_SOURCE = new Map<string, Known>(
  [...Object.values(FAMILY), TAKE_DUE].map((it) => [it.source, it]),
);
const ON_ALL_KEYS = ['DBSIZE', 'KEYS', 'SCAN', 'RANGE', 'FLUSHDB', 'FLUSHALL', 'SWAPDB'];

/** Whether the command lists keys in the home group, and cannot match a spread one. */
function staysHome({ spreadElsewhere }: Draft, [name, first = '', ...options]: string[]): boolean {
  const match = options.findLast((_, at) => at % 2 === 1 && upper(options[at - 1]) === 'MATCH');
  const pattern = { KEYS: first, SCAN: match }[upper(name)] ?? '*';
  const literal = /^(?:\\.|[^*?[])*/s.exec(pattern)![0].replace(/\\(.)/gs, '$1');
  const start = upper(name) === 'RANGE' ? first : literal;
  return spreadElsewhere?.every((it) => !it.startsWith(start) && !start.startsWith(it)) === true;
}

export const shaOf = (source: string): string => sha1Hex(bytesOf(source), 0, source.length);

/** Where the workloads put a wrong number of keys before real keys. */
const COUNT_AT: Readonly<Record<string, number>> = { LMPOP: 1, BLMPOP: 2, SINTERCARD: 1 };

/** The workloads' keys and channels start with a tag, and so do the patterns of SORT. Scenarios also use `cache:1`. */
function keysIn(words: readonly string[], level: number): string[] {
  if (words[0]!.endsWith('PUBLISH')) return [];
  if (words[0]!.startsWith('SORT') && words.some((word) => word.includes('*'))) {
    // Level 4 finds no destination behind a pattern.
    return level >= SINCE.moreKeyCommands && words.at(-2) === 'STORE'
      ? [words[1]!, words.at(-1)!]
      : [words[1]!];
  }
  // Below level 6, CLAIM is no option, so no keys are found behind it.
  if (level < SINCE.redis8 && words[0]!.startsWith('XREAD') && words.includes('CLAIM')) return [];
  const at = COUNT_AT[words[0]!];
  if (at === undefined) return words.filter((word) => /^(\{[a-z]\}|cache:\d)/.test(word));
  const end = at + 1 + Number(words[at]);
  return end <= words.length ? words.slice(at + 1, end) : [];
}

function compiled(draft: Draft, source: string): Known {
  const quoted = /^#!lua flags=(".*")/.exec(source)?.[1];
  if (quoted !== undefined && draft.level < SINCE.moreInScripts) {
    fail(`Unexpected flag in script shebang: ${quoted}`);
  }
  const known = BY_SOURCE.get(source);
  if (known === undefined) throw new Error(`the reference does not know the script ${source}`);
  if (known.run === null) throw new ErrorReply(known.error!);
  return known;
}

function checkName(draft: Draft, name: string): void {
  if (draft.request.rights === NAMING_RIGHTS && isDeniedByName(name)) {
    fail(`ACL failure in script: No permissions to run the '${name}' command`);
  }
}

function checkAllowed(draft: Draft, { name, isWrite }: Found, words: readonly string[]): void {
  checkName(draft, name.toLowerCase());
  const keys = keysIn(words, draft.level);
  const isOnAll = ON_ALL_KEYS.includes(name);
  const forbidden = RIGHTS.get(draft.request.rights);
  if (forbidden === 'writes' && isWrite) {
    fail(`ACL failure in script: No permissions to run the '${name.toLowerCase()}' command`);
  }
  if (forbidden === 'keys' && name.endsWith('PUBLISH')) {
    fail('ACL failure in script: No permissions to access a channel');
  }
  const isListing = isOnAll && name !== 'DBSIZE';
  if (forbidden === 'keys' && (isListing || keys.some((key) => !/^\{[ak]\}[01]$/.test(key)))) {
    fail('ACL failure in script: No permissions to access a key');
  }
}

/** Replies pass through Lua: numbers become doubles, and a script sees RESP2. */
function throughLua(reply: Reply): Reply {
  if (typeof reply === 'bigint') return BigInt.asIntN(64, BigInt(Number(reply)));
  if (typeof reply !== 'object' || reply === null || 'simple' in reply) return reply;
  if ('resp2' in reply) return throughLua(reply.resp2);
  // In RESP2 only two replies are raw: the null array, and an error in an array, which Lua keeps as a table.
  if ('raw' in reply) return reply.raw.startsWith('-') ? reply : null;
  if ('members' in reply) return reply.members.map(throughLua);
  return ('pairs' in reply ? reply.pairs.flat() : reply).map(throughLua);
}

function caller(draft: Draft, find: Find, isReadOnly: boolean) {
  let hasWritten = false;
  return (...words: string[]): Reply => {
    if (words[0] === 'TIME') {
      return [`${Math.floor(draft.clockMs / 1000)}`, `${(draft.clockMs % 1000) * 1000}`];
    }
    if (words[0] === 'SELECT') {
      draft.database = databaseIn(words[1]!);
      return OK;
    }
    const about = aboutNodes(draft, words);
    if (about !== null) {
      const isDenied = words[0] === 'PUBSUB' && RIGHTS.get(draft.request.rights) === 'writes';
      const name = `pubsub|${words[1]!.toLowerCase()}`;
      if (isDenied) fail(`ACL failure in script: No permissions to run the '${name}' command`);
      if (words[0] === 'PUBSUB') checkName(draft, name);
      return about;
    }
    const found = find(words, draft.level);
    checkAllowed(draft, found, words);
    if (isReadOnly && found.isWrite) fail('Write commands are not allowed from read-only scripts.');
    const isForeign = keysIn(words, draft.level).some((key) => !draft.owns(key));
    if (
      isForeign ||
      (draft.isSplit && ON_ALL_KEYS.includes(found.name) && !staysHome(draft, words))
    ) {
      const { spreadPrefixes } = draft.settings.named;
      const why = `. The keys that start with ${spreadPrefixes} are spread over other groups than the rest`;
      fail(`Script attempted to access a non local key in a cluster node${spreadPrefixes && why}`);
    }
    if (found.isWrite && !hasWritten) draft.request.hasMargin ||= found.frees;
    hasWritten ||= found.isWrite;
    if (!found.isWrite) draft.readKeys.push(...keysIn(words, draft.level));
    draft.isInScript = true;
    try {
      return throughLua(found.run(draft));
    } finally {
      draft.isInScript = false;
    }
  };
}

interface Runnable extends Pick<Known, 'run'> {
  /** Null: it has no first line of flags. */
  readonly flag: string | null;
  /** How an error names it and its line. */
  readonly place: string;
}

interface Words {
  /** Of the keys among `rest`. */
  readonly count: number;
  readonly rest: readonly string[];
  readonly isReadOnly: boolean;
}

/** Runs a script or a function. `prepare` finds it once the number of keys is known to be valid. */
export function runKnown(draft: Draft, find: Find, prepare: () => Runnable, words: Words): Reply {
  const { count, rest, isReadOnly } = words;
  if (count < 0) fail("Number of keys can't be negative");
  if (count > rest.length) fail("Number of keys can't be greater than number of args");
  const { run, flag, place } = prepare();
  draft.request.hasMargin ||= flag === 'allow-oom';
  if (isReadOnly && flag !== null && flag !== 'no-writes') {
    fail('Can not execute a script with write flag using *_ro command.');
  }
  const call = caller(draft, find, isReadOnly || flag === 'no-writes');
  try {
    return run!({ keys: rest.slice(0, count), argv: rest.slice(count), level: draft.level, call });
  } catch (error) {
    if (!(error instanceof ErrorReply) || error instanceof Returned) throw error;
    throw new ErrorReply(`${error.text} script: ${place}.`);
  }
}

const evaluate =
  (find: Find, isBySha: boolean, isReadOnly: boolean) =>
  (draft: Draft, script: string, numkeys: string, ...rest: string[]): Reply => {
    const missing = new ErrorReply('NOSCRIPT No matching script. Please use EVAL.');
    if (isBySha && script.length !== 40) throw missing;
    const prepare = (): Runnable => {
      const source = isBySha ? sourceOf(draft, script) : script;
      if (source === null) throw missing;
      const { run } = compiled(draft, source);
      if (!isReadOnly) keep(draft, shaOf(source), source, false);
      const flag = /^#!lua flags="?([\w-]*)/.exec(source)?.[1] ?? null;
      return { run, flag, place: `${shaOf(source)}, on @user_script:${flag === null ? 1 : 2}` };
    };
    return runKnown(draft, find, prepare, { count: Number(integer(numkeys)), rest, isReadOnly });
  };

function load(draft: Draft, source: string, isPinned: boolean): Reply {
  compiled(draft, source);
  keep(draft, shaOf(source), source, isPinned);
  return shaOf(source);
}

function flush(draft: Draft, ...options: string[]): Reply {
  const isValid = options.length <= 1 && options.every((it) => /^A?SYNC$/.test(upper(it)));
  if (!isValid) fail('SCRIPT FLUSH only support SYNC|ASYNC option');
  flushScripts(draft);
  return OK;
}

export const scriptRows = (find: Find): Rows => ({
  EVAL: [-3, 'write', evaluate(find, false, false)],
  EVALSHA: [-3, 'write', evaluate(find, true, false)],
  EVAL_RO: [-3, 'read', evaluate(find, false, true)],
  EVALSHA_RO: [-3, 'read', evaluate(find, true, true)],
  'SCRIPT LOAD': [3, 'write', (draft, source) => load(draft, source!, true)],
  'SCRIPT KEEP': [3, 'write', (draft, source) => load(draft, source!, false)],
  'SCRIPT EXISTS': [-3, 'read', (draft, ...shas) => shas.map((it) => sourceOf(draft, it) !== null)],
  'SCRIPT FLUSH': [-2, 'free', flush],
});
