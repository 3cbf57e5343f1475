/** EVAL and its relatives. The store runs the scripts and keeps them (features/scripts). */

import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { hasFlushSyntax } from '../../commands/databases.ts';
import type { StringKey } from '../../commands/key-space.ts';
import { NOT_AN_INTEGER_TEXT } from '../../commands/replies.ts';
import {
  CHANGES,
  COMMAND,
  commands,
  FREES,
  type KeyWords,
  NO_KEY,
  READS,
  type Run,
} from '../../commands/row.ts';
import type { LibraryFunction, Script } from '../../commands/script-engine.ts';
import type { RespWriter } from '../../commands/writer.ts';

export const SHA_BYTES = 40;
/** The work of hashing one byte with SHA-1. */
export const SHA_WORK = 5;
/** Hashing and compiling cannot pause. */
export const SOURCE_BYTES_MAX = 1024 * 1024;
export const NO_SCRIPT = 'NOSCRIPT No matching script. Please use EVAL.';

export interface ScriptForm {
  /** Word 1 is the script's SHA-1, and not its source. */
  readonly isBySha: boolean;
  readonly isReadOnly: boolean;
}

export interface FunctionCall {
  /** The function's library. */
  readonly script: Script;
  /** That library's name, and its record in the catalog. */
  readonly library: string;
  readonly record: StringKey;
  readonly name: string;
  /** SCRIPT_FLAG bits. */
  readonly flags: number;
  readonly isReadOnly: boolean;
}

/** A group's scripts, as a running command sees them. Changes belong to the request's draft. */
export interface Scripts {
  /** The words are valid, and `keys` of them are KEYS. A script that has paused returns its job. */
  run(args: Arguments, keys: number, form: ScriptForm, out: RespWriter): Job | undefined;
  /** A pinned script stays until SCRIPT FLUSH. Writes its SHA-1 or an error. */
  load(source: Uint8Array, out: RespWriter, isPinned: boolean): void;
  has(args: Arguments, word: number): boolean;
  flush(): void;
  /** Like `run`. */
  call(args: Arguments, keys: number, call: FunctionCall, out: RespWriter): Job | undefined;
  /** Runs a library's code, and returns what it registers, or an error. It stores nothing. */
  loadLibrary(library: Script): readonly LibraryFunction[] | string;
  /** Libraries lie in the catalog, but the quota judges their bytes like those of keys. */
  countLibraries(addedBytes: number): void;
}

/** For a number of keys that is out of range. */
export const keyCountFault = (keys: number): string =>
  `ERR Number of keys can't be ${keys < 0 ? 'negative' : 'greater than number of args'}`;

const evaluate =
  (form: ScriptForm): Run =>
  (args, { scripts }, out) => {
    const keys = args.integer(2);
    if (form.isBySha && args.bytes[1] !== SHA_BYTES) out.error(NO_SCRIPT);
    else if (keys === null) out.error(NOT_AN_INTEGER_TEXT);
    else if (keys < 0 || keys > args.count - 3) out.error(keyCountFault(keys));
    else return scripts.run(args, keys, form, out);
    return undefined;
  };

const load: Run = (args, { scripts }, out) => scripts.load(args.view(2), out, true);

const keep: Run = (args, { scripts }, out) => scripts.load(args.view(2), out, false);

const exists: Run = (args, { scripts }, out) => {
  out.array(args.count - 2);
  for (let word = 2; word < args.count; word++) out.integer(Number(scripts.has(args, word)));
};

const flush: Run = (args, { scripts }, out) => {
  if (!hasFlushSyntax(args, 2)) {
    out.error('ERR SCRIPT FLUSH only support SYNC|ASYNC option');
    return;
  }
  scripts.flush();
  out.raw('+OK\r\n');
};

export const COUNTED_KEYS: KeyWords = [0, 0, 0, 2];
export const RUNS = CHANGES | COMMAND.SCRIPT;
export const RUNS_READ_ONLY = READS | COMMAND.SCRIPT;
export const WORDS = 'numkeys [key ...] [argument ...]';

// biome-ignore format: a table
export const SCRIPT_COMMANDS = commands('scripting', SINCE.scripts, [
  [`EVAL script ${WORDS}`, -3, RUNS, COUNTED_KEYS,
    evaluate({ isBySha: false, isReadOnly: false }), 'Runs a Lua script, and keeps it for EVALSHA', { scriptCache: 'keeps' }],
  [`EVALSHA sha1 ${WORDS}`, -3, RUNS, COUNTED_KEYS,
    evaluate({ isBySha: true, isReadOnly: false }), 'Runs a loaded script'],
  [`EVAL_RO script ${WORDS}`, -3, RUNS_READ_ONLY, COUNTED_KEYS,
    evaluate({ isBySha: false, isReadOnly: true }), 'Runs a Lua script that only reads'],
  [`EVALSHA_RO sha1 ${WORDS}`, -3, RUNS_READ_ONLY, COUNTED_KEYS,
    evaluate({ isBySha: true, isReadOnly: true }), 'Runs a loaded script that only reads'],
  ['SCRIPT|LOAD script', 3, CHANGES, NO_KEY, load,
    'Loads a script until SCRIPT FLUSH, and returns its SHA-1', { scriptCache: 'pins' }],
  ['SCRIPT|KEEP script', 3, CHANGES, NO_KEY, keep, 'Loads a script as EVAL does, without running it'],
  ['SCRIPT|EXISTS sha1 [sha1 ...]', -3, READS, NO_KEY, exists, 'Tells which scripts are loaded'],
  ['SCRIPT|FLUSH [ASYNC | SYNC]', -2, FREES, NO_KEY, flush, 'Removes all loaded scripts', { scriptCache: 'clears' }],
]);
