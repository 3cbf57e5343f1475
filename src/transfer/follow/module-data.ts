/** The keys and commands of Redis' modules, which a move leaves out if the operator asks for that. */

import { storeCommand } from '../../core/apply/table.ts';
import type { Arguments } from '../../core/commands/arguments.ts';
import { type Change, isRestore } from '../../core/features/replayed/stream-words.ts';
import { ENCODING } from '../../core/rdb/format.ts';
import { moduleNameOf } from '../../core/rdb/modules.ts';
import { JSON_TYPE } from '../../core/rdb/parts.ts';
import { argumentsOf } from '../batcher.ts';

export const SKIP_FLAG = '--skip-module-data';
export const SKIP_ADVICE = `To move without the data of modules, add ${SKIP_FLAG} to each step`;

const COPIED_TYPES = ['string', 'hash', 'list', 'set', 'zset', 'stream', JSON_TYPE];
/** Modules put a dot into their commands' names. Only vector sets and the arrays of Redis 8.8 do not. */
const MODULE_COMMAND =
  /^(?!JSON\.)(\w+\.\w+|V(ADD|REM|SETATTR)|AR(M?SET|DEL|DELRANGE|INSERT|RING|SEEK))$/i;
const NAME_BYTES_MAX = 64;
/** A payload of a module's type has its encoding, the mark of a long number, and the 8 bytes of an id. */
const MODULE_ID = { AT: 2, END: 10 } as const;

/** Whether a Redis' key of this type cannot move. That includes its Bloom filters. */
export const isModuleType = (type: string): boolean => !COPIED_TYPES.includes(type);

/** Ask only about commands that a cluster cannot carry out. */
export const isModuleCommand = (args: Arguments): boolean =>
  args.bytes[0]! <= NAME_BYTES_MAX && MODULE_COMMAND.test(args.text(0));

/** Whether the command is a RESTORE of a key that cannot move. */
export function restoresModuleKey({ command, args }: Pick<Change, 'command' | 'args'>): boolean {
  if (!isRestore(command) || args.count < 4) return false;
  const payload = args.view(3);
  const id = moduleIdIn(payload);
  return id === null ? payload[0] === ENCODING.ARRAY : isModuleType(moduleNameOf(id));
}

/** Returns null if the payload is not of a module's type. */
export function moduleIdIn(payload: Uint8Array): bigint | null {
  if (payload[0] !== ENCODING.MODULE || payload.length < MODULE_ID.END) return null;
  return new DataView(payload.buffer, payload.byteOffset).getBigUint64(MODULE_ID.AT);
}

/** Returns the change that removes the key in this word. */
export function removalOf(args: Arguments, word: number, database: number): Change {
  const removal = argumentsOf(['DEL', args.view(word)]);
  return { args: removal, command: storeCommand(removal)!, database };
}
