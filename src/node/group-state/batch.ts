/**
 * Collects one group's requests of one turn: the writes as the body of an entry, and the reads.
 *
 * 1. Each row records its requester and its slot, the request's number at that requester.
 * 2. Commands that are adjacent in their source are copied together when the run ends. A turn with
 *    one kind of request needs one copy. The source bytes must not change until `take` or `keep`.
 * 3. The caller may recycle a batch after answering it. The batch after the next reuses its memory.
 */

import { BytePool } from '../../base/byte-pool.ts';
import { copyBytes } from '../../base/copy.ts';
import { clearList } from '../../base/lists.ts';
import { operationAt, sizeAt } from '../../core/command.ts';
import type { ReadBatch } from '../../core/engine/state.ts';
import { ENTRY_HEADER_BYTES } from '../../core/entry.ts';
import {
  ORIGIN_BYTES,
  ORIGINS_MAX,
  type Origin,
  writeOrigins,
} from '../../core/forward/origins.ts';
import { ENTRY_BODY_BYTES_MAX } from '../../core/types.ts';
import type { Requester } from '../clients/requester.ts';

const BYTES_INITIAL = 16 * 1024;
/** Small, because one entry in the log keeps its whole buffer alive. */
const ENTRY_POOL_BYTES = 16 * 1024;
/** 32 bytes. Allocating a longer array costs a small turn more than its other work on it. */
const ORDINALS_INITIAL = 8;
const NONE = new Uint8Array(0);

/** One request. The object is reused for the next request, so callees must not keep it. */
export interface RoutedRequest {
  requester: Requester;
  slot: number;
  operation: number;
  source: Uint8Array;
  at: number;
  bytes: number;
}

/** Where a request's command lies. */
export type RequestBytes = Pick<RoutedRequest, 'source' | 'at' | 'bytes'>;

/** The request whose command is all of `source`. */
export const requestOf = (
  requester: Requester,
  slot: number,
  source: Uint8Array,
  operation = operationAt(source, 0),
): RoutedRequest => ({ requester, slot, operation, source, at: 0, bytes: source.length });

/** A copy of the request's command. */
export const commandOf = ({ source, at, bytes }: RoutedRequest): Uint8Array =>
  new Uint8Array(source.subarray(at, at + bytes));

/** A copy of the request that may be kept. */
export const copyOf = (request: RoutedRequest): RoutedRequest => ({
  ...request,
  source: commandOf(request),
  at: 0,
});

/** Uses plain arrays, because V8 does not treat a number from a Float64Array as a small integer. */
export class Rows {
  count = 0;
  readonly requester: Requester[] = [];
  readonly slot: number[] = [];

  push(requester: Requester, slot: number): void {
    this.requester[this.count] = requester;
    this.slot[this.count] = slot;
    this.count++;
  }

  clear(): void {
    this.count = 0;
  }
}

/** A growing buffer. The last appended run stays in its source until it must be copied. */
class Bytes {
  #bytes: Uint8Array = NONE;
  #copied = 0;
  #source: Uint8Array = NONE;
  #from = 0;
  #to = 0;

  get used(): number {
    return this.#copied + this.#to - this.#from;
  }

