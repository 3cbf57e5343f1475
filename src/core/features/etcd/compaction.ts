/**
 * Frees history. A compaction only sets a floor. Entries then sweep the versions below it, in order.
 *
 * 1. Sweeping a version frees the one before it. A delete also frees itself, and its key's head.
 * 2. The compacted revision itself is not swept. So a watch from there gets its deletes, and a
 *    watcher that lags still gets previous values.
 * 3. History counts towards the quota. When room is short, the store compacts the older half, again
 *    and again if need be. The last step passes even the present revision: it may have deleted all.
 * 4. From level 6 on, room is also short near `maxmemory`, and other keys may take the room of history
 *    at once (share.ts). An entry that overdraws the quota in this way frees history before it ends.
 */

import { assert } from '../../../base/assert.ts';
import { getU32, getU64 } from '../../../base/bytes.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import { noteRefusal } from '../../engine/quota/refusals.ts';
import { ETCD_ERROR, type EtcdError } from '../../etcd/errors.ts';
import { LIST } from './names.ts';
import type { EtcdSpace } from './space.ts';
import type { Version } from './version.ts';

/** Sweeping a version costs a point, and another for each time that it frees this many bytes. */
const POINT_BYTES = 4096;
/**
 * Space is short when less than 1/SHORT_SHARE of the limit is free. History smaller than
 * 1/WORTH_SHARE of the limit is not worth compacting.
 */
const SHORT_SHARE = 16;
const WORTH_SHARE = 64;
/** A low `maxmemory` leaves this much history, so that watchers get their events before they are gone. */
const KEPT_BYTES_MIN = 1024 * 1024;

export function compact(space: EtcdSpace, revision: number): EtcdError | null {
  if (revision > space.revision) return ETCD_ERROR.FUTURE_REVISION;
  if (revision === 0 && space.compacted === 0) return null;
  if (revision <= space.compacted) return ETCD_ERROR.COMPACTED;
  space.touch();
  space.compacted = revision;
  return null;
}

const isSweeping = ({ sweptRevision, compacted }: EtcdSpace): boolean => sweptRevision < compacted;

/** Other protocols cannot make room when they need it. So rule 3 also applies ahead of time. */
function isShortOfRoom(space: EtcdSpace): boolean {
  const { state, historyBytes } = space;
  const { quotaBytes, featureLevel } = state.settings!;
  const limitBytes = featureLevel < SINCE.etcdHistoryRoom ? quotaBytes : state.targetBytes;
  if (historyBytes <= limitBytes / WORTH_SHARE) return false;
  if (historyBytes <= Math.min(quotaBytes / WORTH_SHARE, KEPT_BYTES_MIN)) return false;
  return space.roomUnder(limitBytes) < Math.min(limitBytes / SHORT_SHARE, historyBytes);
}

/** Whether the group is so far above its quota that the entry must free history now (rule 4). */
function isOverdrawn(space: EtcdSpace): boolean {
  const { quotaBytes, featureLevel } = space.state.settings!;
  const slackBytes = quotaBytes / WORTH_SHARE;
  return (
    featureLevel >= SINCE.etcdHistoryRoom &&
    space.historyBytes > slackBytes &&
    space.roomBytes < -slackBytes
  );
}

/** Whether an entry without commands would free history. */
export const hasHistoryWork = (space: EtcdSpace): boolean =>
  isSweeping(space) || isShortOfRoom(space);

function compactOlderHalf(space: EtcdSpace): void {
  assert(space.compacted <= space.revision, 'internal', "etcd's history is miscounted");
  space.touch();
  space.compacted += Math.ceil((space.revision + 1 - space.compacted) / 2);
}

/** Sweeps some history at the end of each entry, and more versions than the entry has added. */
export function* sweepSome(space: EtcdSpace): Job {
  if (!isSweeping(space) && isShortOfRoom(space)) compactOlderHalf(space);
  let points = 2 * (space.state.config.expiredPerEntryMax + space.addedVersions);
  while (points > 0 && isSweeping(space)) {
    const { historyBytes } = space;
    sweepOne(space);
    points -= 1 + Math.floor((historyBytes - space.historyBytes) / POINT_BYTES);
    if (space.budget.isSpent) yield;
  }
  while (isOverdrawn(space)) {
    sweepOrCompact(space);
    if (space.budget.isSpent) yield;
  }
}

function sweepOrCompact(space: EtcdSpace): void {
  if (isSweeping(space)) sweepOne(space);
  else compactOlderHalf(space);
}

/**
 * Frees history until the quota has room for `bytes`. If that is impossible, it frees nothing and
 * returns false.
 */
export function* makeRoom(space: EtcdSpace, bytes: number): Job<boolean> {
  if (space.roomBytes + space.historyBytes < bytes) {
    noteRefusal(space.state, space.state.quotaRefusals.side, bytes);
    return false;
  }
  while (space.roomBytes < bytes) {
    sweepOrCompact(space);
    if (space.budget.isSpent) yield;
  }
  return true;
}

/** Sweeps the next version, which frees the version before it (rule 1). */
function sweepOne(space: EtcdSpace): void {
  const { version, otherVersion, records } = space;
  space.touch();
  if (version.load(space.sweptRevision, space.sweptPosition)) {
    if (version.count !== 1 && otherVersion.loadPrevious(version)) freeVersion(space, otherVersion);
    if (version.isDelete) freeDelete(space);
    space.sweptPosition++;
  }
  if (records.locateVersion(space.sweptRevision, space.sweptPosition)) return;
  space.sweptRevision++;
  space.sweptPosition = 0;
}

function freeDelete(space: EtcdSpace): void {
  const { version, records, names, cell } = space;
  const { revision, position } = version;
  records.locateHead(version.bytes, version.keyAt, version.keyEnd);
  const { bytes, valueAt } = records.found;
  if (getU64(bytes, valueAt) === revision && getU32(bytes, valueAt + 8) === position) {
    freeLocated(space);
    names.remove(cell.of(LIST.GONE).key(version.key()));
  }
  records.locateVersion(revision, position);
  freeVersion(space, version);
}

/** The version's record must be the one that was located last. */
function freeVersion(space: EtcdSpace, version: Version): void {
  for (const reader of space.frozen) reader.keep(version, space.sweptRevision);
  freeLocated(space);
}

function freeLocated(space: EtcdSpace): void {
  space.historyBytes -= space.records.foundBytes;
  space.records.remove();
}
