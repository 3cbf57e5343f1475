/**
 * The loops over bitmaps and over the registers of a HyperLogLog. The native helper has the same with
 * vector instructions (native/base/bits.h). Both give the same results, so replicas may differ in which they use.
 */
import { LOOP_BLOCK_BYTES } from '../../../base/copy.ts';

/**
 * A register takes one byte, and has a rank below 64. Packed, it takes six bits, from the lowest bit of the
 * first byte on. The number of registers is a multiple of 16.
 */
export interface BitKernels {
  /** Returns the number of bits that are set. */
  countOnes(bytes: Uint8Array): number;
  /** Returns the length of the run of `value` at the start. */
  runLength(bytes: Uint8Array, value: number): number;
  /**
   * Combines `source` into the start of `result`. A bit is set if both have it and `both` is -1, or if exactly
   * one has it and `either` is -1. Otherwise these two are 0.
   */
  combineBits(result: Uint8Array, source: Uint8Array, both: number, either: number): void;
  /** Raises each register to the packed one. */
  raiseRegisters(registers: Uint8Array, packed: Uint8Array): void;
  packRegisters(packed: Uint8Array, registers: Uint8Array): void;
  /** Writes the number of registers with each rank into 64 counts. */
  countRanks(counts: Int32Array, registers: Uint8Array): void;
}

/** Below this length, a loop over bytes costs less than a view or a native call. */
const LONG_BYTES_MIN = 64;

/** Warren, "Hacker's Delight", section 5-1. */
function onesOfWord(word: number): number {
  const pairs = (word - ((word >>> 1) & 0x5555_5555)) | 0;
  const nibbles = (pairs & 0x3333_3333) + ((pairs >>> 2) & 0x3333_3333);
  return Math.imul((nibbles + (nibbles >>> 4)) & 0x0f0f_0f0f, 0x0101_0101) >>> 24;
}

const wordsOf = ({ buffer, byteOffset, length }: Uint8Array): DataView =>
  new DataView(buffer, byteOffset, length);

/** Returns where the blocks end that a loop takes by words. It takes the other bytes one by one. */
const blocksEndOf = ({ length }: Uint8Array): number => length - (length % LOOP_BLOCK_BYTES);

function onesOfBlock(words: DataView): number {
  let ones = 0;
  for (let at = 0; at < LOOP_BLOCK_BYTES; at += 4) ones += onesOfWord(words.getInt32(at, true));
  return ones;
}

function isBlockOf(words: DataView, word: number): boolean {
  for (let at = 0; at < LOOP_BLOCK_BYTES; at += 4) if (words.getInt32(at) !== word) return false;
  return true;
}

function combineBlock(result: DataView, source: DataView, both: number, either: number): void {
  for (let at = 0; at < LOOP_BLOCK_BYTES; at += 4) {
    const left = result.getInt32(at, true);
    const right = source.getInt32(at, true);
    result.setInt32(at, (left & right & both) | ((left ^ right) & either), true);
  }
}

const blockAt = (bytes: Uint8Array, at: number): DataView => wordsOf(bytes.subarray(at));

export const PLAIN_KERNELS: BitKernels = {
  countOnes(bytes) {
    let ones = 0;
    let at = 0;
    for (; at < blocksEndOf(bytes); at += LOOP_BLOCK_BYTES) ones += onesOfBlock(blockAt(bytes, at));
    for (; at < bytes.length; at++) ones += onesOfWord(bytes[at]!);
    return ones;
  },
  runLength(bytes, value) {
    const word = Math.imul(value, 0x0101_0101);
    let at = 0;
    while (at < blocksEndOf(bytes) && isBlockOf(blockAt(bytes, at), word)) at += LOOP_BLOCK_BYTES;
    while (at < bytes.length && bytes[at] === value) at++;
    return at;
  },
  combineBits(result, source, both, either) {
    let at = 0;
    for (; at < blocksEndOf(source); at += LOOP_BLOCK_BYTES) {
      combineBlock(blockAt(result, at), blockAt(source, at), both, either);
    }
    for (; at < source.length; at++) {
      result[at] = (result[at]! & source[at]! & both) | ((result[at]! ^ source[at]!) & either);
    }
  },
  raiseRegisters(registers, packed) {
    for (let index = 0, at = 0; index < registers.length; at += 3) {
      let four = packed[at]! | (packed[at + 1]! << 8) | (packed[at + 2]! << 16);
      for (const end = index + 4; index < end; index++, four >>= 6) {
        if ((four & 0x3f) > registers[index]!) registers[index] = four & 0x3f;
      }
    }
  },
  packRegisters(packed, registers) {
    for (let index = 0, at = 0; index < registers.length;) {
      let four = 0;
      for (let shift = 0; shift < 24; shift += 6) four |= registers[index++]! << shift;
      for (let shift = 0; shift < 24; shift += 8) packed[at++] = four >> shift;
    }
  },
  countRanks(counts, registers) {
    counts.fill(0);
    for (let index = 0; index < registers.length; index++) counts[registers[index]!]!++;
  },
};

let accelerated = PLAIN_KERNELS;

/** Chooses the kernels for long inputs, for the whole thread. Null chooses the plain ones. */
export function accelerateBits(kernels: BitKernels | null): void {
  accelerated = kernels ?? PLAIN_KERNELS;
}

/** Returns the kernels that are fastest for this input. */
export const kernelsFor = ({ length }: Uint8Array): BitKernels =>
  length < LONG_BYTES_MIN ? PLAIN_KERNELS : accelerated;
