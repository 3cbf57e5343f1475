/** The commands of hashes. */

import { SINCE } from '../../../../src/core/capabilities.ts';
import { STATUS } from '../../../../src/core/types.ts';
import type { Draft } from '../draft.ts';
import { floatSum, integerOf, integerSum } from '../values.ts';
import { OpenHash } from './hash-value.ts';
import { scanOf, signedIn } from './hashed.ts';
import { fail, integer, OK, type Rows, type Run, SYNTAX, upper } from './row.ts';

export const WRONG_NUMFIELDS =
  'numfields should be greater than 0 and match the provided number of fields';

const onHash =
  (run: (hash: OpenHash, ...words: string[]) => ReturnType<Run>): Run =>
  (draft, key, ...words) =>
    new OpenHash(draft, key).change((hash) => run(hash, ...words));

function setFields(draft: Draft, name: string, key: string, words: string[]): number {
  if (words.length % 2 === 1) fail(`wrong number of arguments for '${name}' command`);
  return new OpenHash(draft, key).change(
    (hash) => words.filter((field, at) => at % 2 === 0 && hash.set(field, words[at + 1]!)).length,
  );
}

const hmset: Run = (draft, key, ...words) => {
  setFields(draft, 'hmset', key, words);
  return OK;
};

const hsetnx = onHash((hash, field, value) => hash.get(field) === null && hash.set(field, value));

const hdel = onHash((hash, ...names) => names.filter((name) => hash.remove(name)).length);

const hgetdel: Run = (draft, key, keyword, count, ...names) => {
  if (upper(keyword) !== 'FIELDS') fail(SYNTAX);
  if (integer(count) !== BigInt(names.length)) fail(WRONG_NUMFIELDS);
  return new OpenHash(draft, key).change((hash) =>
    names.map((name) => {
      const value = hash.get(name);
      hash.remove(name);
      return value;
    }),
  );
};

const hincrby: Run = (draft, key, field, by) => {
  integer(by);
  return new OpenHash(draft, key).change((hash) => {
    const value = hash.get(field) ?? '0';
    if (integerOf(value) === null) fail('hash value is not an integer');
    const sum = integerSum(value, by);
    if (typeof sum === 'number') fail('increment or decrement would overflow');
    hash.set(field, sum, true);
    return BigInt(sum);
  });
};

const hincrbyfloat: Run = (draft, key, field, by) => {
  const alone = floatSum('0', by);
  if (alone === STATUS.NOT_A_FLOAT) fail('value is not a valid float');
  if (alone === STATUS.OUT_OF_RANGE) fail('value is NaN or Infinity');
  return new OpenHash(draft, key).change((hash) => {
    const sum = floatSum(hash.get(field) ?? '0', by);
    if (sum === STATUS.NOT_A_FLOAT) fail('hash value is not a float');
    if (typeof sum === 'number') fail('increment would produce NaN or Infinity');
    hash.set(field, sum, true);
    return sum;
  });
};

/** As in `sampleOf`, any count but 0 gives all fields. */
const hrandfield: Run = (draft, key, ...rest) => {
  if (rest.length === 0) return new OpenHash(draft, key).entries[0]?.[0] ?? null;
  const count = signedIn(rest[0]!);
  if (rest.length > 2 || (rest.length === 2 && upper(rest[1]) !== 'WITHVALUES')) fail(SYNTAX);
  if (rest.length === 2 && Math.abs(count) >= 2 ** 62) fail('value is out of range');
  const entries = new OpenHash(draft, key).entries.filter(() => count !== 0);
  return rest.length === 1
    ? entries.map(([field]) => field)
    : { resp2: entries.flat(), resp3: entries };
};

/** An expired field counts for the size of a page. */
const hscan: Run = (draft, key, ...words) => {
  const open = (): OpenHash => new OpenHash(draft, key);
  return scanOf(
    draft,
    () => open().value.stored,
    words,
    (entry) => (open().isExpired(entry[0]) ? [] : [...entry]),
    'NOVALUES',
  );
};

export const HASH_ROWS: Rows = {
  HSET: [-4, 'write', (draft, key, ...words) => setFields(draft, 'hset', key, words)],
  HMSET: [-4, 'write', hmset],
  HSETNX: [4, 'write', hsetnx],
  HDEL: [-3, 'free', hdel],
  HGETDEL: [-5, 'free', hgetdel, SINCE.expiringFields],
  HINCRBY: [4, 'write', hincrby],
  HINCRBYFLOAT: [4, 'write', hincrbyfloat],
  HGET: [3, 'read', onHash((hash, name) => hash.get(name))],
  HMGET: [-3, 'read', onHash((hash, ...names) => names.map((name) => hash.get(name)))],
  HGETALL: [2, 'read', onHash(({ entries }) => ({ pairs: entries }))],
  HKEYS: [2, 'read', onHash(({ entries }) => entries.map(([name]) => name))],
  HVALS: [2, 'read', onHash(({ entries }) => entries.map(([, value]) => value))],
  HLEN: [2, 'read', onHash(({ entries }) => entries.length)],
  HEXISTS: [3, 'read', onHash((hash, name) => hash.get(name) !== null)],
  HSTRLEN: [3, 'read', onHash((hash, name) => hash.get(name)?.length ?? 0)],
  HRANDFIELD: [-2, 'read', hrandfield],
  HSCAN: [-3, 'read', hscan],
};
