/** Revisions that lie above all that a lost cluster can have given out (ADR 0035). */

/** The start of 2025 in UTC. */
export const EPOCH_MS = 1_735_689_600_000;
/** More than a group can use. A record's 52 bits last until 2094. */
const REVISIONS_PER_MS = 2048;
/** The skew that a cluster tolerates among its own nodes. */
export const CLOCK_ERROR_MS = 5000;
/** More revisions than a group uses while clocks may differ. */
export const REVISION_MARGIN = REVISIONS_PER_MS * CLOCK_ERROR_MS;

/** No cluster has a higher revision at this time. */
export const revisionAt = (time: number): number => REVISIONS_PER_MS * (time - EPOCH_MS);

/** Clients in Lua write numbers with 14 digits. At this rate, etcd's revision has no more until 2074. */
const ETCD_REVISIONS_PER_MS = 64;
const FIFTEEN_DIGITS = 1e14;

/** etcd's revision in the lost cluster at an earlier time. */
export interface KnownRevision {
  readonly etcdRevision: number;
  readonly time: number;
}

/**
 * The same for etcd's keys (ADR 0066). It follows the clock, so a second restore lies above the first.
 * A revision can be ahead of that, after a move from etcd or a restore by an earlier version.
 */
export function etcdRevisionAt(now: number, known: readonly KnownRevision[]): number {
  const floors = [{ etcdRevision: 0, time: EPOCH_MS }, ...known].map(
    ({ etcdRevision, time }) => etcdRevision + ETCD_REVISIONS_PER_MS * Math.max(0, now - time),
  );
  const floor = Math.max(...floors);
  // Earlier versions used `revisionAt`. Once the digits are lost anyway, it stays above their restores too.
  return floor < FIFTEEN_DIGITS ? floor : Math.max(floor, revisionAt(now));
}

/** The same after etcd's snapshot file, which has no time. If it is ahead of the clock, it counts as very old. */
export function etcdRevisionAfterFile(now: number, etcdRevision: number): number {
  const isAhead = etcdRevision >= etcdRevisionAt(now, []);
  return etcdRevisionAt(now, [{ etcdRevision, time: isAhead ? EPOCH_MS : now }]);
}
