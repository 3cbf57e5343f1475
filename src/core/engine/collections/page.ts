/**
 * The bytes of a tree's page and of its cells. Little-endian. docs/internals/formats/collections.md
 * has more.
 *
 *   page    0 u8 level (0: a leaf) · 1 u8 ORDER · 2 u16 cells · 4 u16 their bytes · 8 u32 previous root
 *           12 u32 next root · 16 the cells, back to back, then zeros
 *   leaf    0 u16 size · 2 u16 key bytes and flags · only in ORDER.HASH: u32 hash · key · value
 *   inner   0 u32 child · 4 u32 its cells · 8 u48 their flat bytes · 14 separator
 *
 * A small sequence has leaf cells without the hash. In a page, a long key or value is a record of
 * its own, a *blob*. The cell then has its u32 id and u32 length. A very long value is a *run* of blobs
 * with consecutive ids. Its cell has the first id, and IS_RUN in the length.
 */
import { getU16, getU32, putU16, putU32 } from '../../../base/bytes.ts';
import { CELL_OVERHEAD_BYTES, ORDER } from '../../commands/collection.ts';

/** With its record's head and its id, a whole page takes 1 KiB. */
export const PAGE_BYTES = 1004;
export const PAGE = {
  LEVEL: 0,
  ORDER: 1,
  CELLS: 2,
  USED: 4,
  PREVIOUS: 8,
  NEXT: 12,
  BODY: 16,
} as const;
export const BODY_BYTES = PAGE_BYTES - PAGE.BODY;
/** Cells are found by walking, so their number is limited too. */
export const LEAF_CELLS_MAX = 64;

/** The page with the next id, and with the lists of garbage.ts. */
export const META_ID = 1;
/** This byte of the meta page is 1 once no page from below level 6 is left (old-pages.ts). */
export const IS_TRIMMED_AT = 1;
/** The level of a page that holds a full stack of garbage.ts. */
export const STACK_LEVEL = 255;
/** A trimmed page lacks a multiple of so many of the zeros at its end. */
export const TRIM_BYTES = 32;
/**
 * A page of short cells that is about half full or more has larger steps, so that few inserts move it.
 * Short cells count enough to pay for that room. The pages of a stream may all waste a whole step, so
 * their order has the smaller one. Lists grow at their ends, and need none.
 */
const COARSE = { BY_HASH: 128, BY_BYTES: 64, CELLS_MIN: 10, FREE_BYTES_BELOW: 512 } as const;

/** The trimmed size of the page at `page`, if its cells had `used` bytes. */
export function pageBytesFor(bytes: Uint8Array, page: number, used: number): number {
  const free = Math.max(0, BODY_BYTES - used);
  let step = TRIM_BYTES;
  if (free < COARSE.FREE_BYTES_BELOW && bytes[page + PAGE.CELLS]! >= COARSE.CELLS_MIN) {
    const order = bytes[page + PAGE.ORDER];
    if (order === ORDER.HASH) step = COARSE.BY_HASH;
    else if (order === ORDER.BYTES) step = COARSE.BY_BYTES;
  }
  return PAGE_BYTES - (free & -step);
}

export const trimmedBytesOf = (bytes: Uint8Array, page: number): number =>
  bytes[page + PAGE.LEVEL] === STACK_LEVEL
    ? PAGE_BYTES
    : pageBytesFor(bytes, page, getU16(bytes, page + PAGE.USED));

export const CELL_HEAD_BYTES = 4;
export const HASH_BYTES = 4;
export const BLOB_BYTES = 8;
export const KEY_IS_BLOB = 0x8000;
export const VALUE_IS_BLOB = 0x4000;
export const KEY_LENGTH = 0x3fff;
export const IS_RUN = 0x8000_0000;
export const BLOB_LENGTH = 0x7fff_ffff;
/** A longer key is a blob. So is a value that makes both longer than the second limit. */
export const PAGED_KEY_BYTES_MAX = 232;
export const PAGED_PARTS_BYTES_MAX = 240;
export const CELL_BYTES_MAX = CELL_HEAD_BYTES + HASH_BYTES + PAGED_PARTS_BYTES_MAX;

/** The size of a run's blobs but the last. It follows from the length, so equal runs have equal blobs. */
export const pieceBytesOf = (length: number): number => Math.min(1024 * 1024, (length + 3) >> 2);
export const piecesOf = (length: number): number => Math.ceil(length / pieceBytesOf(length));

export const CHILD = { ID: 0, COUNT: 4, BYTES: 8, SEPARATOR: 14 } as const;
/** In ORDER.BYTES a separator is this much of a key, padded with zeros. */
export const PREFIX_BYTES = 24;

