/** The keyspace events that no row of the command table has: those of the store itself, and of steps. */
import { type KeyEvent, keyEvent } from '../commands/events.ts';
import { TX } from '../transaction.ts';

export const NEW = keyEvent('n', 'new');
export const SET = keyEvent('$', 'set');
export const DEL = keyEvent('g', 'del');
export const EXPIRE = keyEvent('g', 'expire');
export const EXPIRED = keyEvent('x', 'expired');
export const EVICTED = keyEvent('e', 'evicted');
export const FIELDS_EXPIRED = keyEvent('x', 'hexpired');
export const RENAME = [keyEvent('g', 'rename_from'), keyEvent('g', 'rename_to')] as const;
export const MOVE = [keyEvent('g', 'move_from'), keyEvent('g', 'move_to')] as const;

/** For a step that leaves its key, or its target, in place. */
export const STEP_EVENTS: ReadonlyMap<number, KeyEvent> = new Map([
  [TX.SET, SET],
  [TX.INCREMENT, keyEvent('$', 'incrby')],
  [TX.INCREMENT_FLOAT, keyEvent('$', 'incrbyfloat')],
  [TX.APPEND, keyEvent('$', 'append')],
  [TX.SET_RANGE, keyEvent('$', 'setrange')],
  [TX.EXPIRE, EXPIRE],
  [TX.PERSIST, keyEvent('g', 'persist')],
  [TX.COPY, keyEvent('g', 'copy_to')],
]);
