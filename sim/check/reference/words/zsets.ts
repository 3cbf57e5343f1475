/** The commands of sorted sets. */
import type { Draft } from '../draft.ts';
import { countIn, sampleOf, scanOf, signedIn } from './hashed.ts';
import { checkTimeout, multiPopIn } from './lists.ts';
import { fail, NULL_ARRAY, type Reply, type Rows, type Run, SYNTAX, upper } from './row.ts';
import { double, membersReply, pairOf, type Scored, scoreIn, scoreText } from './scores.ts';
import { removeMembers, zsetAt } from './sorted-set.ts';
import { ZSET_ALGEBRA_ROWS } from './zset-algebra.ts';
import { ZSET_RANGE_ROWS } from './zset-ranges.ts';

function addingOptionsIn(words: string[], implied: readonly string[]): ReadonlySet<string> {
  const options = new Set(implied);
  while (/^(NX|XX|GT|LT|CH|INCR)$/.test(upper(words[0]))) options.add(upper(words.shift()));
  const given = (...names: string[]): number => names.filter((name) => options.has(name)).length;
  if (words.length === 0 || words.length % 2 === 1) fail(SYNTAX);
  if (given('NX', 'XX') > 1) fail('XX and NX options at the same time are not compatible');
  if (given('NX', 'GT', 'LT') > 1) {
    fail('GT, LT, and/or NX options at the same time are not compatible');
  }
  if (options.has('INCR') && words.length > 2) {
    fail('INCR option supports a single increment-element pair');
  }
  return options;
}

const zadd =
  (...implied: string[]): Run =>
  (draft, key, ...words) => {
    const options = addingOptionsIn(words, implied);
    const pairs = words.flatMap((word, at): Scored[] =>
      at % 2 === 0 ? [[words[at + 1]!, scoreIn(word)]] : [],
    );
    const before = zsetAt(draft, key);
    const changed = new Map<string, number>();
    let counted = 0;
    let last: Reply = null;
    for (const [member, given] of pairs) {
      const old = changed.get(member) ?? before.scores.get(member);
      if (options.has(old === undefined ? 'XX' : 'NX')) continue;
      const score = options.has('INCR') && old !== undefined ? old + given : given;
      if (Number.isNaN(score)) fail('resulting score is not a number (NaN)');
      if (old !== undefined && options.has('GT') && score <= old) continue;
      if (old !== undefined && options.has('LT') && score >= old) continue;
      last = double(score);
      if (score === old) continue;
      changed.set(member, score);
      if (old === undefined || options.has('CH')) counted++;
    }
    if (changed.size > 0) draft.rewrite(key, before.with(draft, changed));
    return options.has('INCR') ? last : counted;
  };

function zmscore(draft: Draft, key: string, ...members: string[]): Reply[] {
  const { scores } = zsetAt(draft, key);
  return members.map((member) => (scores.has(member) ? double(scores.get(member)!) : null));
}

const rank =
  (name: 'zrank' | 'zrevrank'): Run =>
  (draft, key, member, ...rest) => {
    if (rest.length > 1) fail(`wrong number of arguments for '${name}' command`);
    if (rest.length === 1 && upper(rest[0]) !== 'WITHSCORE') fail(SYNTAX);
    const { members } = zsetAt(draft, key);
    if (name === 'zrevrank') members.reverse();
    const at = members.findIndex(([other]) => other === member);
    if (rest.length === 0) return at < 0 ? null : at;
    return at < 0 ? NULL_ARRAY : [at, double(members[at]![1])];
  };

export function takeMembers(draft: Draft, key: string, isMax: boolean, count: number): Scored[] {
  const { members } = zsetAt(draft, key);
  const taken = (isMax ? members.reverse() : members).slice(0, count);
  removeMembers(
    draft,
    key,
    taken.map(([member]) => member),
  );
  return taken;
}

const pop =
  (isMax: boolean): Run =>
  (draft, key, ...rest) => {
    if (rest.length > 1) fail(SYNTAX);
    if (rest.length === 0) return takeMembers(draft, key, isMax, 1).flatMap(pairOf);
    return membersReply(takeMembers(draft, key, isMax, countIn(rest[0]!)), true);
  };

export const isMaxIn = (word?: string): boolean =>
  ({ MIN: false, MAX: true })[upper(word)] ?? fail(SYNTAX);

export const zmpop: Run = (draft, ...words) => {
  const { keys, side, count } = multiPopIn(words, isMaxIn);
  const key = keys.find((name) => zsetAt(draft, name).size > 0);
  return key === undefined ? NULL_ARRAY : [key, takeMembers(draft, key, side, count).map(pairOf)];
};

const blockingPop =
  (isMax: boolean): Run =>
  (draft, ...keys) => {
    checkTimeout(keys.pop()!);
    const key = keys.find((name) => zsetAt(draft, name).size > 0);
    if (key === undefined) return NULL_ARRAY;
    return [key, ...takeMembers(draft, key, isMax, 1).flatMap(pairOf)];
  };

const bzmpop: Run = (draft, timeout, ...words) => {
  multiPopIn(words, isMaxIn);
  checkTimeout(timeout);
  return zmpop(draft, ...words);
};

const zrandmember: Run = (draft, key, ...rest) => {
  if (rest.length === 0) return zsetAt(draft, key).hashed.keys[0] ?? null;
  const count = signedIn(rest[0]!);
  if (rest.length > 2 || (rest.length === 2 && upper(rest[1]) !== 'WITHSCORES')) fail(SYNTAX);
  if (rest.length === 2 && Math.abs(count) >= 2 ** 62) fail('value is out of range');
  const { hashed, scores } = zsetAt(draft, key);
  const sample = sampleOf(hashed, count).map(([member]): Scored => [member, scores.get(member)!]);
  return membersReply(sample, rest.length === 2);
};

const zscan: Run = (draft, key, ...words) => {
  const find = () => zsetAt(draft, key).hashed;
  const reply = scanOf(draft, find, words, ([member]) => [member], 'NOSCORES');
  const [cursor, found] = reply as [string, string[]];
  const { hashed, members, scores } = zsetAt(draft, key);
  const page = hashed.isSmall
    ? members.map(([it]) => it).filter((it) => found.includes(it))
    : found;
  if (words.some((word) => upper(word) === 'NOSCORES')) return [cursor, page];
  return [cursor, page.flatMap((member) => [member, scoreText(scores.get(member)!)])];
};

export const ZSET_ROWS: Rows = {
  ZADD: [-4, 'write', zadd()],
  ZINCRBY: [4, 'write', zadd('INCR')],
  ZREM: [-3, 'free', (draft, key, ...members) => removeMembers(draft, key, members)],
  ZPOPMIN: [-2, 'free', pop(false)],
  ZPOPMAX: [-2, 'free', pop(true)],
  ZMPOP: [-4, 'free', zmpop],
  BZPOPMIN: [-3, 'free', blockingPop(false)],
  BZPOPMAX: [-3, 'free', blockingPop(true)],
  BZMPOP: [-5, 'free', bzmpop],
  ZCARD: [2, 'read', (draft, key) => zsetAt(draft, key).size],
  ZSCORE: [3, 'read', (draft, key, member) => zmscore(draft, key, member)[0]!],
  ZMSCORE: [-3, 'read', zmscore],
  ZRANK: [-3, 'read', rank('zrank')],
  ZREVRANK: [-3, 'read', rank('zrevrank')],
  ZRANDMEMBER: [-2, 'read', zrandmember],
  ZSCAN: [-3, 'read', zscan],
  ...ZSET_RANGE_ROWS,
  ...ZSET_ALGEBRA_ROWS,
};
