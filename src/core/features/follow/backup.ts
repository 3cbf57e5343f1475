/**
 * The commands with which `kv restore` fills a group (ADR 0035). Word 2 of each is the group.
 *
 * The group's record `restore` is `filling ATTEMPT`, and `done ATTEMPT` after the end. While it is
 * filling, the store runs only that attempt's requests (features/follow/fence.ts).
 *
 * Tools of other releases send these commands, so their words, replies and error texts must not
 * change (docs/internals/protocol/tools.md).
 */

import { encodeUtf8 } from '../../../base/text.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import { type Arguments, latin1, latin1Bytes } from '../../commands/arguments.ts';
import { auditAttempt } from '../../commands/audit.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { CHANGES, COMMAND, commands, FREES, NO_KEY, type Run, SLOW } from '../../commands/row.ts';
import { inGroup, RESTORE_RECORD, restoreRecordIn } from '../../commands/whole-group.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { storeOf } from '../../engine/transactions/call.ts';
import { ETCD_KEY_BYTES_MAX, limitsAt, TTL_SECONDS_MAX } from '../../etcd/checks.ts';
import { namedAt } from '../../named-settings.ts';
import type { RestoredKey } from '../etcd/public.ts';
import { addRestored, addRestoredLease, beginRestore, etcdSpace } from '../etcd/public.ts';
import { heldPopsOf } from '../redelivery/public.ts';
import { scriptsOf } from '../scripts/public.ts';
import { mergeUsers } from '../users/public.ts';
import { countKeys, etcdRefusal, isEmptyIn } from './contents.ts';

/** A record holds 52 bits of revision. This leaves 2^44 above the highest floor. */
export const REVISION_FLOOR_MAX = 2 ** 52 - 2 ** 44;

export const attemptIn = (args: Arguments): string => latin1(args.view(3).subarray(0, 65));

function setRecord(keys: KeySpace, record: string): void {
  keys.replace(keys.catalog(RESTORE_RECORD), latin1Bytes(record));
}

function* status(_: Arguments, keys: KeySpace, out: RespWriter): Job {
  const { group } = keys;
  const { clusterId, groupCount, quotaBytes, durability, scriptBudget } = group.settings;
  const count = yield* countKeys(keys);
  const fields: [string, string | number][] = [
    ['cluster', clusterId],
    ['groups', groupCount],
    ['restore', restoreRecordIn(keys)],
    ['keys', count],
    ['time', keys.clockMs],
    ['quota', quotaBytes],
    ['durability', durability],
    ['scriptBudget', scriptBudget],
  ];
  if (keys.level >= SINCE.namedSettings) {
    fields.push([
      'named',
      latin1(encodeUtf8(JSON.stringify(namedAt(keys.level, group.settings.named)))),
    ]);
  }
  if (keys.level >= SINCE.levelInBackupStatus) fields.push(['level', keys.level]);
  out.fields(fields);
}

const begin: Run = (args, keys, out) => {
  const attempt = attemptIn(args);
  const floor = args.integer(4) ?? -1;
  if (!/^\w{1,64}$/.test(attempt)) return out.error('ERR an attempt has 1 to 64 letters or digits');
  if (floor < 0 || floor > REVISION_FLOOR_MAX) return out.error('ERR the revision is out of range');
  const record = restoreRecordIn(keys);
  if (!record.endsWith(` ${attempt}`)) {
    if (!record.startsWith('filling ') && !isEmptyIn(keys)) {
      return out.error('ERR CLUSTER_NOT_EMPTY the group holds keys');
    }
    keys.group.raiseRevision(floor);
    keys.group.flushAll();
    if (keys.level >= SINCE.wholeCopies) heldPopsOf(storeOf(keys)).flush(null);
    setRecord(keys, `filling ${attempt}`);
  }
  out.raw('+OK\r\n');
};

const fill: Run = (_args, keys, out) => {
  if (keys.level >= SINCE.wholeCopies) keys.group.useStandbyLimit();
  out.raw('+OK\r\n');
};

const script: Run = (args, keys, out) => scriptsOf(keys).load(args.view(3), out, false);

const beginEtcd: Run = (args, keys, out) => {
  const floor = args.integer(4) ?? -1;
  if (floor < 0 || floor > REVISION_FLOOR_MAX) return out.error('ERR the revision is out of range');
  const error = etcdRefusal(keys);
  if (error !== null) return out.error(`ERR ${error}`);
  beginRestore(etcdSpace(storeOf(keys)), floor);
  out.raw('+OK\r\n');
};

const KEY_WORDS = 5;

function* fillEtcd(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  if ((args.count - 4) % KEY_WORDS !== 0) return out.error('ERR syntax error');
  for (let at = 4; at < args.count; at += KEY_WORDS) {
    const restored = restoredKeyIn(args, at);
    const error = isValidKey(restored, keys.level)
      ? (etcdRefusal(keys) ?? addRestored(etcdSpace(storeOf(keys)), restored))
      : 'a key is not valid';
    if (error !== null) return out.error(`ERR ${error}`);
    if (keys.isDue) yield;
  }
  out.raw('+OK\r\n');
}

