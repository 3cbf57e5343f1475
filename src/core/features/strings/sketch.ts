/**
 * A HyperLogLog in Redis' bytes, which docs/internals/formats/collections.md#hyperloglog lists.
 *
 * It has 16,384 registers. An element's hash chooses one, and raises it to the place of the lowest
 * set bit in the rest of the hash. A *dense* value has six bits for each register. A *sparse* one has
 * runs of equal registers, and becomes dense when it grows. The same additions give the same bytes
 * as in Redis, so a value can move between the two at any time.
 */

import { getU32 } from '../../../base/bytes.ts';
import { asciiBytes } from '../../../base/text.ts';
import { squareRoot } from '../../../base/trigonometry.ts';
import type { KeySpace, StringKey } from '../../commands/key-space.ts';
import { kernelsFor } from './kernels.ts';

export const INDEX_BITS = 14;
export const REGISTERS = 1 << INDEX_BITS;
/** The register of a hash whose other 50 bits are all zero. */
export const RANK_MAX = 65 - INDEX_BITS;

const MAGIC = asciiBytes('HYLL');
const MAGIC_WORD = getU32(MAGIC, 0);
const FORM_AT = 4;
const [DENSE, SPARSE] = [0, 1] as const;
/** Redis keeps the last estimate here. Its highest bit says that it is out of date. */
const ESTIMATE_AT = 8;
const STALE = 0x80;
const HEAD_BYTES = 16;
const DENSE_BYTES = HEAD_BYTES + (6 * REGISTERS) / 8;
/** Redis' default for `hll-sparse-max-bytes`. */
const SPARSE_BYTES_MAX = 3000;
/** No run has more than two bytes for each of its registers. */
const VALID_BYTES_MAX = HEAD_BYTES + 2 * REGISTERS;

/**
 * The first bits of a run:
 *
 *   00nnnnnn            n + 1 zeros
 *   01nnnnnn nnnnnnnn   n + 1 zeros
 *   1rrrrrnn            n + 1 registers with the rank r + 1
 */
const [LONG_ZEROS, RANKED] = [0x40, 0x80] as const;
const SHORT_ZEROS_MAX = 64;
const RANKED_MAX = 4;
const SPARSE_RANK_MAX = 32;
/** After a change, Redis tries so many times to join a run with the next. */
const JOINS_MAX = 5;

const DENSE_HEAD = Uint8Array.of(...MAGIC, DENSE);
const EMPTY = Uint8Array.of(...MAGIC, SPARSE, ...new Uint8Array(11), 0x7f, 0xff);

const rankOf = (first: number): number => (first < RANKED ? 0 : ((first >> 2) & 0x1f) + 1);
const bytesOf = (first: number): number => (first >= LONG_ZEROS && first < RANKED ? 2 : 1);

function lengthAt(bytes: Uint8Array, at: number): number {
  const first = bytes[at]!;
  if (first >= RANKED) return (first & 3) + 1;
  return first < LONG_ZEROS ? first + 1 : (((first & 0x3f) << 8) | (bytes[at + 1] ?? 0)) + 1;
}

function pushRun(runs: number[], rank: number, length: number): void {
  if (length === 0) return;
  if (rank > 0) runs.push(RANKED | ((rank - 1) << 2) | (length - 1));
  else if (length <= SHORT_ZEROS_MAX) runs.push(length - 1);
  else runs.push(LONG_ZEROS | ((length - 1) >> 8), (length - 1) & 0xff);
}

/** Whether the value is meant to be a HyperLogLog. Its runs may still be damaged. */
export function isSketch(bytes: Uint8Array): boolean {
  if (bytes.length < HEAD_BYTES) return false;
  if (getU32(bytes, 0) !== MAGIC_WORD) return false;
  return bytes[FORM_AT] === SPARSE || (bytes[FORM_AT] === DENSE && bytes.length === DENSE_BYTES);
}

