/** Joins the streamed arrays of several groups into one, in the order of the keys. Each item is a bulk string or a null. */
import { RESULT_HEAD_BYTES } from '../../core/commands/result-reader.ts';
import { RespWriter } from '../../core/commands/writer.ts';
import type { ReplySource } from '../clients/outlets.ts';

const LF = 10;
const PIECE_BYTES = 256 * 1024;

interface Part {
  /** Null: the part has come whole. */
  readonly source: ReplySource | null;
  /** Its unread bytes start at `at`. */
  bytes: Uint8Array;
  at: number;
  /** The head of its array has been read. */
  hasBegun: boolean;
}

export class MergedSource implements ReplySource {
  readonly #parts: readonly Part[];
  /** For each key, the part that has it. */
  readonly #partOf: readonly number[];
  readonly #out = new RespWriter();
  /** The key whose item comes next, or -1 before the head of the array. */
  #key = -1;
  /** The start of that item's first line, and after that line the number of its other bytes. */
  #line = '';
  #left = 0;

  /** A part is a source, or the value of an ordinary result. */
  constructor(parts: readonly (ReplySource | Uint8Array)[], partOf: readonly number[]) {
    this.#partOf = partOf;
    this.#parts = parts.map((part) =>
      part instanceof Uint8Array
        ? { source: null, bytes: part, at: RESULT_HEAD_BYTES, hasBegun: false }
        : { source: part, bytes: new Uint8Array(0), at: 0, hasBegun: false },
    );
  }

  get state(): ReplySource['state'] {
    if (this.#key === this.#partOf.length) return 'done';
    const states = this.#parts.map(({ source }) => source?.state);
    return states.find((state) => state === 'outdated' || state === 'lost') ?? 'open';
  }

  /** It asks for one slice at most. */
  take(): Uint8Array | null {
    const out = this.#out;
    let hasTaken = false;
    out.arena.rewind();
    if (this.#key < 0) out.array(this.#partOf.length);
    this.#key = Math.max(0, this.#key);
    while (this.#key < this.#partOf.length && out.mark < PIECE_BYTES) {
      const part = this.#parts[this.#partOf[this.#key]!]!;
      if (part.at < part.bytes.length) {
        this.#read(part);
        continue;
      }
      const bytes = hasTaken ? null : part.source!.take();
      if (bytes === null) break;
      hasTaken = true;
      part.bytes = bytes;
      part.at = 0;
    }
    return hasTaken || out.mark > 0 ? out.arena.take() : null;
  }

  close(): void {
    for (const { source } of this.#parts) source?.close();
  }

  #read(part: Part): void {
    if (this.#left > 0) {
      const length = Math.min(this.#left, part.bytes.length - part.at, PIECE_BYTES);
      this.#out.copy(part.bytes, part.at, length);
      part.at += length;
      this.#left -= length;
      if (this.#left === 0) this.#key++;
      return;
    }
    const byte = part.bytes[part.at++]!;
    this.#line += String.fromCharCode(byte);
    if (byte !== LF) return;
    if (part.hasBegun) {
      const length = Number.parseInt(this.#line.slice(1), 10);
      this.#out.raw(this.#line);
      if (length >= 0) this.#left = length + 2;
      else this.#key++;
    }
    part.hasBegun = true;
    this.#line = '';
  }
}
