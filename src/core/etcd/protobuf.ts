/**
 * Protobuf's wire format: a reader and a writer that can be reused, and allocate nothing.
 *
 * 1. A field starts with its tag: its number times 8, plus its wire type. Callers switch on whole
 *    tags and skip the others. So a known number with another type counts as unknown, as in Go.
 * 2. Bad input never throws. The reader sets `isBad`, gives zeros, and has no more fields.
 * 3. `int` rounds beyond 2^53, which suits revisions and limits. Ids need `bigint`.
 * 4. The writer leaves out zeros and empty bytes, as proto3 does. `message` and `begin` do not.
 */
import { copyBytes } from '../../base/copy.ts';

export const WIRE = { VARINT: 0, FIXED_64: 1, BYTES: 2, FIXED_32: 5 } as const;

export const intTag = (field: number): number => field * 8 + WIRE.VARINT;
export const bytesTag = (field: number): number => field * 8 + WIRE.BYTES;

const TWO_32 = 0x1_0000_0000;
const VARINT_BYTES_MAX = 10;
const NONE = new Uint8Array(0);

export class ProtoReader {
  bytes: Uint8Array = NONE;
  at = 0;
  end = 0;
  isBad = false;
  /** Where the content that `span` has passed starts. It ends at `at`. */
  from = 0;
  /** The halves of the last varint, both signed. */
  #low = 0;
  #high = 0;

  begin(bytes: Uint8Array, at = 0, end = bytes.length): this {
    this.bytes = bytes;
    this.at = at;
    this.end = end;
    this.isBad = false;
    return this;
  }

  /** Reads the tag of the next field. Returns 0 if there is no further field. */
  tag(): number {
    if (this.at >= this.end) return 0;
    this.#varint();
    return this.#high !== 0 || this.#low < 8 ? this.#fail() : this.#low;
  }

  /** Reads an int64, an int32 or an enum. */
  int(): number {
    this.#varint();
    return this.#high === 0 ? this.#low >>> 0 : this.#high * TWO_32 + (this.#low >>> 0);
  }

