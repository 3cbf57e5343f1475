/**
 * Where one group's entries are in the log's files, and their share of each segment's counts.
 *
 *   set ─▶ live ─ release ─▶ retained ─ remove ─▶ unknown
 *
 * Recovery needs the live entries. A snapshot covers the retained ones, which can be read for as
 * long as their file exists (pins.ts).
 *
 * A snapshot releases a million entries or more in one turn, and clients wait meanwhile. So entries
 * are rows in pages of columns. There is no object to collect for each, and releasing them reads
 * memory in order. Indexes may have gaps during recovery.
 */
import { getU32 } from '../../base/bytes.ts';
import type { Term } from '../../base/units.ts';
import { entryStamp } from '../entry.ts';
import type { WalRecord } from '../types.ts';
import type { Segment } from './ledger.ts';
import type { LoggedRecord } from './record.ts';

const PAGE_ROWS = 256;
/** The columns of a page, and the objects around them. */
const PAGE_BYTES = PAGE_ROWS * 37 + 800;
const HEADER_CRC_AT = 44;
const WORDS = 3;
const LIVE = 0;
const BODY_LOST = 1;
const RETAINED = 2;

export type EntryRecord = Extract<WalRecord, { kind: 'entry' }>;

export interface LiveEntry {
  readonly segment: Segment;
  /** The position and the size of its record in the segment. */
  readonly offset: number;
  readonly recordBytes: number;
  /** The CRC of its header, which has the group, term, index, stamp and the body's CRC. */
  readonly headerCrc: number;
  readonly term: Term;
  readonly stamp: number;
  /** False: the body was lost to damage and has not been supplied yet. */
  readonly intact: boolean;
  /** The entry, or its header alone while `intact` is false. Null: it is only on disk. */
  readonly bytes: Uint8Array | null;
}

class Page {
  count = 0;
  /** Null: the row is empty. */
  readonly segment: (Segment | null)[] = new Array(PAGE_ROWS).fill(null);
  readonly state = new Uint8Array(PAGE_ROWS);
  /** For each row: `recordBytes`, `offset` and `headerCrc`. */
  readonly words = new Uint32Array(PAGE_ROWS * WORDS);
  /** For each row: `term` and `stamp`. */
  readonly numbers = new Float64Array(PAGE_ROWS * 2);
  bytes: Map<number, Uint8Array> | null = null;
}

const pageNumber = (index: number): number => Math.floor(index / PAGE_ROWS);

/** Whether `bytes` begins with the header of the known entry. */
export const hasHeaderOf = (known: LiveEntry, bytes: Uint8Array): boolean =>
  getU32(bytes, HEADER_CRC_AT) === known.headerCrc;

export class LiveEntries {
  readonly #pages = new Map<number, Page>();
  /** The number of live entries. */
  size = 0;

  get memoryBytes(): number {
    return this.#pages.size * PAGE_BYTES;
  }

  /** Null: there is no such live entry. */
  segmentOf(index: number): Segment | null {
    const page = this.#pages.get(pageNumber(index));
    const row = index % PAGE_ROWS;
    return page === undefined || page.state[row] === RETAINED ? null : page.segment[row]!;
  }

  /** The entry, if it is live. */
  get(index: number): LiveEntry | undefined {
    return this.segmentOf(index) === null ? undefined : this.find(index);
  }

  /** The entry, if it is live or retained. */
  find(index: number): LiveEntry | undefined {
    const page = this.#pages.get(pageNumber(index));
    const row = index % PAGE_ROWS;
    const segment = page?.segment[row] ?? null;
    if (page === undefined || segment === null) return undefined;
    return {
      segment,
      recordBytes: page.words[row * WORDS]!,
      offset: page.words[row * WORDS + 1]!,
      headerCrc: page.words[row * WORDS + 2]!,
      term: page.numbers[row * 2] as Term,
      stamp: page.numbers[row * 2 + 1]!,
      intact: page.state[row] !== BODY_LOST,
      bytes: page.bytes?.get(row) ?? null,
    };
  }

  /** Adds the entry whose record is at `offset`, replacing any older copy. */
  set(logged: LoggedRecord, segment: Segment, offset: number): void {
    const { index, term, bytes } = logged.record as EntryRecord;
    const row = index % PAGE_ROWS;
    const number = (index - row) / PAGE_ROWS;
    let page = this.#pages.get(number);
    if (page === undefined) {
      page = new Page();
      this.#pages.set(number, page);
    }
    if (page.segment[row] !== null) this.#clear(page, row);
    page.segment[row] = segment;
    page.state[row] = LIVE;
    page.words[row * WORDS] = logged.bytes;
    page.words[row * WORDS + 1] = offset;
    page.words[row * WORDS + 2] = getU32(bytes, HEADER_CRC_AT);
    page.numbers[row * 2] = term;
    page.numbers[row * 2 + 1] = entryStamp(bytes);
    page.count++;
    this.size++;
    segment.liveCount++;
    segment.liveBytes += logged.bytes;
  }

  /** Keeps the bytes of a live entry in memory, until it is replaced or released. */
  hold(index: number, bytes: Uint8Array, intact: boolean): void {
    const page = this.#pages.get(pageNumber(index))!;
    page.bytes ??= new Map();
    page.bytes.set(index % PAGE_ROWS, bytes);
    page.state[index % PAGE_ROWS] = intact ? LIVE : BODY_LOST;
  }

  /** Makes the entries from `first` through `last` retained. */
  release(first: number, last: number): void {
    this.#visit(first, last, false);
  }

  /** Removes the entries from `first` through `last`. */
  remove(first: number, last: number): void {
    this.#visit(first, last, true);
  }

  /** The segment of each live entry, in no particular order. */
  *segments(): Generator<Segment> {
    for (const { segment, state } of this.#pages.values()) {
      for (let row = 0; row < PAGE_ROWS; row++) {
        if (segment[row] !== null && state[row] !== RETAINED) yield segment[row]!;
      }
    }
  }

  /** The range may be far wider than the pages. The order of the pages has no effect. */
  #visit(first: number, last: number, isRemoval: boolean): void {
    for (const [number, page] of this.#pages) {
      const start = number * PAGE_ROWS;
      const end = Math.min(last - start + 1, PAGE_ROWS);
      for (let row = Math.max(first - start, 0); row < end; row++) {
        if (page.segment[row] === null) continue;
        if (isRemoval) this.#clear(page, row);
        else this.#retain(page, row);
      }
      if (page.count === 0) this.#pages.delete(number);
    }
  }

  #retain(page: Page, row: number): void {
    if (page.state[row] === RETAINED) return;
    const segment = page.segment[row]!;
    segment.liveCount--;
    segment.liveBytes -= page.words[row * WORDS]!;
    segment.retainedCount++;
    page.state[row] = RETAINED;
    page.bytes?.delete(row);
    this.size--;
  }

  #clear(page: Page, row: number): void {
    this.#retain(page, row);
    page.segment[row]!.retainedCount--;
    page.segment[row] = null;
    page.count--;
  }
}
