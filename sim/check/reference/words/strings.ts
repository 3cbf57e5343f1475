/** The commands that read and write values. */

import { xxh3 } from '../../../../src/base/hashing/xxh3.ts';
import { SINCE } from '../../../../src/core/capabilities.ts';
import { STATUS } from '../../../../src/core/types.ts';
import { bytesOf } from '../commands.ts';
import type { Draft } from '../draft.ts';
import { NEVER } from '../key-space.ts';
import {
  type Calculated,
  floatSum,
  integerOf,
  integerSum,
  overwritten,
  rangeOf,
} from '../values.ts';
import { deadlineIn, persist, UNITS } from './expiry.ts';
import { increx } from './increx.ts';
import {
  fail,
  integer,
  NOT_AN_INTEGER,
  OK,
  type Rows,
  type Run,
  SYNTAX,
  upper,
  valueAt,
} from './row.ts';

const CONDITIONS = ['NX', 'XX', 'IFEQ', 'IFNE'];
const WITH_OPERAND = [...UNITS, 'IFEQ', 'IFNE', 'IFDEQ', 'IFDNE'];

const byDigest = ({ level }: Draft): string[] => (level < SINCE.redis8 ? [] : ['IFDEQ', 'IFDNE']);

/** It shares XXH3 with the real store, whose own test compares it with the C library. */
function digest(draft: Draft, key: string): string | null {
  const value = valueAt(draft, key);
  return value === null ? null : xxh3(bytesOf(value)).toString(16).padStart(16, '0');
}

interface Option {
  readonly name: string;
  readonly operand: string;
}

/** For each kind, the option that was given, or null. It may be repeated, but not mixed. */
function optionsIn(words: string[], ...kinds: (readonly string[])[]): (Option | null)[] {
  const options: (Option | null)[] = kinds.map(() => null);
  while (words.length > 0) {
    const name = upper(words.shift());
    const kind = kinds.findIndex((names) => names.includes(name));
    const operand = WITH_OPERAND.includes(name) ? words.shift() : '';
    if (kind < 0 || operand === undefined || (options[kind]?.name ?? name) !== name) fail(SYNTAX);
    options[kind] = { name, operand };
  }
  return options;
}

function holds({ name, operand }: Option, draft: Draft, key: string): boolean {
  if (name === 'NX' || name === 'XX') return (draft.find(key) === null) === (name === 'NX');
  if (name.startsWith('IFD')) {
    const own = digest(draft, key);
    if (own !== null && operand.length !== 16) fail('must be exactly 16 hexadecimal characters');
    return (own === operand.toLowerCase()) === (name === 'IFDEQ');
  }
  return (valueAt(draft, key) === operand) === (name === 'IFEQ');
}

const set: Run = (draft, key, value, ...rest) => {
  const [condition, expiry, get] = optionsIn(
    rest,
    [...CONDITIONS, ...byDigest(draft)],
    [...UNITS, 'KEEPTTL'],
    ['GET'],
  );
  const keeps = expiry?.name === 'KEEPTTL';
  const time = expiry && !keeps && { command: 'set', unit: expiry.name, word: expiry.operand };
  const deadline = time ? deadlineIn(draft, time) : NEVER;
  const old = get ? valueAt(draft, key) : null;
  if (condition && !holds(condition, draft, key)) return old;
  if (keeps) draft.rewrite(key, value);
  else draft.putUntil(key, value, deadline);
  return get ? old : OK;
};

const setex =
  (command: string, unit: string): Run =>
  (draft, key, word, value) => {
    draft.putUntil(key, value, deadlineIn(draft, { command, unit, word }));
    return OK;
  };

const getex: Run = (draft, key, ...rest) => {
  const [expiry] = optionsIn(rest, [...UNITS, 'PERSIST']);
  const value = valueAt(draft, key);
  if (value === null || !expiry) return value;
  const time = { command: 'getex', unit: expiry.name, word: expiry.operand };
  if (expiry.name === 'PERSIST') persist(draft, key);
  else draft.expireAt(key, deadlineIn(draft, time));
  return value;
};

const getdel: Run = (draft, key) => {
  const value = valueAt(draft, key);
  draft.remove(key);
  return value;
};

