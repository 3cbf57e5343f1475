/**
 * What an importer needs to copy another cluster, and no client's command can do (ADR 0076). The writes
 * run only in a group that follows, so only after FOLLOW APPLY.
 */

import { USERS_BYTES_MAX } from '../../access/record.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { NO_EVENTS } from '../../commands/events.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { AFTER_TWO } from '../../commands/long-words.ts';
import { WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import {
  COMMAND,
  commands,
  FREES,
  GROWS,
  type KeyWords,
  NO_KEY,
  READS,
  type Run,
  SHALLOW,
} from '../../commands/row.ts';
import { LEASE, LIST } from '../../commands/value-types.ts';
import { inGroup } from '../../commands/whole-group.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { AWAITING_USERS_RECORD } from './phases.ts';

const FIRST_ELEMENT = 5;

const following =
  (run: Run): Run =>
  (args, keys, out) =>
    keys.isFollowing ? run(args, keys, out) : out.error('ERR only an importer may send this');

const users: Run = (args, keys, out) => {
  if (args.bytes[2]! > USERS_BYTES_MAX) return out.error('ERR the users are too long');
  const record = keys.catalog(AWAITING_USERS_RECORD);
  if (args.bytes[2] === 0) keys.remove(record);
  else keys.replace(record, args.view(2));
  out.raw('+OK\r\n');
};

const awaiting: Run = (_, keys, out) => {
  const record = keys.bytes(keys.catalog(AWAITING_USERS_RECORD));
  out.bulk(record, 0, record.length);
};

/** A token above the revision could be given out again. */
const token: Run = (args, keys, out) => {
  const lease = keys.collection(args, 2, LEASE);
  if (lease === null) return out.error(WRONG_TYPE_TEXT);
  const token = args.integer(3) ?? 0;
  if (!lease.exists || token < 1 || token > keys.revision) {
    return out.error('ERR no such lease, or an invalid token');
  }
  lease.touch();
  lease.meta.setFloat64(0, token, true);
  lease.cells.removeRange(0, lease.cells.count);
  out.raw('+OK\r\n');
};

function* splice(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const list = keys.collection(args, 2, LIST);
  if (list === null) return out.error(WRONG_TYPE_TEXT);
  const [from, count] = [args.integer(3) ?? -1, args.integer(4) ?? -1];
  if (from < 0 || count < 0 || from + count > list.cells.count) {
    return out.error('ERR the range is not in the list');
  }
  list.cells.removeRange(from, from + count);
  for (let word = FIRST_ELEMENT; word < args.count; word++) {
    list.cells.insert(from + word - FIRST_ELEMENT, args.span(word));
    if (keys.isDue) yield;
  }
  out.raw('+OK\r\n');
}

const FLAGS = COMMAND.ADMIN | SHALLOW;
const KEY: KeyWords = [2, 2, 1];

// biome-ignore format: a table
const FOLLOWING_ROWS = commands('server', SINCE.following, [
  ['FOLLOW|USERS users', 3, FLAGS | FREES | COMMAND.SECRET, NO_KEY, following(users),
    'Stores the users that the cut-over will set'],
  ['FOLLOW|TOKEN key token', 4, FLAGS | FREES, KEY, following(token),
    "Gives a lease the source's token, and detaches its keys", { events: NO_EVENTS }],
  ['FOLLOW|SPLICE key from count [element ...]', -5, FLAGS | GROWS, KEY, following(splice),
    'Replaces a range of a list', { events: NO_EVENTS, mayBeLong: AFTER_TWO }],
]);

// biome-ignore format: a table
const STANDBY_ROWS = commands('server', SINCE.standby, [
  ['FOLLOW|AWAITING group', 3, FLAGS | COMMAND.RESTORES | READS, NO_KEY, inGroup(awaiting),
    'Returns the users that the cut-over will set', { passesFence: true }],
]);

export const FOLLOW_EDIT_COMMANDS = [...FOLLOWING_ROWS, ...STANDBY_ROWS];
