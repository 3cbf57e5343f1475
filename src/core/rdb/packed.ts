/**
 * Redis' compact containers, which RDB holds as strings: listpack, ziplist, zipmap and intset.
 *
 * Each reader checks every length as it goes, and the container's own count at the end.
 */
import { getU16, getU32, getU32BE, putU16, putU32 } from '../../base/bytes.ts';
import { asciiBytes, parseI64 } from '../../base/text.ts';
import { expect } from './format.ts';
import { viewOf8 } from './input.ts';

/** Only an integer that is stored in 64 bits is a bigint. */
export type Item = Uint8Array | number | bigint;
export type Items = Generator<Item, void, void>;

const END = 0xff;
/** The count of a listpack or ziplist that has too many items to tell. */
const UNCOUNTED = 0xffff;
const LISTPACK_HEAD_BYTES = 6;
const ZIPLIST_HEAD_BYTES = 10;
/** In a ziplist or zipmap: a u32 follows. */
const LONG = 0xfe;

const LISTPACK = { TEXT_6: 0x80, INTEGER_13: 0xc0, TEXT_12: 0xe0, TEXT_32: 0xf0 } as const;
/** The bytes of the integer after each of these first bytes. */
const LISTPACK_WIDTHS: Partial<Record<number, number>> = { 241: 2, 242: 3, 243: 4, 244: 8 };
const ZIPLIST_WIDTHS: Partial<Record<number, number>> = { 192: 2, 208: 4, 224: 8, 240: 3, 254: 1 };

export const bytesOf = (item: Item): Uint8Array =>
  typeof item === 'object' ? item : asciiBytes(`${item}`);

export function integerOf(item: Item): bigint {
  const value = typeof item === 'object' ? parseI64(item, 0, item.length) : BigInt(item);
  expect(value !== null, 'a listpack has text in place of a number');
  return value;
}

export function nextOf(items: Items): Item {
  const next = items.next();
  expect(next.done !== true, 'a container ends in the middle of an element');
  return next.value;
}

/** The part of a container between its head and its end mark. */
class Body {
  at: number;
  readonly #bytes: Uint8Array;
  readonly #damage: string;

  constructor(name: string, bytes: Uint8Array, headBytes: number) {
    this.at = headBytes;
    this.#bytes = bytes;
    this.#damage = `${name} has a false length`;
    this.expect(bytes.length > headBytes && bytes[bytes.length - 1] === END);
  }

  get hasMore(): boolean {
    return this.at < this.#bytes.length - 1;
  }

