/** Redis' setting notify-keyspace-events. It is a record of the catalog, so it holds on all nodes. */

import { SINCE } from '../../capabilities.ts';
import { latin1, latin1Bytes } from '../../commands/arguments.ts';
import { audited } from '../../commands/audit.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { COMMAND, commands, FREES, NO_KEY, READS, type Run } from '../../commands/row.ts';
import { classesText, readClasses } from '../../event-classes.ts';

export const NOTIFICATIONS_RECORD = latin1Bytes('notify');

/** Until the record is first written, the value of the cluster's formation holds. */
export function notificationsIn(
  keys: KeySpace,
  record = keys.catalog(NOTIFICATIONS_RECORD),
): string {
  const text = latin1(keys.bytes(record));
  return record.exists ? text : keys.group.settings.named.notifyKeyspaceEvents;
}

const set: Run = (args, keys, out) => {
  const classes = readClasses(args.view(2));
  if (typeof classes === 'string') return out.error(`ERR ${classes}`);
  const record = keys.catalog(NOTIFICATIONS_RECORD);
  const text = classesText(classes);
  if (text !== notificationsIn(keys, record)) keys.replace(record, latin1Bytes(text));
  out.raw('+OK\r\n');
};

const get: Run = (_, keys, out) => out.string(notificationsIn(keys));

const ADMIN = COMMAND.ADMIN | COMMAND.CATALOG;

// biome-ignore format: a table
export const NOTIFICATION_COMMANDS = commands('server', SINCE.changeFeeds, [
  ['NOTIFICATIONS|SET classes', 3, ADMIN | FREES, NO_KEY, set,
    'Chooses the keyspace notifications of all nodes', { audit: audited('settings') }],
  ['NOTIFICATIONS|GET', 2, ADMIN | READS, NO_KEY, get,
    'Returns the classes of keyspace notifications'],
]);
