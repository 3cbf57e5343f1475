/** The keys and commands of Redis' modules, which a move leaves out if the operator asks for that. */

import { TYPES_IN_REDIS } from '../../core/apply/data-types.ts';
import { storeCommand } from '../../core/apply/table.ts';
import { complete } from '../../core/budget/job.ts';
import { orRefusal } from '../../core/budget/refusal.ts';
import { Arguments } from '../../core/commands/arguments.ts';
import { ENCODING } from '../../core/rdb/format.ts';
import { moduleIdIn, moduleNameOf } from '../../core/rdb/modules.ts';
import { withoutTemplate } from '../../core/rdb/payload.ts';
import { argumentsOf } from '../batcher.ts';
import { type Change, isRestore, wordsOf } from '../replayed/stream-words.ts';

export const SKIP_FLAG = '--skip-module-data';
export const SKIP_ADVICE = `To move without the data of modules, add ${SKIP_FLAG} to each step`;

const COPIED_TYPES = ['string', 'hash', 'list', 'set', 'zset', 'stream'].concat(
  TYPES_IN_REDIS.map(({ type }) => type.shape.name),
);
/** The names of their commands start with their group and a dot. */
const COPIED_PREFIXES = TYPES_IN_REDIS.map(({ type }) => `${type.group}.`);
/** Modules put a dot into their commands' names. Only vector sets and the arrays of Redis 8.8 do not. */
const MODULE_COMMAND = /^(\w+\.\w+|V(ADD|REM|SETATTR)|AR(M?SET|DEL|DELRANGE|INSERT|RING|SEEK))$/i;
const NAME_BYTES_MAX = 64;
const PAYLOAD_WORD = 3;

/** Whether a Redis' key of this type cannot move. That includes the lookalikes of a cluster's types. */
export const isModuleType = (type: string): boolean => !COPIED_TYPES.includes(type);

/** Ask only about commands that a cluster cannot carry out. */
export const isModuleCommand = (args: Arguments): boolean =>
  args.bytes[0]! <= NAME_BYTES_MAX &&
  MODULE_COMMAND.test(args.text(0)) &&
  !COPIED_PREFIXES.some((prefix) => args.text(0).toLowerCase().startsWith(prefix));

/** Whether the command is a RESTORE of a key that cannot move. */
export function restoresModuleKey({ command, args }: Pick<Change, 'command' | 'args'>): boolean {
  if (!isRestore(command) || args.count <= PAYLOAD_WORD) return false;
  const payload = args.view(PAYLOAD_WORD);
  const id = moduleIdIn(payload);
  return id === null ? payload[0] === ENCODING.ARRAY : isModuleType(moduleNameOf(id));
}

/** Returns a RESTORE with its payload in a form that a cluster reads, or what is wrong with that payload. */
export function withReadablePayload(args: Arguments): Arguments | string {
  if (args.count <= PAYLOAD_WORD) return args;
  const given = args.view(PAYLOAD_WORD);
  let payload = complete(orRefusal(withoutTemplate(given)));
  for (const { convertPayload } of TYPES_IN_REDIS)
    if (typeof payload !== 'string') payload = convertPayload(payload) ?? payload;
  if (typeof payload === 'string') return payload;
  return payload === given ? args : Arguments.of(wordsOf(args).with(PAYLOAD_WORD, payload));
}

/** Returns the change that removes the key in this word. */
export function removalOf(args: Arguments, word: number, database: number): Change {
  const removal = argumentsOf(['DEL', args.view(word)]);
  return { args: removal, command: storeCommand(removal)!, database };
}
