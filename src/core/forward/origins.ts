/**
 * Origins say which commands of an entry came from which forwarded batch. The follower that sent
 * the batch can then read their outcome from its own log. See docs/internals/formats/entry.md.
 *
 * They follow the entry's last command, where apply never looks. Each is 32 bytes:
 *
 *   0 u32 mark · 4 u16 node · 6 u16 count · 8 u64 nonce · 16 u64 sequence · 24 u32 row · 28 u32 ordinal
 *
 * The mark is 0, or 1 + 2 × (sequence − floor). Neither is a valid command size. Bytes 2 and 3 of
 * the entry's header hold the number of origins plus one. Zero means that the entry may lack origins
 * that a follower asked for. From feature level 9 on, the last origin may hold the entry's ceilings (../ceilings.ts).
 */
import { getU16, getU32, getU64, putU16, putU32, putU64 } from '../../base/bytes.ts';
import { ENTRY_HEADER_BYTES } from '../entry.ts';

export const ORIGIN_BYTES = 32;
export const ORIGINS_MAX = 0xfffe;
const ORIGIN_COUNT_AT = 2;

/** Names a forwarded batch within a group and term. */
export interface BatchName {
  readonly node: number;
  readonly nonce: number;
  readonly sequence: number;
  /** Replicas keep the sender's results from this sequence on. 0: they keep none. */
  readonly floor: number;
}

/** `count` rows of the batch, from `row` on, are the entry's commands from `ordinal` on. */
export interface Origin {
  readonly batch: BatchName;
  readonly row: number;
  readonly ordinal: number;
  count: number;
}

/** Notes that `row` of `batch` is the entry's command `ordinal`. Adjacent rows share an origin. */
export function addOrigin(origins: Origin[], batch: BatchName, row: number, ordinal: number): void {
  const last = origins.at(-1);
  const isNext = last?.batch === batch && last.row + last.count === row;
  if (isNext && last.ordinal + last.count === ordinal) last.count++;
  else origins.push({ batch, row, ordinal, count: 1 });
}

/** Writes all origins of an unsealed entry, and its encoded ceilings, into its last bytes, which must be zero. */
export function writeOrigins(
  entry: Uint8Array,
  origins: readonly Origin[],
  ceilings: Uint8Array | null = null,
): void {
  const rows = origins.length + (ceilings === null ? 0 : 1);
  putU16(entry, ORIGIN_COUNT_AT, rows + 1);
  if (ceilings !== null) entry.set(ceilings, entry.length - ORIGIN_BYTES);
  let at = entry.length - rows * ORIGIN_BYTES;
  for (const { batch, row, ordinal, count } of origins) {
    if (batch.floor > 0) putU32(entry, at, 1 + 2 * (batch.sequence - batch.floor));
    putU16(entry, at + 4, batch.node);
    putU16(entry, at + 6, count);
    putU64(entry, at + 8, batch.nonce);
    putU64(entry, at + 16, batch.sequence);
    putU32(entry, at + 24, row);
    putU32(entry, at + 28, ordinal);
    at += ORIGIN_BYTES;
  }
}

/** Null: the entry does not say where its commands came from. */
export function readOrigins(entry: Uint8Array): Origin[] | null {
  const count = getU16(entry, ORIGIN_COUNT_AT) - 1;
  const first = entry.length - count * ORIGIN_BYTES;
  if (count < 0 || first < ENTRY_HEADER_BYTES) return null;
  const origins: Origin[] = [];
  for (let at = first; at < entry.length; at += ORIGIN_BYTES) {
    const node = getU16(entry, at + 4);
    if (node === 0) break;
    const mark = getU32(entry, at);
    const sequence = getU64(entry, at + 16);
    const floor = mark === 0 ? 0 : sequence - (mark >>> 1);
    origins.push({
      batch: { node, nonce: getU64(entry, at + 8), sequence, floor },
      row: getU32(entry, at + 24),
      ordinal: getU32(entry, at + 28),
      count: getU16(entry, at + 6),
    });
  }
  return origins;
}
