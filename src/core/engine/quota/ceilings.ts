/**
 * Holds the requests of an entry to that entry's ceilings (core/ceilings.ts). These rules belong to feature level 9.
 *
 * 1. A ceiling refuses only a request that adds data, as the quota does. Replacing a collection counts as that too,
 *    because its old pages stay in memory until a later step frees them.
 * 2. Above a ceiling, the writes after a pop may use half a margin, pops and moves a whole one, and the
 *    records of jobs the whole reserve.
 * 3. The pinned bytes are reckoned from the sizes of the records, so all replicas agree on them, wherever
 *    their values lie.
 */
import { CEILINGS_BYTES, type Ceiling, decodeCeilings, RESERVE_MARGINS } from '../../ceilings.ts';
import { STATUS } from '../../types.ts';
import type { StoreState } from '../state.ts';
import { MOVABLE_BYTES_MIN, PINNED_OVERHEAD_BYTES, UNPINNED_BYTES } from '../table/pinned.ts';
import { logicalBytes, pinnedBytes } from '../totals.ts';
import type { Draft } from '../transactions/draft.ts';

/** A request that has created this many more pages than it has freed has written a collection (rule 1). */
export const WRITTEN_PAGES_MIN = 16;

/** Puts the ceilings at this offset of the entry into force. */
export function enterCeilings(state: StoreState, entry: Uint8Array, at: number): void {
  const { ceilings } = state;
  const { encoded, bases } = ceilings;
  let same = 0;
  while (same < CEILINGS_BYTES && encoded[same] === entry[at + same]) same++;
  if (same < CEILINGS_BYTES || bases === null) {
    encoded.set(entry.subarray(at, at + CEILINGS_BYTES));
    ceilings.latest = decodeCeilings(entry, at);
    const { pinned, logical } = ceilings.latest;
    ceilings.bases = {
      pinnedBytes: Math.max(pinned.bytes, Math.min(pinnedBytes(state), bases?.pinnedBytes ?? 0)),
      logicalBytes: Math.max(
        logical.bytes,
        Math.min(logicalBytes(state), bases?.logicalBytes ?? 0),
      ),
    };
  }
  if (!ceilings.areIgnored) ceilings.current = ceilings.latest;
}

/** Whether the quota and the ceilings certainly allow so many more bytes. Every plain write calls it, so it sums the tables itself. */
export function fitsEasily(state: StoreState, addedBytes: number): boolean {
  const { tables, hooks, limitBytes, ceilings } = state;
  let logical = addedBytes;
  let pinned = addedBytes;
  for (let at = 0; at < tables.length; at++) {
    const table = tables[at]!;
    logical += table.logicalBytes;
    pinned += table.logicalBytes + table.surplusBytes - table.movableBytes;
    pinned -= UNPINNED_BYTES * table.keys;
  }
  const correction = hooks.sideSpace === null ? 0 : hooks.sideSpace.correctionBytes(limitBytes);
  if (logical + correction > limitBytes) return false;
  const { current } = ceilings;
  return current === null || (logical <= current.logical.bytes && pinned <= current.pinned.bytes);
}

/** The most that a key's own record pins. The pages of its collection are in the store already. */
export const pinnedBytesMax = (keyBytes: number): number =>
  keyBytes + PINNED_OVERHEAD_BYTES + MOVABLE_BYTES_MIN;

/** The status with which the ceilings refuse a write that adds so many logical and pinned bytes, or OK. */
export function judgeGrowth(
  state: StoreState,
  added: { readonly logical: number; readonly pinned: number },
  margins = 0,
): number {
  const { current } = state.ceilings;
  if (current === null) return STATUS.OK;
  const topOf = ({ bytes, marginBytes }: Ceiling) => bytes + Math.floor(margins * marginBytes);
  if (added.logical > 0 && logicalBytes(state) + added.logical > topOf(current.logical))
    return current.status;
  if (pinnedBytes(state) + added.pinned <= topOf(current.pinned)) return STATUS.OK;
  state.ceilings.memoryRefusals++;
  return STATUS.MEMORY_FULL;
}

/** The same for a draft that adds data (rules 1 and 2). */
export function judgeDraft(state: StoreState, draft: Draft): number {
  const keysBytes = draft.addedBytes - draft.scriptBytes;
  let pinned = 0;
  for (let at = 0; at < draft.changedCount; at++) {
    const key = draft.changed[at]!;
    pinned += Math.max(
      0,
      Math.min(key.logicalBytes - key.storedBytes, pinnedBytesMax(key.keyBytes)),
    );
  }
  const isRecord = draft.recordBytesMax > 0 && keysBytes <= draft.recordBytesMax;
  const margins = isRecord ? RESERVE_MARGINS : draft.hasMargin ? 1 : draft.isAfterPop ? 1 / 2 : 0;
  const added = { logical: keysBytes, pinned: Math.max(0, Math.min(pinned, keysBytes)) };
  return judgeGrowth(state, added, margins);
}
