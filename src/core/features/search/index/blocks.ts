/**
 * The list of a term in a PACKED index: its documents, with their positions, in blocks of a few dozen.
 *
 *   term · u32 bound    → entries                          a closed block
 *   term · TAIL         → entries · u32 count · u32 last   the last block, with the list's totals
 *
 * 1. A document belongs to the first block whose bound is not below it, or else to the tail. So one
 *    search of the tree finds its block, and a new document changes one cell for each of its terms.
 * 2. An entry is a varint of its document's distance from the one before it in the block, or from 0.
 *    For a word, a stem or a sound, its positions follow (`packedPositions`).
 * 3. Only the tail may have no entry. A list without documents has no cell.
 * 4. The blocks depend on the numbers of the documents, and so on history. What a list counts towards
 *    the quota must not, or a copy could need more than its source. So it counts `listBytes` and, for each
 *    document, `entryBytes`. That is about what the blocks take in pages.
 */
import { getU32, putU32 } from '../../../../base/bytes.ts';
import { copyBytes } from '../../../../base/copy.ts';
import { CELL_OVERHEAD_BYTES, type Span } from '../../../commands/collection.ts';
import { PAGED_PARTS_BYTES_MAX } from '../../../engine/collections/page.ts';
import { DOCUMENT_BYTES, documentIn, HEAD_BYTES, KIND, textIn, u32, varint } from './cells.ts';
import type { IndexTree } from './index-tree.ts';

/** It sorts after every bound. */
export const TAIL = '\xfe';
export const TRAILER_BYTES = 8;
/** A byte from this on is all the positions of an entry: one occurrence, in attribute 0. */
export const LONE = 0x80;
/** A lower byte is the length of the positions. After this one, a varint is. */
export const LONG = 0x7f;
const BLOCK_BYTES_MIN = 128;

const char = String.fromCharCode;

export const hasPositions = (term: string): boolean => term[0]! >= KIND.WORD;

/** Numbers keep a cell for each document, because a range of them is counted and read in order. So do LEFT_OUT terms. */
export const isListed = (term: string): boolean => term[0] !== KIND.NUMBER && term >= KIND.TAG;

/** Takes the text of `Positions`, or an empty one for a term that has none. */
export function packedPositions(text: string): string {
  if (text === '') return '';
  if (text.length === 2 && text.charCodeAt(0) === 0) return char(LONE | text.charCodeAt(1));
  return (text.length < LONG ? char(text.length) : char(LONG) + varint(text.length)) + text;
}

export const listBytes = (term: string): number =>
  CELL_OVERHEAD_BYTES + HEAD_BYTES + term.length + TAIL.length + TRAILER_BYTES;

export const entryBytes = (packedBytes: number): number => 2 + packedBytes;

/** Reads the entries in [at, end) of `source`. */
export class BlockReader {
  source: Uint8Array = new Uint8Array(0);
  at = 0;
  end = 0;
  document = 0;
  /** Where the packed positions of the current entry start. They end at `at`. */
  positionsAt = 0;
  readonly #hasPositions: boolean;

  constructor(term: string) {
    this.#hasPositions = hasPositions(term);
  }

  open(source: Uint8Array, at: number, end: number): void {
    this.source = source;
    this.at = at;
    this.end = end;
    this.document = 0;
  }

  /** False: the block has ended. */
  next(): boolean {
    if (this.at === this.end) return false;
    this.document += this.#varint();
    this.positionsAt = this.at;
    if (!this.#hasPositions) return true;
    const first = this.source[this.at++]!;
    const bytes = first >= LONE ? 0 : first === LONG ? this.#varint() : first;
    this.at += bytes;
    return true;
  }

  /** The current entry's positions, as `Positions` writes them. */
  positions(): Span {
    const { source } = this;
    let at = this.positionsAt;
    const first = source[at++]!;
    if (first >= LONE) return { source: Uint8Array.of(0, first - LONE), at: 0, bytes: 2 };
    if (first === LONG) while (source[at++]! >= 0x80);
    return { source, at, bytes: this.at - at };
  }

  #varint(): number {
    for (let value = 0, shift = 0; ; shift += 7) {
      const byte = this.source[this.at++]!;
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
  }
}

/** Builds the value of a cell. It holds nothing between changes. */
class BlockWriter {
  source = new Uint8Array(1024);
  readonly at = 0;
  bytes = 0;
  /** The document of the last entry. */
  last = 0;

