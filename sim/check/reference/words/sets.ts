/** The commands of sets. */
import type { Draft } from '../draft.ts';
import { type Model, NEVER } from '../key-space.ts';
import { integerOf } from '../values.ts';
import { atLeast, countIn, Hashed, sampleOf, scanOf, signedIn } from './hashed.ts';
import { fail, modelAt, type Rows, type Run, SYNTAX, upper } from './row.ts';

interface SetModel extends Model {
  readonly members: Hashed;
}

export const setAt = (draft: Draft, key: string): Hashed =>
  modelAt<SetModel>(draft, key, 'set')?.members ?? Hashed.EMPTY;

const isOfIntegers = ({ size, entries }: Hashed): boolean =>
  size <= 512 && entries.every(([member]) => integerOf(member) !== null);

const modelOf = (members: Hashed): SetModel => ({
  type: 'set',
  members,
  bytes: members.bytes,
  cells: members.size,
  overhead: members.overhead,
  encoding: isOfIntegers(members) ? 'intset' : members.isCompact ? 'listpack' : 'hashtable',
  probes: (name) => [['SDIFF', name]],
});

/** Stores the members if they differ from `before`. Returns by how many. */
function update(draft: Draft, key: string, before: Hashed, after: Hashed): number {
  if (after.size === 0) draft.remove(key);
  else if (after.size !== before.size) draft.rewrite(key, modelOf(after));
  return Math.abs(after.size - before.size);
}

const added = (draft: Draft, set: Hashed, members: readonly string[]): Hashed =>
  members.reduce((all, member) => all.with(draft, member, ''), set);

const sadd: Run = (draft, key, ...members) => {
  const set = setAt(draft, key);
  return update(draft, key, set, added(draft, set, members));
};

const srem: Run = (draft, key, ...members) => {
  const set = setAt(draft, key);
  const rest = members.reduce((all, member) => all.without(member), set);
  return update(draft, key, set, rest);
};

const smembers: Run = (draft, key) => {
  const set = setAt(draft, key);
  const ascending = (left: string, right: string) => (BigInt(left) < BigInt(right) ? -1 : 1);
  return { members: isOfIntegers(set) ? set.keys.sort(ascending) : set.keys };
};

const spop: Run = (draft, key, ...rest) => {
  if (rest.length > 1) fail(SYNTAX);
  const count = rest.length === 0 ? 1 : countIn(rest[0]!);
  const set = setAt(draft, key);
  const left = set.keys;
  const isAll = rest.length === 0 ? left.length === 0 : count >= left.length;
  const members = isAll
    ? left
    : Array.from({ length: count }, () => left.splice(draft.below(left.length), 1)[0]!);
  srem(draft, key, ...members);
  return rest.length === 0 ? (members[0] ?? null) : { members };
};

const srandmember: Run = (draft, key, ...rest) => {
  if (rest.length > 1) fail(SYNTAX);
  if (rest.length === 0) return setAt(draft, key).keys[0] ?? null;
  const count = signedIn(rest[0]!);
  return sampleOf(setAt(draft, key), count).map(([member]) => member);
};

const smove: Run = (draft, source, target, member) => {
  if (draft.find(source) === null) return 0;
  const isMember = setAt(draft, source).get(member) !== null;
  setAt(draft, target);
  if (!isMember || source === target) return isMember;
  srem(draft, source, member);
  sadd(draft, target, member);
  return 1;
};

type Combine = (sets: string[][]) => string[];

/** In the order of the smallest set. */
const intersect: Combine = (sets) =>
  sets
    .toSorted((left, right) => left.length - right.length)
    .reduce((common, set) => [...new Set(common)].filter(isIn(set)));

const isIn = (members: readonly string[]) => {
  const set = new Set(members);
  return (member: string): boolean => set.has(member);
};

const unite: Combine = (sets) => [...new Set(sets.flat())];

const subtract: Combine = ([first, ...others]) => {
  const isOther = isIn(others.flat());
  return first!.filter((member) => !isOther(member));
};

const combined = (draft: Draft, combine: Combine, keys: readonly string[]): string[] =>
  combine(keys.map((key) => setAt(draft, key).keys));

const replying =
  (combine: Combine): Run =>
  (draft, ...keys) => ({ members: combined(draft, combine, keys) });

const storing =
  (combine: Combine): Run =>
  (draft, target, ...keys) => {
    const members = added(draft, Hashed.EMPTY, combined(draft, combine, keys));
    if (members.size === 0) draft.remove(target);
    else draft.put(target, modelOf(members), NEVER);
    return members.size;
  };

const sintercard: Run = (draft, numkeys, ...rest) => {
  const count = atLeast(numkeys, 1, 'numkeys should be greater than 0');
  if (count > rest.length) fail("Number of keys can't be greater than number of args");
  const keys = rest.splice(0, count);
  let limit = 0;
  while (rest.length > 0) {
    if (upper(rest.shift()) !== 'LIMIT') fail(SYNTAX);
    limit = atLeast(rest.shift() ?? fail(SYNTAX), 0, "LIMIT can't be negative");
  }
  return combined(draft, intersect, keys).slice(0, limit || undefined).length;
};

const smismember = (draft: Draft, key: string, ...members: string[]): boolean[] =>
  members.map(isIn(setAt(draft, key).keys));

export const SET_ROWS: Rows = {
  SADD: [-3, 'write', sadd],
  SREM: [-3, 'free', srem],
  SPOP: [-2, 'free', spop],
  SMOVE: [4, 'free', smove],
  SCARD: [2, 'read', (draft, key) => setAt(draft, key).size],
  SISMEMBER: [3, 'read', (draft, key, member) => smismember(draft, key, member)[0]!],
  SMISMEMBER: [-3, 'read', smismember],
  SMEMBERS: [2, 'read', smembers],
  SRANDMEMBER: [-2, 'read', srandmember],
  SSCAN: [
    -3,
    'read',
    (draft, key, ...words) =>
      scanOf(
        draft,
        () => setAt(draft, key),
        words,
        ([member]) => [member],
      ),
  ],
  SINTER: [-2, 'read', replying(intersect)],
  SUNION: [-2, 'read', replying(unite)],
  SDIFF: [-2, 'read', replying(subtract)],
  SINTERSTORE: [-3, 'write', storing(intersect)],
  SUNIONSTORE: [-3, 'write', storing(unite)],
  SDIFFSTORE: [-3, 'write', storing(subtract)],
  SINTERCARD: [-3, 'read', sintercard],
};
