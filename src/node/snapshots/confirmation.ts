/**
 * A local snapshot replaces the log only after a majority has confirmed its state hash.
 *
 * 1. Until then, the previous snapshot and the log after it stay in use. A lagging member applies
 *    the entries itself and computes its own hash. A wrong state that was sent out unchecked could
 *    soon be the majority's (docs/internals/adr/0004-repair.md).
 * 2. If no majority responds, for example because voters are down, the wait ends after a few hash
 *    checks. It does not end while a member disagrees. The log limit then refuses writers.
 */
import { type Millis, millis } from '../../base/units.ts';
import { isConfirmed } from '../../core/state-hashes/state.ts';
import type { Group } from '../group.ts';
import { requestHashCheck } from '../repair/hash-checks.ts';
import type { SnapshotsView } from './view.ts';

/** The wait ends after this many hash checks without a majority, unless a member disagrees. */
const HASH_CHECKS_MAX = 5;

/** Starts the hash check together with the snapshot, so that it runs while the file is written. */
export function beginConfirmation(node: SnapshotsView, group: Group): void {
  const chain = requestHashCheck(node, group);
  const waitUntil = millis(node.now + HASH_CHECKS_MAX * node.config.hashMs);
  group.saving.confirmation = { chain, waitUntil, isWritten: false };
}

export function mayFinishSave(node: SnapshotsView, { hashes, saving }: Group): boolean {
  const { confirmation } = saving;
  if (confirmation === null || isConfirmed(hashes, confirmation.chain)) return true;
  return hashes.disputedIndex === 0 && node.now >= confirmation.waitUntil;
}

/** Covers only the timeout. A hash response causes a turn by itself. */
export function confirmationDeadline(node: SnapshotsView, { saving }: Group): Millis {
  const { confirmation } = saving;
  const at = confirmation!.waitUntil;
  return at > node.now ? at : (Number.POSITIVE_INFINITY as Millis);
}
