/** How far a group may exceed its quota. */
import { CATALOG, SCRIPTS } from '../../types.ts';
import { logicalBytes, type StoreState } from '../state.ts';
import { marginOf } from './margin-size.ts';

/** A job's record may add twice its own bytes and this many, however full the group is. */
export const RECORD_SLACK_BYTES = 16 * 1024;

/**
 * What a standby's group may hold from feature level 7 on, so that its source's quota is enough for it
 * (ADR 0076). The source may have used its margin. A second margin is for what the standby holds only for
 * a moment. The catalog and the scripts do not count, because a standby has more of both.
 */
export function standbyLimitBytes({ settings, tables }: StoreState): number {
  const { quotaBytes } = settings!;
  let bytes = quotaBytes + 2 * marginOf(quotaBytes);
  for (const table of tables) {
    if (table.database === CATALOG || table.database === SCRIPTS) bytes += table.logicalBytes;
  }
  return bytes;
}

/** The source's other keys may have filled its quota before etcd's keys got their reserve. */
export function standbyRoomBytes(state: StoreState): number {
  const { etcd, etcdReserveBytes } = state;
  const historyBytes = etcd?.historyBytes ?? 0;
  const reservedBytes = Math.min(etcdReserveBytes, (etcd?.bytes ?? 0) - historyBytes);
  return standbyLimitBytes(state) + reservedBytes + historyBytes - logicalBytes(state);
}