const mset: Run = (draft, ...words) => {
  if (words.length % 2 === 1) fail("wrong number of arguments for 'mset' command");
  for (let at = 0; at < words.length; at += 2) draft.put(words[at]!, words[at + 1]!, NEVER);
  return OK;
};

const msetnx: Run = (draft, ...words) => {
  if (words.length % 2 === 1) fail("wrong number of arguments for 'msetnx' command");
  if (words.some((word, at) => at % 2 === 0 && draft.find(word) !== null)) return 0;
  mset(draft, ...words);
  return 1;
};

const msetex: Run = (draft, word, ...rest) => {
  const count = Number(integerOf(word));
  if (count < 1 || count >= 2 ** 31) fail('invalid numkeys value or out of range');
  if (2 * count > rest.length) fail(SYNTAX);
  const [condition, expiry] = optionsIn(
    rest.splice(2 * count),
    ['NX', 'XX'],
    [...UNITS, 'KEEPTTL'],
  );
  const keeps = expiry?.name === 'KEEPTTL';
  const time = expiry && !keeps && { command: 'msetex', unit: expiry.name, word: expiry.operand };
  const deadline = time ? deadlineIn(draft, time) : NEVER;
  const keys = rest.filter((_, at) => at % 2 === 0);
  if (condition && !keys.every((key) => holds(condition, draft, key))) return 0;
  for (const [n, key] of keys.entries()) {
    if (keeps) draft.rewrite(key, rest[2 * n + 1]!);
    else draft.putUntil(key, rest[2 * n + 1]!, deadline);
  }
  return 1;
};

const delex: Run = (draft, key, ...rest) => {
  if (rest.length > 2) fail(SYNTAX);
  const [condition] = optionsIn(rest, ['IFEQ', 'IFNE', ...byDigest(draft)]);
  return (!condition || holds(condition, draft, key)) && draft.remove(key);
};

const FAILURES = new Map<number, string>([
  [STATUS.NOT_AN_INTEGER, NOT_AN_INTEGER],
  [STATUS.NOT_A_FLOAT, 'value is not a valid float'],
  [STATUS.OUT_OF_RANGE, 'increment or decrement would overflow'],
  [STATUS.VALUE_TOO_LARGE, 'string exceeds maximum allowed size (proto-max-bulk-len)'],
]);

function rewrite(draft: Draft, key: string, value: Calculated): string {
  if (typeof value === 'number') fail(FAILURES.get(value)!);
  draft.rewrite(key, value);
  return value;
}

function overwrite(draft: Draft, key: string, offset: number, part: string): number {
  const value = overwritten(valueAt(draft, key) ?? '', offset, part, draft.stringBytesMax);
  if (typeof value === 'number') fail(FAILURES.get(value)!);
  draft.edit(key, value);
  return value.length;
}

const incrby: Run = (draft, key, by) => {
  integer(by);
  return BigInt(rewrite(draft, key, integerSum(valueAt(draft, key) ?? '0', by)));
};

const decrby: Run = (draft, key, by) => {
  if (integer(by) === -(2n ** 63n)) fail('decrement would overflow');
  return incrby(draft, key, `${-integer(by)}`);
};

const incrbyfloat: Run = (draft, key, by) => {
  const sum = floatSum(valueAt(draft, key) ?? '0', by);
  if (sum === STATUS.OUT_OF_RANGE) fail('increment would produce NaN or Infinity');
  return rewrite(draft, key, sum);
};

const append: Run = (draft, key, part) => {
  const value = valueAt(draft, key) ?? '';
  return overwrite(draft, key, value.length, part);
};

const setrange: Run = (draft, key, offset, part) => {
  if (integer(offset) < 0n) fail('offset is out of range');
  const value = valueAt(draft, key) ?? '';
  if (part === '') return value.length;
  return overwrite(draft, key, Number(offset), part);
};

const getrange: Run = (draft, key, ...ends) => {
  const [first, last] = ends.map(integer) as [bigint, bigint];
  return rangeOf(valueAt(draft, key) ?? '', first, last);
};

const holdsCollection = (draft: Draft, key: string): boolean =>
  typeof draft.find(key)?.value === 'object';

const mget: Run = (draft, ...keys) =>
  keys.map((key) => (holdsCollection(draft, key) ? null : valueAt(draft, key)));

