/** The quota of a cluster that forms without one (docs/operate/sizing.md#plan). */
import { DEFAULT_SETTINGS, QUOTA_BYTES_MAX } from './settings.ts';

const MIB = 2 ** 20;
/**
 * A disk holds this many quotas beside its reserve. Value files with their garbage take two, and the
 * snapshots and the log one. A member that is sent a snapshot keeps its old files until it has the new ones.
 */
export const diskQuotasOf = (members: number): number => (members > 1 ? 4 : 3);
export const DISK_RESERVE_BYTES = 1024 * MIB;

/** The least default of each group. Several groups share it. */
export const defaultQuotaBytes = (groups = 1): number =>
  Math.floor(DEFAULT_SETTINGS.quotaBytes / groups / MIB) * MIB;

/** Rounds down to four significant bits, as in 15, 16, 18 and 20, so that similar disks give equal quotas. */
function roundedDown(count: number): number {
  const step = 2 ** Math.max(0, 28 - Math.clz32(count));
  return count - (count % step);
}

/** The quota of each group for this much free disk. It is 1 MiB below a round size, which tells it from a chosen quota. */
export function quotaForDisk(freeBytes: number, groups: number, members: number): number {
  const totalBytes = (freeBytes - DISK_RESERVE_BYTES) / diskQuotasOf(members);
  const bytes = Math.min(totalBytes / groups, QUOTA_BYTES_MAX);
  return (roundedDown(Math.max(1, Math.floor(bytes / MIB))) - 1) * MIB;
}

/** Whether a cluster can have got this quota by default. A restore may then replace it. */
export function isDefaultQuota(quotaBytes: number, groups: number): boolean {
  const [least, mib] = [defaultQuotaBytes(groups), quotaBytes / MIB + 1];
  return quotaBytes === least || (quotaBytes > least && roundedDown(Math.floor(mib)) === mib);
}
