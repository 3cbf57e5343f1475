/**
 * Turns a document in CBOR (RFC 8949) into JSON text. From Redis 8.8 on, the JSON module stores its values
 * in this form. Every length is definite, and an array of like numbers is a typed array (RFC 8746).
 *
 * It counts no work and never pauses. So only the tools may use it, and RESTORE does not.
 */

import { concatBytes } from '../../../base/bytes.ts';
import { latin1, latin1Bytes } from '../../commands/arguments.ts';
import { expect } from '../../rdb/format.ts';
import { TOO_LONG } from '../../rdb/input.ts';
import { DOCUMENT_BYTES_MAX } from './limits.ts';
import { numberText } from './numbers.ts';
import { quoted } from './text.ts';

// biome-ignore format: a table
const MAJOR = { UNSIGNED: 0, NEGATIVE: 1, BYTES: 2, TEXT: 3, ARRAY: 4, MAP: 5, TAG: 6, SIMPLE: 7 } as const;
const LITERALS = new Map([
  [20, 'false'],
  [21, 'true'],
  [22, 'null'],
]);
/** These low bits of an item's first byte say that 1, 2, 4 or 8 more bytes follow. */
const WIDE = { FIRST: 24, HALF: 25, SINGLE: 26, DOUBLE: 27 } as const;
/** It only protects the stack. A document has a lower limit, which is checked later. */
const DEPTH_MAX = 512;
/** A text that grows by single characters takes many times its length, so it becomes bytes this often. */
const PIECE_BYTES = 4096;
const DAMAGED = 'a JSON value is no valid CBOR';

/** Returns the value of a float of 16 bits, without its sign. Each product is exact. */
function magnitudeOf(bits: number, fractionBits: number): number {
  const unit = 1 << fractionBits;
  const [exponent, fraction] = [(bits & 0x7fff) >>> fractionBits, bits & (unit - 1)];
  const bias = (1 << (14 - fractionBits)) - 1;
  let value = (exponent === 0 ? fraction : unit + fraction) / unit;
  for (let power = Math.max(1, exponent) - bias; power !== 0; power -= Math.sign(power))
    value *= power > 0 ? 2 : 0.5;
  return value;
}

function floatText(value: number): string {
  expect(Number.isFinite(value), DAMAGED);
  return numberText(value);
}

/** Redis shows an element of a typed array with the fewest digits that identify it among its type. */
function shortestText(value: number, leastDigits: number, isSame: (near: number) => boolean) {
  for (let digits = leastDigits; digits <= 9 && value !== 0; digits++) {
    const near = Number(value.toPrecision(digits));
    if (isSame(near)) return floatText(near);
  }
  return floatText(value);
}

const singleText = (value: number): string =>
  shortestText(value, 6, (near) => Float32Array.of(near)[0] === value);

function halfText(bits: number, fractionBits: number): string {
  expect((bits & 0x7fff) >>> fractionBits !== 0x7fff >>> fractionBits, DAMAGED);
  const value = (bits > 0x7fff ? -1 : 1) * magnitudeOf(bits, fractionBits);
  if (Number.isInteger(value)) return floatText(value);
  const [below, above] = [magnitudeOf(bits - 1, fractionBits), magnitudeOf(bits + 1, fractionBits)];
  const size = Math.abs(value);
  return shortestText(value, 1, (near) => {
    const twice = 2 * Math.abs(near);
    return twice > below + size && twice < size + above;
  });
}

type Element = readonly [bytes: number, textAt: (view: DataView, at: number) => string];

/** The little-endian typed arrays, by their tags. The last tag is the module's own, for bfloat16. */
const ELEMENTS: ReadonlyMap<bigint, Element> = new Map<bigint, Element>([
  [64n, [1, (view, at) => `${view.getUint8(at)}`]],
  [69n, [2, (view, at) => `${view.getUint16(at, true)}`]],
  [70n, [4, (view, at) => `${view.getUint32(at, true)}`]],
  [71n, [8, (view, at) => `${view.getBigUint64(at, true)}`]],
  [72n, [1, (view, at) => `${view.getInt8(at)}`]],
  [77n, [2, (view, at) => `${view.getInt16(at, true)}`]],
  [78n, [4, (view, at) => `${view.getInt32(at, true)}`]],
  [79n, [8, (view, at) => `${view.getBigInt64(at, true)}`]],
  [84n, [2, (view, at) => halfText(view.getUint16(at, true), 10)]],
  [85n, [4, (view, at) => singleText(view.getFloat32(at, true))]],
  [86n, [8, (view, at) => floatText(view.getFloat64(at, true))]],
  [0x1_0000n, [2, (view, at) => halfText(view.getUint16(at, true), 7)]],
]);

