/**
 * Reads durable entries back from the log's files.
 *
 *   waiting ─▶ extents in flight ─▶ checked ─▶ result
 *      ▲──────── the first entry is bad ──┘
 *
 * 1. A result has consecutive entries from the requested index on, but possibly fewer than asked.
 * 2. Each of them has passed both CRCs, and is the entry that the ledger had when the read began.
 *    It may have been truncated since, which the caller must check.
 * 3. An extent in flight pins its segment (pins.ts).
 * 4. A read that fails is repeated, every second time past the page cache. It never fails the log:
 *    the caller decides whether it can do without the entry.
 * 5. Other groups' records and padding lie between the entries. A read spans only small gaps.
 */
import type { GroupId, LogIndex } from '../../base/units.ts';
import type { DiskCompletion } from '../disk.ts';
import { isEntryBodyIntact, readEntryHeader } from '../entry.ts';
import { BLOCK_BYTES } from './flush.ts';
import type { Segment } from './ledger.ts';
import { hasHeaderOf, type LiveEntry } from './live-entries.ts';
import { RECORD_HEADER_BYTES } from './record.ts';
import { type CopyCandidate, submit, type WalOut, type WalState } from './state.ts';

export const RUNNING_READS_MAX = 4;
const EXTENTS_MAX = 32;
const ENTRIES_MAX = 2048;
const GAP_BYTES_MAX = 2 * BLOCK_BYTES;
const ATTEMPTS_MAX = 4;

export interface ReadRequest {
  /** The caller's number for the read. The log's own reads have 0. */
  readonly id: number;
  readonly group: GroupId;
  readonly first: LogIndex;
  readonly countMax: number;
  /** The limit for the bytes that are read, with their gaps. The first entry may exceed it. */
  readonly bytesMax: number;
}

export interface ReadResult {
  readonly request: ReadRequest;
  /** Views of the buffers that were read. Empty if the first entry is gone or unreadable. */
  readonly entries: readonly Uint8Array[];
  /** Why the first entry, which the log should have, is unreadable. Otherwise null. */
  readonly fault: string | null;
}

/** A range of one file, and the entries in it. */
export interface Extent {
  readonly segment: Segment;
  readonly offset: number;
  end: number;
  readonly entries: LiveEntry[];
  completion: DiskCompletion | null;
}

export interface Read {
  readonly request: ReadRequest;
  /** The copies that wait for the entries. Null: the caller does. */
  readonly candidate: CopyCandidate | null;
  attempts: number;
  extents: readonly Extent[];
}

export type ReadEnd = (state: WalState, read: Read, result: ReadResult, out: WalOut) => void;

export function queueRead(
  state: WalState,
  request: ReadRequest,
  candidate: CopyCandidate | null,
): void {
  state.waitingReads.push({ request, candidate, attempts: 0, extents: [] });
}

/** Starts the waiting reads in order, as far as the limit allows. */
export function startReads(state: WalState, out: WalOut, end: ReadEnd): void {
  const { waitingReads, ledger } = state;
  while (waitingReads.length > 0 && state.runningReads < RUNNING_READS_MAX) {
    const read = waitingReads[0]!;
    const { request } = read;
    const first = ledger.groups.get(request.group)?.entries.find(request.first);
    if (first?.segment.access === 'renaming') return;
    waitingReads.shift();
    // A bad sector fails its whole extent, so a repeated read asks for the first entry alone.
    const wanted = read.attempts === 0 ? request : { ...request, countMax: 1 };
    read.extents = first === undefined ? [] : planExtents(state, wanted);
    if (read.extents.length > 0) submitExtents(state, read, out);
    else end(state, read, { request, entries: [], fault: null }, out);
  }
}

function planExtents(state: WalState, { group, first, countMax, bytesMax }: ReadRequest): Extent[] {
  const { entries } = state.ledger.groups.get(group)!;
  const extents: Extent[] = [];
  let bytes = 0;
  for (let count = 0; count < Math.min(countMax, ENTRIES_MAX); count++) {
    const entry = entries.find(first + count);
    if (entry === undefined || !entry.intact || entry.segment.access !== 'open') break;
    const { segment, offset, recordBytes } = entry;
    const last = extents.at(-1);
    const gapBytes = last?.segment === segment ? offset - last.end : -1;
    const isNear = gapBytes >= 0 && gapBytes <= GAP_BYTES_MAX;
    bytes += recordBytes + (isNear ? gapBytes : 0);
    if ((count > 0 && bytes > bytesMax) || (!isNear && extents.length === EXTENTS_MAX)) break;
    if (!isNear) extents.push({ segment, offset, end: offset, entries: [], completion: null });
    const extent = extents.at(-1)!;
    extent.entries.push(entry);
    extent.end = offset + recordBytes;
  }
  return extents;
}

function submitExtents(state: WalState, read: Read, out: WalOut): void {
  state.runningReads++;
  const fresh = ++read.attempts % 2 === 0;
  for (const extent of read.extents) {
    const { segment, offset } = extent;
    segment.readsInFlight++;
    const length = extent.end - offset;
    const operation = { kind: 'read', file: segment.file, offset, length, fresh } as const;
    submit(state, out, operation, { kind: 'read', read, extent });
  }
}

/** Handles the completion of an extent. Returns the result if the read has ended. */
export function onExtent(
  state: WalState,
  { read, extent }: { readonly read: Read; readonly extent: Extent },
  completion: DiskCompletion,
): ReadResult | null {
  extent.completion = completion;
  extent.segment.readsInFlight--;
  if (read.extents.some((other) => other.completion === null)) return null;
  state.runningReads--;
  const { request } = read;
  const entries = validEntries(read);
  state.stats.entriesRead += entries.length;
  if (entries.length > 0) return { request, entries, fault: null };
  if (read.attempts < ATTEMPTS_MAX) {
    state.stats.readRetries++;
    state.waitingReads.unshift(read);
    return null;
  }
  state.stats.readFailures++;
  return { request, entries, fault: faultOf(request, read.extents[0]!) };
}

/** The entries before the first bad one (rule 2). */
function validEntries({ request, extents }: Read): Uint8Array[] {
  const valid: Uint8Array[] = [];
  for (const { offset, entries, completion } of extents) {
    if (completion!.code !== 'OK') return valid;
    for (const known of entries) {
      const at = known.offset - offset;
      const bytes = completion!.bytes.subarray(at + RECORD_HEADER_BYTES, at + known.recordBytes);
      const header = readEntryHeader(bytes, 0, bytes.length);
      if (header?.group !== request.group || header.index !== request.first + valid.length)
        return valid;
      if (header.term !== known.term || !hasHeaderOf(known, bytes)) return valid;
      if (!isEntryBodyIntact(bytes, 0, bytes.length, header)) return valid;
      valid.push(bytes);
    }
  }
  return valid;
}

function faultOf({ group, first }: ReadRequest, { segment, completion }: Extent): string {
  const cause = completion!.code === 'OK' ? 'a wrong checksum' : completion!.code;
  return `${cause} in a read of entry ${first} of group ${group} from ${segment.file}`;
}