/** A register of a dense value, read in place. -1: the value is of another kind. */
export function denseRank(keys: KeySpace, key: StringKey, index: number): number {
  if (keys.length(key) !== DENSE_BYTES) return -1;
  for (let at = 0; at <= FORM_AT; at++) if (keys.byteAt(key, at) !== DENSE_HEAD[at]) return -1;
  const at = HEAD_BYTES + ((6 * index) >> 3);
  const shift = (6 * index) & 7;
  const pair = keys.byteAt(key, at) | (shift > 2 ? keys.byteAt(key, at + 1) << 8 : 0);
  return (pair >> shift) & 0x3f;
}

type Memory = Pick<KeySpace, 'allocate'>;

/** It copies its value before the first change. A method that returns false has found damage. */
export class Sketch {
  isChanged = false;
  /** The value is the first `size` bytes. A copy has room to grow. */
  size: number;
  #bytes: Uint8Array;
  readonly #memory: Memory;

  /** `bytes` passes `isSketch`. */
  constructor(memory: Memory, bytes: Uint8Array = EMPTY) {
    this.#memory = memory;
    this.#bytes = bytes;
    this.size = bytes.length;
  }

  get isDense(): boolean {
    return this.#bytes[FORM_AT] === DENSE;
  }

  /** The estimate that Redis has left in the value. Null: there is none. */
  get keptEstimate(): bigint | null {
    const bytes = this.#bytes;
    if (bytes[HEAD_BYTES - 1]! >= STALE) return null;
    return new DataView(bytes.buffer, bytes.byteOffset).getBigInt64(ESTIMATE_AT, true);
  }

  /** The value to store. */
  finish(): Uint8Array {
    this.#own(this.size);
    this.#bytes[HEAD_BYTES - 1]! |= STALE;
    return this.#bytes.subarray(0, this.size);
  }

  /** Sets a register to `rank`, unless it is that high already. */
  raise(index: number, rank: number): boolean {
    if (!this.isDense) return this.#raiseSparse(index, rank);
    const at = HEAD_BYTES + ((6 * index) >> 3);
    const shift = (6 * index) & 7;
    const pair = this.#bytes[at]! | (shift > 2 ? this.#bytes[at + 1]! << 8 : 0);
    if (((pair >> shift) & 0x3f) >= rank) return true;
    this.#own(DENSE_BYTES);
    const raised = (pair & ~(0x3f << shift)) | (rank << shift);
    this.#bytes[at] = raised;
    if (shift > 2) this.#bytes[at + 1] = raised >> 8;
    return true;
  }

  /** Raises each of `registers` to this sketch's. */
  mergeInto(registers: Uint8Array): boolean {
    const bytes = this.#bytes;
    if (this.isDense) {
      kernelsFor(registers).raiseRegisters(registers, bytes.subarray(HEAD_BYTES));
      return true;
    }
    let index = 0;
    for (let at = HEAD_BYTES; at < this.size; at += bytesOf(bytes[at]!)) {
      const rank = rankOf(bytes[at]!);
      const end = index + lengthAt(bytes, at);
      if (end > REGISTERS) return false;
      for (; rank > 0 && index < end; index++)
        if (rank > registers[index]!) registers[index] = rank;
      index = end;
    }
    return index === REGISTERS;
  }

  /** Makes the sketch dense, with these registers. */
  setRegisters(registers: Uint8Array): void {
    const head = this.#bytes.slice(0, HEAD_BYTES);
    this.#bytes = this.#memory.allocate(DENSE_BYTES);
    this.#bytes.set(head);
    this.#bytes[FORM_AT] = DENSE;
    kernelsFor(registers).packRegisters(this.#bytes.subarray(HEAD_BYTES), registers);
    this.size = DENSE_BYTES;
    this.isChanged = true;
  }

  #makeDense(): boolean {
    const registers = new Uint8Array(REGISTERS);
    if (!this.mergeInto(registers)) return false;
    this.setRegisters(registers);
    return true;
  }

