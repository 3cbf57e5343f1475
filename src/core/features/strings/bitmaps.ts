/** The commands that treat a string as bits. Bit 0 is the most significant bit of the first byte. */

import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { storedPart } from '../../commands/cells/blocks.ts';
import { TYPE } from '../../commands/collection.ts';
import { emits, emitsStored } from '../../commands/events.ts';
import { failureText } from '../../commands/failures.ts';
import {
  fitsMemory,
  type KeySpace,
  type StringKey,
  tooManyBlocksText,
} from '../../commands/key-space.ts';
import { NOT_AN_INTEGER_TEXT, SYNTAX_ERROR_TEXT, WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import {
  type CellsAhead,
  commands,
  EXPANDS,
  GROWS,
  type KeyWords,
  ONE_KEY,
  READS,
  type Run,
  SHALLOW,
} from '../../commands/row.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { bitAt, combine, countOnes, findBit, keepLoneBits } from './bits.ts';

/** Redis' limit on an offset. `proto-max-bulk-len` may keep values shorter, but reading beyond an end is no error. */
const OFFSET_BITS_MAX = 2 ** 32;
const AFTER_OPERATION: KeyWords = [2, -1, 1];
/** Finding a source of BITOP costs about as much as combining this many bytes. */
const SOURCE_WORK_BYTES = 2048;
/** BITOP computes a long result in slices of this size, and each source counts the second number in each slice. */
const [SLICE_BYTES, SOURCE_VISIT_BYTES] = [64 * 1024, 8];

export const BAD_OFFSET = 'ERR bit offset is not an integer or out of range';
export const TOO_LONG = failureText('VALUE_TOO_LARGE');

export const isOffset = (offset: number | null): offset is number =>
  offset !== null && offset >= 0 && offset < OFFSET_BITS_MAX;

const blockAhead: CellsAhead = (string, args) => {
  const offset = args.integer(2);
  if (isOffset(offset)) storedPart(string, offset >>> 3, (offset >>> 3) + 1);
};

const getbit: Run = (args, keys, out) => {
  const offset = args.integer(2);
  if (!isOffset(offset)) return out.error(BAD_OFFSET);
  const key = keys.string(args, 1, true);
  if (key === null) return out.error(WRONG_TYPE_TEXT);
  const at = offset >>> 3;
  out.integer(bitAt(keys.range(key, at, at + 1), offset & 7));
};

const setbit: Run = (args, keys, out) => {
  const offset = args.integer(2);
  const bit = args.integer(3);
  if (!isOffset(offset)) return out.error(BAD_OFFSET);
  if (bit !== 0 && bit !== 1) return out.error('ERR bit is not an integer or out of range');
  const key = keys.string(args, 1, true);
  if (key === null) return out.error(WRONG_TYPE_TEXT);
  const at = offset >>> 3;
  if (at >= keys.stringBytesMax) return out.error(TOO_LONG);
  const before = keys.range(key, at, at + 1);
  const old = bitAt(before, offset & 7);
  if (old !== bit || before.length === 0) {
    const after = (before[0] ?? 0) ^ ((old ^ bit) << (7 - (offset & 7)));
    keys.edit(key, at + 1);
    keys.write(key, at, Uint8Array.of(after));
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
function bitRange(length: number, [first, last]: readonly [number, number], unit: number) {
  const units = (8 * length) / unit;
  const place = (index: number): number => Math.max(0, index < 0 ? units + index : index);
  return {
    from: Math.min(place(first), units) * unit,
    to: Math.min(place(last) + 1, units) * unit,
  };
}

/** What a command counts for reading so many bytes. The blocks of a long string count their own work. */
const workOfReading = ({ type }: StringKey, bytes: number): number =>
  type === TYPE.STRING ? bytes : 0;

/** The next stored bytes that hold some of the bits [from, to), and the offset of their first bit. Offsets reach 2³², so no shift may divide them. */
function nextBits(keys: KeySpace, key: StringKey, from: number, to: number) {
  const [at, end] = [Math.floor(from / 8), Math.ceil(to / 8)];
  const part = at < end ? keys.partAt(key, at, end) : null;
  if (part === null) return null;
  const start = 8 * part.offset;
  return { bytes: part.bytes, start, end: Math.min(to, start + 8 * part.bytes.length) };
}

function* bitcount(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const key = keys.string(args, 1, true);
  if (key === null) return out.error(WRONG_TYPE_TEXT);
  if (!key.exists) return out.integer(0);
  if (args.count === 3 || args.count > 5) return out.error(SYNTAX_ERROR_TEXT);
  const first = args.count > 2 ? args.integer(2) : 0;
  const last = args.count > 2 ? args.integer(3) : -1;
  if (first === null || last === null) return out.error(NOT_AN_INTEGER_TEXT);
  // `integer` clamps, so two far positions may look equal.
  if (first < 0 && args.bigint(3)! < args.bigint(2)!) return out.integer(0);
  const unit = readUnit(args, 4);
  if (unit === null) return out.error(SYNTAX_ERROR_TEXT);
  const { from, to } = bitRange(keys.length(key), [first, last], unit);
  if (!keys.charge(workOfReading(key, Math.max(0, to - from) >>> 3))) return;
  let ones = 0;
  for (let at = from; ;) {
    const bits = nextBits(keys, key, at, to);
    if (bits === null) break;
    ones += countOnes(bits.bytes, Math.max(0, at - bits.start), bits.end - bits.start);
    at = bits.end;
    if (at === to) break;
    if (keys.isDue) yield;
  }
  out.integer(ones);
}

function* bitpos(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const bit = args.integer(2);
  if (bit === null) return out.error(NOT_AN_INTEGER_TEXT);
  if (bit !== 0 && bit !== 1) return out.error('ERR The bit argument must be 1 or 0.');
  const key = keys.string(args, 1, true);
  if (key === null) return out.error(WRONG_TYPE_TEXT);
  if (!key.exists) return out.integer(bit === 1 ? -1 : 0);
  if (args.count > 6) return out.error(SYNTAX_ERROR_TEXT);
  const first = args.count > 3 ? args.integer(3) : 0;
  if (first === null) return out.error(NOT_AN_INTEGER_TEXT);
  const unit = readUnit(args, 5);
  if (unit === null) return out.error(SYNTAX_ERROR_TEXT);
  const hasEnd = args.count > 4;
  const last = hasEnd ? args.integer(4) : -1;
  if (last === null) return out.error(NOT_AN_INTEGER_TEXT);
  const { from, to } = bitRange(keys.length(key), [first, last], unit);
  if (!keys.charge(workOfReading(key, Math.max(0, to - from) >>> 3))) return;
  for (let at = from; ;) {
    const bits = nextBits(keys, key, at, to);
    if (bit === 0 && at < (bits?.start ?? to)) return out.integer(at);
    if (bits === null) break;
    const found = findBit(bits.bytes, bit, Math.max(0, at - bits.start), bits.end - bits.start);
    if (found >= 0) return out.integer(bits.start + found);
    at = bits.end;
    if (at === to) break;
    if (keys.isDue) yield;
  }
  // Without an end, the value counts as padded with zeros.
  out.integer(bit === 0 && !hasEnd && from < to ? to : -1);
}

const OPERATORS = ['AND', 'OR', 'XOR', 'NOT'] as const;
/** These compare the first source with the union of the others. */
const COMPARING = ['DIFF', 'DIFF1', 'ANDOR'] as const;
const REDIS_8_OPERATORS = [...OPERATORS, ...COMPARING, 'ONE'] as const;
type Operator = (typeof REDIS_8_OPERATORS)[number];

/** `result` starts as zeros. */
function operate(operator: Operator, result: Uint8Array, sources: readonly Uint8Array[]): void {
  if (operator === 'ONE') keepLoneBits(result, sources);
  else if (operator === 'DIFF' || operator === 'DIFF1' || operator === 'ANDOR') {
    for (const other of sources.slice(1)) combine('OR', result, other);
    // a & ~b is (b & a) ^ a, and b & ~a is (b | a) ^ a.
    combine(operator === 'DIFF1' ? 'OR' : 'AND', result, sources[0]!);
    if (operator !== 'ANDOR') combine('XOR', result, sources[0]!);
  } else {
    if (operator === 'AND' || operator === 'NOT') result.fill(0xff);
    for (const source of sources) combine(operator === 'NOT' ? 'XOR' : operator, result, source);
  }
}

/** Stores a result that needs blocks. It has only one slice of each source in memory, and skips those in which all have zeros. */
function* operateInSlices(
  args: Arguments,
  keys: KeySpace,
  out: RespWriter,
  { operator, sources, length }: { operator: Operator; sources: StringKey[]; length: number },
): Job {
  const heldBytesOf = (source: StringKey): number =>
    source.type === TYPE.STRING ? keys.length(source) : Math.min(keys.length(source), SLICE_BYTES);
  if (!keys.charge(sources.reduce((sum, source) => sum + heldBytesOf(source), 0))) return;
  const result = keys.freshBlocks(length);
  for (let at = 0; at < length; at += SLICE_BYTES) {
    const end = Math.min(length, at + SLICE_BYTES);
    const hasOnes = (source: StringKey): boolean =>
      at < keys.length(source) && keys.partAt(source, at, end) !== null;
    keys.charge(SOURCE_VISIT_BYTES * sources.length);
    if (operator === 'NOT' || sources.some(hasOnes)) {
      const slice = new Uint8Array(end - at);
      const values = sources.map((source) => keys.range(source, at, end));
      operate(operator, slice, values);
      keys.spend(slice.length * sources.length);
      keys.writeBlocks(result, at, slice);
    }
    if (!fitsMemory(result, keys.memoryBytesMax))
      return out.error(tooManyBlocksText(keys.memoryBytesMax));
    if (keys.isDue) yield;
  }
  keys.adopt(keys.anyKey(args, 2), result);
  out.integer(length);
}

const bitop: Run = (args, keys, out) => {
  const operation = args.oneOf(1, keys.level < SINCE.redis8 ? OPERATORS : REDIS_8_OPERATORS);
  if (operation === null) return out.error(SYNTAX_ERROR_TEXT);
  if (operation === 'NOT' && args.count !== 4) {
    return out.error('ERR BITOP NOT must be called with a single source key.');
  }
  if (args.count === 4 && args.oneOf(1, COMPARING) !== null) {
    return out.error(`ERR BITOP ${operation} must be called with at least two source keys.`);
  }
  if (!keys.charge(SOURCE_WORK_BYTES * (args.count - 3))) return;
  const sources: StringKey[] = [];
  for (let word = 3; word < args.count; word++) {
    // Cold values are fetched only after the charge below has bounded their sum.
    const source = keys.string(args, word, true);
    if (source === null) return out.error(WRONG_TYPE_TEXT);
    sources.push(source);
  }
  const length = sources.reduce((longest, source) => Math.max(longest, keys.length(source)), 0);
  if (length > keys.plainBytesMax) {
    return operateInSlices(args, keys, out, { operator: operation, sources, length });
  }
  if (!keys.charge(length * sources.length)) return;
  const result = new Uint8Array(length);
  const values = sources.map((source) => keys.bytes(source));
  operate(operation, result, values);
  const target = keys.anyKey(args, 2);
  if (length > 0) keys.replace(target, result);
  else keys.remove(target);
  out.integer(length);
};

// biome-ignore format: a table
export const BITMAP_COMMANDS = commands('bitmap', SINCE.bitmaps, [
  ['SETBIT key offset value', 4, GROWS | EXPANDS | SHALLOW, ONE_KEY, setbit,
    'Sets one bit of a string, and returns its previous value',
    { events: emits('$', 'setbit'), reach: (args) => (args.integer(2) ?? 0) >>> 3, cellsAhead: blockAhead }],
  ['GETBIT key offset', 3, READS | SHALLOW, ONE_KEY, getbit, 'Returns one bit of a string', { cellsAhead: blockAhead }],
  ['BITCOUNT key [start end [BYTE | BIT]]', -2, READS, ONE_KEY, bitcount,
    'Counts the bits that are set in a string', { readsRange: true }],
  ['BITPOS key bit [start [end [BYTE | BIT]]]', -3, READS, ONE_KEY, bitpos,
    'Finds the first set or clear bit in a string'],
  ['BITOP <AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE> destkey key [key ...]', -4, GROWS | EXPANDS, AFTER_OPERATION, bitop,
    'Combines values bit by bit, and stores the result', { events: emitsStored('$', 'set'), effect: 'stores-first' }],
]);
