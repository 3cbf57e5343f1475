/**
 * One group's live entries by index, and their share of each segment's live count and bytes.
 *
 * A snapshot releases up to a million entries in one turn, and clients wait meanwhile. So entries
 * are rows in pages of columns. There is no object to collect for each, and releasing them reads
 * memory in order. Indexes may have gaps during recovery.
 */
import type { LogIndex } from '../../base/units.ts';
import type { Segment } from './ledger.ts';

const PAGE_ROWS = 256;

export interface LiveEntry {
  /** Header and body; the header alone while `intact` is false. */
  readonly bytes: Uint8Array;
  /** False: the body was lost to damage and has not been supplied yet. */
  readonly intact: boolean;
  /** Bytes its record takes in the log. */
  readonly recordBytes: number;
  readonly segment: Segment;
}

class Page {
  count = 0;
  /** Null: the row is empty. */
  readonly segment: (Segment | null)[] = new Array(PAGE_ROWS).fill(null);
  readonly bytes: (Uint8Array | null)[] = new Array(PAGE_ROWS).fill(null);
  readonly intact: boolean[] = new Array(PAGE_ROWS).fill(false);
  readonly recordBytes: number[] = new Array(PAGE_ROWS).fill(0);
}

const pageNumber = (index: number): number => Math.floor(index / PAGE_ROWS);

export class LiveEntries {
  readonly #pages = new Map<number, Page>();
  size = 0;

  /** Null: there is no such entry. */
  segmentOf(index: number): Segment | null {
    return this.#pages.get(pageNumber(index))?.segment[index % PAGE_ROWS] ?? null;
  }

  get(index: LogIndex): LiveEntry | undefined {
    const page = this.#pages.get(pageNumber(index));
    const row = index % PAGE_ROWS;
    const segment = page?.segment[row] ?? null;
    if (page === undefined || segment === null) return undefined;
    const { bytes, intact, recordBytes } = page;
    return { bytes: bytes[row]!, intact: intact[row]!, recordBytes: recordBytes[row]!, segment };
  }

  /** Adds an entry, replacing any older copy. */
  set(index: LogIndex, { bytes, intact, recordBytes, segment }: LiveEntry): void {
    let page = this.#pages.get(pageNumber(index));
    if (page === undefined) {
      page = new Page();
      this.#pages.set(pageNumber(index), page);
    }
    const row = index % PAGE_ROWS;
    this.#clear(page, row);
    page.segment[row] = segment;
    page.bytes[row] = bytes;
    page.intact[row] = intact;
    page.recordBytes[row] = recordBytes;
    page.count++;
    this.size++;
    segment.liveCount++;
    segment.liveBytes += recordBytes;
  }

  /** Removes the entries from `first` through `last`. */
  remove(first: number, last: number): void {
    for (let number = pageNumber(first); number <= pageNumber(last); number++) {
      const page = this.#pages.get(number);
      if (page === undefined) continue;
      const start = number * PAGE_ROWS;
      const end = Math.min(last - start + 1, PAGE_ROWS);
      for (let row = Math.max(first - start, 0); row < end; row++) this.#clear(page, row);
      if (page.count === 0) this.#pages.delete(number);
    }
  }

  /** The segment of each entry, in no particular order. */
  *segments(): Generator<Segment> {
    for (const page of this.#pages.values()) {
      for (const segment of page.segment) if (segment !== null) yield segment;
    }
  }

  #clear(page: Page, row: number): void {
    const segment = page.segment[row]!;
    if (segment === null) return;
    segment.liveCount--;
    segment.liveBytes -= page.recordBytes[row]!;
    page.segment[row] = null;
    page.bytes[row] = null;
    page.count--;
    this.size--;
  }
}