/** The places in both texts of a longest common subsequence. A tie drops a byte of `right`. */
function commonPlaces(left: string, right: string): [number, number][] {
  const rows = [new Uint16Array(right.length + 1)];
  for (let i = 0; i < left.length; i++) {
    const [above, row] = [rows[i]!, new Uint16Array(right.length + 1)];
    for (let j = 0; j < right.length; j++) {
      row[j + 1] = left[i] === right[j] ? above[j]! + 1 : Math.max(above[j + 1]!, row[j]!);
    }
    rows.push(row);
  }
  const places: [number, number][] = [];
  for (let [i, j] = [left.length, right.length]; i > 0 && j > 0;) {
    if (left[i - 1] === right[j - 1]) places.push([--i, --j]);
    else if (rows[i - 1]![j]! > rows[i]![j - 1]!) i--;
    else j--;
  }
  return places;
}

const lcs: Run = (draft, first, second, ...words) => {
  if ([first, second].some((key) => holdsCollection(draft, key))) {
    fail('The specified keys must contain string values');
  }
  const options = new Set<string>();
  let least = 0n;
  while (words.length > 0) {
    const name = upper(words.shift());
    if (name === 'MINMATCHLEN') least = integer(words.shift() ?? fail(SYNTAX));
    else options.add(['LEN', 'IDX', 'WITHMATCHLEN'].includes(name) ? name : fail(SYNTAX));
  }
  if (options.has('LEN') && options.has('IDX')) {
    fail('If you want both the length and indexes, please just use IDX.');
  }
  const [left, right] = [valueAt(draft, first) ?? '', valueAt(draft, second) ?? ''];
  if ((left.length + 1) * (right.length + 1) > 2 ** 24) {
    fail('Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len');
  }
  const places = commonPlaces(left, right);
  if (options.has('LEN')) return places.length;
  if (!options.has('IDX')) return places.reduce((text, [at]) => left[at] + text, '');
  const matches = [];
  for (let from = 0, to = 0; from < places.length; from = ++to) {
    const [i, j] = places[from]!;
    while (`${places[to + 1]}` === `${[i - (to + 1 - from), j - (to + 1 - from)]}`) to++;
    const ranges = [i, j].map((end) => [end - (to - from), end]);
    const length = to - from + 1;
    if (length >= least) matches.push(options.has('WITHMATCHLEN') ? [...ranges, length] : ranges);
  }
  const pairs = [['matches', matches] as const, ['len', places.length] as const];
  return { pairs };
};

export const STRING_ROWS: Rows = {
  LCS: [-3, 'read', lcs],
  GET: [2, 'read', valueAt],
  MGET: [-2, 'read', mget],
  STRLEN: [2, 'read', (draft, key) => valueAt(draft, key)?.length ?? 0],
  GETRANGE: [4, 'read', getrange],
  SUBSTR: [4, 'read', getrange],
  SET: [-3, 'write', set],
  SETNX: [3, 'write', msetnx],
  SETEX: [4, 'write', setex('setex', 'EX')],
  PSETEX: [4, 'write', setex('psetex', 'PX')],
  GETSET: [3, 'write', (draft, key, value) => set(draft, key, value, 'GET')],
  GETEX: [-2, 'free', getex],
  GETDEL: [2, 'free', getdel],
  MSET: [-3, 'write', mset],
  MSETNX: [-3, 'write', msetnx],
  MSETEX: [-4, 'write', msetex, SINCE.moreKeyCommands],
  SETRANGE: [4, 'write', setrange],
  APPEND: [3, 'write', append],
  INCR: [2, 'write', (draft, key) => incrby(draft, key, '1')],
  DECR: [2, 'write', (draft, key) => incrby(draft, key, '-1')],
  INCRBY: [3, 'write', incrby],
  DECRBY: [3, 'write', decrby],
  INCRBYFLOAT: [3, 'write', incrbyfloat],
  DELIFEQ: [3, 'free', (draft, key, value) => delex(draft, key, 'IFEQ', value)],
  DIGEST: [2, 'read', digest, SINCE.redis8],
  INCREX: [-2, 'write', increx, SINCE.redis8],
  DELEX: [-2, 'free', delex],
};
