/**
 * How etcd's keys share a group's room with other keys, from feature level 6 on (ADR 0066).
 *
 * 1. History does not count against other keys, so it neither refuses nor evicts one. The entries that
 *    take its room compact it (compaction.ts).
 * 2. Other keys must leave `etcd-reserve` of the quota. The unused reserve does not count towards `maxmemory`.
 * 3. etcd's keys can always use their reserve, even if other keys have filled the quota before it was set.
 *
 * A read can create the space on one replica alone. So an empty space must count like none.
 */
import { SINCE } from '../../capabilities.ts';
import type { StoreState } from '../../engine/state.ts';

/** The history that rule 1 leaves out. */
export const uncountedHistoryBytes = ({ etcd, settings }: StoreState): number =>
  etcd !== null && settings!.featureLevel >= SINCE.etcdHistoryRoom ? etcd.historyBytes : 0;

/** The quota without the part of the reserve that etcd's present keys and leases do not use. */
export function unreservedQuotaBytes({ etcd, settings, etcdReserveBytes }: StoreState): number {
  const usedBytes = etcd === null ? 0 : etcd.bytes - etcd.historyBytes;
  return settings!.quotaBytes - Math.max(0, etcdReserveBytes - usedBytes);
}

/** What counts against this limit when other keys grow. Every write calls it, so it sums the tables itself. */
export function countedBytes(state: StoreState, limitBytes: number): number {
  const { tables } = state;
  let bytes = 0;
  for (let at = 0; at < tables.length; at++) bytes += tables[at]!.logicalBytes;
  if (state.etcd === null && state.etcdReserveBytes === 0) return bytes;
  const reservedBytes = Math.max(0, limitBytes - unreservedQuotaBytes(state));
  return bytes - uncountedHistoryBytes(state) + reservedBytes;
}
