/**
 * Writes the numbers and strings of RDB, and hands them on in chunks.
 *
 * A script may store what DUMP returns. So a released feature level must go on writing the same bytes.
 */
import { putU16, putU32, putU32BE, putU64BE } from '../../base/bytes.ts';
import { copyBytes } from '../../base/copy.ts';
import { parseClampedI64 } from '../../base/text.ts';
import { WORK } from '../budget/budget.ts';
import type { Job } from '../budget/job.ts';
import type { Meter } from '../budget/meter.ts';
import { type Span, viewOf } from '../commands/collection.ts';
import { Crc64 } from './crc64.ts';
import { PIECE_BYTES, PREFIX } from './format.ts';
import { compress } from './lzf.ts';

const BUFFER_BYTES = 2048;
/** Shorter strings gain little. */
const COMPRESSED_BYTES_MIN = 64;
const I32_TEXT_BYTES_MAX = 11;
/** It holds nothing between calls. */
const BITS = new DataView(new ArrayBuffer(8));

/** At most one buffer of an output that has ended. Allocating one costs more than a small DUMP. */
const spareBuffers: Uint8Array[] = [];

/** A span spares a view, which costs more than writing a short string. */
export type Text = Uint8Array | Span;

function* pause(): Job {
  yield;
}

/** A job that has ended, and so can be shared. */
const ENDED = pause();
ENDED.return();

/** It gets the bytes [at, at + count), which are valid only during the call. */
export type ChunkSink = (source: Uint8Array, at: number, count: number) => void;

export class RdbOutput {
  readonly meter: Meter;
  readonly #sink: ChunkSink;
  readonly #crc = new Crc64();
  readonly #buffer = spareBuffers.pop() ?? new Uint8Array(BUFFER_BYTES);
  #used = 0;

  constructor(meter: Meter, sink: ChunkSink) {
    this.meter = meter;
    this.#sink = sink;
  }

  byte(value: number): void {
    this.#buffer[this.#reserve(1)] = value;
  }

  u16(value: number): void {
    putU16(this.#buffer, this.#reserve(2), value);
  }

  i64(value: bigint): void {
    BITS.setBigInt64(0, value);
    this.#putBits();
  }

  double(value: number): void {
    BITS.setFloat64(0, value);
    this.#putBits();
  }

  /** Without their length. It does not pause, so they should be at most a piece. */
  bytes(bytes: Uint8Array): void {
    const { length } = bytes;
    if (length <= BUFFER_BYTES) copyBytes(this.#buffer, this.#reserve(length), bytes, 0, length);
    else {
      this.#flush();
      this.#send(bytes, length);
    }
  }

  length(value: number): void {
    if (value < 0x40) this.byte(value);
    else if (value < 0x4000) {
      this.byte(0x40 | (value >>> 8));
      this.byte(value);
    } else if (value <= 0xffff_ffff) {
      this.byte(PREFIX.U32);
      putU32BE(this.#buffer, this.#reserve(4), value);
    } else {
      this.byte(PREFIX.U64);
      putU64BE(this.#buffer, this.#reserve(8), value);
    }
  }

  /** A value in the form of a length. A negative one wraps around. */
  u64(value: bigint): void {
    if (value >= 0n && value <= 0xffff_ffffn) {
      this.length(Number(value));
      return;
    }
    BITS.setBigUint64(0, value);
    this.byte(PREFIX.U64);
    for (const at of [0, 4]) putU32BE(this.#buffer, this.#reserve(4), BITS.getUint32(at));
  }

  /** Run the job at once. It gives the caller a chance to pause. */
  string(text: Text): Job {
    if (text instanceof Uint8Array) return this.#string(text, 0, text.length);
    return this.#string(text.source, text.at, text.bytes);
  }

  /** A new job would cost as much as a short string. */
  #string(source: Uint8Array, at: number, bytes: number): Job {
    this.meter.spend(4 * WORK.CELL);
    if (bytes >= COMPRESSED_BYTES_MIN) return this.#longString(viewOf({ source, at, bytes }));
    if (bytes > I32_TEXT_BYTES_MAX || !this.#putInteger(source, at, at + bytes)) {
      this.length(bytes);
      copyBytes(this.#buffer, this.#reserve(bytes), source, at, bytes);
    }
    return this.meter.isDue ? pause() : ENDED;
  }

  *#longString(bytes: Uint8Array): Job {
    const { length } = bytes;
    const packed = yield* compress(bytes, this.meter);
    // The two more fields take at most six bytes.
    const stored = packed.length + 6 < length ? packed : bytes;
    if (stored !== bytes) {
      this.byte(PREFIX.LZF);
      this.length(stored.length);
    }
    this.length(length);
    for (let at = 0; at < stored.length; at += PIECE_BYTES) {
      if (at > 0 && this.meter.isDue) yield;
      this.bytes(stored.length <= PIECE_BYTES ? stored : stored.subarray(at, at + PIECE_BYTES));
    }
    if (this.meter.isDue) yield;
  }

  /** Ends the output with the checksum of all that it has had. Nothing may be written afterwards. */
  end(): void {
    this.#flush();
    const { bytes } = this.#crc;
    this.#sink(bytes, 0, bytes.length);
    spareBuffers[0] = this.#buffer;
  }

  #putInteger(text: Uint8Array, from: number, to: number): boolean {
    const value = parseClampedI64(text, from, to) ?? Number.NaN;
    if ((value | 0) !== value) return false;
    if ((value << 24) >> 24 === value) {
      this.byte(PREFIX.I8);
      this.byte(value);
    } else if ((value << 16) >> 16 === value) {
      this.byte(PREFIX.I16);
      this.u16(value);
    } else {
      this.byte(PREFIX.I32);
      putU32(this.#buffer, this.#reserve(4), value);
    }
    return true;
  }

  #putBits(): void {
    putU32(this.#buffer, this.#reserve(4), BITS.getUint32(4));
    putU32(this.#buffer, this.#reserve(4), BITS.getUint32(0));
  }

  #reserve(count: number): number {
    if (this.#used + count > BUFFER_BYTES) this.#flush();
    this.#used += count;
    return this.#used - count;
  }

  #flush(): void {
    this.#send(this.#buffer, this.#used);
    this.#used = 0;
  }

  #send(bytes: Uint8Array, count: number): void {
    this.meter.spend(2 * count);
    this.#crc.add(bytes, 0, count);
    this.#sink(bytes, 0, count);
  }
}
