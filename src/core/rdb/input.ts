/**
 * Reads the numbers and strings of RDB from bytes that nobody vouches for.
 *
 * 1. Its methods are jobs. While one lacks bytes it yields with `isStarved` set, until `feed` or `end`.
 * 2. A length allocates nothing before its bytes have arrived, and never more than `stringBytesMax`.
 * 3. A string that it returns stays valid. It may be a view of a chunk, so chunks must not change.
 * 4. Damaged input is refused, so run the job through `refusalIn`.
 */
import { concatBytes, getU32, getU32BE, joinU64 } from '../../base/bytes.ts';
import { formatInteger } from '../../base/text.ts';
import { WORK } from '../budget/budget.ts';
import type { Job } from '../budget/job.ts';
import type { Meter } from '../budget/meter.ts';
import { Crc64 } from './crc64.ts';
import { expect, PREFIX } from './format.ts';
import { expand, RATIO_MAX } from './lzf.ts';

/** Stands for a string of more than `stringBytesMax`, which was passed over. Compare by identity. */
export const TOO_LONG = new Uint8Array(0);

const NO_LENGTH = 'a length has an unknown form';
/** It holds nothing between calls. */
const BITS = new DataView(new ArrayBuffer(8));

/** Little-endian. */
export function viewOf8(bytes: Uint8Array, at: number): DataView {
  BITS.setUint32(0, getU32(bytes, at + 4));
  BITS.setUint32(4, getU32(bytes, at));
  return BITS;
}

export class RdbInput {
  readonly meter: Meter;
  /** No string that is read from now on may be longer. */
  stringBytesMax: number;
  isStarved = false;
  /** A stream then loses its producers, and its released entries go to a consumer without a name. */
  isBeforeRedis8 = false;
  #bytes: Uint8Array = new Uint8Array(0);
  #at = 0;
  /** The offset of `#bytes` in the whole input. */
  #base = 0;
  #chunks: Uint8Array[] = [];
  #chunkBytes = 0;
  #hasEnded = false;
  /** It has had all bytes before `#bytes`. */
  #crc: Crc64 | null = null;

  constructor(meter: Meter, stringBytesMax: number) {
    this.meter = meter;
    this.stringBytesMax = stringBytesMax;
  }

  /** How many bytes have been read. */
  get offset(): number {
    return this.#base + this.#at;
  }

  feed(chunk: Uint8Array): void {
    this.#chunks.push(chunk);
    this.#chunkBytes += chunk.length;
    this.isStarved = false;
  }

  end(): void {
    this.#hasEnded = true;
    this.isStarved = false;
  }

  /** Call it before the first read. */
  beginChecksum(): void {
    this.#crc = new Crc64();
  }

  /** That of all bytes that have been read. */
  endChecksum(): Crc64 {
    const crc = this.#crc!;
    crc.add(this.#bytes, 0, this.#at);
    this.#crc = null;
    return crc;
  }

  *isAtEnd(): Job<boolean> {
    return !(yield* this.#fill(1));
  }

  *byte(): Job<number> {
    if (this.#at === this.#bytes.length) yield* this.#need(1);
    return this.#bytes[this.#at++]!;
  }

  *bytes(count: number): Job<Uint8Array> {
    if (this.#at + count > this.#bytes.length) yield* this.#need(count);
    this.#at += count;
    return this.#bytes.subarray(this.#at - count, this.#at);
  }

  *i64(): Job<bigint> {
    return viewOf8(yield* this.bytes(8), 0).getBigInt64(0);
  }

  *double(): Job<number> {
    return viewOf8(yield* this.bytes(8), 0).getFloat64(0);
  }

  /** A count or a size. One beyond 2^53 is rounded, and no input has as many bytes. */
  *length(): Job<number> {
    const first = yield* this.byte();
    return first < 0x40 ? first : yield* this.#longLength(first);
  }

  /** A length that is a value, and needs all of its 64 bits. */
  *u64(): Job<bigint> {
    const first = yield* this.byte();
    if (first !== PREFIX.U64) return BigInt(first < 0x40 ? first : yield* this.#longLength(first));
    const bytes = yield* this.bytes(8);
    return (BigInt(getU32BE(bytes, 0)) << 32n) | BigInt(getU32BE(bytes, 4));
  }

  /** It may be TOO_LONG. */
  *string(): Job<Uint8Array> {
    // Each further job would cost as much as a short string.
    const first = this.#at < this.#bytes.length ? this.#bytes[this.#at++]! : yield* this.byte();
    this.meter.spend(4 * WORK.CELL);
    if (first === PREFIX.LZF) return yield* this.#compressed();
    if (first >= PREFIX.I8) {
      expect(first <= PREFIX.I32, NO_LENGTH);
      const count = 1 << (first - PREFIX.I8);
      if (this.#at + count > this.#bytes.length) yield* this.#need(count);
      return formatInteger(this.#integer(count));
    }
    const length = first < 0x40 ? first : yield* this.#longLength(first);
    if (length > this.stringBytesMax) return yield* this.#skip(length);
    if (this.#at + length > this.#bytes.length) yield* this.#need(length);
    this.#at += length;
    return this.#bytes.subarray(this.#at - length, this.#at);
  }

  *#longLength(first: number): Job<number> {
    if (first < PREFIX.U32) return ((first & 0x3f) << 8) | (yield* this.byte());
    if (first === PREFIX.U32) return getU32BE(yield* this.bytes(4), 0);
    expect(first === PREFIX.U64, NO_LENGTH);
    const bytes = yield* this.bytes(8);
    return joinU64(getU32BE(bytes, 0), getU32BE(bytes, 4));
  }

  /** Reads a signed integer of 1, 2 or 4 bytes, which have arrived. */
  #integer(count: number): number {
    let value = 0;
    for (let left = count; left > 0; left--)
      value = (value >>> 8) | (this.#bytes[this.#at++]! << 24);
    return value >> (32 - 8 * count);
  }

  *#compressed(): Job<Uint8Array> {
    const packedBytes = yield* this.length();
    const length = yield* this.length();
    const isPossible = length <= RATIO_MAX * packedBytes && packedBytes <= 2 * length;
    expect(length > 0 && isPossible, 'a compressed string has a false length');
    if (length > this.stringBytesMax) return yield* this.#skip(packedBytes);
    return yield* expand(yield* this.bytes(packedBytes), length, this.meter);
  }

  *#skip(count: number): Job<Uint8Array> {
    for (let left = count; left > 0;) {
      yield* this.#need(1);
      const step = Math.min(left, this.#bytes.length - this.#at);
      this.#at += step;
      left -= step;
    }
    return TOO_LONG;
  }

  *#need(count: number): Job {
    expect(yield* this.#fill(count), 'it ends too early');
  }

  /** Makes the next `count` bytes lie together. False: the input has fewer. */
  *#fill(count: number): Job<boolean> {
    const held = this.#bytes.length - this.#at;
    while (held + this.#chunkBytes < count) {
      if (this.#hasEnded) return false;
      this.isStarved = true;
      yield;
    }
    if (held >= count) return true;
    const parts = held === 0 ? this.#chunks : [this.#bytes.subarray(this.#at), ...this.#chunks];
    this.#crc?.add(this.#bytes, 0, this.#at);
    this.#base += this.#at;
    this.#bytes = parts.length === 1 ? parts[0]! : concatBytes(parts);
    this.#at = 0;
    this.#chunks = [];
    this.#chunkBytes = 0;
    return true;
  }
}