  begin(bytesMax: number): void {
    if (this.source.length !== Math.max(bytesMax, 1024))
      this.source = new Uint8Array(Math.max(bytesMax, 1024));
    this.bytes = 0;
    this.last = 0;
  }

  add(document: number, packed: string): void {
    const { source } = this;
    let { bytes } = this;
    let left = document - this.last;
    for (; left >= 0x80; left >>>= 7) source[bytes++] = 0x80 | (left & 0x7f);
    source[bytes++] = left;
    for (let n = 0; n < packed.length; n++) source[bytes++] = packed.charCodeAt(n);
    this.bytes = bytes;
    this.last = document;
  }

  /** Adds the reader's current entry. */
  copy({ source, document, positionsAt, at }: BlockReader): void {
    this.add(document, '');
    copyBytes(this.source, this.bytes, source, positionsAt, at - positionsAt);
    this.bytes += at - positionsAt;
  }

  addTrailer(count: number, last: number): void {
    putU32(this.source, this.bytes, count);
    putU32(this.source, this.bytes + 4, last);
    this.bytes += TRAILER_BYTES;
  }
}

const OUT = new BlockWriter();
/** An entry's distance and a trailer take no more. */
const SLACK_BYTES = 16;

export const countIn = ({ source, at, bytes }: Span): number =>
  getU32(source, at + bytes - TRAILER_BYTES) | 0;

/** The last document of the tail. It means nothing if the tail has no entry. */
const lastIn = ({ source, at, bytes }: Span): number => getU32(source, at + bytes - 4) | 0;

/** A block with a short term fits into its page. */
const blockBytesMax = (start: string): number =>
  Math.max(BLOCK_BYTES_MIN, PAGED_PARTS_BYTES_MAX - start.length - DOCUMENT_BYTES);

/** Changes the lists of one index. */
export class ListWriter {
  /** What its changes have added to the entries, and to the bytes that the lists count (rule 4). */
  entries = 0;
  countedBytes = 0;
  readonly #tree: IndexTree;
  readonly #head: string;

  constructor(tree: IndexTree, head: string) {
    this.#tree = tree;
    this.#head = head;
  }

  /** Adds the document to the term's list, or replaces its positions. Null removes it. */
  put(term: string, document: number, positions: string | null): void {
    const tree = this.#tree;
    const start = this.#head + term;
    const packed = positions === null ? null : packedPositions(positions);
    const tail = tree.get(start + TAIL);
    if (packed === null || (tail !== null && !this.#mayAppend(start, tail, document, packed))) {
      this.#rewrite(term, document, packed);
      return;
    }
    OUT.begin(packed.length + SLACK_BYTES);
    OUT.last = tail === null ? 0 : lastIn(tail);
    OUT.add(document, packed);
    OUT.addTrailer(tail === null ? 1 : countIn(tail) + 1, document);
    if (tail === null) tree.putSpan(start + TAIL, OUT);
    else tree.replaceEnd(TRAILER_BYTES, OUT);
    this.entries++;
    this.countedBytes += entryBytes(packed.length) + (tail === null ? listBytes(term) : 0);
  }

  #mayAppend(start: string, tail: Span, document: number, packed: string): boolean {
    const fits = tail.bytes + packed.length + DOCUMENT_BYTES <= blockBytesMax(start);
    return fits && tail.bytes > TRAILER_BYTES && document > lastIn(tail);
  }

