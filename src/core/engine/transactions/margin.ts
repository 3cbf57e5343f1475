/** The margins by which a request that drains a queue, or that copies a cluster, may exceed the quota. */

import { isClosed } from '../fence.ts';
import { MARGIN_BYTES_MAX, MARGIN_SHARE } from '../quota/margin-size.ts';
import { countedBytes, exemptBytes, standbyRoomBytes } from '../quota/margins.ts';
import type { StoreState } from '../state.ts';
import type { Draft } from './draft.ts';

/** What the draft may still add. Negative: it has too much. */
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
