/** The margin by which a request that drains a queue may exceed the quota. */
import { logicalBytes, type StoreState } from '../state.ts';
import type { Draft } from './draft.ts';

const MARGIN_SHARE = 16;
const MARGIN_BYTES_MAX = 16 * 1024 * 1024;

/** What the draft may still add. Negative: it has too much. */
export function spareBytes(state: StoreState, { addedBytes }: Draft, hasMargin: boolean): number {
  const { limitBytes } = state;
  const margin = Math.min(Math.floor(limitBytes / MARGIN_SHARE), MARGIN_BYTES_MAX);
  return limitBytes + (hasMargin ? margin : 0) - logicalBytes(state) - addedBytes;
}