  append(source: Uint8Array, at: number, size: number): void {
    if (source !== this.#source || at !== this.#to) {
      if (this.#to > this.#from) this.#copyRun();
      this.#source = source;
      this.#from = at;
    }
    this.#to = at + size;
  }

  /** Empties the buffer into `bytes`, after `reserved` free bytes. */
  takeInto(bytes: Uint8Array, reserved: number): Uint8Array {
    if (this.#copied > 0) bytes.set(this.#bytes.subarray(0, this.#copied), reserved);
    copyBytes(bytes, reserved + this.#copied, this.#source, this.#from, this.#to - this.#from);
    this.#copied = 0;
    this.#source = NONE;
    this.#from = 0;
    this.#to = 0;
    return bytes;
  }

  /** Copies the last run now, so that its source may change. */
  keep(): void {
    if (this.#to > this.#from) this.#copyRun();
    this.#source = NONE;
  }

  #copyRun(): void {
    const end = this.used;
    if (end > this.#bytes.length) {
      const bytes = new Uint8Array(Math.max(BYTES_INITIAL, end, this.#bytes.length * 2));
      bytes.set(this.#bytes.subarray(0, this.#copied));
      this.#bytes = bytes;
    }
    this.#bytes.set(this.#source.subarray(this.#from, this.#to), this.#copied);
    this.#copied = end;
    this.#from = this.#to;
  }
}

export interface WriteBatch {
  /** Space for the entry header, then the commands and their origins, as Raft's `propose` expects. */
  readonly bytes: Uint8Array;
  readonly rows: Rows;
}

/** The unsealed entry of one command that has no requester. */
export function entryOf(command: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(ENTRY_HEADER_BYTES + command.length);
  bytes.set(command, ENTRY_HEADER_BYTES);
  writeOrigins(bytes, []);
  return bytes;
}

export class WriteBatchBuilder {
  rows = new Rows();
  /** The number of rows that are from earlier turns. */
  keptRows = 0;
  readonly origins: Origin[] = [];
  #spare: Rows | null = null;
  readonly #entries = new BytePool(ENTRY_POOL_BYTES);
  readonly #body = new Bytes();

  get bodyBytes(): number {
    return this.#body.used;
  }

  /** Call it when the batch stays open for a later turn. */
  keep(): void {
    this.#body.keep();
    this.keptRows = this.rows.count;
  }

  append(source: Uint8Array, at: number, size: number): void {
    this.#body.append(source, at, size);
  }

  /** Returns a copy of the collected writes, with the encoded ceilings, and starts a new batch. */
  take(ceilings: Uint8Array | null = null): WriteBatch {
    this.keptRows = 0;
    const { rows, origins } = this;
    this.rows = this.#spare ?? new Rows();
    this.#spare = null;
    const { used } = this.#body;
    const originRows = origins.length + (ceilings === null ? 0 : 1);
    const originBytes = originRows * ORIGIN_BYTES;
    // An entry that has no space for its origins says so, and followers wait for our reply.
    const isFitting = originRows <= ORIGINS_MAX && used + originBytes <= ENTRY_BODY_BYTES_MAX;
    const length = ENTRY_HEADER_BYTES + used + (isFitting ? originBytes : 0);
    const bytes = this.#body.takeInto(this.#entries.blank(length), ENTRY_HEADER_BYTES);
    if (isFitting) writeOrigins(bytes, origins, ceilings);
    clearList(origins);
    return { bytes, rows };
  }

  /** Frees the bytes of the last batch, which was refused. Its neighbours would keep them alive. */
  discard(bytes: Uint8Array): void {
    this.#entries.free(bytes);
  }

  /** Reuses `rows`. The caller must not use them again. */
  recycle(rows: Rows): void {
    rows.clear();
    this.#spare = rows;
  }
}

/** The next batch is probably about as large as this one, so allow for a quarter more. */
const nextCapacity = (count: number): number => Math.max(ORDINALS_INITIAL, count + (count >>> 2));

export interface ReadRows {
  readonly batch: ReadBatch;
  readonly rows: Rows;
}

/** The request in this row of the batch. Its command starts at `at`. */
export function requestAt({ batch: { bytes: source }, rows }: ReadRows, row: number, at: number) {
  const operation = operationAt(source, at);
  const bytes = sizeAt(source, at);
  return { requester: rows.requester[row]!, slot: rows.slot[row]!, operation, source, at, bytes };
}

/** Yields the batch's requests in their order, each with its row. */
export function* requestsIn(reads: ReadRows): Generator<[RoutedRequest, number]> {
  for (let row = 0, at = 0; row < reads.rows.count; row++, at += sizeAt(reads.batch.bytes, at))
    yield [requestAt(reads, row, at), row];
}

export class ReadBatchBuilder {
  rows = new Rows();
  #ordinals = new Uint32Array(ORDINALS_INITIAL);
  #spare: ReadRows | null = null;
  readonly #body = new Bytes();

  /** `ordinal`: how many commands of the turn's entry come before the read. */
  add({ requester, slot, source, at, bytes }: RoutedRequest, ordinal = 0): void {
    this.#body.append(source, at, bytes);
    const row = this.rows.count;
    if (row === this.#ordinals.length) this.#growOrdinals();
    this.#ordinals[row] = ordinal;
    this.rows.push(requester, slot);
  }

  take(): ReadRows {
    const { rows } = this;
    const { used } = this.#body;
    const spare = this.#spare;
    const reusable = spare !== null && spare.batch.bytes.length >= used ? spare.batch.bytes : null;
    const bytes = this.#body.takeInto(reusable ?? new Uint8Array(used), 0);
    const batch = { bytes, used, count: rows.count, ordinals: this.#ordinals };
    this.rows = spare?.rows ?? new Rows();
    this.#ordinals = spare?.batch.ordinals ?? new Uint32Array(nextCapacity(rows.count));
    this.#spare = null;
    return { batch, rows };
  }

  /** Reuses the memory of `reads`. The caller must not use them again. */
  recycle(reads: ReadRows): void {
    reads.rows.clear();
    this.#spare = reads;
  }

  #growOrdinals(): void {
    const ordinals = new Uint32Array(this.#ordinals.length * 2);
    ordinals.set(this.#ordinals);
    this.#ordinals = ordinals;
  }
}
