/**
 * etcd's leases. A lease's record has its u64 TTL in seconds, and its u64 deadline in lease time
 * (lease-clock.ts). So time without a leader does not count.
 *
 * 1. Granting and renewing take no revision. A lease's keys go in one revision, in their order.
 * 2. A lease ends after the commands of the first entry past its deadline. Until then it can be renewed.
 *    None ends while the group follows another cluster.
 */

import { getU64, putU64 } from '../../../base/bytes.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { LEASE_STEP_MS_MAX } from '../../engine/lease-clock.ts';
import { hasPassed } from '../../engine/table/record.ts';
import { ETCD_ERROR, type EtcdError } from '../../etcd/errors.ts';
import type { LeaseRequest } from '../../etcd/requests.ts';
import { deleteKey } from './changes.ts';
import { makeRoom } from './compaction.ts';
import type { EtcdLease } from './copied.ts';
import { LIST } from './names.ts';
import { LEASE_ID_BYTES } from './records.ts';
import type { EtcdSpace } from './space.ts';
import { isDue, type Run } from './walk.ts';

/** The shortest TTL of a lease, as in etcd with its default election timeout. */
const TTL_SECONDS_MIN = 2;
/** As in etcd, a lease also lasts at least this many election timeouts. */
const TTL_TIMEOUTS_MIN = 1.5;
const RESPONSE = { ID: 2, TTL: 3, GRANTED_TTL: 4, KEYS: 5 } as const;
const LIST_RESPONSE = { LEASES: 2, ID: 1 } as const;
const LEASE_BYTES = 16;
/** What a grant may add to the quota. */
export const GRANT_BYTES = 256;
export const ATTACHED_PREFIX_BYTES = 1 + LEASE_ID_BYTES;
const NONE = new Uint8Array(0);

const leaseTimeOf = ({ state }: EtcdSpace): number => state.logTime - state.leaseClock.lagMs;

/** `ttlOf` and `deadlineOf` read the lease that was located last. */
export const ttlOf = ({ records: { found } }: EtcdSpace): number =>
  getU64(found.bytes, found.valueAt);
const deadlineOf = ({ records: { found } }: EtcdSpace): number =>
  getU64(found.bytes, found.valueAt + 8);

export function* grant({ space, reply }: Run, request: LeaseRequest): Job<EtcdError | null> {
  if (space.records.locateLease(request.id)) return ETCD_ERROR.LEASE_EXISTS;
  if (!(yield* makeRoom(space, GRANT_BYTES))) return ETCD_ERROR.NO_SPACE;
  const id = request.id === 0n ? yield* chooseId(space) : request.id;
  const electionMs = TTL_TIMEOUTS_MIN * space.state.settings!.named.electionTimeoutMs;
  const ttlSeconds = Math.max(request.ttlSeconds, TTL_SECONDS_MIN, Math.ceil(electionMs / 1000));
  setLease(space, { id, ttlSeconds, leftMs: 1000 * ttlSeconds });
  reply.writer.bigint(RESPONSE.ID, id);
  reply.writer.int(RESPONSE.TTL, ttlSeconds);
  return null;
}

/** Ids grow with log time. So a client of a restored cluster does not renew another's lease. */
function* chooseId(space: EtcdSpace): Job<bigint> {
  const least = BigInt.asUintN(62, BigInt(space.state.logTime) << 20n);
  if (space.lastLeaseId < least) space.lastLeaseId = least;
  while (space.records.locateLease(++space.lastLeaseId)) if (space.budget.isSpent) yield;
  return space.lastLeaseId;
}

/** Adds a lease, or gives it another time. */
export function setLease(space: EtcdSpace, { id, ttlSeconds, leftMs }: EtcdLease): void {
  const { records, names, cell } = space;
  const exists = records.locateLease(id);
  if (!exists || ttlOf(space) !== ttlSeconds) space.changedLeases?.add(id);
  if (exists) {
    names.remove(cell.of(LIST.DEADLINES).deadline(deadlineOf(space)).lease(id));
  } else {
    space.touch();
    space.leases++;
    names.add(cell.of(LIST.LEASES).lease(id));
  }
  const deadline = leaseTimeOf(space) + leftMs;
  const { bytes } = space.recordWriter;
  putU64(bytes, 0, ttlSeconds);
  putU64(bytes, 8, deadline);
  records.locateLease(id);
  records.store(bytes, LEASE_BYTES);
  names.add(cell.of(LIST.DEADLINES).deadline(deadline).lease(id));
  space.findLeaseDeadline();
}

/** An unknown lease gets the TTL 0, and no error. */
export function renew({ space, reply }: Run, id: bigint): void {
  reply.writer.bigint(RESPONSE.ID, id);
  if (!space.records.locateLease(id)) return;
  const ttlSeconds = ttlOf(space);
  setLease(space, { id, ttlSeconds, leftMs: 1000 * ttlSeconds });
  reply.writer.int(RESPONSE.TTL, ttlSeconds);
}