  expect(holds: boolean): void {
    expect(holds, this.#damage);
  }

  /** Returns where they start. */
  skip(count: number): number {
    this.at += count;
    this.expect(this.at < this.#bytes.length);
    return this.at - count;
  }

  byte(): number {
    return this.#bytes[this.skip(1)]!;
  }

  text(count: number): Uint8Array {
    return this.#bytes.subarray(this.skip(count), this.at);
  }

  integer(width: number | undefined): number | bigint {
    expect(width !== undefined, 'a container has an item of an unknown form');
    return integerAt(this.#bytes, this.skip(width), width);
  }

  /** One byte, or LONG and a u32. */
  shortOrLong(): number {
    const first = this.byte();
    this.expect(first !== END);
    return first === LONG ? getU32(this.#bytes, this.skip(4)) : first;
  }
}

/** Signed and little-endian. */
function integerAt(bytes: Uint8Array, at: number, width: number): number | bigint {
  if (width === 8) return viewOf8(bytes, at).getBigInt64(0);
  let value = 0;
  for (let n = 0; n < width; n++) value |= bytes[at + n]! << (8 * (4 - width + n));
  return value >> (8 * (4 - width));
}

/** A listpack repeats each item's size behind it, 7 bits in a byte. */
const sizeBytesOf = (size: number): number => Math.ceil((32 - Math.clz32(size)) / 7);

/**
 * Redis 7.2 puts a zero before these sizes. Valkey 9.1 and Redis 8.8 do not, and each kind of server
 * takes the other's listpack for damaged.
 */
const isDisputed = (size: number): boolean => size === 0x3fff || size === 0x1f_ffff;

export function* listpackItems(bytes: Uint8Array): Items {
  const body = new Body('a listpack', bytes, LISTPACK_HEAD_BYTES);
  body.expect(getU32(bytes, 0) === bytes.length);
  let count = 0;
  for (; body.hasMore; count++) {
    const start = body.at;
    const item = listpackItem(body, bytes);
    const size = body.at - start;
    let repeated = 0;
    if (isDisputed(size) && bytes[body.at] === 0) body.skip(1);
    for (let left = sizeBytesOf(size); left > 0; left--) {
      repeated = repeated * 0x80 + (body.byte() & 0x7f);
    }
    body.expect(repeated === size);
    yield item;
  }
  body.expect([count, UNCOUNTED].includes(getU16(bytes, 4)));
}

function listpackItem(body: Body, bytes: Uint8Array): Item {
  const first = body.byte();
  if (first < LISTPACK.TEXT_6) return first;
  if (first < LISTPACK.INTEGER_13) return body.text(first & 0x3f);
  if (first < LISTPACK.TEXT_12) return (((first << 8) | body.byte()) << 19) >> 19;
  if (first < LISTPACK.TEXT_32) return body.text(((first & 0xf) << 8) | body.byte());
  if (first === LISTPACK.TEXT_32) return body.text(getU32(bytes, body.skip(4)));
  return body.integer(LISTPACK_WIDTHS[first]);
}

export function* ziplistItems(bytes: Uint8Array): Items {
  const body = new Body('a ziplist', bytes, ZIPLIST_HEAD_BYTES);
  body.expect(getU32(bytes, 0) === bytes.length);
  let count = 0;
  let last = body.at;
  for (; body.hasMore; count++) {
    const start = body.at;
    body.expect(body.shortOrLong() === start - last);
    last = start;
    yield ziplistItem(body, bytes);
  }
  body.expect(getU32(bytes, 4) === last && [count, UNCOUNTED].includes(getU16(bytes, 8)));
}

function ziplistItem(body: Body, bytes: Uint8Array): Item {
  const first = body.byte();
  if (first < 0x40) return body.text(first);
  if (first < 0x80) return body.text(((first & 0x3f) << 8) | body.byte());
  if (first < 0xc0) return body.text(getU32BE(bytes, body.skip(4)));
  return first > 0xf0 && first < LONG ? first - 0xf1 : body.integer(ZIPLIST_WIDTHS[first]);
}

/** Fields and values, in turns. */
export function* zipmapItems(bytes: Uint8Array): Items {
  const body = new Body('a zipmap', bytes, 1);
  let count = 0;
  for (; body.hasMore; count++) {
    yield body.text(body.shortOrLong());
    const length = body.shortOrLong();
    const unused = body.byte();
    yield body.text(length);
    body.skip(unused);
  }
  body.expect(bytes[0] === count || bytes[0]! >= LONG);
}

export function* intsetItems(bytes: Uint8Array): Items {
  const width = bytes.length < 8 ? 0 : getU32(bytes, 0);
  const isWhole = [2, 4, 8].includes(width) && bytes.length === 8 + width * getU32(bytes, 4);
  expect(isWhole, 'an intset has a false length');
  for (let at = 8; at < bytes.length; at += width) yield integerAt(bytes, at, width);
}

/** Builds one listpack. */
export class Listpack {
  /** It has an item of a size whose form depends on the server. */
  isDisputed = false;
  readonly #isForRedis7: boolean;
  #bytes = new Uint8Array(512);
  #used = LISTPACK_HEAD_BYTES;
  #count = 0;

  constructor(isForRedis7: boolean) {
    this.#isForRedis7 = isForRedis7;
  }

  addText(text: Uint8Array): void {
    const { length } = text;
    const start = this.#begin(length);
    const bytes = this.#bytes;
    if (length < 0x40) bytes[this.#used++] = LISTPACK.TEXT_6 | length;
    else if (length < 0x1000) {
      bytes[this.#used++] = LISTPACK.TEXT_12 | (length >>> 8);
      bytes[this.#used++] = length;
    } else {
      bytes[this.#used] = LISTPACK.TEXT_32;
      putU32(bytes, this.#used + 1, length);
      this.#used += 5;
    }
    bytes.set(text, this.#used);
    this.#used += length;
    this.#end(start);
  }

  /** It must fit an i64. */
  addInteger(value: number | bigint): void {
    const start = this.#begin(0);
    const bytes = this.#bytes;
    if (value >= 0 && value < LISTPACK.TEXT_6) bytes[this.#used++] = Number(value);
    else {
      const wide = BigInt(value);
      const width = [2, 3, 4].find((it) => BigInt.asIntN(8 * it, wide) === wide) ?? 8;
      bytes[start] = LISTPACK.TEXT_32 + Math.min(4, width - 1);
      new DataView(bytes.buffer).setBigInt64(start + 1, wide, true);
      this.#used += 1 + width;
    }
    this.#end(start);
  }

  finish(): Uint8Array {
    const bytes = this.#bytes.subarray(0, this.#used + 1);
    bytes[this.#used] = END;
    putU32(bytes, 0, bytes.length);
    putU16(bytes, 4, Math.min(this.#count, UNCOUNTED));
    return bytes;
  }

  /** Makes room for an item with so many bytes of text, and for the end mark. */
  #begin(textBytes: number): number {
    const needed = this.#used + textBytes + 16;
    if (needed > this.#bytes.length) {
      const bytes = new Uint8Array(Math.max(needed, 2 * this.#bytes.length));
      bytes.set(this.#bytes.subarray(0, this.#used));
      this.#bytes = bytes;
    }
    return this.#used;
  }

  #end(start: number): void {
    const size = this.#used - start;
    this.isDisputed ||= isDisputed(size);
    const last = sizeBytesOf(size) - (isDisputed(size) && this.#isForRedis7 ? 0 : 1);
    for (let place = last; place >= 0; place--) {
      this.#bytes[this.#used++] = ((size >>> (7 * place)) & 0x7f) | (place < last ? 0x80 : 0);
    }
    this.#count++;
  }
}
