/**
 * PFADD, PFCOUNT and PFMERGE, from docs/internals/formats/collections.md#hyperloglog. A sparse value is a list
 * of runs here.
 */

import { SINCE } from '../../../../src/core/capabilities.ts';
import type { Draft } from '../draft.ts';
import { ErrorReply, OK, type Rows, type Run, valueAt } from './row.ts';

const REGISTERS = 16_384;
const HEAD = 16;
const EMPTY = `HYLL\x01${'\0'.repeat(11)}\x7f\xff`;

const char = String.fromCharCode;
const isDense = (value: string): boolean => value[4] === '\0';
const littleEndian = (text: string): bigint =>
  [...text].reduceRight((sum, it) => sum * 256n + BigInt(it.charCodeAt(0)), 0n);

function damaged(): never {
  throw new ErrorReply('INVALIDOBJ Corrupted HLL object detected');
}

function sketchAt(draft: Draft, key: string): string {
  const value = valueAt(draft, key) ?? EMPTY;
  const fits = isDense(value) ? value.length === 12_304 : value[4] === '\x01';
  if (value.startsWith('HYLL') && value.length >= HEAD && fits) return value;
  throw new ErrorReply('WRONGTYPE Key is not a valid HyperLogLog string value.');
}

export function murmur(text: string, seed = 0xadc8_3b19n): bigint {
  const times = (value: bigint): bigint => BigInt.asUintN(64, value * 0xc6a4_a793_5bd1_e995n);
  const folded = (value: bigint): bigint => value ^ (value >> 47n);
  let hash = seed ^ times(BigInt(text.length));
  for (const part of text.match(/.{1,8}/gs) ?? []) {
    const word = littleEndian(part);
    hash = times(hash ^ (part.length === 8 ? times(folded(times(word))) : word));
  }
  return folded(times(folded(hash)));
}

interface SparseRun {
  readonly text: string;
  readonly rank: number;
  readonly length: number;
}

function runOf(text: string): SparseRun {
  const first = text.charCodeAt(0);
  if (first >= 128)
    return { text, rank: Math.floor((first - 128) / 4) + 1, length: (first % 4) + 1 };
  const length = first < 64 ? first : (first - 64) * 256 + (text.charCodeAt(1) || 0);
  return { text, rank: 0, length: length + 1 };
}

const runsIn = (value: string): SparseRun[] =>
  (value.slice(HEAD).match(/[\x40-\x7f].?|./gs) ?? []).map(runOf);

function newRun(rank: number, length: number): SparseRun {
  const n = length - 1;
  if (rank > 0) return runOf(char(128 + 4 * (rank - 1) + n));
  return runOf(n < 64 ? char(n) : char(64 + (n >> 8), n % 256));
}

/** The registers that are not zero. */
function registersOf(value: string): Map<number, number> {
  const registers = new Map<number, number>();
  const dense = (index: number): SparseRun => {
    const at = HEAD + Math.floor((6 * index) / 8);
    const pair = value.charCodeAt(at) + 256 * (value.charCodeAt(at + 1) || 0);
    return { text: '', rank: (pair >> ((6 * index) % 8)) % 64, length: 1 };
  };
  const runs = isDense(value)
    ? Array.from({ length: REGISTERS }, (_, n) => dense(n))
    : runsIn(value);
  let index = 0;
  for (const { rank, length } of runs) {
    for (let n = 0; rank > 0 && n < length; n++) registers.set(index + n, rank);
    index += length;
  }
  return index === REGISTERS ? registers : damaged();
}

function denseWith(value: string, registers: ReadonlyMap<number, number>): string {
  let text = `HYLL\0${value.slice(5, HEAD)}`;
  for (let index = 0; index < REGISTERS; index += 4) {
    const bits = [3, 2, 1, 0].reduce((sum, n) => 64 * sum + (registers.get(index + n) ?? 0), 0);
    text += char(bits % 256, (bits >> 8) % 256, bits >> 16);
  }
  return text;
}

