/**
 * The quota of a restored cluster. It is set for each group, but memory and disks are sized for the
 * total. So another number of groups shares the backup's total, unless the keys would not fit then.
 */

import { HOLDINGS } from '../../core/apply/features.ts';
import { type RoomLimit, shareOf } from '../../core/capacity.ts';
import { isDefaultQuota } from '../../core/default-quota.ts';
import { standbyRoomBytes } from '../../core/engine/quota/margins.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { isSameRing } from '../../core/features/talk.ts';
import { dataGroupCount, ringOf } from '../../core/router/ring.ts';
import { QUOTA_BYTES_MAX } from '../../core/settings.ts';
import { CATALOG, SCRIPTS, type Settings } from '../../core/types.ts';
import { sizeText } from '../../terminal/progress.ts';
import { demandWhole } from '../../transfer/failure.ts';
import { lackOf, OWN_RECORDS_SHARE } from '../../transfer/safety/room.ts';
import { headsOf } from '../contents.ts';
import { leaveOutLost } from '../lost-values.ts';
import { replicaAt } from '../replica.ts';
import { settled } from './settling.ts';
import { type GroupStatus, type Job, ringIn } from './target.ts';

const MIB = 1024 * 1024;
/** An allowance for the target's own records, such as the state of the restore and a few users. */
const RECORDS_BYTES = 16 * 1024;
/** A raised quota leaves the fullest group below the 80 % of the alerts. */
const ROOM = 1.3;

/** `first`: the backup's group 0. It says what becomes of the total. */
export async function chooseQuota(job: Job, first: StoreState, status: GroupStatus) {
  const { groupCount, named: source } = first.settings!;
  const [before, groups] = [dataGroupCount(groupCount), dataGroupCount(status.groups)];
  const total = totalOf(first);
  const named = (quota: number, cause: string | null): number => {
    const now = totalText(quota, groups);
    const change = `goes from ${sizeText(total)} to ${now}, because ${cause}`;
    job.account.progress.say(`note: the quota ${cause === null ? `stays ${now}` : change}`);
    return quota;
  };
  const share = Math.ceil(total / groups);
  if (!isQuotaFree(first, status)) {
    return status.quota === share ? share : named(status.quota, 'the cluster keeps its own');
  }
  if (share > QUOTA_BYTES_MAX) return named(QUOTA_BYTES_MAX, 'a group holds no more');
  const isSpreadAgain =
    groups > 1 && (groups !== before || ringIn(status).spreadPrefixes !== source.spreadPrefixes);
  // etcd's keys can exceed the total: by a reserve, or because they had a group of their own.
  const hasOtherKeys = HOLDINGS.some((it) => it.stage === 'beside-keys' && it.count(first, 0) > 0);
  const mayNotFit = isSpreadAgain || (groups === 1 && hasOtherKeys);
  const needed = mayNotFit ? await fullestBytes(job, first, status) : 0;
  if (needed <= share) return groups === before ? share : named(share, null);
  return named(quotaFor(needed), `the fullest group needs ${sizeText(needed)}`);
}

const quotaFor = (needed: number): number =>
  Math.min(Math.ceil((needed * ROOM) / MIB) * MIB, QUOTA_BYTES_MAX);

const totalOf = ({ settings }: StoreState): number =>
  settings!.quotaBytes * dataGroupCount(settings!.groupCount);

/**
 * Whether the restore may choose the quota. An interrupted restore has already replaced the default
 * with the backup's quota.
 */
export function isQuotaFree(first: StoreState, status: GroupStatus): boolean {
  const groups = dataGroupCount(status.groups);
  if (isDefaultQuota(status.quota, groups)) return true;
  const share = Math.ceil(totalOf(first) / groups);
  return status.restore.startsWith('filling ') && status.quota === share;
}

/**
 * Returns the quota for a backup that has turned out to fill `quota`, or to exceed it. That shows
 * only once a group is loaded, and measuring all groups in advance would slow every restore.
 */