/** Removes a lease and deletes its keys. The caller ends the revision. */
export function* revoke(space: EtcdSpace, id: bigint): Job<EtcdError | null> {
  const { records, names, cell, version } = space;
  if (!records.locateLease(id)) return ETCD_ERROR.LEASE_NOT_FOUND;
  const deadline = deadlineOf(space);
  space.touch();
  space.leases--;
  space.changedLeases?.add(id);
  records.remove();
  names.remove(cell.of(LIST.LEASES).lease(id));
  names.remove(cell.of(LIST.DEADLINES).deadline(deadline).lease(id));
  space.findLeaseDeadline();
  while (names.seekWithin(cell.of(LIST.ATTACHED).lease(id), ATTACHED_PREFIX_BYTES)) {
    version.loadNewest(names.keyAfter(ATTACHED_PREFIX_BYTES));
    deleteKey(space, version.key());
    if (space.budget.isSpent) yield;
  }
  return null;
}

/**
 * Revokes expired leases in the order of their deadlines (rule 2). It stops after
 * `expiredPerEntryMax` leases and keys, but splits no lease.
 */
export function* expireSome(space: EtcdSpace): Job {
  let left = space.share.holdsLeases ? 0 : space.state.config.expiredPerEntryMax;
  while (left > 0 && hasPassed(space.leaseDeadline, leaseTimeOf(space))) {
    space.names.seekWithin(space.cell.of(LIST.DEADLINES), 1);
    yield* revoke(space, space.names.lastLease());
    left -= 1 + space.position;
    space.endRevision();
    if (space.budget.isSpent) yield;
  }
}

/**
 * Answers LeaseTimeToLive. `stampNow` is the log time that an entry would get now. Keys may change
 * between its slices.
 */
export function* describeLease(run: Run, request: LeaseRequest, stampNow: number): Job {
  const { space, reply } = run;
  const { id } = request;
  const { logTime, leaseClock } = space.state;
  reply.writer.bigint(RESPONSE.ID, id);
  if (!space.records.locateLease(id)) return reply.writer.int(RESPONSE.TTL, -1);
  const aheadMs = Math.min(stampNow - logTime, leaseClock.isStopped ? 0 : LEASE_STEP_MS_MAX);
  const leftMs = deadlineOf(space) - leaseTimeOf(space) - Math.max(0, aheadMs);
  reply.writer.int(RESPONSE.TTL, Math.max(0, Math.floor(leftMs / 1000)));
  reply.writer.int(RESPONSE.GRANTED_TTL, ttlOf(space));
  if (!request.wantsKeys) return;
  const prefix = space.cell.of(LIST.ATTACHED).lease(id).span.source.slice(0, ATTACHED_PREFIX_BYTES);
  yield* listCells(run, prefix, () =>
    reply.writer.message(RESPONSE.KEYS, space.names.keyAfter(ATTACHED_PREFIX_BYTES)),
  );
}

export function listLeases(run: Run): Job {
  const { writer } = run.reply;
  return listCells(run, Uint8Array.of(LIST.LEASES), () => {
    const start = writer.begin(LIST_RESPONSE.LEASES);
    writer.bigint(LIST_RESPONSE.ID, run.space.names.lastLease());
    writer.end(start);
  });
}

/** Lists all leases without pausing. It is meant for tools. */
export function leasesOf(space: EtcdSpace): EtcdLease[] {
  const { names, cell } = space;
  const [leases, prefix]: [EtcdLease[], Uint8Array] = [[], Uint8Array.of(LIST.LEASES)];
  if (!names.seekWithin(cell.of(LIST.LEASES), 1)) return leases;
  do {
    const id = names.lastLease();
    space.records.locateLease(id);
    const leftMs = Math.max(0, deadlineOf(space) - leaseTimeOf(space));
    leases.push({ id, ttlSeconds: ttlOf(space), leftMs });
  } while (names.next() && names.hasPrefix(prefix, 1));
  return leases;
}

/** Calls `write` with `space.names` at each cell that has the prefix. */
export function* listCells(run: Run, prefix: Uint8Array, write: () => void): Job {
  const { space, reply } = run;
  for (let from = NONE; !reply.isOver;) {
    const { names, cell } = space;
    cell.of(prefix[0]!).key(prefix.subarray(1)).key(from);
    if (!names.seekWithin(cell, prefix.length)) return;
    do {
      write();
      reply.check();
      space.budget.spent += WORK.CELL + names.key.bytes;
      if (!names.next() || !names.hasPrefix(prefix, prefix.length)) return;
    } while (!isDue(run));
    from = names.keyAfter(prefix.length).slice();
    yield;
  }
}
