/** The words of the commands that name or empty a database. */

import { DATABASES } from '../types.ts';
import type { Arguments } from './arguments.ts';
import { error, NOT_AN_INTEGER, type Reply } from './replies.ts';
import type { Translation } from './row.ts';

const NO_SUCH_DATABASE = error('ERR DB index is out of range');

/** The number of the database, or the error to reply. */
export function readDatabase({ args }: Translation, word: number): number | Reply {
  const index = args.integer(word);
  if (index === null) return NOT_AN_INTEGER;
  if (index !== (index | 0)) {
    return error('ERR value is out of range, value must between -2147483648 and 2147483647');
  }
  return index >= 0 && index < DATABASES ? index : NO_SUCH_DATABASE;
}

/** Whether the command ends before this word, or with SYNC or ASYNC in it. */
export const hasFlushSyntax = (args: Arguments, word: number): boolean =>
  args.count === word || (args.count === word + 1 && args.oneOf(word, ['SYNC', 'ASYNC']) !== null);
