/**
 * The commands that count distinct elements in a string (sketch.ts).
 *
 * Redis' PFCOUNT stores its estimate in the value. Here it uses one that it finds there, and keeps its
 * own in estimates.ts.
 */

import { Murmur } from '../../../base/hashing/murmur.ts';
import { I64_MAX, I64_MIN } from '../../../base/text.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { TYPE } from '../../commands/collection.ts';
import { emits } from '../../commands/events.ts';
import type { KeySpace, StringKey } from '../../commands/key-space.ts';
import { WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import {
  ALL_KEYS,
  BLIND,
  commands,
  EXPANDS,
  GROWS,
  ONE_KEY,
  READS,
  type Run,
  SHALLOW,
} from '../../commands/row.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { VALUE_BYTES_MAX } from '../../types.ts';
import { recallEstimate, rememberEstimate } from './estimates.ts';
import { kernelsFor } from './kernels.ts';
import {
  denseRank,
  estimate,
  INDEX_BITS,
  isSketch,
  RANK_MAX,
  REGISTERS,
  Sketch,
} from './sketch.ts';

const NO_SKETCH = 'WRONGTYPE Key is not a valid HyperLogLog string value.';
const DAMAGED = 'INVALIDOBJ Corrupted HLL object detected';

/** Redis' seed. It holds nothing between calls. */
const HASH = new Murmur(0xadc8_3b19);
/** A search through so many bytes of runs counts as one byte for the request's limit. */
const SEARCHED_PER_BYTE = 16;

/** The key's sketch, or the text of an error. That of a missing key is empty. */
function sketchOf(keys: KeySpace, key: StringKey | null): Sketch | string {
  if (key === null) return WRONG_TYPE_TEXT;
  if (!key.exists) return new Sketch(keys);
  if (key.type === TYPE.LONG_STRING && keys.length(key) > VALUE_BYTES_MAX) return NO_SKETCH;
  const bytes = keys.bytes(key);
  return isSketch(bytes) ? new Sketch(keys, bytes) : NO_SKETCH;
}

/** As `Sketch.raise`, and it counts the work. */
function raise(keys: KeySpace, sketch: Sketch, index: number, rank: number): boolean {
  if (!sketch.isDense) {
    keys.spend(sketch.size);
    keys.charge(Math.floor(sketch.size / SEARCHED_PER_BYTE));
  }
  return sketch.raise(index, rank);
}

const trailingZeros = (bits: number): number => 31 - Math.clz32(bits & -bits);

/** The register that the word chooses, with its rank above INDEX_BITS. */
function placeOf(keys: KeySpace, args: Arguments, word: number): number {
  const at = args.at[word]!;
  keys.spend(WORK.CELL + 2 * args.bytes[word]!);
  HASH.hash(args.source, at, at + args.bytes[word]!);
  const { high, low } = HASH;
  let rank = RANK_MAX;
  if (low >>> INDEX_BITS !== 0) rank = 1 + trailingZeros(low >>> INDEX_BITS);
  else if (high !== 0) rank = 33 - INDEX_BITS + trailingZeros(high);
  return (rank << INDEX_BITS) | (low & (REGISTERS - 1));
}

const add = (keys: KeySpace, sketch: Sketch, place: number): boolean =>
  raise(keys, sketch, place & (REGISTERS - 1), place >> INDEX_BITS);

function store(keys: KeySpace, key: StringKey, sketch: Sketch): void {
  keys.spend(sketch.size);
  keys.update(key, sketch.finish());
}

function endAdding(keys: KeySpace, key: StringKey, sketch: Sketch, out: RespWriter): void {
  const isChanged = sketch.isChanged || !key.exists;
  if (isChanged) store(keys, key, sketch);
  out.integer(Number(isChanged));
}

function* addMany(args: Arguments, keys: KeySpace, out: RespWriter, sketch: Sketch): Job {
  for (let word = 2; word < args.count; word++) {
    if (!add(keys, sketch, placeOf(keys, args, word))) return out.error(DAMAGED);
    if (keys.isDue) yield;
  }
  endAdding(keys, keys.anyKey(args, 1), sketch, out);
}

const pfadd: Run = (args, keys, out) => {
  const key = keys.string(args, 1);
  const place = args.count === 3 ? placeOf(keys, args, 2) : 0;
  // Few additions change a large count.
  const rank = place === 0 || key === null ? -1 : denseRank(keys, key, place & (REGISTERS - 1));
  if (rank >= place >> INDEX_BITS) return out.integer(0);
  const sketch = sketchOf(keys, key);
  if (typeof sketch === 'string') return out.error(sketch);
  if (place === 0) return addMany(args, keys, out, sketch);
  return add(keys, sketch, place) ? endAdding(keys, key!, sketch, out) : out.error(DAMAGED);
};

/** The highest registers of `first` and the keys from word 2 on, or the text of an error. */
function* unionOf(args: Arguments, keys: KeySpace, first: Sketch) {
  const union = { registers: new Uint8Array(REGISTERS), hasDense: false };
  keys.spend(WORK.STEP * REGISTERS);
  for (let word = 1; word < args.count; word++) {
    const sketch = word === 1 ? first : sketchOf(keys, keys.string(args, word));
    if (typeof sketch === 'string') return sketch;
    keys.charge(WORK.KEY + sketch.size);
    keys.spend(2 * sketch.size);
    union.hasDense ||= sketch.isDense;
    if (!sketch.mergeInto(union.registers)) return DAMAGED;
    if (keys.isDue) yield;
  }
  return union;
}

/** Whether the estimate may come from estimates.ts. The CRC of a long string's record does not cover its blocks. */
const isRemembered = (args: Arguments, keys: KeySpace, key: StringKey | null): key is StringKey =>
  args.count === 2 && key?.exists === true && key.type === TYPE.STRING && keys.isLoneRead;

const pfcount: Run = (args, keys, out) => {
  const key = keys.string(args, 1);
  const known = isRemembered(args, keys, key) ? recallEstimate(keys, key) : -1;
  return known < 0 ? countUnion(args, keys, out, key) : out.integer(known);
};

function* countUnion(args: Arguments, keys: KeySpace, out: RespWriter, key: StringKey | null): Job {
  const first = sketchOf(keys, key);
  if (typeof first === 'string') return out.error(first);
  const kept = args.count === 2 ? first.keptEstimate : null;
  if (kept !== null) return out.bigint(kept);
  const union = yield* unionOf(args, keys, first);
  if (typeof union === 'string') return out.error(union);
  const count = estimate(union.registers);
  if (isRemembered(args, keys, key) && Number.isSafeInteger(count)) {
    rememberEstimate(keys, key, count);
  }
  // Only a forged value counts so many. Redis' integer overflows then.
  out.bigint(count > I64_MAX ? I64_MIN : BigInt(count));
}

function* pfmerge(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const key = keys.string(args, 1);
  const sketch = sketchOf(keys, key);
  if (typeof sketch === 'string') return out.error(sketch);
  const union = yield* unionOf(args, keys, sketch);
  if (typeof union === 'string') return out.error(union);
  const { registers } = union;
  if (union.hasDense) sketch.setRegisters(registers);
  for (let index = 0; !sketch.isDense; index++) {
    if (registers[index] === 0)
      index += kernelsFor(registers).runLength(registers.subarray(index), 0);
    if (index === REGISTERS) break;
    if (!raise(keys, sketch, index, registers[index]!)) return out.error(DAMAGED);
    if (sketch.isDense) sketch.setRegisters(registers);
    else if (keys.isDue) yield;
  }
  store(keys, key!, sketch);
  out.raw('+OK\r\n');
}

/** A value of 12 KiB at most is not worth following in the estimate of a request's work. */
const staysSmall = (): number => 0;
const ADDS = emits('$', 'pfadd');

// biome-ignore format: a table
export const HYPERLOGLOG_COMMANDS = commands('hyperloglog', SINCE.hyperLogLog, [
  ['PFADD key [element ...]', -2, GROWS | BLIND | SHALLOW, ONE_KEY, pfadd,
    'Adds elements to a HyperLogLog', { events: ADDS, reach: staysSmall }],
  ['PFCOUNT key [key ...]', -2, READS, ALL_KEYS, pfcount,
    'Estimates how many distinct elements the HyperLogLogs have together'],
  ['PFMERGE destkey [sourcekey ...]', -2, GROWS | EXPANDS, ALL_KEYS, pfmerge,
    'Merges HyperLogLogs into the destination key', { events: ADDS, effect: 'stores-first' }],
]);