  /** Reads an int64. For a uint64, pass the result to `BigInt.asUintN`. */
  bigint(): bigint {
    this.#varint();
    if ((this.#high | this.#low) === 0) return 0n;
    return (BigInt(this.#high) << 32n) | BigInt(this.#low >>> 0);
  }

  bool(): boolean {
    this.#varint();
    return (this.#high | this.#low) !== 0;
  }

  /** Passes bytes, a string or a message, which are then [`from`, `at`). Returns their length. */
  span(): number {
    this.#varint();
    return this.#pass(this.#high === 0 ? this.#low : -1);
  }

  /** Like `span`, but returns a view, which is an allocation. */
  view(): Uint8Array {
    this.span();
    return this.bytes.subarray(this.from, this.at);
  }

  /** Limits the reader to the message that comes next. Pass the result to `leave`. */
  enter(): number {
    const { end } = this;
    this.span();
    this.end = this.at;
    this.at = this.from;
    return end;
  }

  leave(end: number): void {
    this.at = this.isBad ? end : this.end;
    this.end = end;
  }

  skip(tag: number): void {
    const wire = tag & 7;
    if (wire === WIRE.VARINT) this.#varint();
    else if (wire === WIRE.BYTES) this.span();
    else if (wire === WIRE.FIXED_64) this.#pass(8);
    else this.#pass(wire === WIRE.FIXED_32 ? 4 : -1);
  }

  #pass(length: number): number {
    if (length < 0 || length > this.end - this.at) return this.#fail();
    this.from = this.at;
    this.at += length;
    return length;
  }

  #varint(): void {
    const { bytes, end } = this;
    let { at } = this;
    let low = 0;
    let high = 0;
    for (let shift = 0; shift < 7 * VARINT_BYTES_MAX && at < end; shift += 7) {
      const byte = bytes[at++]!;
      if (shift < 32) low |= (byte & 0x7f) << shift;
      if (shift === 28) high = (byte & 0x7f) >>> 4;
      else if (shift > 28) high |= (byte & 0x7f) << (shift - 32);
      if (byte >= 0x80) continue;
      if (shift === 63 && byte > 1) break;
      this.at = at;
      this.#low = low;
      this.#high = high;
      return;
    }
    this.#fail();
  }

  #fail(): 0 {
    this.isBad = true;
    this.at = this.end;
    this.from = this.end;
    this.#low = 0;
    this.#high = 0;
    return 0;
  }
}

/** The bytes of a length, or of another integer below 2^32. */
export const varintBytes = (value: number): number => (((31 - Math.clz32(value | 1)) / 7) | 0) + 1;

const BYTES_FIRST = 256;
/** `clear` frees a larger buffer. */
const BYTES_KEPT_MAX = 4 * 1024 * 1024;

export class ProtoWriter {
  /** The message is [0, `used`). Any write may replace the array. */
  bytes = new Uint8Array(BYTES_FIRST);
  used = 0;

  clear(): this {
    if (this.bytes.length > BYTES_KEPT_MAX) this.bytes = new Uint8Array(BYTES_FIRST);
    this.used = 0;
    return this;
  }

  /** A copy of the message. */
  copy(): Uint8Array {
    return this.bytes.slice(0, this.used);
  }

  /** Writes a field with any safe integer. */
  int(field: number, value: number): void {
    if (value === 0) return;
    this.#varint(intTag(field), 0);
    this.#varint(value | 0, Math.floor(value / TWO_32) | 0);
  }

  /** Writes a field with an int64 or a uint64. */
  bigint(field: number, value: bigint): void {
    if (value === 0n) return;
    this.#varint(intTag(field), 0);
    this.#varint(Number(BigInt.asIntN(32, value)), Number(BigInt.asIntN(32, value >> 32n)));
  }

  bool(field: number, value: boolean): void {
    this.int(field, value ? 1 : 0);
  }

  /** Writes a field with bytes or a string, unless it is empty. */
  span(field: number, source: Uint8Array, at = 0, end = source.length): void {
    if (at < end) this.message(field, source, at, end);
  }

  /** Writes an encoded message or an element of a list, even if it is empty. */
  message(field: number, source: Uint8Array, at = 0, end = source.length): void {
    this.head(field, end - at);
    this.raw(source, at, end);
  }

  /** Writes the tag and the length of a field whose content follows. */
  head(field: number, length: number): void {
    this.#varint(bytesTag(field), 0);
    this.#varint(length, 0);
  }

  /** Appends fields that are already encoded. */
  raw(source: Uint8Array, at = 0, end = source.length): void {
    const to = this.reserve(end - at);
    copyBytes(this.bytes, to, source, at, end - at);
  }

  /** Starts a message of unknown length. Pass the result to `end`. */
  begin(field: number): number {
    this.head(field, 0);
    return this.used;
  }

  /** Moves the content if its length needs more than one byte. */
  end(start: number): void {
    const length = this.used - start;
    const more = varintBytes(length) - 1;
    if (more > 0) {
      this.reserve(more);
      this.bytes.copyWithin(start + more, start, start + length);
    }
    this.used = start - 1;
    this.#varint(length, 0);
    this.used += length;
  }

  /** Adds `length` bytes for the caller to fill. Returns their offset. */
  reserve(length: number): number {
    const at = this.used;
    if (at + length > this.bytes.length) this.#grow(length);
    this.used = at + length;
    return at;
  }

  #grow(length: number): void {
    const larger = new Uint8Array(Math.max(2 * this.bytes.length, this.used + length));
    larger.set(this.bytes);
    this.bytes = larger;
  }

  #varint(lowHalf: number, highHalf: number): void {
    if (this.used + VARINT_BYTES_MAX > this.bytes.length) this.#grow(VARINT_BYTES_MAX);
    const { bytes } = this;
    let { used } = this;
    let low = lowHalf;
    let high = highHalf;
    while (high !== 0 || (low & ~0x7f) !== 0) {
      bytes[used++] = low | 0x80;
      low = (low >>> 7) | (high << 25);
      high >>>= 7;
    }
    bytes[used++] = low;
    this.used = used;
  }
}
