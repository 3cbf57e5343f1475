/** Counts, finds and combines the bits of values. Bit 0 is the most significant bit of the first byte. */
import { kernelsFor } from './kernels.ts';

export type BitOperation = 'AND' | 'OR' | 'XOR';

/** The bit at an offset. Bits beyond the end are 0. */
export const bitAt = (bytes: Uint8Array, offset: number): number =>
  ((bytes[offset >>> 3] ?? 0) >>> (7 - (offset & 7))) & 1;

/** The number of bits in [from, to) that are set. `from` lies in the first byte, and `to` in the last or at its end. */
export function countOnes(bytes: Uint8Array, from: number, to: number): number {
  if (from >= to) return 0;
  let ones = kernelsFor(bytes).countOnes(bytes);
  for (let at = 0; at < from; at++) ones -= bitAt(bytes, at);
  for (let at = to; at < 8 * bytes.length; at++) ones -= bitAt(bytes, at);
  return ones;
}

/** The first offset in [from, to) that has the bit, or -1. */
export function findBit(bytes: Uint8Array, bit: number, from: number, to: number): number {
  let at = from;
  for (; at < to && (at & 7) !== 0; at++) if (bitAt(bytes, at) === bit) return at;
  const rest = at === 0 ? bytes : bytes.subarray(at >>> 3);
  at += 8 * kernelsFor(rest).runLength(rest, bit === 1 ? 0 : 0xff);
  for (; at < to; at++) if (bitAt(bytes, at) === bit) return at;
  return -1;
}

/** Combines `source` into `result`. A shorter source counts as padded with zeros. */
export function combine(operation: BitOperation, result: Uint8Array, source: Uint8Array): void {
  const both = operation === 'XOR' ? 0 : -1;
  const either = operation === 'AND' ? 0 : -1;
  kernelsFor(source).combineBits(result, source, both, either);
  if (operation === 'AND') result.fill(0, source.length);
}

/** Sets the bits of `result` that exactly one source has. It must start as zeros. */
export function keepLoneBits(result: Uint8Array, sources: readonly Uint8Array[]): void {
  const repeated = new Uint8Array(result.length);
  const scratch = new Uint8Array(result.length);
  for (const source of sources) {
    const shared = scratch.subarray(0, source.length);
    shared.set(source);
    combine('AND', shared, result.subarray(0, source.length));
    combine('OR', repeated, shared);
    combine('OR', result, source);
  }
  combine('XOR', result, repeated);
}
