/** EVAL and its relatives. The store runs the scripts and keeps them (features/scripts). */

import { SINCE } from '../../capabilities.ts';
import { hasFlushSyntax } from '../../commands/databases.ts';
import { AFTER_TWO } from '../../commands/long-words.ts';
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
import { NO_SCRIPT, type ScriptForm, SHA_BYTES } from './forms.ts';
import { scriptsOf } from './runner.ts';

/** For a number of keys that is out of range. */
export const keyCountFault = (keys: number): string =>
  `ERR Number of keys can't be ${keys < 0 ? 'negative' : 'greater than number of args'}`;

const evaluate =
  (form: ScriptForm): Run =>
  (args, keys, out) => {
    const count = args.integer(2);
    if (form.isBySha && args.bytes[1] !== SHA_BYTES) out.error(NO_SCRIPT);
    else if (count === null) out.error(NOT_AN_INTEGER_TEXT);
    else if (count < 0 || count > args.count - 3) out.error(keyCountFault(count));
    else return scriptsOf(keys).run(args, count, form, out);
    return undefined;
  };

const load: Run = (args, keys, out) => scriptsOf(keys).load(args.view(2), out, true);

const keep: Run = (args, keys, out) => scriptsOf(keys).load(args.view(2), out, false);

const exists: Run = (args, keys, out) => {
  out.array(args.count - 2);
  for (let word = 2; word < args.count; word++)
    out.integer(Number(scriptsOf(keys).has(args, word)));
};

const flush: Run = (args, keys, out) => {
  if (!hasFlushSyntax(args, 2)) return out.error('ERR SCRIPT FLUSH only support SYNC|ASYNC option');
  scriptsOf(keys).library.flush();
  out.raw('+OK\r\n');
};

export const COUNTED_KEYS: KeyWords = [0, 0, 0, 2];
export const RUNS = CHANGES | COMMAND.SCRIPT;
export const RUNS_READ_ONLY = READS | COMMAND.SCRIPT;
export const WORDS = 'numkeys [key ...] [argument ...]';
export const LONG_ARGUMENTS = { mayBeLong: AFTER_TWO };

// biome-ignore format: a table
export const SCRIPT_COMMANDS = commands('scripting', SINCE.scripts, [
  [`EVAL script ${WORDS}`, -3, RUNS, COUNTED_KEYS,
    evaluate({ isBySha: false, isReadOnly: false }), 'Runs a Lua script, and keeps it for EVALSHA', { ...LONG_ARGUMENTS, scriptCache: 'keeps' }],
  [`EVALSHA sha1 ${WORDS}`, -3, RUNS, COUNTED_KEYS,
    evaluate({ isBySha: true, isReadOnly: false }), 'Runs a loaded script', LONG_ARGUMENTS],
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
