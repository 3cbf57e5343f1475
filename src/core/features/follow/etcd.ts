/**
 * The commands with which an importer keeps etcd's keys equal to those of another cluster (ADR 0076),
 * or to those of an etcd (ADR 0073).
 *
 * These keys change outside the draft, so a change cannot share a transaction with the position. Instead
 * it names the state that a key has afterwards, and so it may be repeated.
 */

import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import {
  CHANGES,
  COMMAND,
  commands,
  NO_KEY,
  READS,
  type Run,
  SHALLOW,
} from '../../commands/row.ts';
import { inGroup } from '../../commands/whole-group.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { storeOf } from '../../engine/transactions/call.ts';
import { TTL_SECONDS_MAX } from '../../etcd/checks.ts';
import {
  type AnyChange,
  type ChangeOf,
  COPY_LISTS,
  copyChanges,
  etcdOf,
  etcdSpace,
  KINDS_OF_APPLY,
  KINDS_OF_COPY,
  mirrorChanges,
  pageOf,
  STAMPS_MAX,
  type StampPage,
  stampsOf,
} from '../etcd/public.ts';
import { attemptIn, isValidKey, REVISION_FLOOR_MAX, restoredKeyIn } from './backup.ts';
import { etcdRefusal } from './contents.ts';
import { NOT_APPLIED, recordIn } from './phases.ts';

/** The number of words in each kind of change, including the word that names the kind. */
const WORDS = { PUT: 7, DEL: 2, GRANT: 4, DROP: 2, REVOKEALL: 1, CLEAR: 1 } as const;
const FIRST_CHANGE = 5;

/** Parses the change that starts at word `at`. Returns null if the change is not valid. */
function changeAt(
  args: Arguments,
  at: number,
  kinds: readonly AnyChange['kind'][],
  level: number,
): AnyChange | null {
  const kind = kinds.find((it) => args.is(at, it));
  if (kind === undefined || at + WORDS[kind] > args.count) return null;
  if (kind === 'REVOKEALL') return { kind };
  if (kind === 'CLEAR') return at === FIRST_CHANGE ? { kind } : null;
  if (kind === 'DEL') return { kind, key: args.view(at + 1) };
  if (kind === 'PUT') {
    const [restored, lease] = [restoredKeyIn(args, at + 1), args.bigint(at + 6)];
    return lease !== null && isValidKey(restored, level) ? { kind, lease, ...restored } : null;
  }
  const id = args.bigint(at + 1) ?? 0n;
  if (kind === 'DROP') return id === 0n ? null : { kind, id };
  const [ttlSeconds, leftMs] = [args.integer(at + 2) ?? 0, args.integer(at + 3) ?? -1];
  const isInRange = ttlSeconds > 0 && ttlSeconds <= TTL_SECONDS_MAX;
  const isValid = id !== 0n && isInRange && leftMs >= 0 && leftMs <= 1000 * ttlSeconds;
  return isValid ? { kind, id, ttlSeconds, leftMs } : null;
}

/** Returns the changes, or the error to reply with. */
function changesIn<Kind extends AnyChange['kind']>(
  args: Arguments,
  keys: KeySpace,
  kinds: readonly Kind[],
): ChangeOf<Kind>[] | string {
  const floor = args.integer(4) ?? -1;
  if (floor < 0 || floor > REVISION_FLOOR_MAX) return 'ERR the revision is out of range';
  const { phase, api, attempt } = recordIn(keys);
  const isClosed = phase === 'following' && api !== 'redis';
  if (!isClosed || attempt !== attemptIn(args)) return NOT_APPLIED.OTHER_ATTEMPT;
  const changes: AnyChange[] = [];
  for (let at = FIRST_CHANGE; at < args.count; at += WORDS[changes.at(-1)!.kind]) {
    const change = changeAt(args, at, kinds, keys.level);
    if (change === null || (change.kind === 'PUT' && change.mod > floor)) {
      return 'ERR a change is not valid';
    }
    changes.push(change);
  }
  return changes as ChangeOf<Kind>[];
}

function* apply(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const kinds = KINDS_OF_APPLY.filter((it) => it !== 'DROP' || keys.level >= SINCE.wholeCopies);
  const changes = changesIn(args, keys, kinds);
  if (typeof changes === 'string') return out.error(changes);
  const error =
    etcdRefusal(keys) ??
    (yield* mirrorChanges(etcdSpace(storeOf(keys)), args.integer(4)!, changes));
  return error === null ? out.raw('+OK\r\n') : out.error(`ERR ${error}`);
}

function* copy(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const changes = changesIn(args, keys, KINDS_OF_COPY);
  if (typeof changes === 'string') return out.error(changes);
  const error =
    etcdRefusal(keys) ?? (yield* copyChanges(etcdSpace(storeOf(keys)), args.integer(4)!, changes));
  return error === null ? out.raw('+OK\r\n') : out.error(`ERR ${error}`);
}

function writePage({ stamps, next }: StampPage, out: RespWriter): void {
  out.array(1 + 2 * stamps.length);
  if (next === null) out.null();
  else out.bulk(next, 0, next.length);
  for (const [key, stamp] of stamps) {
    out.bulk(key, 0, key.length);
    out.string(stamp);
  }
}

const scan: Run = (args, keys, out) => {
  const count = args.integer(4) ?? 0;
  if (count < 1 || count > STAMPS_MAX) return out.error('ERR the count is out of range');
  writePage(stampsOf(etcdOf(storeOf(keys)), args.view(3), count), out);
};

const listPage: Run = (args, keys, out) => {
  const [list, count] = [COPY_LISTS.find((it) => args.is(3, it)), args.integer(5) ?? -1];
  if (list === undefined) return out.error('ERR the list must be KEYS or LEASES');
  if (count < 0 || count > STAMPS_MAX) return out.error('ERR the count is out of range');
  const page = pageOf(etcdOf(storeOf(keys)), { list, from: args.view(4), count });
  out.array(3);
  out.integer(page.revision);
  out.integer(page.total);
  writePage(page, out);
};

const FLAGS = COMMAND.ADMIN | COMMAND.RESTORES | SHALLOW;
const TRAITS = { passesFence: true };

// biome-ignore format: a table
const FOLLOWING_ROWS = commands('server', SINCE.following, [
  ['FOLLOW|ETCDAPPLY group attempt revision [change ...]', -5, FLAGS | CHANGES | COMMAND.SECRET, NO_KEY, inGroup(apply),
    "Changes etcd's keys and leases in a group that follows, and raises their revision", TRAITS],
  ['FOLLOW|ETCDSCAN group from count', 5, FLAGS | READS, NO_KEY, inGroup(scan),
    "Lists etcd's keys without a lease, each with its revision and a checksum", TRAITS],
]);

// biome-ignore format: a table
const ETCD_MOVE_ROWS = commands('server', SINCE.etcdMove, [
  ['FOLLOW|ETCDCOPY group attempt revision [change ...]', -5, FLAGS | CHANGES | COMMAND.SECRET, NO_KEY, inGroup(copy),
    "Changes etcd's keys and leases in a group that follows an etcd, and takes its revision", TRAITS],
  ['FOLLOW|ETCDLIST group <KEYS | LEASES> from count', 6, FLAGS | READS, NO_KEY, inGroup(listPage),
    "Lists etcd's keys with their numbers and a checksum, or its leases with their TTLs", TRAITS],
]);

export const FOLLOW_ETCD_COMMANDS = [...FOLLOWING_ROWS, ...ETCD_MOVE_ROWS];
