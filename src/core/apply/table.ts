/** The commands on keys, which apply can run. protocol/resp/table.ts adds those that a node answers. */

import { SINCE } from '../capabilities.ts';
import type { Arguments } from '../commands/arguments.ts';
import { CERTIFICATE_COMMANDS } from '../commands/certificates.ts';
import { EXPIRY_COMMANDS } from '../commands/expiry.ts';
import { GROUP_COMMANDS } from '../commands/groups.ts';
import { LISTING_COMMANDS } from '../commands/key-scans.ts';
import {
  DATABASE_COMMANDS,
  KEY_COMMANDS,
  OBJECT_COMMANDS,
  SWAP_COMMANDS,
} from '../commands/keys.ts';
import { CommandIndex, hasArity } from '../commands/lookup.ts';
import { MEMBER_COMMANDS } from '../commands/members.ts';
import { COMMAND, type Command, someKey } from '../commands/row.ts';
import { USER_COMMANDS } from '../commands/users.ts';
import { AUDIT_COMMANDS } from '../features/audit/table.ts';
import { BLOOM_COMMANDS } from '../features/bloom/table.ts';
import { BLOCKING_COMMANDS } from '../features/collections/blocking.ts';
import { FIELD_EXPIRY_COMMANDS } from '../features/collections/field-expiry.ts';
import { HASH_COMMANDS } from '../features/collections/hashes.ts';
import { LIST_COMMANDS } from '../features/collections/lists.ts';
import { SET_ALGEBRA_COMMANDS } from '../features/collections/set-algebra.ts';
import { SET_TYPE_COMMANDS } from '../features/collections/sets.ts';
import { SORT_COMMANDS } from '../features/collections/sort.ts';
import { DUMP_COMMANDS } from '../features/dump/table.ts';
import { ETCD_AUTH_COMMANDS } from '../features/etcd/auth/table.ts';
import { EVICTION_COMMANDS, USE_COMMANDS } from '../features/eviction/table.ts';
import { BACKUP_COMMANDS } from '../features/follow/backup.ts';
import { FOLLOW_CATALOG_COMMANDS } from '../features/follow/catalog.ts';
import { FOLLOW_EDIT_COMMANDS } from '../features/follow/edits.ts';
import { FOLLOW_ETCD_COMMANDS } from '../features/follow/etcd.ts';
import { FOLLOW_COMMANDS } from '../features/follow/phases.ts';
import { STANDBY_COMMANDS } from '../features/follow/standby.ts';
import { GEO_MEMBER_COMMANDS } from '../features/geo/members.ts';
import { GEO_SEARCH_COMMANDS } from '../features/geo/search.ts';
import { JSON_COMMANDS } from '../features/json/table.ts';
import { LEASE_COMMANDS } from '../features/leases/leases.ts';
import { PUBLISH_COMMANDS } from '../features/pubsub/publish.ts';
import { RANGE_COMMANDS } from '../features/ranges/table.ts';
import { REDELIVERY_COMMANDS } from '../features/redelivery/table.ts';
import { FUNCTION_COMMANDS } from '../features/scripts/functions/table.ts';
import { SCRIPT_COMMANDS } from '../features/scripts/table.ts';
import { SEARCH_COMMANDS } from '../features/search/table.ts';
import { SETTING_COMMANDS } from '../features/settings/general.ts';
import { NOTIFICATION_COMMANDS } from '../features/settings/notifications.ts';
import { STREAM_COMMANDS } from '../features/streams/table.ts';
import { BITFIELD_COMMANDS } from '../features/strings/bitfield.ts';
import { BITMAP_COMMANDS } from '../features/strings/bitmaps.ts';
import { DIGEST_COMMANDS } from '../features/strings/digests.ts';
import { HYPERLOGLOG_COMMANDS } from '../features/strings/hyperloglog.ts';
import { INCREX_COMMANDS } from '../features/strings/increx.ts';
import { LCS_COMMANDS } from '../features/strings/lcs.ts';
import { STRING_COMMANDS } from '../features/strings/values.ts';
import { MSETEX_COMMANDS, SET_COMMANDS } from '../features/strings/whole-values.ts';
import { ZSET_COMMANDS } from '../features/zsets/table.ts';
import { KEY_BYTES_MAX, STORED_KEY_BYTES_MAX } from '../types.ts';

