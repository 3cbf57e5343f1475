/** Tells whether a RENAME or a COPY in a replicated transaction finds its key, from the commands before it. */
import { COMMAND, hasFlag } from '../../core/commands/row.ts';
import { keyWordsOf } from './effects.ts';
import { type Change, targetDatabaseOf } from './stream-words.ts';

const RENAMING = ['rename', 'renamenx', 'copy'];
const OF_EXPIRY = /^(p?expire(at)?|persist)$/;

export const isRenaming = ({ command }: Change): boolean => RENAMING.includes(command.name);

/** Returns null if the change does not tell whether the cluster has the key afterwards. */
export function existsAfter(change: Change, name: string, database: number): boolean | null {
  const { command, args } = change;
  const isOwn = change.database === database;
  if (command.name === 'flushall' || (command.name === 'flushdb' && isOwn)) return false;
  if (hasFlag(command, COMMAND.SPANS_KEYS) || OF_EXPIRY.test(command.name)) return null;
  if (isRenaming(change) && args.text(2) === name && targetDatabaseOf(change) === database)
    return true;
  if (!isOwn || !keyWordsOf(change).some((word) => args.text(word) === name)) return null;
  if (command.name === 'copy') return args.text(1) === name ? true : null;
  return !(command.effect === 'deletes' || command.name === 'move' || isRenaming(change));
}