function raisedDense(value: string, index: number, rank: number): string {
  const registers = registersOf(value);
  return denseWith(value, registers.set(index, Math.max(rank, registers.get(index) ?? 0)));
}

function raised(value: string, index: number, rank: number): string {
  if (isDense(value) || rank > 32) return raisedDense(value, index, rank);
  const runs = runsIn(value);
  let [at, before] = [0, index];
  while (at < runs.length && before >= runs[at]!.length) before -= runs[at++]!.length;
  const old = runs[at] ?? damaged();
  if (/^[\x40-\x7f]$/.test(old.text)) damaged();
  if (old.rank >= rank) return value;
  const rest = (length: number): SparseRun[] => (length > 0 ? [newRun(old.rank, length)] : []);
  runs.splice(at, 1, ...rest(before), newRun(rank, 1), ...rest(old.length - before - 1));
  const whole = (): string => value.slice(0, HEAD) + runs.map(({ text }) => text).join('');
  if (whole().length > Math.max(value.length, 3000)) return raisedDense(value, index, rank);
  for (let n = Math.max(0, at - 1), tries = 0; tries < 5 && n + 1 < runs.length; tries++) {
    const [left, right] = [runs[n]!, runs[n + 1]!];
    const length = left.length + right.length;
    if (left.rank > 0 && left.rank === right.rank && length <= 4) {
      runs.splice(n, 2, newRun(left.rank, length));
    } else n++;
  }
  return whole();
}

const withoutEstimate = (value: string): string =>
  value.slice(0, HEAD - 1) + char(value.charCodeAt(HEAD - 1) | 128) + value.slice(HEAD);

const pfadd: Run = (draft, key, ...elements) => {
  const before = sketchAt(draft, key);
  const after = elements.reduce((value, element) => {
    const hash = murmur(element);
    const bits = ((hash >> 14n) | (1n << 50n)).toString(2);
    return raised(value, Number(hash % BigInt(REGISTERS)), bits.length - bits.lastIndexOf('1'));
  }, before);
  if (after === before && draft.find(key) !== null) return 0;
  draft.rewrite(key, withoutEstimate(after));
  return 1;
};

function unionOf(draft: Draft, keys: readonly string[]): Map<number, number> {
  const union = new Map<number, number>();
  for (const key of keys) {
    for (const [index, rank] of registersOf(sketchAt(draft, key))) {
      union.set(index, Math.max(rank, union.get(index) ?? 0));
    }
  }
  return union;
}

/** Ertl's estimate. It has no term for full registers, which no workload reaches. */
const pfcount: Run = (draft, ...keys) => {
  const first = sketchAt(draft, keys[0]!);
  if (keys.length === 1 && first[HEAD - 1]! < '\x80') return littleEndian(first.slice(8, HEAD));
  const union = unionOf(draft, keys);
  const empty = 1 - union.size / REGISTERS;
  let sum = REGISTERS * empty;
  for (let k = 1, power = empty * empty; k < 64; k++, power *= power) {
    sum += REGISTERS * power * 2 ** (k - 1);
  }
  for (const rank of union.values()) sum += 1 / 2 ** rank;
  return Math.round((0.7213475204444817 * REGISTERS * REGISTERS) / sum);
};

const pfmerge: Run = (draft, ...keys) => {
  const union = unionOf(draft, keys);
  const target = sketchAt(draft, keys[0]!);
  const merged = keys.some((key) => isDense(sketchAt(draft, key)))
    ? denseWith(target, union)
    : [...union].sort(([a], [b]) => a - b).reduce((value, it) => raised(value, ...it), target);
  draft.rewrite(keys[0]!, withoutEstimate(merged));
  return OK;
};

export const HYPERLOGLOG_ROWS: Rows = {
  PFADD: [-2, 'write', pfadd, SINCE.hyperLogLog],
  PFCOUNT: [-2, 'read', pfcount, SINCE.hyperLogLog],
  PFMERGE: [-2, 'write', pfmerge, SINCE.hyperLogLog],
};