export const STORE_COMMANDS: readonly Command[] = [
  ...STRING_COMMANDS,
  ...SET_COMMANDS,
  ...MSETEX_COMMANDS,
  ...INCREX_COMMANDS,
  ...DIGEST_COMMANDS,
  ...LCS_COMMANDS,
  ...KEY_COMMANDS,
  ...OBJECT_COMMANDS,
  ...USE_COMMANDS,
  ...DATABASE_COMMANDS,
  ...DUMP_COMMANDS,
  ...SWAP_COMMANDS,
  ...EXPIRY_COMMANDS,
  ...LISTING_COMMANDS,
  ...BITMAP_COMMANDS,
  ...BITFIELD_COMMANDS,
  ...HYPERLOGLOG_COMMANDS,
  ...HASH_COMMANDS,
  ...FIELD_EXPIRY_COMMANDS,
  ...LIST_COMMANDS,
  ...BLOCKING_COMMANDS,
  ...SET_TYPE_COMMANDS,
  ...SET_ALGEBRA_COMMANDS,
  ...ZSET_COMMANDS,
  ...GEO_MEMBER_COMMANDS,
  ...GEO_SEARCH_COMMANDS,
  ...STREAM_COMMANDS,
  ...JSON_COMMANDS,
  ...BLOOM_COMMANDS,
  ...SORT_COMMANDS,
  ...LEASE_COMMANDS,
  ...RANGE_COMMANDS,
  ...SEARCH_COMMANDS,
  ...PUBLISH_COMMANDS,
  ...USER_COMMANDS,
  ...ETCD_AUTH_COMMANDS,
  ...CERTIFICATE_COMMANDS,
  ...MEMBER_COMMANDS,
  ...GROUP_COMMANDS,
  ...BACKUP_COMMANDS,
  ...FOLLOW_COMMANDS,
  ...FOLLOW_EDIT_COMMANDS,
  ...STANDBY_COMMANDS,
  ...FOLLOW_CATALOG_COMMANDS,
  ...FOLLOW_ETCD_COMMANDS,
  ...REDELIVERY_COMMANDS,
  ...AUDIT_COMMANDS,
  ...NOTIFICATION_COMMANDS,
  ...EVICTION_COMMANDS,
  ...SETTING_COMMANDS,
  ...SCRIPT_COMMANDS,
  ...FUNCTION_COMMANDS,
];

/** From this feature level on, a store has all of these commands. */
export const ALL_COMMANDS_LEVEL = Math.max(...STORE_COMMANDS.map(({ level }) => level));

const INDEX = new CommandIndex(STORE_COMMANDS);

/** Null: the words are no command on keys, or too many or too few. */
export function storeCommand(args: Arguments): Command | null {
  const command = INDEX.find(args);
  return command !== null && hasArity(command, args) ? command : null;
}

const BY_NAME = new Map(STORE_COMMANDS.map((command) => [command.name, command]));

/** The row must exist. */
export const storeCommandNamed = (name: string): Command => BY_NAME.get(name)!;

const isLong = (args: Arguments, word: number): boolean => args.bytes[word]! > KEY_BYTES_MAX;

/** No word is longer than `wordBytesMax`. The default holds only for words that lie in a row. */
export const hasLongKey = (
  command: Pick<Command, 'keys'>,
  args: Arguments,
  wordBytesMax = args.spanBytes,
): boolean => wordBytesMax > KEY_BYTES_MAX && someKey(command, args, isLong);

const isUnstorable = (args: Arguments, word: number): boolean =>
  args.bytes[word]! > STORED_KEY_BYTES_MAX;

/**
 * Whether a command that `hasLongKey` may go on to the store, which runs it only if its long keys
 * exist (engine/transactions/long-keys.ts). It must stand alone in its request, or come from a script.
 */
export const takesStoredLongKeys = (
  command: Command<unknown>,
  args: Arguments,
  level: number,
): boolean =>
  level >= SINCE.storedLongKeys &&
  (command.flags & (COMMAND.GROWS | COMMAND.BLOCKS | COMMAND.MOVES)) === 0 &&
  !someKey(command, args, isUnstorable);
