/**
 * The quota of a restored cluster. It is set for each group, but memory and disks are sized for the
 * total. So another number of groups shares the backup's total, unless the keys would not fit then.
 */
import { dataGroupCount } from '../../core/router/ring.ts';
import { QUOTA_BYTES_MAX } from '../../core/settings.ts';
import { GRANT_BYTES } from '../../core/store/etcd/leases.ts';
import type { StoreState } from '../../core/store/state.ts';
import { CATALOG, CATALOG_GROUP, SCRIPTS } from '../../core/types.ts';
import { defaultQuotaBytes } from '../../runtime/memory/limit.ts';
import { sizeText } from '../../terminal/progress.ts';
import { etcdItemsOf, itemsOf } from '../contents.ts';
import { replicaAt } from '../replica.ts';
import { type GroupStatus, type Job, ringIn } from './target.ts';

const MIB = 1024 * 1024;
/** The target's own records, such as its users and the state of the restore, count towards the quota too. */
const RECORDS_BYTES = 16 * 1024;
/** A raised quota leaves the fullest group below the 80 % of the alerts. */
const ROOM = 1.3;

type QuotaJob = Job & { readonly keepsEtcdLeases: boolean };

/** `first`: the backup's group 0. It says what becomes of the total. */
export async function chooseQuota(job: QuotaJob, first: StoreState, status: GroupStatus) {
  const { quotaBytes, groupCount } = first.settings!;
  const [before, groups] = [dataGroupCount(groupCount), dataGroupCount(status.groups)];
  const total = quotaBytes * before;
  const named = (quota: number, cause: string | null): number => {
    const now = totalText(quota, groups);
    const change = `goes from ${sizeText(total)} to ${now}, because ${cause}`;
    job.progress.say(`note: the quota ${cause === null ? `stays ${now}` : change}`);
    return quota;
  };
  const share = Math.ceil(total / groups);
  if (status.quota !== defaultQuotaBytes(groups)) {
    return status.quota === share ? share : named(status.quota, 'the cluster keeps its own');
  }
  if (share > QUOTA_BYTES_MAX) return named(QUOTA_BYTES_MAX, 'a group holds no more');
  const isSpreadAnew = groups > 1 && groups !== before;
  // etcd's keys can exceed the total: by a reserve, or because they had a group of their own.
  const mayNotFit = isSpreadAnew || (groups === 1 && (first.etcd?.keys ?? 0) > 0);
  const needed = mayNotFit ? await fullestBytes(job, first, status) : 0;
  if (needed <= share) return groups === before ? share : named(share, null);
  return named(quotaFor(needed), `the fullest group needs ${sizeText(needed)}`);
}

const quotaFor = (needed: number): number =>
  Math.min(Math.ceil((needed * ROOM) / MIB) * MIB, QUOTA_BYTES_MAX);

/**
 * A group of the backup may have filled its quota, or hold more: by the margin for queues, or because
 * the quota was lowered. That shows only once the group is loaded. Returns null if the quota stays.
 */
export function raisedQuota({ progress }: Job, status: GroupStatus, quota: number, needed: number) {
  const groups = dataGroupCount(status.groups);
  const mayRaise = status.quota === defaultQuotaBytes(groups) && quota < QUOTA_BYTES_MAX;
  if (needed <= quota || !mayRaise) return null;
  const raised = quotaFor(needed);
  const change = `goes from ${sizeText(quota * groups)} to ${totalText(raised, groups)}`;
  progress.say(`note: the quota ${change}, because a group needs ${sizeText(needed)}`);
  return raised;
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
async function fullestBytes(job: QuotaJob, first: StoreState, status: GroupStatus) {
  const { plan, progress, keepsEtcdLeases } = job;
  const ring = ringIn(status);
  const bytes = Array.from({ length: status.groups }, () => 0);
  let besideKeys = 0;
  for (const group of plan.groups) {
    const isLoaded = group.group === CATALOG_GROUP;
    const state = isLoaded ? first : (await replicaAt(plan.archive, group, progress)).state;
    for (const item of itemsOf(state, group.time, () => true, status.level)) {
      if (item.isLeased || (item.endsAt !== null && item.endsAt <= status.time)) continue;
      bytes[ring.ownerOf(item.key, 0, item.key.length)]! += item.bytes;
    }
    for (const item of etcdItemsOf(state))
      if (keepsEtcdLeases || !item.isLeased) bytes[CATALOG_GROUP]! += item.bytes;
    if (keepsEtcdLeases) bytes[CATALOG_GROUP]! += GRANT_BYTES * (state.etcd?.leases ?? 0);
    besideKeys = Math.max(besideKeys, bytesBesideKeys(state));
  }
  return Math.max(...bytes) + besideKeys;
}
