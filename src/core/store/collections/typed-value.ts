/**
 * The value of a typed record. Little-endian.
 *
 *   0 u8 TYPE · 1 u8 a bit for each sequence that is a tree · 2 u48 quota bytes of all cells
 *   8 the type's metadata, then each sequence:
 *       small   u16 cells · u16 their bytes · the cells
 *       tree    u32 root · u32 cells · u48 their quota bytes
 */
import { getU16, getU32 } from '../../../base/bytes.ts';
import { COLLECTION_TYPES } from '../../commands/collections/types.ts';
import { getU48 } from './page.ts';

export const TYPED = { TYPE: 0, TREES: 1, QUOTA: 2, META: 8 } as const;
export const SMALL_HEAD_BYTES = 4;
export const TREE_BYTES = 14;

export const quotaOfTyped = (bytes: Uint8Array, at: number): number =>
  getU48(bytes, at + TYPED.QUOTA);

/** The number of cells in the first sequence. */
export function countOfTyped(bytes: Uint8Array, at: number): number {
  const first = at + TYPED.META + COLLECTION_TYPES[bytes[at + TYPED.TYPE]!]!.metaBytes;
  return (bytes[at + TYPED.TREES]! & 1) === 0 ? getU16(bytes, first) : getU32(bytes, first + 4);
}

/** The roots of its trees. */
export function rootsOfTyped(bytes: Uint8Array, at: number): number[] {
  const roots: number[] = [];
  let next = at + TYPED.META + COLLECTION_TYPES[bytes[at + TYPED.TYPE]!]!.metaBytes;
  for (let trees = bytes[at + TYPED.TREES]!; trees !== 0; trees >>>= 1) {
    if ((trees & 1) !== 0) roots.push(getU32(bytes, next));
    next += (trees & 1) !== 0 ? TREE_BYTES : SMALL_HEAD_BYTES + getU16(bytes, next + 2);
  }
  return roots;
}
