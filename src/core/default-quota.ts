/** The quota of a cluster that forms without one (docs/operate/sizing.md#plan). */
import { DEFAULT_SETTINGS, QUOTA_BYTES_MAX } from './settings.ts';

const MIB = 2 ** 20;
/** A disk holds this many quotas beside its reserve: value files with their garbage, and a catch-up. */
export const DISK_QUOTAS = 4;
export const DISK_RESERVE_BYTES = 1024 * MIB;

/** The least default of each group. Several groups share it. */
export const defaultQuotaBytes = (groups = 1): number =>
  Math.floor(DEFAULT_SETTINGS.quotaBytes / groups / MIB) * MIB;

/** Rounds down to 1, 2, 3, 4, 6, 8, 12, 16 and so on, so that similar disks give equal quotas. */
function roundedDown(count: number): number {
  const step = 2 ** Math.max(0, 30 - Math.clz32(count));
  return count - (count % step);
}

/** The quota of each group for this much free disk. It is 1 MiB below a round size, which tells it from a chosen quota. */
export function quotaForDisk(freeBytes: number, groups: number): number {
  const bytes = Math.min((freeBytes - DISK_RESERVE_BYTES) / DISK_QUOTAS / groups, QUOTA_BYTES_MAX);
  return (roundedDown(Math.max(1, Math.floor(bytes / MIB))) - 1) * MIB;
}

/** Whether a cluster can have got this quota by default. A restore may then replace it. */
export function isDefaultQuota(quotaBytes: number, groups: number): boolean {
  const [least, mib] = [defaultQuotaBytes(groups), quotaBytes / MIB + 1];
  return quotaBytes === least || (quotaBytes > least && roundedDown(Math.floor(mib)) === mib);
}