export async function enlargeQuota(
  job: Job,
  loaded: StoreState,
  status: GroupStatus,
  { quota, isFree }: { readonly quota: number; readonly isFree: boolean },
): Promise<number> {
  const groups = dataGroupCount(status.groups);
  const raised = quotaFor(await fullestBytes(job, loaded, status));
  if (raised <= quota) return quota;
  const risk = hasEqualRoom(loaded, status, quota)
    ? 'as its cluster did'
    : 'so the restore may fail';
  const effect = isFree
    ? `so it becomes ${totalText(raised, groups)}`
    : `${risk}. \`kv config set quota ${raised / MIB}MiB\` makes room`;
  job.account.progress.say(
    `note: the backup fills the quota of ${sizeText(quota * groups)}, ${effect}`,
  );
  return isFree ? raised : quota;
}

/**
 * Whether the target holds this group of the backup as its cluster did. A
 * restore may use the margins beyond the quota, and indexes wait for room. Only a quota that was lowered
 * later leaves more keys than that.
 */
export function hasEqualRoom(state: StoreState, status: GroupStatus, quota: number): boolean {
  const settings = state.settings!;
  const needed = isSameRing(ringOf(settings), ringIn(status))
    ? settings.quotaBytes
    : totalOf(state);
  const keysFit = standbyRoomBytes(state) + (state.hooks.derived?.bytes ?? 0) >= 0;
  return quota >= needed && keysFit;
}

/** Keeps a cluster closed that would evict restored keys, unless the backup's cluster evicted at no higher limit. */
export async function demandKept({ room, account }: Job, source: Settings, status: GroupStatus) {
  const { maxmemory, maxmemoryPolicy, cacheSize: cache } = source.named;
  const quota = source.quotaBytes * dataGroupCount(source.groupCount);
  const before: Record<string, number> =
    maxmemoryPolicy === 'noeviction' ? {} : { quota, maxmemory, cache };
  const isAlike = (it: RoomLimit): boolean =>
    it.totalBytes >= (before[it.name] || Infinity) &&
    (isSameRing(ringOf(source), ringIn(status)) || shareOf(it) <= 1 + OWN_RECORDS_SHARE);
  const lack = lackOf(
    { name: 'the cluster' },
    room ? await room() : [],
    (it) => it.evicts && !isAlike(it),
  );
  if (lack === null) return;
  account.miss({ part: 'keys', text: `${lack}, and restore again`, count: null });
  if (!account.allows('keys')) demandWhole(account);
}

function totalText(quota: number, groups: number): string {
  const each = groups === 1 ? '' : `, ${sizeText(quota)} for each of ${groups} groups`;
  return `${sizeText(quota * groups)} in all${each}`;
}

/** The room for a group's scripts, for its catalog with the libraries, and for the target's records. */
export const bytesBesideKeys = ({ tables }: StoreState): number =>
  tables
    .filter(({ database }) => database === SCRIPTS || database === CATALOG)
    .reduce((sum, { logicalBytes }) => sum + logicalBytes, RECORDS_BYTES);

/** Keys with one tag stay together, so only their sizes tell. It loads one group at a time. */
async function fullestBytes(job: Job, loaded: StoreState, status: GroupStatus) {
  const { plan, account } = job;
  const ring = ringIn(status);
  const bytes = Array.from({ length: status.groups }, () => 0);
  let besideKeys = 0;
  for (const group of plan.groups) {
    const isLoaded = group.group === loaded.config.group;
    const state = isLoaded
      ? loaded
      : settled(leaveOutLost(await replicaAt(plan.archive, group, account.progress)));
    for (const item of headsOf(state, group.time, status.level)) {
      if (item.isLeased || (item.endsAt !== null && item.endsAt <= status.time)) continue;
      bytes[ring.ownerOf(item.key, 0, item.key.length)]! += item.bytes;
    }
    for (const { restore } of HOLDINGS) restore.reserve?.(bytes, state, ring);
    besideKeys = Math.max(besideKeys, bytesBesideKeys(state));
  }
  return Math.max(...bytes) + besideKeys;
}
