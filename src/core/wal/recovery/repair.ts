/**
 * Repairs a damaged log without a leader.
 *
 *   recovered: damaged, missing [...] ─▶ repair(entries) … ─▶ repairing ─▶ repaired
 *
 * 1. Entry headers identify the missing entries. Any peer may supply an entry with the same header
 *    and a valid body.
 * 2. The log then copies all live records, up to the last damaged segment, into a later segment. A
 *    sync marker declares the old segments dead. Until it is durable, recovery finds the same
 *    damage again, with fewer missing entries.
 * 3. The log cannot request records that it cannot identify. The caller reformats such a store.
 */

import type { GroupId } from '../../../base/units.ts';
import { isEntryBodyIntact, readEntryHeader } from '../../entry.ts';
import type { MissingEntry } from '../../types.ts';
import { listCopies } from '../copy-forward.ts';
import { isSameEntry } from '../ledger.ts';
import type { LiveEntry } from '../live-entries.ts';
import type { WalOut, WalState } from '../state.ts';
import { recoveredGroups } from './finish.ts';

/** Accepts entries from a peer. Once none is missing, starts to rewrite the log. */
export function repair(state: WalState, entries: readonly Uint8Array[]): void {
  const { damage } = state;
  if (state.phase !== 'damaged' || damage === null || !damage.isRepairable) return;
  for (const bytes of entries) supply(state, bytes);
  const missing = damage.missing.filter((entry) => isStillMissing(state, entry));
  state.damage = { ...damage, missing };
  if (missing.length > 0) return;
  state.phase = 'repairing';
  listCopies(state, state.damagedThrough);
}

function supply(state: WalState, bytes: Uint8Array): void {
  const header = readEntryHeader(bytes, 0, bytes.length);
  if (header === null || !isEntryBodyIntact(bytes, 0, bytes.length, header)) return;
  const row = state.ledger.groups.get(header.group as GroupId);
  const entry = row?.entries.get(header.index);
  if (row === undefined || entry === undefined || entry.intact) return;
  if (isSameEntry(entry.bytes!, bytes)) row.entries.hold(header.index, bytes, true);
}

function isStillMissing(state: WalState, missing: MissingEntry): boolean {
  return state.ledger.groups.get(missing.group)?.entries.get(missing.index)?.intact === false;
}

/** Finds an entry that a peer is missing. Works even while this log is damaged. */
export function heldEntry(state: WalState, wanted: MissingEntry): LiveEntry | null {
  const entry = state.ledger.groups.get(wanted.group)?.entries.get(wanted.index);
  if (state.recovery !== null || entry === undefined || !entry.intact) return null;
  return entry.term === wanted.term ? entry : null;
}

/** The repair ends once a durable header declares all damaged segments dead. */
export function finishRepair(state: WalState, out: WalOut): void {
  if (state.phase !== 'repairing' || state.claimedFirstLive <= state.damagedThrough) return;
  state.phase = 'ready';
  state.damage = null;
  state.damagedThrough = 0;
  state.ledger.hasUnknownLoss = false;
  out.repaired = recoveredGroups(state);
}