/** A place in a leaf, as cursor.ts describes it. */
export interface LeafPlace {
  readonly order: number;
  readonly headBytes: number;
  readonly leaf: Uint8Array;
  readonly leafWords: DataView;
  readonly start: number;
  readonly end: number;
  at: number;
  index: number;
}

const TWO_32 = 0x1_0000_0000;

export function childBytesOf(order: number): number {
  if (order === ORDER.POSITION) return CHILD.SEPARATOR;
  return CHILD.SEPARATOR + (order === ORDER.HASH ? HASH_BYTES : PREFIX_BYTES);
}

export const cellHeadOf = (order: number): number =>
  order === ORDER.HASH ? CELL_HEAD_BYTES + HASH_BYTES : CELL_HEAD_BYTES;

export function getU48(bytes: Uint8Array, at: number): number {
  const high = bytes[at + 4]! | (bytes[at + 5]! << 8);
  return high === 0 ? getU32(bytes, at) : high * TWO_32 + getU32(bytes, at);
}

export function putU48(bytes: Uint8Array, at: number, value: number): void {
  putU32(bytes, at, value >>> 0);
  putU16(bytes, at + 4, value < TWO_32 ? 0 : Math.floor(value / TWO_32));
}

/** The flat bytes of the leaf cell at `at` (engine/collections/quota.ts). */
export function quotaOfCell(bytes: Uint8Array, at: number, headBytes: number): number {
  const flags = getU16(bytes, at + 2);
  const end = at + getU16(bytes, at);
  let parts = end - at - headBytes;
  if ((flags & KEY_IS_BLOB) !== 0) parts += getU32(bytes, at + headBytes + 4) - BLOB_BYTES;
  if ((flags & VALUE_IS_BLOB) !== 0) parts += (getU32(bytes, end - 4) & BLOB_LENGTH) - BLOB_BYTES;
  return parts + CELL_OVERHEAD_BYTES;
}

/** Appends the ids of the blobs of the leaf cell at `at`. */
export function addBlobs(ids: number[], bytes: Uint8Array, at: number, headBytes: number): void {
  const flags = getU16(bytes, at + 2);
  if ((flags & KEY_IS_BLOB) !== 0) ids.push(getU32(bytes, at + headBytes));
  if ((flags & VALUE_IS_BLOB) === 0) return;
  const valueAt = at + getU16(bytes, at) - BLOB_BYTES;
  const first = getU32(bytes, valueAt);
  const length = getU32(bytes, valueAt + 4);
  const count = length < IS_RUN ? 1 : piecesOf(length & BLOB_LENGTH);
  for (let n = 0; n < count; n++) ids.push(first + n);
}

/** Adds to the totals in the inner cell at `at`. */
export function addToChild(bytes: Uint8Array, at: number, count: number, quota: number): void {
  putU32(bytes, at + CHILD.COUNT, getU32(bytes, at + CHILD.COUNT) + count);
  const low = getU32(bytes, at + CHILD.BYTES) + quota;
  if (low >= 0 && low < TWO_32) putU32(bytes, at + CHILD.BYTES, low);
  else putU48(bytes, at + CHILD.BYTES, getU48(bytes, at + CHILD.BYTES) + quota);
}

export function setFill(bytes: Uint8Array, page: number, cells: number, used: number): void {
  putU16(bytes, page + PAGE.CELLS, cells);
  putU16(bytes, page + PAGE.USED, used);
}

/** Takes `cells` cells, which are the bytes [from, to), out of the page. */
export function cutCells(bytes: Uint8Array, page: number, from: number, to: number, cells: number) {
  const end = page + PAGE.BODY + getU16(bytes, page + PAGE.USED);
  const newEnd = end - (to - from);
  if (to < end) bytes.copyWithin(from, to, end);
  if (to - from > 64) bytes.fill(0, newEnd, end);
  else for (let at = newEnd; at < end; at++) bytes[at] = 0;
  setFill(bytes, page, getU16(bytes, page + PAGE.CELLS) - cells, newEnd - page - PAGE.BODY);
}

/** Makes room for one more cell at `at`. */
export function openCell(bytes: Uint8Array, page: number, at: number, size: number): void {
  const used = getU16(bytes, page + PAGE.USED);
  const end = page + PAGE.BODY + used;
  if (at < end) bytes.copyWithin(at + size, at, end);
  setFill(bytes, page, getU16(bytes, page + PAGE.CELLS) + 1, used + size);
}
