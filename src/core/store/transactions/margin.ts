/** The margins by which a request that drains a queue, or that copies a cluster, may exceed the quota. */
import { CATALOG, SCRIPTS } from '../../types.ts';
import { isEvictionHeld } from '../cache/evict.ts';
import { countedBytes } from '../etcd/share.ts';
import { logicalBytes, type StoreState } from '../state.ts';
import type { Draft } from './draft.ts';

const MARGIN_SHARE = 16;
const MARGIN_BYTES_MAX = 16 * 1024 * 1024;

/** What the draft may still add. Negative: it has too much. */
export function spareBytes(state: StoreState, draft: Draft, hasMargin: boolean): number {
  const { addedBytes } = draft;
  if (draft.copiesCluster) return standbyRoomBytes(state) - addedBytes;
  const { quotaBytes } = state.settings!;
  // A restore or an importer must bring every key, so `maxmemory` does not limit it.
  const isLifted = state.limitBytes < quotaBytes && isEvictionHeld(state);
  const limitBytes = isLifted ? quotaBytes : state.limitBytes;
  const margin = Math.min(Math.floor(limitBytes / MARGIN_SHARE), MARGIN_BYTES_MAX);
  return limitBytes + (hasMargin ? margin : 0) - countedBytes(state, limitBytes) - addedBytes;
}

/**
 * What a standby's group may hold from feature level 7 on, so that its source's quota is enough for it
 * (ADR 0076). The source may have used its margin. A second margin is for what the standby holds only for
 * a moment. The catalog and the scripts do not count, because a standby has more of both.
 */
export function standbyLimitBytes({ settings, tables }: StoreState): number {
  const { quotaBytes } = settings!;
  let bytes = quotaBytes + 2 * Math.min(Math.floor(quotaBytes / MARGIN_SHARE), MARGIN_BYTES_MAX);
  for (const table of tables) {
    if (table.database === CATALOG || table.database === SCRIPTS) bytes += table.logicalBytes;
  }
  return bytes;
}

/** The source's other keys may have filled its quota before etcd's keys got their reserve. */
function standbyRoomBytes(state: StoreState): number {
  const { etcd, etcdReserveBytes } = state;
  const historyBytes = etcd?.historyBytes ?? 0;
  const reservedBytes = Math.min(etcdReserveBytes, (etcd?.bytes ?? 0) - historyBytes);
  return standbyLimitBytes(state) + reservedBytes + historyBytes - logicalBytes(state);
}
