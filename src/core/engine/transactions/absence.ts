/**
 * Conditions on a key's revision. From feature level 8 on, one may name an *absence*: ABSENT_SINCE
 * plus a revision of the group at which the key was missing. It holds if the key has stayed missing.
 */
import { ABSENT_SINCE } from '../../transaction.ts';
import type { StoreState } from '../state.ts';
import { HEAD_ONLY, readRecord } from '../table/record.ts';
import type { DraftKey } from './draft-key.ts';

const namesAbsence = ({ removals }: StoreState, key: DraftKey, wanted: number): boolean =>
  wanted >= ABSENT_SINCE && !key.exists && removals.bucketsMax > 0;

export function hasRevision(state: StoreState, key: DraftKey, wanted: number): boolean {
  if (!namesAbsence(state, key, wanted)) return key.revision === wanted;
  const since = wanted - ABSENT_SINCE;
  if (since > state.revision || key.isChanged) return false;
  const { slab, scratch, removals } = state;
  const { draft } = scratch.transaction;
  // A CHECK among the commands may follow a flush, whose keys are not noted before the commit.
  if (draft.isFlushed(key.database)) return false;
  if (key.wasExpired) {
    readRecord(slab.bytesAt(key.address), slab.offsetAt(key.address), scratch.record, HEAD_ONLY);
    if (scratch.record.revision > since) return false;
  }
  return !removals.mayBeWrittenAfter(key.database, key.hashHigh, since);
}

/** What a failed condition reports. One that names an absence learns the present one. */
export const reportedRevision = (state: StoreState, key: DraftKey, wanted: number): number =>
  namesAbsence(state, key, wanted) ? ABSENT_SINCE + state.revision : key.revision;
