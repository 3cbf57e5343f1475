/**
 * A snapshot of our own takes the place of the log only once a majority has vouched for its state.
 *
 * 1. Until then the snapshot before it and the log behind that stay in force: whoever lags catches up
 *    by entries, applies them itself, and testifies for itself. A wrong state that was given away
 *    before anybody compared would soon be the majority's (docs/adr/0014-vouched-snapshots.md).
 * 2. Where no majority can be heard, as when voters are down, the wait ends after some questions.
 *    While somebody contradicts us it does not end: the log's bound refuses writers instead.
 */
import { type Millis, millis } from '../base/units.ts';
import { isConfirmed } from '../core/hashes/state.ts';
import { isSaving } from '../core/snapshots/state.ts';
import { type Group, isLeading } from './group.ts';
import { askForVerdict } from './hashes.ts';
import type { NodeState } from './state.ts';

/** So many questions without a majority's answer are enough, if nobody contradicts. */
const QUESTIONS_MAX = 5;

/** A snapshot is begun: the question is put now, and answered while the file is being written. */
export function beginVouching(node: NodeState, group: Group): void {
  const chain = askForVerdict(node, group);
  const patientUntil = millis(node.now + QUESTIONS_MAX * node.config.hashMs);
  group.vouching = { chain, patientUntil, isWritten: false };
}

/** Whether the snapshot has all its bytes, and lacks nothing but a majority's word. */
export const isAwaited = ({ files, vouching }: Group): boolean =>
  isSaving(files) && vouching?.isWritten === true;

export function isVouched(node: NodeState, { hashes, vouching }: Group): boolean {
  if (vouching === null || isConfirmed(hashes, vouching.chain)) return true;
  return hashes.disputedIndex === 0 && node.now >= vouching.patientUntil;
}

/**
 * A follower is judged where its leader stands, so it must not wait in front of that with a log that
 * takes no more.
 */
export function isConfirmationStalled(node: NodeState, group: Group): boolean {
  if (!isAwaited(group) || isLeading(group)) return false;
  const { hashes, store, vouching } = group;
  const isBehind = hashes.awaited !== null && hashes.awaited.chain.index > store.appliedIndex;
  return isBehind || node.now >= vouching!.patientUntil;
}

/** A verdict wakes us by itself. */
export function vouchingDeadline(node: NodeState, { vouching }: Group): Millis {
  const at = vouching!.patientUntil;
  return at > node.now ? at : (Number.POSITIVE_INFINITY as Millis);
}