  /** Makes the bytes a copy with room for `size`. */
  #own(size: number): void {
    if (this.isChanged && size <= this.#bytes.length) return;
    const copy = this.#memory.allocate(Math.max(this.size, this.isChanged ? 2 * size : size));
    copy.set(this.isChanged ? this.#bytes.subarray(0, this.size) : this.#bytes);
    this.#bytes = copy;
    this.isChanged = true;
  }

  #raiseSparse(index: number, rank: number): boolean {
    const { size } = this;
    const bytes = this.#bytes;
    if (size > VALID_BYTES_MAX) return false;
    if (rank > SPARSE_RANK_MAX) return this.#makeDense() && this.raise(index, rank);
    let at = HEAD_BYTES;
    let previous = at;
    let start = 0;
    let end = 0;
    for (; at < size; at += bytesOf(bytes[at]!)) {
      start = end;
      end += lengthAt(bytes, at);
      if (index < end) break;
      previous = at;
    }
    const next = at < size ? at + bytesOf(bytes[at]!) : size + 1;
    if (next > size) return false;
    const old = rankOf(bytes[at]!);
    if (old >= rank) return true;
    const runs: number[] = [];
    pushRun(runs, old, index - start);
    pushRun(runs, rank, 1);
    pushRun(runs, old, end - index - 1);
    const grown = size + runs.length - (next - at);
    if (grown > Math.max(size, SPARSE_BYTES_MAX))
      return this.#makeDense() && this.raise(index, rank);
    this.#own(grown);
    this.#bytes.copyWithin(at + runs.length, next, size);
    for (let n = 0; n < runs.length; n++) this.#bytes[at + n] = runs[n]!;
    this.size = grown;
    this.#joinRuns(previous);
    return true;
  }

  #joinRuns(from: number): void {
    const bytes = this.#bytes;
    for (let at = from, tries = 0; at + 1 < this.size && tries < JOINS_MAX; tries++) {
      const first = bytes[at]!;
      const isSameRank = first >= RANKED && first >> 2 === bytes[at + 1]! >> 2;
      if (isSameRank && lengthAt(bytes, at) + lengthAt(bytes, at + 1) <= RANKED_MAX) {
        bytes[at] = first + lengthAt(bytes, at + 1);
        bytes.copyWithin(at + 1, at + 2, this.size--);
      } else at += bytesOf(first);
    }
  }
}

/** 1 / (2 ln 2). */
const ALPHA = 0.7213475204444817;
/** The number of registers with each rank. It holds nothing between calls. */
const RANK_COUNTS = new Int32Array(64);

/**
 * The number of distinct elements, after Ertl, "New cardinality estimation algorithms for
 * HyperLogLog sketches" (2017), algorithm 6. It is infinite if all registers are full.
 */
export function estimate(registers: Uint8Array): number {
  const counts = RANK_COUNTS;
  kernelsFor(registers).countRanks(counts, registers);
  let sum = REGISTERS * tau(1 - counts[RANK_MAX]! / REGISTERS);
  for (let rank = RANK_MAX - 1; rank > 0; rank--) sum = (sum + counts[rank]!) / 2;
  sum += REGISTERS * sigma(counts[0]! / REGISTERS);
  return Math.round((ALPHA * REGISTERS * REGISTERS) / sum);
}

/** Corrects for the share of registers that are empty. */
function sigma(share: number): number {
  if (share === 1) return Number.POSITIVE_INFINITY;
  let sum = share;
  for (let power = share * share, weight = 1; sum + power * weight !== sum; weight *= 2) {
    sum += power * weight;
    power *= power;
  }
  return sum;
}

/** Corrects for the registers that are full. `share` is that of the others. */
function tau(share: number): number {
  if (share === 0 || share === 1) return 0;
  let sum = 1 - share;
  for (let root = share, weight = 0.5, before = -1; sum !== before; weight /= 2) {
    root = squareRoot(root);
    before = sum;
    sum -= (1 - root) * (1 - root) * weight;
  }
  return sum / 3;
}
