/** The commands that treat a string as bits. Bit 0 is the most significant bit of the first byte. */
import { COMMANDS_LEVEL } from '../settings.ts';
import { VALUE_BYTES_MAX } from '../types.ts';
import type { Arguments } from './arguments.ts';
import { failureText } from './failures.ts';
import { NOT_AN_INTEGER_TEXT, SYNTAX_ERROR_TEXT } from './replies.ts';
import { commands, EXPANDS, GROWS, type KeyWords, ONE_KEY, READS, type Run } from './row.ts';

/** Redis' limit on an offset. A value here is shorter, but reading beyond its end is no error. */
const OFFSET_BITS_MAX = 2 ** 32;
const AFTER_OPERATION: KeyWords = [2, -1, 1];

export const BAD_OFFSET = 'ERR bit offset is not an integer or out of range';
export const TOO_LONG = failureText('VALUE_TOO_LARGE');

export const isOffset = (offset: number | null): offset is number =>
  offset !== null && offset >= 0 && offset < OFFSET_BITS_MAX;

export const bitAt = (bytes: Uint8Array, offset: number): number =>
  ((bytes[offset >>> 3] ?? 0) >>> (7 - (offset & 7))) & 1;

export function putBit(bytes: Uint8Array, offset: number, bit: number): void {
  const mask = 0x80 >>> (offset & 7);
  bytes[offset >>> 3] = bit === 1 ? bytes[offset >>> 3]! | mask : bytes[offset >>> 3]! & ~mask;
}

/** A copy that is long enough for `bits` bits. Null: that would be too long for a value. */
export function copyWithRoom(bytes: Uint8Array, bits: number): Uint8Array | null {
  const length = Math.max(bytes.length, Math.ceil(bits / 8));
  if (length > VALUE_BYTES_MAX) return null;
  const copy = new Uint8Array(length);
  copy.set(bytes);
  return copy;
}

const getbit: Run = (args, keys, out) => {
  const offset = args.integer(2);
  if (!isOffset(offset)) return out.error(BAD_OFFSET);
  out.integer(bitAt(keys.bytes(keys.string(args, 1)), offset));
};

const setbit: Run = (args, keys, out) => {
  const offset = args.integer(2);
  const bit = args.integer(3);
  if (!isOffset(offset)) return out.error(BAD_OFFSET);
  if (bit !== 0 && bit !== 1) return out.error('ERR bit is not an integer or out of range');
  const key = keys.string(args, 1);
  const before = keys.bytes(key);
  const old = bitAt(before, offset);
  if (old !== bit || offset >= 8 * before.length) {
    const after = copyWithRoom(before, offset + 1);
    if (after === null) return out.error(TOO_LONG);
    putBit(after, offset, bit);
    keys.change(key, after);
  }
  out.integer(old);
};

const UNIT_BITS = { BYTE: 8, BIT: 1 } as const;

/** The bits in a unit, or null if the word names none. Without the word, a byte. */
function readUnit(args: Arguments, word: number): number | null {
  if (word >= args.count) return UNIT_BITS.BYTE;
  const unit = args.oneOf(word, ['BYTE', 'BIT']);
  return unit === null ? null : UNIT_BITS[unit];
}

/** The bits [from, to) of the units `first` to `last`. Negative ones count from the end. */
function bitRange({ length }: Uint8Array, [first, last]: readonly [number, number], unit: number) {
  const units = (8 * length) / unit;
  const place = (index: number): number => Math.max(0, index < 0 ? units + index : index);
  return {
    from: Math.min(place(first), units) * unit,
    to: Math.min(place(last) + 1, units) * unit,
  };
}

const ONES = Uint8Array.from(
  { length: 256 },
  (_, byte) => byte.toString(2).replaceAll('0', '').length,
);

function countOnes(bytes: Uint8Array, from: number, to: number): number {
  let ones = 0;
  let at = from;
  for (; at < to && (at & 7) !== 0; at++) ones += bitAt(bytes, at);
  for (; at + 8 <= to; at += 8) ones += ONES[bytes[at >>> 3]!]!;
  for (; at < to; at++) ones += bitAt(bytes, at);
  return ones;
}

