/**
 * Messages between a damaged node and its peers, on the REPAIR channel. Little-endian.
 * docs/internals/protocol/peers.md has examples.
 *
 *   1 WANT              0 u32 count · 4 u32 zero · 8 rows of 24 bytes:
 *                       u32 group · u32 CRC of the body · u64 index · u64 term
 *   2 ENTRY             an entry as in entry.ts
 *   3 DISCARD_REQUEST   0 u32 nonce of this boot · 4 u32 zero
 *   4 DISCARD_APPROVAL  0 u32 nonce of the request · 4 u32 group count of the cluster
 *   5 SNAPSHOT          0 u64 lowest useful index
 *   6 SHORT             0 u64 1 if the sender accepts no more entries, else 0
 *   7 POSITIONS         0 u32 nonce · 4 u32 seen nonce · 8 found · 24 synced · 40 seen;
 *                       each position is a u64 segment and a u64 offset
 *   8 MEMORY            0 u64 level, 0 to 3 (node/storage/memory-room.ts) · 8 u64 memory for a request
 *  12 WANT_VALUE        the id of a value (engine/cold/value-id.ts)
 *  13 VALUE             0 u64 a VERDICT · 8 u64 the sender's applied index, or 0 while it is rebuilt
 *                       16 the id · with COPY, the value
 *
 * For types 4, 5, 12 and 13 the message head names the group. Decoders return null for invalid input.
 */
import { concatBytes, getU32, getU64, isSafeU64, putU32, putU64 } from '../../base/bytes.ts';
import type { GroupId, LogIndex, Term } from '../../base/units.ts';
import type { MissingEntry } from '../types.ts';

export const REPAIR_TYPE = {
  WANT: 1,
  ENTRY: 2,
  DISCARD_REQUEST: 3,
  DISCARD_APPROVAL: 4,
  SNAPSHOT: 5,
  SHORT: 6,
  POSITIONS: 7,
  MEMORY: 8,
  ROOM: 9,
  WANT_VALUE: 12,
  VALUE: 13,
} as const;
/** Rows of one WANT. */
export const WANTED_MAX = 512;
const HEAD_BYTES = 8;
const ROW_BYTES = 24;

export function encodeWant(wanted: readonly MissingEntry[]): Uint8Array {
  const bytes = new Uint8Array(HEAD_BYTES + wanted.length * ROW_BYTES);
  putU32(bytes, 0, wanted.length);
  wanted.forEach(({ group, bodyCrc, index, term }, row) => {
    const at = HEAD_BYTES + row * ROW_BYTES;
    putU32(bytes, at, group);
    putU32(bytes, at + 4, bodyCrc);
    putU64(bytes, at + 8, index);
    putU64(bytes, at + 16, term);
  });
  return bytes;
}

export function decodeWant(bytes: Uint8Array): MissingEntry[] | null {
  if (bytes.length < HEAD_BYTES) return null;
  const count = getU32(bytes, 0);
  if (count > WANTED_MAX || bytes.length !== HEAD_BYTES + count * ROW_BYTES) return null;
  const wanted: MissingEntry[] = [];
  for (let at = HEAD_BYTES; at < bytes.length; at += ROW_BYTES) {
    if (!isSafeU64(bytes, at + 8) || !isSafeU64(bytes, at + 16)) return null;
    wanted.push({
      group: getU32(bytes, at) as GroupId,
      bodyCrc: getU32(bytes, at + 4),
      index: getU64(bytes, at + 8) as LogIndex,
      term: getU64(bytes, at + 16) as Term,
    });
  }
  return wanted;
}

/** A discard request or approval. In a request, `groupCount` is 0. */
export interface DiscardMessage {
  readonly nonce: number;
  readonly groupCount: number;
}

export function encodeDiscard({ nonce, groupCount }: DiscardMessage): Uint8Array {
  const bytes = new Uint8Array(HEAD_BYTES);
  putU32(bytes, 0, nonce);
  putU32(bytes, 4, groupCount);
  return bytes;
}

export function decodeDiscard(bytes: Uint8Array): DiscardMessage | null {
  if (bytes.length !== HEAD_BYTES) return null;
  return { nonce: getU32(bytes, 0), groupCount: getU32(bytes, 4) };
}

export function encodeIndex(index: LogIndex): Uint8Array {
  const bytes = new Uint8Array(HEAD_BYTES);
  putU64(bytes, 0, index);
  return bytes;
}

