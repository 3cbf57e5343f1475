/** Reads and writes the fields of a protobuf message, whatever they mean. */
import { copyBytes } from '../../../base/copy.ts';
import { Arena } from '../../arena.ts';

export const WIRE = { VARINT: 0, FIXED_64: 1, BYTES: 2, FIXED_32: 5 } as const;

const TWO_32 = 0x1_0000_0000;

export class FieldReader {
  readonly bytes: Uint8Array;
  readonly end: number;
  at: number;
  isBroken = false;
  number = 0;
  wire = 0;
  /** Where the field's bytes begin. They end at `at`. */
  from = 0;
  #low = 0;
  #high = 0;

  constructor(bytes: Uint8Array, from: number, to: number) {
    this.bytes = bytes;
    this.at = from;
    this.end = to;
  }

  /** The last varint. Beyond 53 bits it is rounded. */
  get integer(): number {
    return this.#high * TWO_32 + (this.#low >>> 0);
  }

  get signed(): bigint {
    return (BigInt(this.#high) << 32n) | BigInt(this.#low >>> 0);
  }

  get unsigned(): bigint {
    return BigInt.asUintN(64, this.signed);
  }

  /** False: the message has ended, or is broken. */
  next(): boolean {
    if (this.at >= this.end || !this.varint()) return false;
    this.number = this.#low >>> 3;
    this.wire = this.#low & 7;
    if (this.number === 0 || this.#high !== 0) return this.#fail();
    switch (this.wire) {
      case WIRE.VARINT:
        return this.varint();
      case WIRE.BYTES:
        return this.varint() && this.#pass(this.integer);
      case WIRE.FIXED_64:
        return this.#pass(8);
      case WIRE.FIXED_32:
        return this.#pass(4);
      default:
        return this.#fail();
    }
  }

  varint(): boolean {
    this.#low = 0;
    this.#high = 0;
    for (let shift = 0; shift < 70 && this.at < this.end; shift += 7) {
      const byte = this.bytes[this.at++]!;
      const bits = byte & 0x7f;
      if (shift < 32) this.#low |= bits << shift;
      if (shift >= 28) this.#high |= shift === 28 ? bits >>> 4 : bits << (shift - 32);
      if (byte < 0x80) return true;
    }
    return this.#fail();
  }

  #pass(length: number): boolean {
    if (length < 0 || length > this.end - this.at) return this.#fail();
    this.from = this.at;
    this.at += length;
    return true;
  }

  #fail(): false {
    this.isBroken = true;
    this.at = this.end;
    return false;
  }
}

export class FieldWriter {
  readonly #arena = new Arena();

  /** The bytes written so far. */
  get size(): number {
    return this.#arena.pendingBytes;
  }

  integer(number: number, value: number | bigint): void {
    this.#small(8 * number + WIRE.VARINT);
    if (value >= 0 && value <= Number.MAX_SAFE_INTEGER) {
      this.#small(Number(value));
      return;
    }
    let rest = BigInt.asUintN(64, BigInt(value));
    for (; rest >= 0x80n; rest >>= 7n) this.#byte(Number(rest & 0x7fn) | 0x80);
    this.#byte(Number(rest));
  }

  bytes(number: number, value: Uint8Array): void {
    this.#small(8 * number + WIRE.BYTES);
    this.#small(value.length);
    const at = this.#arena.reserve(value.length);
    copyBytes(this.#arena.bytes, at, value, 0, value.length);
  }

  /** Makes what was written since the size was `start` the bytes of a field. */
  wrap(number: number, start: number): void {
    const arena = this.#arena;
    const inner = arena.bytes.slice(arena.start + start, arena.used);
    arena.used = arena.start + start;
    this.bytes(number, inner);
  }

  /** Returns the message. The caller owns the bytes. */
  take(): Uint8Array {
    const bytes = this.#arena.take().slice();
    this.#arena.rewind();
    return bytes;
  }

  #small(value: number): void {
    let rest = value;
    for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) this.#byte((rest % 0x80) | 0x80);
    this.#byte(rest);
  }

  #byte(value: number): void {
    const at = this.#arena.reserve(1);
    this.#arena.bytes[at] = value;
  }
}