const bitcount: Run = (args, keys, out) => {
  const key = keys.string(args, 1);
  if (!key.exists) return out.integer(0);
  if (args.count === 3 || args.count > 5) return out.error(SYNTAX_ERROR_TEXT);
  const first = args.count > 2 ? args.integer(2) : 0;
  const last = args.count > 2 ? args.integer(3) : -1;
  if (first === null || last === null) return out.error(NOT_AN_INTEGER_TEXT);
  // `integer` clamps, so two far positions may look equal.
  if (first < 0 && args.bigint(3)! < args.bigint(2)!) return out.integer(0);
  const unit = readUnit(args, 4);
  if (unit === null) return out.error(SYNTAX_ERROR_TEXT);
  const bytes = keys.bytes(key);
  const { from, to } = bitRange(bytes, [first, last], unit);
  if (keys.charge(Math.max(0, to - from) >>> 3)) out.integer(countOnes(bytes, from, to));
};

/** The first offset in [from, to) that has the bit, or -1. */
function findBit(bytes: Uint8Array, bit: number, from: number, to: number): number {
  const without = bit === 1 ? 0 : 0xff;
  for (let at = from; at < to; at++) {
    while ((at & 7) === 0 && at + 8 < to && bytes[at >>> 3] === without) at += 8;
    if (bitAt(bytes, at) === bit) return at;
  }
  return -1;
}

const bitpos: Run = (args, keys, out) => {
  const bit = args.integer(2);
  if (bit === null) return out.error(NOT_AN_INTEGER_TEXT);
  if (bit !== 0 && bit !== 1) return out.error('ERR The bit argument must be 1 or 0.');
  const key = keys.string(args, 1);
  if (!key.exists) return out.integer(bit === 1 ? -1 : 0);
  if (args.count > 6) return out.error(SYNTAX_ERROR_TEXT);
  const first = args.count > 3 ? args.integer(3) : 0;
  if (first === null) return out.error(NOT_AN_INTEGER_TEXT);
  const unit = readUnit(args, 5);
  if (unit === null) return out.error(SYNTAX_ERROR_TEXT);
  const hasEnd = args.count > 4;
  const last = hasEnd ? args.integer(4) : -1;
  if (last === null) return out.error(NOT_AN_INTEGER_TEXT);
  const bytes = keys.bytes(key);
  const { from, to } = bitRange(bytes, [first, last], unit);
  if (!keys.charge(Math.max(0, to - from) >>> 3)) return;
  const found = findBit(bytes, bit, from, to);
  // Without an end, the value counts as padded with zeros.
  out.integer(found < 0 && bit === 0 && !hasEnd && from < to ? to : found);
};

function combine(operation: 'AND' | 'OR' | 'XOR', result: Uint8Array, source: Uint8Array): void {
  const { length } = source;
  if (operation === 'OR') for (let at = 0; at < length; at++) result[at]! |= source[at]!;
  else if (operation === 'XOR') for (let at = 0; at < length; at++) result[at]! ^= source[at]!;
  else {
    for (let at = 0; at < length; at++) result[at]! &= source[at]!;
    result.fill(0, length);
  }
}

const bitop: Run = (args, keys, out) => {
  const operation = args.oneOf(1, ['AND', 'OR', 'XOR', 'NOT']);
  if (operation === null) return out.error(SYNTAX_ERROR_TEXT);
  if (operation === 'NOT' && args.count !== 4) {
    return out.error('ERR BITOP NOT must be called with a single source key.');
  }
  const sources: Uint8Array[] = [];
  for (let word = 3; word < args.count; word++) sources.push(keys.bytes(keys.string(args, word)));
  const length = sources.reduce((longest, source) => Math.max(longest, source.length), 0);
  if (!keys.charge(length * sources.length)) return;
  const result = new Uint8Array(length);
  if (operation === 'AND' || operation === 'NOT') result.fill(0xff);
  for (const source of sources) combine(operation === 'NOT' ? 'XOR' : operation, result, source);
  const target = keys.string(args, 2);
  if (length > 0) keys.replace(target, result);
  else keys.remove(target);
  out.integer(length);
};

// biome-ignore format: a table
export const BITMAP_COMMANDS = commands('bitmap', COMMANDS_LEVEL, [
  ['SETBIT key offset value', 4, GROWS | EXPANDS, ONE_KEY, setbit,
    'Sets a bit and returns the previous one'],
  ['GETBIT key offset', 3, READS, ONE_KEY, getbit, 'Returns a bit'],
  ['BITCOUNT key [start end [BYTE | BIT]]', -2, READS, ONE_KEY, bitcount,
    'Counts the bits that are set'],
  ['BITPOS key bit [start [end [BYTE | BIT]]]', -3, READS, ONE_KEY, bitpos,
    'Finds the first bit that is set, or clear'],
  ['BITOP <AND | OR | XOR | NOT> destkey key [key ...]', -4, GROWS | EXPANDS, AFTER_OPERATION, bitop,
    'Combines values bit by bit, and stores the result'],
]);
