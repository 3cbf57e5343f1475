/** The commands on bits. A value is spelled out as a string of 0s and 1s. */

import { SINCE } from '../../../../src/core/capabilities.ts';
import type { Draft } from '../draft.ts';
import { NEVER } from '../key-space.ts';
import { integerOf } from '../values.ts';
import { fail, integer, type Reply, type Rows, type Run, SYNTAX, upper, valueAt } from './row.ts';

const bitsAt = (draft: Draft, key: string): string =>
  [...(valueAt(draft, key) ?? '')]
    .map((it) => it.charCodeAt(0).toString(2).padStart(8, '0'))
    .join('');

const packed = (bits: string): string =>
  bits.replace(/.{8}/g, (byte) => String.fromCharCode(Number.parseInt(byte, 2)));

function offsetIn(word: string, unit = 1): number {
  const offset = Number(integerOf(word) ?? -1) * unit;
  return offset >= 0 && offset < 2 ** 32
    ? offset
    : fail('bit offset is not an integer or out of range');
}

function padded(draft: Draft, bits: string, length: number): string {
  if (length > 8 * draft.stringBytesMax)
    fail('string exceeds maximum allowed size (proto-max-bulk-len)');
  return bits.padEnd(8 * Math.ceil(length / 8), '0');
}

const spliced = (bits: string, at: number, part: string): string =>
  bits.slice(0, at) + part + bits.slice(at + part.length);

const setbit: Run = (draft, key, place, bit) => {
  const offset = offsetIn(place);
  if (bit !== '0' && bit !== '1') fail('bit is not an integer or out of range');
  const before = bitsAt(draft, key);
  const after = spliced(padded(draft, before, offset + 1), offset, bit);
  if (after !== before) draft.edit(key, packed(after));
  return before[offset] === '1';
};

const getbit: Run = (draft, key, place) => {
  const offset = offsetIn(place);
  return bitsAt(draft, key)[offset] === '1';
};

const unitIn = (word = 'BYTE'): number => ({ BYTE: 8, BIT: 1 })[upper(word)] ?? fail(SYNTAX);

/** The bits of the range, and the offset of the first. */
function rangeOf(bits: string, first: bigint, last: bigint, unit: number): [string, number] {
  const place = (n: bigint) => Math.max(0, Number(n) + (n < 0n ? bits.length / unit : 0)) * unit;
  return [bits.slice(place(first), place(last) + unit), place(first)];
}

const bitcount: Run = (draft, key, ...range) => {
  if (valueAt(draft, key) === null) return 0;
  if (range.length === 1 || range.length > 3) fail(SYNTAX);
  const [first, last] = [integer(range[0] ?? '0'), integer(range[1] ?? '-1')];
  if (first < 0n && last < 0n && first > last) return 0;
  return rangeOf(bitsAt(draft, key), first, last, unitIn(range[2]))[0].replaceAll('0', '').length;
};

const bitpos: Run = (draft, key, bit, ...range) => {
  if (![0n, 1n].includes(integer(bit))) fail('The bit argument must be 1 or 0.');
  if (valueAt(draft, key) === null) return bit === '1' ? -1 : 0;
  if (range.length > 3) fail(SYNTAX);
  const first = integer(range[0] ?? '0');
  const unit = unitIn(range[2]);
  const [bits, from] = rangeOf(bitsAt(draft, key), first, integer(range[1] ?? '-1'), unit);
  const found = (range.length < 2 && bits !== '' ? `${bits}0` : bits).indexOf(bit);
  return found < 0 ? -1 : from + found;
};

const OPERATIONS: Readonly<Record<string, (ones: number, all: number) => boolean>> = {
  AND: (ones, all) => ones === all,
  OR: (ones) => ones > 0,
  XOR: (ones) => ones % 2 === 1,
  NOT: (ones) => ones === 0,
};

const LATER_OPERATIONS: Readonly<
  Record<string, (ones: number, all: number, isInFirst: boolean) => boolean>
> = {
  ...OPERATIONS,
  ONE: (ones) => ones === 1,
  DIFF: (ones, _, isInFirst) => isInFirst && ones === 1,
  DIFF1: (ones, _, isInFirst) => !isInFirst && ones > 0,
  ANDOR: (ones, _, isInFirst) => isInFirst && ones > 1,
};