class Converter {
  at = 0;
  /** The text so far is these pieces and then the tail, which has one character for each byte. */
  readonly #pieces: Uint8Array[] = [];
  #tail = '';
  #textBytes = 0;
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  readonly #bytesMax: number;

  constructor(bytes: Uint8Array, bytesMax: number) {
    this.#bytesMax = bytesMax;
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  get isTooLong(): boolean {
    return this.#textBytes > this.#bytesMax;
  }

  get text(): Uint8Array {
    return concatBytes([...this.#pieces, latin1Bytes(this.#tail)]);
  }

  item(depth: number): void {
    expect(depth <= DEPTH_MAX, DAMAGED);
    const major = this.#nextMajor;
    if (major === MAJOR.SIMPLE) this.#add(this.#simpleText());
    else if (major === MAJOR.UNSIGNED) this.#add(`${this.#argument()}`);
    else if (major === MAJOR.NEGATIVE) this.#add(`${-1n - this.#argument()}`);
    else if (major === MAJOR.TAG) this.#typedArray(this.#argument());
    else if (major === MAJOR.ARRAY) this.#list('[]', this.#length(), () => this.item(depth + 1));
    else if (major === MAJOR.MAP) this.#list('{}', this.#length(), () => this.#member(depth + 1));
    else {
      expect(major === MAJOR.TEXT, DAMAGED);
      this.#string(this.#bytes.subarray(this.#take(this.#length()), this.at));
    }
  }

  #string(content: Uint8Array): void {
    this.#add('"');
    for (let at = 0; at < content.length && !this.isTooLong; at += PIECE_BYTES)
      this.#add(quoted(latin1(content.subarray(at, at + PIECE_BYTES))).slice(1, -1));
    this.#add('"');
  }

  #member(depth: number): void {
    expect(this.#nextMajor === MAJOR.TEXT, DAMAGED);
    this.item(depth);
    this.#add(':');
    this.item(depth);
  }

  #typedArray(tag: bigint): void {
    const element = ELEMENTS.get(tag);
    expect(element !== undefined && this.#nextMajor === MAJOR.BYTES, DAMAGED);
    const [bytes, textAt] = element;
    const count = this.#length() / bytes;
    expect(Number.isInteger(count), DAMAGED);
    this.#list('[]', count, () => this.#add(textAt(this.#view, this.#take(bytes))));
  }

  #list(brackets: '[]' | '{}', count: number, addNext: () => void): void {
    this.#add(brackets[0]!);
    for (let done = 0; done < count && !this.isTooLong; done++) {
      if (done > 0) this.#add(',');
      addNext();
    }
    this.#add(brackets[1]!);
  }

  #simpleText(): string {
    const [view, low] = [this.#view, this.#bytes[this.#take(1)]! & 0x1f];
    if (low === WIDE.HALF) return floatText(view.getFloat16(this.#take(2)));
    if (low === WIDE.SINGLE) return floatText(view.getFloat32(this.#take(4)));
    if (low === WIDE.DOUBLE) return floatText(view.getFloat64(this.#take(8)));
    expect(LITERALS.has(low), DAMAGED);
    return LITERALS.get(low)!;
  }

  get #nextMajor(): number {
    expect(this.at < this.#bytes.length, DAMAGED);
    return this.#bytes[this.at]! >>> 5;
  }

  /** Reads the head of an item, and returns its number, length or tag. */
  #argument(): bigint {
    const low = this.#bytes[this.#take(1)]! & 0x1f;
    if (low < WIDE.FIRST) return BigInt(low);
    expect(low <= WIDE.DOUBLE, DAMAGED);
    const digits = this.#bytes.subarray(this.#take(1 << (low - WIDE.FIRST)), this.at);
    return digits.reduce((sum, byte) => (sum << 8n) | BigInt(byte), 0n);
  }

  #length(): number {
    return Number(this.#argument());
  }

  /** Passes over some bytes, and returns the offset of the first. */
  #take(count: number): number {
    expect(this.at + count <= this.#bytes.length, DAMAGED);
    this.at += count;
    return this.at - count;
  }

  #add(text: string): void {
    this.#textBytes += text.length;
    this.#tail += text;
    if (this.#tail.length < PIECE_BYTES) return;
    this.#pieces.push(latin1Bytes(this.#tail));
    this.#tail = '';
  }
}

/** Returns TOO_LONG if the text exceeds the limit of a value. It refuses damaged input. */
export function jsonOfCbor(bytes: Uint8Array, bytesMax = DOCUMENT_BYTES_MAX): Uint8Array {
  const converter = new Converter(bytes, bytesMax);
  converter.item(0);
  if (converter.isTooLong) return TOO_LONG;
  expect(converter.at === bytes.length, DAMAGED);
  return converter.text;
}
