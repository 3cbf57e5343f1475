/** The margin by which a request that drains a queue may exceed the quota. */
import { isEvictionHeld } from '../cache/evict.ts';
import { countedBytes } from '../etcd/share.ts';
import type { StoreState } from '../state.ts';
import type { Draft } from './draft.ts';

const MARGIN_SHARE = 16;
const MARGIN_BYTES_MAX = 16 * 1024 * 1024;

/** What the draft may still add. Negative: it has too much. */
export function spareBytes(state: StoreState, { addedBytes }: Draft, hasMargin: boolean): number {
  const { quotaBytes } = state.settings!;
  // A restore or an importer must bring every key, so `maxmemory` does not limit it.
  const isLifted = state.limitBytes < quotaBytes && isEvictionHeld(state);
  const limitBytes = isLifted ? quotaBytes : state.limitBytes;
  const margin = Math.min(Math.floor(limitBytes / MARGIN_SHARE), MARGIN_BYTES_MAX);
  return limitBytes + (hasMargin ? margin : 0) - countedBytes(state, limitBytes) - addedBytes;
}
