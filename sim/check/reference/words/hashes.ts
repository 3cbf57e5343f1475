/** The commands of hashes. */
import { STATUS } from '../../../../src/core/types.ts';
import type { Draft } from '../draft.ts';
import type { Model } from '../key-space.ts';
import { LEVEL } from '../operands.ts';
import { floatSum, integerOf, integerSum } from '../values.ts';
import { Hashed, SMALL_HASH, sampleOf, scanOf, signedIn } from './hashed.ts';
import { fail, integer, modelAt, OK, type Rows, type Run, SYNTAX, upper } from './row.ts';

interface HashModel extends Model {
  readonly fields: Hashed;
}

const fieldsAt = (draft: Draft, key: string): Hashed =>
  modelAt<HashModel>(draft, key, 'hash')?.fields ?? Hashed.EMPTY;

function store(draft: Draft, key: string, fields: Hashed): void {
  const model: HashModel = {
    type: 'hash',
    fields,
    bytes: fields.bytes,
    // The level may rise while the hash stays as it is.
    get encoding() {
      const fieldsMax = draft.level >= LEVEL.FIVE ? 512 : 128;
      return fields.size <= fieldsMax && fields.hasShortParts ? 'listpack' : 'hashtable';
    },
    probes: (name) => [['HGETALL', name]],
  };
  if (fields.size === 0) draft.remove(key);
  else draft.rewrite(key, model);
}

function setFields(draft: Draft, name: string, key: string, words: string[]): number {
  if (words.length % 2 === 1) fail(`wrong number of arguments for '${name}' command`);
  const before = fieldsAt(draft, key);
  const small = draft.level >= LEVEL.FIVE ? SMALL_HASH : undefined;
  let fields = before;
  for (let at = 0; at < words.length; at += 2)
    fields = fields.with(draft, words[at]!, words[at + 1]!, small);
  store(draft, key, fields);
  return fields.size - before.size;
}

const hmset: Run = (draft, key, ...words) => {
  setFields(draft, 'hmset', key, words);
  return OK;
};

const hsetnx: Run = (draft, key, field, value) =>
  fieldsAt(draft, key).get(field) === null && setFields(draft, 'hsetnx', key, [field, value]);

const hdel: Run = (draft, key, ...names) => {
  const before = fieldsAt(draft, key);
  const after = names.reduce((fields, name) => fields.without(name), before);
  if (after !== before) store(draft, key, after);
  return before.size - after.size;
};

const hgetdel: Run = (draft, key, keyword, count, ...names) => {
  if (upper(keyword) !== 'FIELDS') fail(SYNTAX);
  if (integer(count) !== BigInt(names.length)) {
    fail('numfields should be greater than 0 and match the provided number of fields');
  }
  const before = fieldsAt(draft, key);
  hdel(draft, key, ...names);
  return names.map((name, at) => (names.indexOf(name) === at ? before.get(name) : null));
};

const hincrby: Run = (draft, key, field, by) => {
  integer(by);
  const value = fieldsAt(draft, key).get(field) ?? '0';
  if (integerOf(value) === null) fail('hash value is not an integer');
  const sum = integerSum(value, by);
  if (typeof sum === 'number') fail('increment or decrement would overflow');
  setFields(draft, 'hincrby', key, [field, sum]);
  return BigInt(sum);
};

const hincrbyfloat: Run = (draft, key, field, by) => {
  const alone = floatSum('0', by);
  if (alone === STATUS.NOT_A_FLOAT) fail('value is not a valid float');
  if (alone === STATUS.OUT_OF_RANGE) fail('value is NaN or Infinity');
  const sum = floatSum(fieldsAt(draft, key).get(field) ?? '0', by);
  if (sum === STATUS.NOT_A_FLOAT) fail('hash value is not a float');
  if (typeof sum === 'number') fail('increment would produce NaN or Infinity');
  setFields(draft, 'hincrbyfloat', key, [field, sum]);
  return sum;
};

const hrandfield: Run = (draft, key, ...rest) => {
  if (rest.length === 0) return fieldsAt(draft, key).keys[0] ?? null;
  const count = signedIn(rest[0]!);
  if (rest.length > 2 || (rest.length === 2 && upper(rest[1]) !== 'WITHVALUES')) fail(SYNTAX);
  if (rest.length === 2 && Math.abs(count) >= 2 ** 62) fail('value is out of range');
  const entries = sampleOf(fieldsAt(draft, key), count);
  return rest.length === 1
    ? entries.map(([field]) => field)
    : { resp2: entries.flat(), resp3: entries };
};

const reading =
  (read: (fields: Hashed, ...words: string[]) => ReturnType<Run>): Run =>
  (draft, key, ...words) =>
    read(fieldsAt(draft, key), ...words);

export const HASH_ROWS: Rows = {
  HSET: [-4, 'write', (draft, key, ...words) => setFields(draft, 'hset', key, words)],
  HMSET: [-4, 'write', hmset],
  HSETNX: [4, 'write', hsetnx],
  HDEL: [-3, 'free', hdel],
  HGETDEL: [-5, 'free', hgetdel, LEVEL.FIVE],
  HINCRBY: [4, 'write', hincrby],
  HINCRBYFLOAT: [4, 'write', hincrbyfloat],
  HGET: [3, 'read', reading((fields, name) => fields.get(name))],
  HMGET: [-3, 'read', reading((fields, ...names) => names.map((name) => fields.get(name)))],
  HGETALL: [2, 'read', reading(({ entries }) => ({ pairs: entries }))],
  HKEYS: [2, 'read', reading(({ keys }) => keys)],
  HVALS: [2, 'read', reading(({ entries }) => entries.map(([, value]) => value))],
  HLEN: [2, 'read', reading(({ size }) => size)],
  HEXISTS: [3, 'read', reading((fields, name) => fields.get(name) !== null)],
  HSTRLEN: [3, 'read', reading((fields, name) => fields.get(name)?.length ?? 0)],
  HRANDFIELD: [-2, 'read', hrandfield],
  HSCAN: [
    -3,
    'read',
    (draft, key, ...words) =>
      scanOf(
        draft,
        () => fieldsAt(draft, key),
        words,
        (entry) => [...entry],
      ),
  ],
};
