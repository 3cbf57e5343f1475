/**
 * The values that are not strings, as a running command sees them (ADR 0032).
 *
 * A collection has a few bytes of metadata, and one or more sequences of cells. A cell has a key and
 * a value. Finding, adding and removing a cell costs a logarithm of their number.
 */
import { equalRanges } from '../../base/copy.ts';
import type { ExpiringFields } from './cells/expiring-fields.ts';
import type { RespWriter } from './writer.ts';

/** The bytes [at, at + bytes) of `source`. */
export interface Span {
  readonly source: Uint8Array;
  readonly at: number;
  readonly bytes: number;
  /**
   * Only a cell's long value has this. Reading `source` then joins the pieces into a copy, which counts towards
   * `request-memory`. So a command that passes by a value looks only at `bytes`.
   */
  readonly pieces?: Pieces | undefined;
}

/** The pieces of a long value. All but the last have `pieceBytes` bytes. */
export interface Pieces {
  readonly count: number;
  readonly pieceBytes: number;
  /** Reads one piece, which is valid until the command yields. */
  read(piece: number): Span;
  /** Returns a copy of the whole value, and counts it. */
  join(): Uint8Array;
}

export const spanOf = (source: Uint8Array): Span => ({ source, at: 0, bytes: source.length });
export const viewOf = ({ source, at, bytes }: Span): Uint8Array => source.subarray(at, at + bytes);
export const copyOf = ({ source, at, bytes }: Span): Span => spanOf(source.slice(at, at + bytes));
export const EMPTY: Span = spanOf(new Uint8Array(0));

/** It makes no copy of a long value. `word` has no pieces. */
export function equalSpans(value: Span, word: Span): boolean {
  const { pieces } = value;
  if (value.bytes !== word.bytes) return false;
  for (let n = 0, from = word.at; n < (pieces?.count ?? 1); n++) {
    const { source, at, bytes } = pieces?.read(n) ?? value;
    if (!equalRanges(source, at, word.source, from, bytes)) return false;
    from += bytes;
  }
  return true;
}

/** The limit on a cell's key, and on a value in one piece. */
export const CELL_PART_BYTES_MAX = 8 * 1024 * 1024 + 1024;
/** A cell's flat bytes are its key, its value and this overhead (engine/collections/quota.ts). */
export const CELL_OVERHEAD_BYTES = 24;

/** A request may visit so many cells, or a script's command may. */
export const VISITS_MAX = 16 * 1024 * 1024;

export const ORDER = {
  /** Cells have no keys, and stay where they were inserted. */
  POSITION: 0,
  /** By a hash of the key. While there are few cells, in the order of insertion. */
  HASH: 1,
  /** By the bytes of the key. */
  BYTES: 2,
} as const;

export const PART = { KEY: 1, VALUE: 2 } as const;

/** What a reply has of each cell. */
export interface CellParts {
  /** PART bits. */
  readonly parts: number;
  /** So many bytes at the start of the key are left out. */
  readonly skippedBytes: number;
}

/** Where a search for a value stands. */
export interface ValueSearch {
  readonly value: Span;
  readonly isDown: boolean;
  /** The rank of the next cell, and the number of cells that the search may still visit. They must exist. */
  rank: number;
  left: number;
  /** The next cells are in the CPU's cache while `left` is above this number. It starts as `left`. */
  prefetchedTo: number;
  /** The CRC of the whole value, and those of its pieces, as far as the search has needed them. Both start empty. */
  readonly crcs: number[];
  readonly pieceCrcs: number[];
}

/** Adds cells to an empty sequence of a fresh collection. Nothing else may use the sequence before `end`. */
export interface Filler {
  /** The cell must come after all others in the order of a large sequence. Only ORDER.HASH needs `hash`. */
  add(key: Span, value: Span, hash: number): void;
  end(): void;
}

/**
 * A counted sequence with one current cell.
 *
 * 1. The moves return whether there is a current cell afterwards. A change leaves none.
 * 2. `key` and `value` are reused objects. They and their bytes are valid until the next move or
 *    change of this sequence. So they may be added to another sequence, but not to this one.
 * 3. Every method counts its own work.
 */
export interface Cells {
  readonly count: number;
  /** The flat bytes of the cells (engine/collections/quota.ts). */
  readonly bytes: number;
  /** Whether the sequence is small enough to lie inside the key's record. */
  readonly isSmall: boolean;
  readonly key: Span;
  readonly value: Span;
  /** The number of cells before the current one. */
  readonly rank: number;
  /** Only for a large sequence in ORDER.HASH: the current key's 31 bits of hash. */
  readonly hash: number;

