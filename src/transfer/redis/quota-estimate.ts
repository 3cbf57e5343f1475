/** Estimates what a key's value counts towards the quota of a new cluster, from the value's parts. */

import { chunkedTypeNamed, dataTypeNamed } from '../../core/apply/data-types.ts';
import { BLOCK_BYTES_MAX } from '../../core/commands/cells/blocks.ts';
import { CELL_OVERHEAD_BYTES, type CollectionType } from '../../core/commands/collection.ts';
import { HASH, LIST, SET, STREAM, ZSET } from '../../core/commands/value-types.ts';
import { SMALL, SMALL_HASH } from '../../core/engine/collections/open-collection.ts';
import { cellOverheadOf, discountOf } from '../../core/engine/collections/quota.ts';
import { MOVABLE_BYTES_MIN } from '../../core/engine/table/pinned.ts';
import { SCORE_BYTES } from '../../core/features/zsets/public.ts';
import { bytesIn, type HashPart, type Part, type StreamPart, wordsOfPart } from '../parts.ts';
import { inRanges } from '../string-ranges.ts';

const TYPES: Readonly<Record<string, CollectionType>> = {
  hash: HASH,
  list: LIST,
  set: SET,
  zset: ZSET,
  stream: STREAM,
};
/** The cells are in docs/internals/formats/collections.md. A pending entry has two of them. */
const STREAM_BYTES = { ENTRY: 17, WORD: 1, PENDING: 70 };
const PENDING_SEQUENCE = 3;
const DEADLINE_BYTES = 8;
const BLOCK_OVERHEAD_BYTES = CELL_OVERHEAD_BYTES + 4;

export class QuotaEstimate {
  #type: CollectionType | null = null;
  /** The cells of each sequence, and the bytes of their keys and values. */
  readonly #sequences = STREAM.orders.map(() => ({ cells: 0, bytes: 0 }));
  /** The bytes of the elements that are long enough to leave memory. */
  #longBytes = 0;

  add(part: Part): void {
    for (const each of inRanges(part, BLOCK_BYTES_MAX)) this.#add(each);
  }

  #add(part: Part): void {
    for (const { length } of wordsOfPart(part))
      if (length >= MOVABLE_BYTES_MIN) this.#longBytes += length;
    this.#type = TYPES[part.type] ?? dataTypeNamed(part.type)?.shape ?? null;
    if ('offset' in part) this.#count(0, 0, part.bytes.length + BLOCK_OVERHEAD_BYTES);
    else if (part.type === 'string') this.#count(0, 0, part.value.length);
    else if ('value' in part) this.#count(0, 1, part.value.length);
    else if ('chunk' in part) {
      const { cells } = chunkedTypeNamed(part.type)!.contentOf(part.chunk);
      for (const { length } of cells) this.#count(0, 1, length);
    } else if (part.type === 'stream') this.#addStream(part);
    else if (part.type === 'hash') this.#addHash(part);
    else if (part.type === 'zset') {
      const members = part.elements.filter((_, at) => at % 2 === 0);
      const bytes = bytesIn(members) + SCORE_BYTES * members.length;
      for (const sequence of [0, 1]) this.#count(sequence, members.length, bytes);
    } else this.#count(0, part.elements.length, bytesIn(part.elements));
  }

  get bytes(): number {
    const type = this.#type;
    if (type === null) return this.#sequences[0]!.bytes;
    const small = type === HASH ? SMALL_HASH : SMALL;
    let [flatBytes, allCells, overheadBytes] = [0, 0, type.metaBytes];
    for (const [sequence, { cells, bytes }] of this.#sequences.entries()) {
      const isSmall = cells <= small.cells && bytes <= small.bytes;
      flatBytes += bytes + CELL_OVERHEAD_BYTES * cells;
      allCells += cells;
      overheadBytes += cells * cellOverheadOf(type, sequence, isSmall);
    }
    return flatBytes - discountOf(flatBytes, allCells, overheadBytes);
  }

  /** What can leave memory: a string or a small collection as a whole, and of a large one only the long elements. */
  get movableBytes(): number {
    const small = this.#type === HASH ? SMALL_HASH : SMALL;
    const isPaged = this.#sequences.some((it) => it.cells > small.cells || it.bytes > small.bytes);
    if (this.#type !== null && isPaged) return this.#longBytes;
    return this.bytes < MOVABLE_BYTES_MIN ? 0 : this.bytes;
  }

  #addHash({ elements, expiresAt = [] }: HashPart): void {
    this.#count(0, elements.length / 2, bytesIn(elements));
    for (const [at, time] of expiresAt.entries()) {
      if (time === null) continue;
      const bytes = elements[2 * at]!.length + DEADLINE_BYTES;
      for (const sequence of [1, 2]) this.#count(sequence, 1, bytes);
    }
  }

  #addStream({ entries, pending }: StreamPart): void {
    const { ENTRY, WORD, PENDING } = STREAM_BYTES;
    for (const { fields } of entries)
      this.#count(0, 1, ENTRY + bytesIn(fields) + WORD * fields.length);
    this.#count(PENDING_SEQUENCE, 2 * pending.length, PENDING * pending.length);
  }

  #count(sequence: number, cells: number, bytes: number): void {
    this.#sequences[sequence]!.cells += cells;
    this.#sequences[sequence]!.bytes += bytes;
  }
}
