/**
 * What `request-memory` allows a request. The memory is reckoned and not measured, so all replicas agree.
 * These figures belong to feature level 8.
 */
import { REQUEST_MEMORY } from '../../settings.ts';
import { TX_WORK_BYTES_MAX } from '../../transaction.ts';
import type { Settings } from '../../types.ts';

/** The objects of one key in a draft. */
const KEY_BYTES = 512;
/** A byte that a request writes is in its draft, in the store, and in garbage. */
const COPIES = 3;

/** The limit on the `workBytes` of a draft with this many keys. It is negative if the keys alone are too many. */
export function workBytesMaxOf({ named: { requestMemoryBytes } }: Settings, keys: number): number {
  if (requestMemoryBytes === REQUEST_MEMORY.high) return TX_WORK_BYTES_MAX;
  return Math.min(TX_WORK_BYTES_MAX, ((requestMemoryBytes - KEY_BYTES * keys) / COPIES) | 0);
}

/**
 * The `workBytes` of a long value that is stored in pieces, or of one copy of it. Neither is copied again.
 * So these may fill `request-memory`, which has room for four values at their limit.
 */
export const workOfLongValue = (
  { settings, workBytesMax }: { readonly settings: Settings | null; readonly workBytesMax: number },
  bytes: number,
): number => Math.floor(bytes * (workBytesMax / settings!.named.requestMemoryBytes));
