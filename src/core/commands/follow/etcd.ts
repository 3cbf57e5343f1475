/**
 * The commands with which an importer keeps etcd's keys equal to those of another cluster (ADR 0076).
 *
 * These keys change outside the draft, so a change cannot share a transaction with the position. Instead
 * it names the state that a key has afterwards, and so it may be repeated.
 */
import { TTL_SECONDS_MAX } from '../../etcd/checks.ts';
import { LEVEL_5 } from '../../settings.ts';
import type { Arguments } from '../arguments.ts';
import {
  attemptIn,
  inGroup,
  isValidKey,
  REVISION_FLOOR_MAX,
  type RestoredKey,
  restoredKeyIn,
} from '../backup.ts';
import type { Job } from '../collections/collection.ts';
import type { KeySpace } from '../key-space.ts';
import { CHANGES, COMMAND, commands, NO_KEY, READS, type Run, SHALLOW } from '../row.ts';
import type { RespWriter } from '../writer.ts';
import { NOT_APPLIED, recordIn } from './phases.ts';

export type EtcdChange =
  | ({ readonly kind: 'PUT'; readonly lease: bigint } & RestoredKey)
  | { readonly kind: 'DEL'; readonly key: Uint8Array }
  | ({ readonly kind: 'GRANT' } & EtcdLease)
  | { readonly kind: 'REVOKEALL' };

export interface EtcdLease {
  readonly id: bigint;
  readonly ttlSeconds: number;
  readonly leftMs: number;
}

export interface StampPage {
  /** Two keys with the same stamp have the same value and the same numbers. */
  readonly stamps: readonly (readonly [key: Uint8Array, stamp: string])[];
  /** Where the next page starts. Null: this is the last. */
  readonly next: Uint8Array | null;
}

export const STAMPS_MAX = 1000;
/** With the word that names it. */
const WORDS = { PUT: 7, DEL: 2, GRANT: 4, REVOKEALL: 1 } as const;
const KINDS = Object.keys(WORDS) as (keyof typeof WORDS)[];
const FIRST_CHANGE = 5;

/** Null: it is not valid. */
function changeAt(args: Arguments, at: number): EtcdChange | null {
  const kind = KINDS.find((it) => args.is(at, it));
  if (kind === undefined || at + WORDS[kind] > args.count) return null;
  if (kind === 'REVOKEALL') return { kind };
  if (kind === 'DEL') return { kind, key: args.view(at + 1) };
  if (kind === 'PUT') {
    const [restored, lease] = [restoredKeyIn(args, at + 1), args.bigint(at + 6)];
    return lease !== null && isValidKey(restored) ? { kind, lease, ...restored } : null;
  }
  const id = args.bigint(at + 1) ?? 0n;
  const [ttlSeconds, leftMs] = [args.integer(at + 2) ?? 0, args.integer(at + 3) ?? -1];
  const isInRange = ttlSeconds > 0 && ttlSeconds <= TTL_SECONDS_MAX;
  const isValid = id !== 0n && isInRange && leftMs >= 0 && leftMs <= 1000 * ttlSeconds;
  return isValid ? { kind, id, ttlSeconds, leftMs } : null;
}

function* apply(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const floor = args.integer(4) ?? -1;
  if (floor < 0 || floor > REVISION_FLOOR_MAX) return out.error('ERR the revision is out of range');
  const { phase, attempt } = recordIn(keys);
  if (phase !== 'following' || attempt !== attemptIn(args)) {
    return out.error(NOT_APPLIED.OTHER_ATTEMPT);
  }
  const changes: EtcdChange[] = [];
  for (let at = FIRST_CHANGE; at < args.count; at += WORDS[changes.at(-1)!.kind]) {
    const change = changeAt(args, at);
    if (change === null || (change.kind === 'PUT' && change.mod > floor)) {
      return out.error('ERR a change is not valid');
    }
    changes.push(change);
  }
  const error = yield* keys.group.mirrorEtcd(floor, changes);
  return error === null ? out.raw('+OK\r\n') : out.error(`ERR ${error}`);
}

const scan: Run = (args, { group }, out) => {
  const count = args.integer(4) ?? 0;
  if (count < 1 || count > STAMPS_MAX) return out.error('ERR the count is out of range');
  const { stamps, next } = group.etcdStamps(args.view(3), count);
  out.array(1 + 2 * stamps.length);
  if (next === null) out.null();
  else out.bulk(next, 0, next.length);
  for (const [key, stamp] of stamps) {
    out.bulk(key, 0, key.length);
    out.string(stamp);
  }
};

const FLAGS = COMMAND.ADMIN | COMMAND.RESTORES | SHALLOW;
const TRAITS = { passesFence: true };

// biome-ignore format: a table
export const FOLLOW_ETCD_COMMANDS = commands('server', LEVEL_5, [
  ['FOLLOW|ETCDAPPLY group attempt revision [change ...]', -5, FLAGS | CHANGES | COMMAND.SECRET, NO_KEY, inGroup(apply),
    "Changes etcd's keys and leases in a group that follows, and raises their revision", TRAITS],
  ['FOLLOW|ETCDSCAN group from count', 5, FLAGS | READS, NO_KEY, inGroup(scan),
    "Lists etcd's keys without a lease, each with its revision and a checksum", TRAITS],
]);