const LEASE_WORDS = 6;

const fillEtcdLease: Run = (args, keys, out) => {
  const hasKey = args.count === LEASE_WORDS + KEY_WORDS;
  if (!hasKey && args.count !== LEASE_WORDS) return out.error('ERR syntax error');
  const [id, ttlSeconds] = [args.bigint(4) ?? 0n, args.integer(5) ?? 0];
  if (id === 0n || ttlSeconds < 1 || ttlSeconds > TTL_SECONDS_MAX)
    return out.error('ERR the lease is not valid');
  const restored = hasKey ? restoredKeyIn(args, LEASE_WORDS) : null;
  if (restored !== null && !isValidKey(restored)) return out.error('ERR a key is not valid');
  const lease = { id, ttlSeconds, leftMs: 1000 * ttlSeconds };
  const error = etcdRefusal(keys) ?? addRestoredLease(etcdSpace(storeOf(keys)), lease, restored);
  return error === null ? out.raw('+OK\r\n') : out.error(`ERR ${error}`);
};

/** The five words from `at` on. */
export function restoredKeyIn(args: Arguments, at: number): RestoredKey {
  const numberAt = (word: number): number => args.integer(at + word) ?? 0;
  const [key, value] = [args.view(at), args.view(at + 1)];
  return { key, value, create: numberAt(2), mod: numberAt(3), count: numberAt(4) };
}

export function isValidKey(
  { key, value, create, mod, count }: RestoredKey,
  level = SINCE.etcdLimits,
): boolean {
  const fits =
    key.length <= ETCD_KEY_BYTES_MAX && value.length <= limitsAt(level).etcdRequestBytesMax;
  return fits && key.length > 0 && count > 0 && create > 0 && create <= mod && count <= mod;
}

/** The users change with the end, so that they cannot lock the restore out before it. */
const end: Run = (args, keys, out) => {
  const attempt = attemptIn(args);
  const record = restoreRecordIn(keys);
  if (!record.endsWith(` ${attempt}`)) return out.error('ERR this attempt is not the current one');
  if (record.startsWith('filling ')) {
    const error = args.count > 4 ? mergeUsers(keys, args.view(4)) : null;
    if (error !== null) return out.error(error);
    setRecord(keys, `done ${attempt}`);
  }
  out.raw('+OK\r\n');
};

const auditRestore = auditAttempt('restore');
const FLAGS = COMMAND.ADMIN | COMMAND.RESTORES;

// biome-ignore format: a table
const RESTORES_ROWS = commands('server', SINCE.restores, [
  ['BACKUP|STATUS group', 3, FLAGS | FREES | SLOW, NO_KEY, inGroup(status),
    'Describes a group as the target of a restore'],
  ['BACKUP|BEGIN group attempt revision', 5, FLAGS | FREES, NO_KEY, inGroup(begin),
    'Closes an empty group to clients, and raises its revision', { audit: auditRestore }],
  ['BACKUP|FILL group attempt', 4, FLAGS | FREES | COMMAND.FILLS, NO_KEY, inGroup(fill),
    'Lets the rest of its transaction write to a group that is being restored'],
  ['BACKUP|SCRIPT group script', 4, FLAGS | CHANGES | SLOW, NO_KEY, inGroup(script),
    'Loads a script as EVAL does, without running it'],
  ['BACKUP|END group attempt [users]', -4, FLAGS | FREES | SLOW | COMMAND.SECRET, NO_KEY, inGroup(end),
    'Sets the restored users, and opens the group again', { record: 'users', audit: auditRestore }],
]);

// biome-ignore format: a table
const ETCD_KEYS_ROWS = commands('server', SINCE.etcdKeys, [
  ['BACKUP|ETCDBEGIN group attempt revision', 5, FLAGS | FREES | COMMAND.FILLS, NO_KEY, inGroup(beginEtcd),
    "Removes etcd's keys from a group that is being restored, and raises their revision"],
  ['BACKUP|ETCDFILL group attempt key value created modified version [key value created modified version ...]', -9,
    FLAGS | CHANGES | SLOW | COMMAND.FILLS, NO_KEY, inGroup(fillEtcd),
    "Adds etcd's keys to a group that is being restored, with their revisions and versions"],
]);

// biome-ignore format: a table
const ETCD_MOVE_ROWS = commands('server', SINCE.etcdMove, [
  ['BACKUP|ETCDLEASE group attempt lease ttl [key value created modified version]', -6,
    FLAGS | CHANGES | SLOW | COMMAND.FILLS, NO_KEY, inGroup(fillEtcdLease),
    "Restarts one of etcd's leases in a closed group, and may add a key to it"],
]);

export const BACKUP_COMMANDS = [...RESTORES_ROWS, ...ETCD_KEYS_ROWS, ...ETCD_MOVE_ROWS];
