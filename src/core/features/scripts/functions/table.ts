/** FCALL and FUNCTION. See ADR 0029. */

import { WORK } from '../../../budget/budget.ts';
import { SINCE } from '../../../capabilities.ts';
import { latin1 } from '../../../commands/arguments.ts';
import { audited, auditLoad } from '../../../commands/audit.ts';
import {
  CHANGES,
  COMMAND,
  commands,
  FREES,
  NO_KEY,
  READS,
  type Run,
  SLOW,
} from '../../../commands/row.ts';
import { NAME_BYTES_MAX } from '../../../commands/shebang.ts';
import { scriptsOf } from '../runner.ts';
import {
  COUNTED_KEYS,
  keyCountFault,
  LONG_ARGUMENTS,
  RUNS,
  RUNS_READ_ONLY,
  WORDS,
} from '../table.ts';
import { adopt, flush, load, remove, restore } from './changes.ts';
import { functionKey, libraryKey, readFunction, scriptIn } from './records.ts';
import { dump, list, offer, stats } from './reports.ts';

const call =
  (isReadOnly: boolean): Run =>
  (args, keys, out) => {
    keys.spend(2 * WORK.KEY);
    const named = keys.catalog(functionKey(latin1(args.view(1).subarray(0, NAME_BYTES_MAX + 1))));
    if (!named.exists) return out.error('ERR Function not found');
    const count = args.integer(2);
    if (count === null) return out.error('ERR Bad number of keys provided');
    if (count < 0 || count > args.count - 3) return out.error(keyCountFault(count));
    const { name, flags, library } = readFunction(keys.bytes(named));
    const record = keys.catalog(libraryKey(library));
    const stored = keys.bytes(record);
    const script = scriptIn(stored);
    // Finding the source passes all descriptions, which may have megabytes.
    keys.spend(stored.length - script.source.length);
    return scriptsOf(keys).call(
      args,
      count,
      { script, library, record, name, flags, isReadOnly },
      out,
    );
  };

/** It may compile for as long as a script runs, and other groups follow it in a second step. */
const CHANGE = { cost: 'values', scope: 'libraries' } as const;
const SHOWS_NAME = { ...CHANGE, audit: audited('functions', 2) } as const;
const REPORT = { cost: 'libraries' } as const;
const INTERNAL = COMMAND.ADMIN | SLOW;

// biome-ignore format: a table
export const FUNCTION_COMMANDS = commands('scripting', SINCE.functions, [
  [`FCALL function ${WORDS}`, -3, RUNS, COUNTED_KEYS, call(false), 'Runs a function of a library', LONG_ARGUMENTS],
  [`FCALL_RO function ${WORDS}`, -3, RUNS_READ_ONLY, COUNTED_KEYS, call(true),
    'Runs a function that has the flag no-writes'],
  ['FUNCTION|LOAD [REPLACE] script', -3, CHANGES | COMMAND.GROWS | SLOW, NO_KEY, load,
    'Loads a function library, and returns its name', { ...CHANGE, audit: auditLoad }],
  ['FUNCTION|DELETE library', 3, FREES | SLOW, NO_KEY, remove, 'Removes a function library', { ...CHANGE, audit: audited('functions') }],
  ['FUNCTION|FLUSH [ASYNC | SYNC]', -2, FREES | SLOW, NO_KEY, flush, 'Removes all function libraries', SHOWS_NAME],
  ['FUNCTION|RESTORE payload [FLUSH | APPEND | REPLACE]', -3, CHANGES | COMMAND.GROWS | SLOW, NO_KEY, restore,
    'Loads the libraries that FUNCTION DUMP has returned', SHOWS_NAME],
  ['FUNCTION|LIST [LIBRARYNAME pattern] [WITHCODE]', -2, READS | SLOW, NO_KEY, list,
    'Describes the libraries and their functions', REPORT],
  ['FUNCTION|STATS', 2, READS | SLOW, NO_KEY, stats, 'Counts the libraries and functions', REPORT],
  ['FUNCTION|DUMP', 2, READS | SLOW, NO_KEY, dump, "Returns all function libraries in Redis' binary format", REPORT],
  ['FUNCTION|OFFER', 2, READS | INTERNAL, NO_KEY, offer,
    "Returns group 0's function libraries and their revision; nodes send it", REPORT],
  ['FUNCTION|ADOPT revision [record ...]', -3, FREES | INTERNAL, NO_KEY, adopt,
    "Copies group 0's function libraries into another group; nodes send it", CHANGE],
]);
