/**
 * The commands with which `kv restore` fills a group (ADR 0035). Word 2 of each is the group.
 *
 * The group's record `restore` is `filling ATTEMPT`, and `done ATTEMPT` after the end. While it is
 * filling, the store runs only that attempt's requests (store/restore.ts).
 */
import { asciiBytes } from '../../base/text.ts';
import { COMMANDS_LEVEL } from '../settings.ts';
import type { Settings } from '../types.ts';
import { type Arguments, latin1, latin1Bytes } from './arguments.ts';
import type { Job } from './collections/collection.ts';
import type { KeySpace } from './key-space.ts';
import { CHANGES, COMMAND, commands, FREES, NO_KEY, type Run, SLOW } from './row.ts';
import { mergeUsers } from './users.ts';
import type { RespWriter } from './writer.ts';

export const RESTORE_RECORD = asciiBytes('restore');
/** A record holds 52 bits of revision. This leaves 2^44 above the highest floor. */
export const REVISION_FLOOR_MAX = 2 ** 52 - 2 ** 44;

/** A group as a whole, as a running command sees it. */
export interface WholeGroup {
  readonly id: number;
  readonly settings: Settings;
  /** Expired keys count until they are removed. */
  readonly isEmpty: boolean;
  /** The stored keys of all databases that have not expired. */
  countKeys(): Generator<void, number, void>;
  flushAll(): void;
  /** The request's revision becomes higher than this. */
  raiseRevision(floor: number): void;
}

export const attemptIn = (args: Arguments): string => latin1(args.view(3).subarray(0, 65));

const recordIn = (keys: KeySpace): string => latin1(keys.bytes(keys.catalog(RESTORE_RECORD)));

function setRecord(keys: KeySpace, record: string): void {
  keys.replace(keys.catalog(RESTORE_RECORD), latin1Bytes(record));
}

const inGroup =
  (run: Run): Run =>
  (args, keys, out) =>
    args.integer(2) === keys.group.id ? run(args, keys, out) : out.error('ERR no such group');

function* status(_: Arguments, keys: KeySpace, out: RespWriter): Job {
  const { group } = keys;
  const { clusterId, groupCount, quotaBytes, durability, scriptBudget } = group.settings;
  const count = yield* group.countKeys();
  const fields = [
    ['cluster', clusterId],
    ['groups', groupCount],
    ['restore', recordIn(keys)],
    ['keys', count],
    ['time', keys.clockMs],
    ['quota', quotaBytes],
    ['durability', durability],
    ['scriptBudget', scriptBudget],
  ] as const;
  out.map(fields.length);
  for (const [name, value] of fields) {
    out.string(name);
    if (typeof value === 'string') out.string(value);
    else out.integer(value);
  }
}

const begin: Run = (args, keys, out) => {
  const attempt = attemptIn(args);
  const floor = args.integer(4) ?? -1;
  if (!/^\w{1,64}$/.test(attempt)) return out.error('ERR an attempt has 1 to 64 letters or digits');
  if (floor < 0 || floor > REVISION_FLOOR_MAX) return out.error('ERR the revision is out of range');
  const record = recordIn(keys);
  if (!record.endsWith(` ${attempt}`)) {
    if (!record.startsWith('filling ') && !keys.group.isEmpty) {
      return out.error('ERR CLUSTER_NOT_EMPTY the group holds keys');
    }
    keys.group.raiseRevision(floor);
    keys.group.flushAll();
    setRecord(keys, `filling ${attempt}`);
  }
  out.raw('+OK\r\n');
};

const fill: Run = (_args, _keys, out) => out.raw('+OK\r\n');

const script: Run = (args, { scripts }, out) => scripts.load(args.view(3), out, false);

/** The users change with the end, so that they cannot lock the restore out before it. */
const end: Run = (args, keys, out) => {
  const attempt = attemptIn(args);
  const record = recordIn(keys);
  if (!record.endsWith(` ${attempt}`)) return out.error('ERR this attempt is not the current one');
  if (record.startsWith('filling ')) {
    const error = args.count > 4 ? mergeUsers(keys, args.view(4)) : null;
    if (error !== null) return out.error(error);
    setRecord(keys, `done ${attempt}`);
  }
  out.raw('+OK\r\n');
};

const FLAGS = COMMAND.ADMIN | COMMAND.RESTORES;

// biome-ignore format: a table
export const BACKUP_COMMANDS = commands('server', COMMANDS_LEVEL, [
  ['BACKUP|STATUS group', 3, FLAGS | FREES | SLOW, NO_KEY, inGroup(status),
    'Describes a group as the target of a restore'],
  ['BACKUP|BEGIN group attempt revision', 5, FLAGS | FREES, NO_KEY, inGroup(begin),
    'Closes an empty group to clients, and raises its revision'],
  ['BACKUP|FILL group attempt', 4, FLAGS | FREES | COMMAND.FILLS, NO_KEY, inGroup(fill),
    'Lets the rest of its transaction write to a closed group'],
  ['BACKUP|SCRIPT group script', 4, FLAGS | CHANGES | SLOW, NO_KEY, inGroup(script),
    'Loads a script as EVAL does, without running it'],
  ['BACKUP|END group attempt [users]', -4, FLAGS | FREES | SLOW | COMMAND.SECRET, NO_KEY, inGroup(end),
    'Sets the restored users, and opens the group again', { record: 'users' }],
]);
