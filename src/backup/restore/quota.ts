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
import { etcdItemsOf, itemsOf, librariesOf } from '../contents.ts';
import { replicaAt } from '../replica.ts';
import { type GroupStatus, type Job, ringIn } from './target.ts';

const MIB = 1024 * 1024;
/** A group's own records, such as its indexes, count towards its quota too. */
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
    const each = groups === 1 ? '' : `, ${sizeText(quota)} for each of ${groups} groups`;
    const now = `${sizeText(quota * groups)} in all${each}`;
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
  const raised = Math.min(Math.ceil((needed * ROOM) / MIB) * MIB, QUOTA_BYTES_MAX);
  return named(raised, `the fullest group needs ${sizeText(needed)}`);
}

/** Keys with one tag stay together, so only their sizes tell. It loads one group at a time. */
async function fullestBytes(job: QuotaJob, first: StoreState, status: GroupStatus) {
  const { plan, progress, keepsEtcdLeases } = job;
  const ring = ringIn(status);
  const bytes = Array.from({ length: status.groups }, () => 0);
  let scriptBytes = 0;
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
    const scripts = state.tables.find(({ database }) => database === SCRIPTS);
    scriptBytes = Math.max(scriptBytes, scripts?.logicalBytes ?? 0);
  }
  const hasLibraries = librariesOf(first).length > 0;
  const catalog = first.tables.find(({ database }) => database === CATALOG && hasLibraries);
  return Math.max(...bytes) + scriptBytes + (catalog?.logicalBytes ?? 0) + RECORDS_BYTES;
}
