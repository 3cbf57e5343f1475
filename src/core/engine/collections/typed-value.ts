/**
 * The value of a typed record. Little-endian.
 *
 *   0 u8 TYPE · 1 u8 a bit for each sequence that is a tree · 2 u48 flat bytes of all cells
 *   8 the type's metadata, then each sequence:
 *       small   u16 cells · u16 their bytes · the cells
 *       tree    u32 root · u32 cells · u48 their flat bytes
 *
 * A hash whose fields have deadlines has bit 7 in byte 1, two more sequences, and this metadata:
 *
 *   8 u64 the key's own deadline · 16 u64 that of the last field, if all have one · 0 stands for none
 *   24 u32 the stored fields that had expired when it was written
 */
import { assert } from '../../../base/assert.ts';
import { getU16, getU32, getU64, putU16 } from '../../../base/bytes.ts';
import { copyBytes } from '../../../base/copy.ts';
import { BLOCKS_META } from '../../commands/cells/blocks.ts';
import type { Span } from '../../commands/collection.ts';
import { COLLECTION_TYPES } from '../../commands/value-types.ts';
import { getU48 } from './page.ts';
import { cellOverheadOf, discountOf } from './quota.ts';

export const TYPED = { TYPE: 0, TREES: 1, QUOTA: 2, META: 8 } as const;
export const HAS_FIELD_DEADLINES = 0x80;
/** Offsets in the value of such a hash. */
export const EXPIRING = { OWN: 8, LAST: 16, EXPIRED: 24 } as const;
export const EXPIRING_META_BYTES = 20;
const EXPIRING_SEQUENCES = 3;
export const SMALL_HEAD_BYTES = 4;
export const TREE_BYTES = 14;

export const quotaOfTyped = (bytes: Uint8Array, at: number): number =>
  getU48(bytes, at + TYPED.QUOTA);

/** By how much the value counts less than its flat bytes, from feature level 6 on. */
export function discountOfTyped(bytes: Uint8Array, at: number): number {
  const type = COLLECTION_TYPES[bytes[at + TYPED.TYPE]!];
  // The records of a damaged snapshot are counted before its digest refuses it.
  if (type === undefined || type === null) return 0;
  const trees = bytes[at + TYPED.TREES]!;
  const hasDeadlines = trees >= HAS_FIELD_DEADLINES;
  const sequences = hasDeadlines ? EXPIRING_SEQUENCES : type.orders.length;
  let next = at + TYPED.META + (hasDeadlines ? EXPIRING_META_BYTES : type.metaBytes);
  let cells = 0;
  let overheadBytes = type.metaBytes;
  for (let n = 0; n < sequences; n++) {
    const isSmall = (trees & (1 << n)) === 0;
    const count = isSmall ? getU16(bytes, next) : getU32(bytes, next + 4);
    cells += count;
    overheadBytes += count * cellOverheadOf(type, n, isSmall);
    next += isSmall ? SMALL_HEAD_BYTES + getU16(bytes, next + 2) : TREE_BYTES;
  }
  return discountOf(getU48(bytes, at + TYPED.QUOTA), cells, overheadBytes);
}

/** The length of a long string. */
export const lengthOfTyped = (bytes: Uint8Array, at: number): number =>
  getU32(bytes, at + TYPED.META + BLOCKS_META.LENGTH);

/** The number of cells in the first sequence. */
export const countOfTyped = (bytes: Uint8Array, at: number): number =>
  countOfSequence(bytes, at, 0);

/** Returns the number of cells in one of a collection's sequences. */
export function countOfSequence(bytes: Uint8Array, at: number, sequence: number): number {
  let next = firstSequenceAt(bytes, at);
  let trees = bytes[at + TYPED.TREES]!;
  for (let n = 0; n < sequence; n++, trees >>>= 1) {
    next += (trees & 1) === 0 ? SMALL_HEAD_BYTES + getU16(bytes, next + 2) : TREE_BYTES;
  }
  return (trees & 1) === 0 ? getU16(bytes, next) : getU32(bytes, next + 4);
}

/** Returns the root of a collection's first sequence, or 0 if that sequence is not a tree. */
export const firstRootOfTyped = (bytes: Uint8Array, at: number): number =>
  (bytes[at + TYPED.TREES]! & 1) === 0 ? 0 : getU32(bytes, firstSequenceAt(bytes, at));

function firstSequenceAt(bytes: Uint8Array, at: number): number {
  const first = at + TYPED.META + COLLECTION_TYPES[bytes[at + TYPED.TYPE]!]!.metaBytes;
  return bytes[at + TYPED.TREES]! >= HAS_FIELD_DEADLINES ? first + EXPIRING_META_BYTES : first;
}

/** The roots of its trees. */
export function rootsOfTyped(bytes: Uint8Array, at: number): number[] {
  const roots: number[] = [];
  let next = firstSequenceAt(bytes, at);
  for (let trees = bytes[at + TYPED.TREES]! & ~HAS_FIELD_DEADLINES; trees !== 0; trees >>>= 1) {
    if ((trees & 1) !== 0) roots.push(getU32(bytes, next));
    next += (trees & 1) !== 0 ? TREE_BYTES : SMALL_HEAD_BYTES + getU16(bytes, next + 2);
  }
  return roots;
}

/** A stub has one byte for the length of its skeleton. */
const SKELETON = new Uint8Array(255);

/**
 * The value without the cells of its small sequences, valid until the next call. All other functions
 * of this file give the same results for it.
 */
export function skeletonOf(bytes: Uint8Array, at: number): Span {
  const trees = bytes[at + TYPED.TREES]!;
  const { orders } = COLLECTION_TYPES[bytes[at + TYPED.TYPE]!]!;
  const sequences = trees >= HAS_FIELD_DEADLINES ? EXPIRING_SEQUENCES : orders.length;
  let next = firstSequenceAt(bytes, at);
  let used = next - at;
  assert(used + sequences * TREE_BYTES <= SKELETON.length, 'internal', 'too much metadata');
  copyBytes(SKELETON, 0, bytes, at, used);
  for (let n = 0; n < sequences; n++) {
    const isSmall = (trees & (1 << n)) === 0;
    const kept = isSmall ? SMALL_HEAD_BYTES : TREE_BYTES;
    copyBytes(SKELETON, used, bytes, next, kept);
    if (isSmall) putU16(SKELETON, used + 2, 0);
    next += isSmall ? kept + getU16(bytes, next + 2) : kept;
    used += kept;
  }
  return { source: SKELETON, at: 0, bytes: used };
}

const deadlineAt = (bytes: Uint8Array, at: number): number =>
  getU64(bytes, at) || Number.POSITIVE_INFINITY;

/** For a hash with HAS_FIELD_DEADLINES: the deadline that TTL reports. */
export const ownDeadlineOf = (bytes: Uint8Array, at: number): number =>
  deadlineAt(bytes, at + EXPIRING.OWN);

/** For such a hash: the deadline after which the key is gone. */
export const endOfHash = (bytes: Uint8Array, at: number): number =>
  Math.min(ownDeadlineOf(bytes, at), deadlineAt(bytes, at + EXPIRING.LAST));

/** Whether it is a hash that ends with its last field, and not by a deadline of its own. */
export const endsWithFields = (bytes: Uint8Array, at: number): boolean =>
  bytes[at + TYPED.TREES]! >= HAS_FIELD_DEADLINES &&
  endOfHash(bytes, at) < ownDeadlineOf(bytes, at);