  /** Writes the document's block again. The list exists, and the cursor is at its tail. */
  #rewrite(term: string, document: number, packed: string | null): void {
    const tree = this.#tree;
    const start = this.#head + term;
    let [count, last] = [countIn(tree.value), lastIn(tree.value)];
    tree.moveFrom(start + u32(document));
    const isTail = tree.key.bytes === start.length + TAIL.length;
    const key = isTail ? start + TAIL : start + u32(documentIn(tree.key));
    const { source, at, bytes } = tree.value;
    const reader = new BlockReader(term);
    reader.open(source, at, at + bytes - (isTail ? TRAILER_BYTES : 0));
    tree.space.budget.spent += 8 * bytes;
    OUT.begin(bytes + (packed?.length ?? 0) + 2 * SLACK_BYTES);
    let has = reader.next();
    for (; has && reader.document < document; has = reader.next()) OUT.copy(reader);
    const isOld = has && reader.document === document;
    if (isOld) {
      const old = { source, at: reader.positionsAt, bytes: reader.at - reader.positionsAt };
      if (old.bytes === packed?.length && textIn(old) === packed) return;
      this.countedBytes -= entryBytes(old.bytes);
      has = reader.next();
    }
    const isAppended = isTail && !has && !isOld;
    if (packed !== null) {
      OUT.add(document, packed);
      this.countedBytes += entryBytes(packed.length);
    }
    for (; has; has = reader.next()) OUT.copy(reader);
    const added = Number(packed !== null) - Number(isOld);
    this.entries += added;
    count += added;
    if (isTail && OUT.bytes > 0) last = OUT.last;
    const entries = OUT.source.slice(0, OUT.bytes);
    if (isTail) this.#store(term, key, entries, { count, last, isAppended });
    else this.#storeClosed(term, key, entries);
    if (!isTail && added !== 0) {
      OUT.begin(TRAILER_BYTES);
      OUT.addTrailer(count, last);
      tree.get(start + TAIL);
      tree.replaceEnd(TRAILER_BYTES, OUT);
    }
    if (count > 0) return;
    tree.delete(start + TAIL);
    this.countedBytes -= listBytes(term);
  }

  /** A closed block that has become short joins the next one. */
  #storeClosed(term: string, key: string, entries: Uint8Array): void {
    const tree = this.#tree;
    const start = this.#head + term;
    if (4 * entries.length >= blockBytesMax(start)) {
      this.#store(term, key, entries, null);
      return;
    }
    tree.delete(key);
    if (entries.length === 0) return;
    tree.moveFrom(key);
    const { source, at, bytes } = tree.value;
    const isTail = tree.key.bytes === start.length + TAIL.length;
    const count = isTail ? countIn(tree.value) : 0;
    const reader = new BlockReader(term);
    OUT.begin(entries.length + bytes + SLACK_BYTES);
    for (reader.open(entries, 0, entries.length); reader.next();) OUT.copy(reader);
    reader.open(source, at, at + bytes - (isTail ? TRAILER_BYTES : 0));
    while (reader.next()) OUT.copy(reader);
    const tail = isTail ? { count, last: OUT.last, isAppended: false } : null;
    this.#store(term, textIn(tree.key), OUT.source.slice(0, OUT.bytes), tail);
  }

  /** Entries that are too many for one block begin with closed blocks. A list that grows at its end fills them. */
  #store(term: string, key: string, entries: Uint8Array, tail: Tail | null): void {
    const start = this.#head + term;
    const most = blockBytesMax(start) - (tail === null ? 0 : TRAILER_BYTES + DOCUMENT_BYTES);
    const isSplit = entries.length > most;
    const wanted = isSplit && tail?.isAppended !== true ? (2 * most) / 3 : most;
    const reader = new BlockReader(term);
    OUT.begin(entries.length + SLACK_BYTES);
    for (reader.open(entries, 0, entries.length); reader.next(); OUT.copy(reader)) {
      const grown = OUT.bytes + 1 + reader.at - reader.positionsAt;
      const isFull = grown > wanted || (wanted === most && reader.at === reader.end);
      if (!isSplit || OUT.bytes === 0 || !isFull) continue;
      this.#tree.putSpan(start + u32(OUT.last), OUT);
      OUT.begin(entries.length + SLACK_BYTES);
    }
    if (tail !== null) OUT.addTrailer(tail.count, tail.last);
    this.#tree.putSpan(key, OUT);
  }
}

interface Tail {
  readonly count: number;
  readonly last: number;
  /** Its last entry is new. */
  readonly isAppended: boolean;
}
