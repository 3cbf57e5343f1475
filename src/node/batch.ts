/**
 * One group's commands of one turn, gathered as the body of the entry they become, and its reads.
 *
 * 1. Each row remembers who asked: `requester` is a connection's number, or -1 - n for stream n of
 *    another node's forwarded requests; `slot` is the request's number with that requester.
 * 2. Commands that stand behind each other where they come from are copied at once, when something
 *    else follows: a turn of one kind of request is one copy. Until `take` their bytes must stand.
 * 3. Who has answered what was taken may give it back: the next but one is gathered in its memory.
 */

import { ENTRY_HEADER_BYTES } from '../core/entry.ts';
import type { ReadBatch } from '../core/store/state.ts';
import type { Requester } from './owners.ts';

const BYTES_FIRST = 16 * 1024;
/** An array of 32 bytes: a longer one costs a small turn more than all that it does with it. */
const ORDINALS_FIRST = 8;
const NONE = new Uint8Array(0);

/** Filled in anew for the next request: nobody keeps it. */
export interface Routed {
  requester: Requester;
  slot: number;
  operation: number;
  source: Uint8Array;
  at: number;
  bytes: number;
}

/** No typed arrays: what comes out of one of doubles is none of the engine's small integers any more. */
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

/** Bytes that grow; the last run of them is still where it comes from. */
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
      this.#copyRun();
      this.#source = source;
      this.#from = at;
    }
    this.#to = at + size;
  }

  /** All of it as bytes of their own, behind `reserved` free ones; empty afterwards. */
  take(reserved: number): Uint8Array {
    return this.takeInto(new Uint8Array(reserved + this.used), reserved);
  }

  /** The same in `bytes`, which have room for it. */
  takeInto(bytes: Uint8Array, reserved: number): Uint8Array {
    if (this.#copied > 0) bytes.set(this.#bytes.subarray(0, this.#copied), reserved);
    bytes.set(this.#source.subarray(this.#from, this.#to), reserved + this.#copied);
    this.#copied = 0;
    this.#source = NONE;
    this.#from = 0;
    this.#to = 0;
    return bytes;
  }

  #copyRun(): void {
    const end = this.used;
    if (end > this.#bytes.length) {
      const bytes = new Uint8Array(Math.max(BYTES_FIRST, end, this.#bytes.length * 2));
      bytes.set(this.#bytes.subarray(0, this.#copied));
      this.#bytes = bytes;
    }
    this.#bytes.set(this.#source.subarray(this.#from, this.#to), this.#copied);
    this.#copied = end;
    this.#from = this.#to;
  }
}

export interface WriteBatch {
  /** Room for the header, then the commands: what Raft's `propose` takes. */
  readonly bytes: Uint8Array;
  readonly rows: Rows;
}

export class WriteGather {
  rows = new Rows();
  #spare: Rows | null = null;
  readonly #body = new Bytes();

  get bodyBytes(): number {
    return this.#body.used;
  }

  append(source: Uint8Array, at: number, size: number): void {
    this.#body.append(source, at, size);
  }

  /** What was gathered, in bytes of its own; the gather is empty afterwards. */
  take(): WriteBatch {
    const { rows } = this;
    this.rows = this.#spare ?? new Rows();
    this.#spare = null;
    return { bytes: this.#body.take(ENTRY_HEADER_BYTES), rows };
  }

  /** Nobody has a use for these rows any more. */
  giveBack(rows: Rows): void {
    rows.clear();
    this.#spare = rows;
  }
}

/** Room for as many reads as this batch had, and a few more: the next one is much like it. */
const roomAfter = (count: number): number => Math.max(ORDINALS_FIRST, count + (count >>> 2));

export interface ReadRows {
  readonly batch: ReadBatch;
  readonly rows: Rows;
}

export class ReadGather {
  rows = new Rows();
  #ordinals = new Uint32Array(ORDINALS_FIRST);
  #spare: ReadRows | null = null;
  readonly #body = new Bytes();

  /** `ordinal`: how many commands of the turn's entry come before the read. */
  append(source: Uint8Array, at: number, size: number, ordinal: number): void {
    this.#body.append(source, at, size);
    const row = this.rows.count;
    if (row === this.#ordinals.length) this.#growOrdinals();
    this.#ordinals[row] = ordinal;
  }

  take(): ReadRows {
    const { rows } = this;
    const { used } = this.#body;
    const spare = this.#spare;
    const room = spare !== null && spare.batch.bytes.length >= used ? spare.batch.bytes : null;
    const bytes = room === null ? this.#body.take(0) : this.#body.takeInto(room, 0);
    const batch = { bytes, used, count: rows.count, ordinals: this.#ordinals };
    this.rows = spare?.rows ?? new Rows();
    this.#ordinals = spare?.batch.ordinals ?? new Uint32Array(roomAfter(rows.count));
    this.#spare = null;
    return { batch, rows };
  }

  /** Nobody has a use for these reads any more. */
  giveBack(reads: ReadRows): void {
    reads.rows.clear();
    this.#spare = reads;
  }

  #growOrdinals(): void {
    const ordinals = new Uint32Array(this.#ordinals.length * 2);
    ordinals.set(this.#ordinals);
    this.#ordinals = ordinals;
  }
}