export function decodeIndex(bytes: Uint8Array): LogIndex | null {
  return bytes.length === HEAD_BYTES && isSafeU64(bytes, 0) ? (getU64(bytes, 0) as LogIndex) : null;
}

export function encodeShort(isExhausted: boolean): Uint8Array {
  return encodeIndex((isExhausted ? 1 : 0) as LogIndex);
}

/** Whether a member that is low on disk space has stopped accepting entries. */
export const decodeShort = (bytes: Uint8Array): boolean => decodeIndex(bytes) === 1;

export interface MemoryReport {
  /** How full the sender's memory is. */
  readonly level: number;
  readonly requestMemoryBytes: number;
}

export const encodeMemory = ({ level, requestMemoryBytes }: MemoryReport): Uint8Array =>
  concatBytes([encodeIndex(level as LogIndex), encodeIndex(requestMemoryBytes as LogIndex)]);

export function decodeMemory(bytes: Uint8Array): MemoryReport | null {
  const level = decodeIndex(bytes.subarray(0, HEAD_BYTES));
  const requestMemoryBytes = decodeIndex(bytes.subarray(HEAD_BYTES));
  return level === null || requestMemoryBytes === null ? null : { level, requestMemoryBytes };
}

/** What a member says of a value that another has asked for. */
export const VERDICT = {
  COPY: 0,
  /** Its own copy is damaged or lost, or it has none and applies no entries. */
  NO_COPY: 1,
  /** It has no such record at its applied index. */
  ABSENT: 2,
  /** It may have a copy later: its read has failed, or it is receiving a snapshot. */
  UNKNOWN: 3,
} as const;
export const VERDICT_BYTES = 2 * HEAD_BYTES;

export interface Verdict {
  readonly verdict: number;
  readonly appliedIndex: LogIndex;
}

export const encodeVerdict = ({ verdict, appliedIndex }: Verdict): Uint8Array =>
  concatBytes([encodeIndex(verdict as LogIndex), encodeIndex(appliedIndex)]);

/** Decodes the start of a VALUE. */
export function decodeVerdict(bytes: Uint8Array): Verdict | null {
  const verdict = decodeIndex(bytes.subarray(0, HEAD_BYTES));
  const appliedIndex = decodeIndex(bytes.subarray(HEAD_BYTES, VERDICT_BYTES));
  return verdict === null || appliedIndex === null ? null : { verdict, appliedIndex };
}

/** A place in a node's write-ahead log. */
interface Position {
  readonly sequence: number;
  readonly offset: number;
}

/** How far the logs of the sender and of the receiver are synced. */
export interface Positions {
  /** Identifies the sender's run. */
  readonly nonce: number;
  /** Where that run found the end of its log. */
  readonly found: Position;
  /** How far it has synced the log since. */
  readonly synced: Position;
  /** The furthest position that the receiver's store has reported, and the run that reported it. */
  readonly seenNonce: number;
  readonly seen: Position;
}

export const BEYOND_EVERY_LOG: Position = { sequence: Number.MAX_SAFE_INTEGER, offset: 0 };
const POSITION_BYTES = 16;
const POSITIONS_BYTES = HEAD_BYTES + 3 * POSITION_BYTES;

export function encodePositions({ nonce, found, synced, seenNonce, seen }: Positions): Uint8Array {
  const bytes = new Uint8Array(POSITIONS_BYTES);
  putU32(bytes, 0, nonce);
  putU32(bytes, 4, seenNonce);
  [found, synced, seen].forEach(({ sequence, offset }, row) => {
    putU64(bytes, HEAD_BYTES + row * POSITION_BYTES, sequence);
    putU64(bytes, HEAD_BYTES + row * POSITION_BYTES + 8, offset);
  });
  return bytes;
}

export function decodePositions(bytes: Uint8Array): Positions | null {
  if (bytes.length !== POSITIONS_BYTES) return null;
  for (let at = HEAD_BYTES; at < POSITIONS_BYTES; at += 8) if (!isSafeU64(bytes, at)) return null;
  const position = (row: number): Position => ({
    sequence: getU64(bytes, HEAD_BYTES + row * POSITION_BYTES),
    offset: getU64(bytes, HEAD_BYTES + row * POSITION_BYTES + 8),
  });
  const [nonce, seenNonce] = [getU32(bytes, 0), getU32(bytes, 4)];
  return { nonce, found: position(0), synced: position(1), seenNonce, seen: position(2) };
}