  seek(rank: number): boolean;
  /** Drops the current cell, which may be the copy of a cold value. */
  forgetCell(): void;
  find(key: Span): boolean;
  /** Like `find`, but `value` is not valid afterwards. So it reads no cold value. */
  findKey(key: Span): boolean;
  /**
   * Only in ORDER.POSITION: advances the search through one leaf, past the cells whose bytes, length or CRC differ.
   * True: the cell at its rank may have the value, and is the current one. It reads no other cold value.
   */
  seekCandidate(search: ValueSearch): boolean;
  /** Only in ORDER.BYTES: moves to the first cell whose key is at least `key`. Returns its rank, or `count`. */
  seekFrom(key: Span): number;
  /** Only for a large sequence in ORDER.HASH: moves to the first cell whose hash is at least `hash`. */
  seekHash(hash: number): boolean;
  next(): boolean;
  previous(): boolean;
  /**
   * Writes the next cells of the same leaf as bulk strings, at most `most`, and returns their number. It
   * counts the work of as many calls of `next`. Afterwards only `next` or a new search may follow.
   */
  writeFollowing(out: RespWriter, parts: CellParts, most: number): number;
  /** Only in ORDER.POSITION: the same for the next cells with another value, which it only passes. */
  skipOthers(value: Span, most: number): number;
  /** Call it before a series of `findKeyOf`, between which the sequence neither moves nor changes. */
  beginFinding(): void;
  /** Only in ORDER.HASH: the same as `find(other.key)`, with the same work. It is faster while `other` moves forward. */
  findKeyOf(other: Cells): boolean;
  /** Only in ORDER.HASH: what `hash` is for this key in a large sequence. It counts the work of hashing. */
  hashOf(key: Span): number;

  /** Adds a cell, or replaces its value. True: the key is new. */
  put(key: Span, value: Span): boolean;
  /** Adds a cell, unless the key exists. Then that cell is the current one, and it returns false. */
  add(key: Span, value: Span): boolean;
  /** Only in ORDER.POSITION: the new cell gets this rank, from 0 to `count`. */
  insert(rank: number, value: Span): void;
  /** Only in ORDER.BYTES: adds a cell whose key is greater than all others. */
  append(key: Span, value: Span): void;
  /** Only from the capability `wholePages` on. */
  filler(): Filler;
  /** These two act on the current cell. */
  setValue(value: Span): void;
  remove(): void;
  /** Removes the ranks [from, to). Its cost does not depend on their number. */
  removeRange(from: number, to: number): void;
}

/** The first byte of a typed record's value. A string has none, and counts as 0. Features add the other codes. */
export const TYPE = {
  STRING: 0,
  HASH: 1,
  LIST: 2,
  SET: 3,
  ZSET: 4,
  STREAM: 5,
  LEASE: 6,
  /** A string in blocks (cells/blocks.ts). Clients cannot tell it from any other string. */
  LONG_STRING: 9,
} as const;

export const isString = (type: number): boolean =>
  type === TYPE.STRING || type === TYPE.LONG_STRING;

/** The type that clients see. */
export const shownType = (type: number): number => (type === TYPE.LONG_STRING ? TYPE.STRING : type);

export interface CollectionType {
  readonly code: number;
  /** The type's name, as the command TYPE replies it. */
  readonly name: string;
  /** The ORDER of each of its sequences. At most six. */
  readonly orders: readonly number[];
  /** The size of a collection's metadata, at most 256 bytes. The metadata starts as zeros. */
  readonly metaBytes: number;
  /** False: the key goes when a command leaves the first sequence empty. */
  readonly staysEmpty: boolean;
  /** A value longer than `piece-threshold` is stored in pieces. */
  readonly hasLongValues?: true;
}

/**
 * It is valid until its command ends. That of a missing key is empty, and its first change creates
 * the key. A change keeps the expiry.
 */
export interface Collection {
  readonly type: CollectionType;
  readonly exists: boolean;
  /** The first sequence. */
  readonly cells: Cells;
  readonly sequences: readonly Cells[];
  /** What the collection counts towards the quota at the group's feature level. */
  readonly bytes: number;
  /** Call `touch` before changing it. */
  readonly meta: DataView;
  /** Null, except for a hash whose fields may have deadlines. Its `cells` then include expired ones. */
  readonly expiring: ExpiringFields | null;
  /** Only for a hash, from feature level 5 on: lets its fields have deadlines. It is no change yet. */
  withDeadlines(): ExpiringFields;
  /** Marks the collection as changed, even if no cell changes. */
  touch(): void;
  /** Adds a keyspace notification of a stream to those of the running command. */
  notify(event: string): void;
}

/** The ranks [from, to). */
export interface Ranks {
  readonly from: number;
  readonly to: number;
}
