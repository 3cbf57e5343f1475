/** Redis' setting notify-keyspace-events. It is a record of the catalog, so it holds on all nodes. */

import { COMMANDS_LEVEL } from '../settings.ts';
import { latin1, latin1Bytes } from './arguments.ts';
import { audited } from './audit/actions.ts';
import { CLASS_LETTERS, classOfLetter } from './events.ts';
import { COMMAND, commands, FREES, NO_KEY, READS, type Run } from './row.ts';

export const NOTIFICATIONS_RECORD = latin1Bytes('notify');

const ALL_LETTERS = 'g$lshzxetd';
const TEXT_BYTES_MAX = 64;

export const BAD_CLASSES = "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.";
const NO_MISSES = "The event class 'm' is not supported, because reads do not reach every node.";

/** The bits of a text such as `KEA`. A string is an error. */
export function readClasses(bytes: Uint8Array): number | string {
  if (bytes.length > TEXT_BYTES_MAX) return BAD_CLASSES;
  let classes = 0;
  for (const letter of latin1(bytes).replaceAll('A', ALL_LETTERS)) {
    if (!CLASS_LETTERS.includes(letter)) return letter === 'm' ? NO_MISSES : BAD_CLASSES;
    classes |= classOfLetter(letter);
  }
  return classes;
}

export const classesText = (classes: number): string =>
  [...CLASS_LETTERS]
    .filter((letter) => (classes & classOfLetter(letter)) !== 0)
    .join('')
    .replace(ALL_LETTERS, 'A');

const set: Run = (args, keys, out) => {
  const classes = readClasses(args.view(2));
  if (typeof classes === 'string') return out.error(`ERR ${classes}`);
  const record = keys.catalog(NOTIFICATIONS_RECORD);
  const text = classesText(classes);
  if (text !== latin1(keys.bytes(record))) keys.replace(record, latin1Bytes(text));
  out.raw('+OK\r\n');
};

const get: Run = (_, keys, out) =>
  out.string(latin1(keys.bytes(keys.catalog(NOTIFICATIONS_RECORD))));

const ADMIN = COMMAND.ADMIN | COMMAND.CATALOG;

// biome-ignore format: a table
export const NOTIFICATION_COMMANDS = commands('server', COMMANDS_LEVEL, [
  ['NOTIFICATIONS|SET classes', 3, ADMIN | FREES, NO_KEY, set,
    'Chooses the keyspace notifications of all nodes', { audit: audited('settings') }],
  ['NOTIFICATIONS|GET', 2, ADMIN | READS, NO_KEY, get,
    'Returns the classes of keyspace notifications'],
]);
