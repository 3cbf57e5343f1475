/** What counts against a group's quota, and how far the group may exceed it. */

import { SINCE } from '../../capabilities.ts';
import { CATALOG, SCRIPTS } from '../../types.ts';
import { isClosed } from '../fence.ts';
import type { StoreState } from '../state.ts';
import { logicalBytes } from '../totals.ts';
import type { Draft } from '../transactions/draft.ts';
import { MARGIN_BYTES_MAX, MARGIN_SHARE, marginOf } from './margin-size.ts';

/** A job's record may add twice its own bytes and this many, however full the group is. */
export const RECORD_SLACK_BYTES = 16 * 1024;

/**
 * What a standby's group may hold from feature level 7 on, so that its source's quota is enough for it
 * (ADR 0076). The source may have used its margin. A second margin is for what the standby holds only for
 * a moment. The catalog and the scripts do not count, because a standby has more of both.
 * From level 8 on, a third margin is for the source's records of jobs, and a restore has this limit too.
 */
export function standbyLimitBytes({ settings, tables }: StoreState): number {
  const { quotaBytes, featureLevel } = settings!;
  let bytes = quotaBytes + (featureLevel >= SINCE.wholeCopies ? 3 : 2) * marginOf(quotaBytes);
  for (const table of tables) {
    if (table.database === CATALOG || table.database === SCRIPTS) bytes += table.logicalBytes;
  }
  return bytes;
}

export const standbyRoomBytes = (state: StoreState): number =>
  standbyLimitBytes(state) + (state.hooks.sideSpace?.excessBytes ?? 0) - logicalBytes(state);

/** Whether a restore or an importer fills the group, under the rules of feature level 8. */
export const takesWholeCopy = ({ fence, settings }: StoreState): boolean =>
  (fence.isRestoring || fence.holdsExpiry) && settings!.featureLevel >= SINCE.wholeCopies;

/**
 * The bytes of derived data that take no room from the keys of a copy, up to a second quota. A build that
 * waits for room has reached other keys there than in the source, so the same write may cost more.
 */
export const exemptBytes = (state: StoreState, addedBytes: number): number =>
  takesWholeCopy(state)
    ? Math.min((state.hooks.derived?.bytes ?? 0) + addedBytes, state.settings!.quotaBytes)
    : 0;

/** What counts against this limit when keys grow. Every write calls it, so it sums the tables itself. */
export function countedBytes({ tables, hooks }: StoreState, limitBytes: number): number {
  let bytes = 0;
  for (let at = 0; at < tables.length; at++) bytes += tables[at]!.logicalBytes;
  return hooks.sideSpace === null ? bytes : bytes + hooks.sideSpace.correctionBytes(limitBytes);
}

/** What the draft may still add, with the margin of a request that drains a queue or copies a cluster. Negative: it has too much. */
export function spareBytes(state: StoreState, draft: Draft, hasMargin: boolean): number {
  const { addedBytes } = draft;
  if (draft.copiesCluster)
    return standbyRoomBytes(state) + exemptBytes(state, draft.derivedBytes) - addedBytes;
  const { quotaBytes } = state.settings!;
  // A restore or an importer must bring every key, so `maxmemory` does not limit it.
  const isLifted = state.limitBytes < quotaBytes && isClosed(state);
  const limitBytes = isLifted ? quotaBytes : state.limitBytes;
  const margin = Math.min(Math.floor(limitBytes / MARGIN_SHARE), MARGIN_BYTES_MAX);
  // A node can only guess which writes are a worker's, so those leave room for pops and moves.
  const allowed = hasMargin ? margin : draft.isAfterPop ? Math.floor(margin / 2) : 0;
  return limitBytes + allowed - countedBytes(state, limitBytes) - addedBytes;
}
