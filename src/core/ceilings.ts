/**
 * The *ceilings* of an entry: the sizes up to which its commands may grow the store (ADR 0130). The leader
 * takes them from the room in the members' memory and on their disks, and apply enforces them. They are
 * sizes and not increments, so they also count what the entries before this one have added.
 *
 * They are the entry's last origin (forward/origins.ts), which names no node:
 *
 *   0 zero · 6 u8 status · 7 u8 1 if memory is short · 8 u64 pinned · 16 u64 logical · 24 u32, u32 margins
 */

import { getU32, getU64, putU32, putU64 } from '../base/bytes.ts';
import { STATUS } from './types.ts';

/** It is the size of an origin. */
export const CEILINGS_BYTES = 32;

export interface Ceiling {
  readonly bytes: number;
  /** The unit of the reserve above the ceiling, which only the workers of queues may use. */
  readonly marginBytes: number;
}

export interface Ceilings {
  /** It bounds the bytes that cannot leave memory. A request that would exceed it gets MEMORY_FULL. */
  readonly pinned: Ceiling;
  /** It bounds the logical bytes. A request that would exceed it gets `status`. */
  readonly logical: Ceiling;
  readonly status: number;
  /** A member is short of memory, so the entry builds no search index. */
  readonly isMemoryShort: boolean;
}

/** The reserve has so many margins. The records of taken jobs may use all of them. */
export const RESERVE_MARGINS = 4;

/** Whether apply has refused a request with this status because the quota, the memory or the disks are full. */
export const isLackOfRoom = (status: number): boolean =>
  status === STATUS.QUOTA_EXCEEDED || status === STATUS.MEMORY_FULL || status === STATUS.DISK_FULL;

export function encodeCeilings({ pinned, logical, status, isMemoryShort }: Ceilings): Uint8Array {
  const bytes = new Uint8Array(CEILINGS_BYTES);
  bytes[6] = status;
  bytes[7] = Number(isMemoryShort);
  putU64(bytes, 8, pinned.bytes);
  putU64(bytes, 16, logical.bytes);
  putU32(bytes, 24, pinned.marginBytes);
  putU32(bytes, 28, logical.marginBytes);
  return bytes;
}

/** Where the entry's ceilings start, or 0 if it has none. Every entry comes here, so it calls nothing. */
export function ceilingsAt(entry: Uint8Array): number {
  const at = entry.length - CEILINGS_BYTES;
  const hasOrigins = (entry[2]! | (entry[3]! << 8)) > 1;
  return hasOrigins && entry[at + 4] === 0 && entry[at + 5] === 0 ? at : 0;
}

export const decodeCeilings = (bytes: Uint8Array, at: number): Ceilings => ({
  pinned: { bytes: getU64(bytes, at + 8), marginBytes: getU32(bytes, at + 24) },
  logical: { bytes: getU64(bytes, at + 16), marginBytes: getU32(bytes, at + 28) },
  status: bytes[at + 6]!,
  isMemoryShort: bytes[at + 7] === 1,
});