const bitop: Run = (draft, name, target, ...keys) => {
  const isSet = LATER_OPERATIONS[upper(name)] ?? fail(SYNTAX);
  if (draft.level < SINCE.redis8 && !(upper(name) in OPERATIONS)) fail(SYNTAX);
  if (/DIFF|ANDOR/.test(upper(name)) && keys.length === 1) {
    fail(`BITOP ${upper(name)} must be called with at least two source keys.`);
  }
  if (upper(name) === 'NOT' && keys.length > 1) {
    fail('BITOP NOT must be called with a single source key.');
  }
  const sources = keys.map((key) => bitsAt(draft, key));
  const length = Math.max(...sources.map((bits) => bits.length));
  let result = '';
  for (let at = 0; at < length; at++) {
    result += Number(
      isSet(
        sources.filter((bits) => bits[at] === '1').length,
        keys.length,
        sources[0]![at] === '1',
      ),
    );
  }
  if (length === 0) draft.remove(target);
  else draft.put(target, packed(result), NEVER);
  return length / 8;
};

function fieldsIn(words: string[]) {
  const fields = [];
  let overflow = 'WRAP';
  while (words.length > 0) {
    const action = upper(words.shift());
    const count = { OVERFLOW: 1, GET: 2, SET: 3, INCRBY: 3 }[action] ?? fail(SYNTAX);
    if (words.length < count) fail(SYNTAX);
    const [type, place, operand = '0'] = words.splice(0, count) as [string, string, string?];
    if (action === 'OVERFLOW') {
      overflow = upper(type);
      if (!['WRAP', 'SAT', 'FAIL'].includes(overflow)) fail('Invalid OVERFLOW type specified');
      continue;
    }
    const width = Number(integerOf(type.slice(1)));
    if (!(width >= 1 && width <= ({ i: 64, u: 63 }[type.charAt(0)] ?? 0))) {
      fail(
        'Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.',
      );
    }
    const offset = place[0] === '#' ? offsetIn(place.slice(1), width) : offsetIn(place);
    const low = type[0] === 'i' ? -(2n ** BigInt(width - 1)) : 0n;
    fields.push({ action, overflow, width, low, offset, operand: integer(operand) });
  }
  return fields;
}

const bitfield =
  (mayWrite: boolean): Run =>
  (draft, key, ...words) => {
    const fields = fieldsIn(words);
    const ends = fields.filter(({ action }) => action !== 'GET').map((it) => it.offset + it.width);
    if (ends.length > 0 && !mayWrite) fail('BITFIELD_RO only supports the GET subcommand');
    const before = bitsAt(draft, key);
    let bits = padded(draft, before, Math.max(0, ...ends));
    let isChanged = bits !== before;
    const replies = fields.map(({ action, overflow, width, low, offset, operand }): Reply => {
      const high = low + 2n ** BigInt(width) - 1n;
      const wrapped = (value: bigint): bigint => low + BigInt.asUintN(width, value - low);
      const old = wrapped(BigInt(`0b${bits.slice(offset, offset + width).padEnd(width, '0')}`));
      if (action === 'GET') return old;
      const given = low === 0n && operand < 0n ? high + 1n : operand;
      const exact = action === 'SET' ? given : old + operand;
      if (overflow === 'FAIL' && wrapped(exact) !== exact) return null;
      const saturated = exact < low ? low : exact > high ? high : exact;
      const next = overflow === 'SAT' ? saturated : wrapped(action === 'SET' ? operand : exact);
      bits = spliced(bits, offset, BigInt.asUintN(width, next).toString(2).padStart(width, '0'));
      isChanged ||= next !== old;
      return action === 'SET' ? old : next;
    });
    if (isChanged) draft.edit(key, packed(bits));
    return replies;
  };

export const BITMAP_ROWS: Rows = {
  SETBIT: [4, 'write', setbit],
  GETBIT: [3, 'read', getbit],
  BITCOUNT: [-2, 'read', bitcount],
  BITPOS: [-3, 'read', bitpos],
  BITOP: [-4, 'write', bitop],
  BITFIELD: [-2, 'write', bitfield(true)],
  BITFIELD_RO: [-2, 'read', bitfield(false)],
};
