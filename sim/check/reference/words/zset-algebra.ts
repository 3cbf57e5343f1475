/** Unions, intersections and differences of sorted sets. */

import { SINCE } from '../../../../src/core/capabilities.ts';
import type { Draft } from '../draft.ts';
import { typeOf } from '../key-space.ts';
import { atLeast } from './hashed.ts';
import { fail, integer, type Rows, type Run, SYNTAX, upper } from './row.ts';
import { byScore, membersReply, type Scored, scoreIn } from './scores.ts';
import { setAt } from './sets.ts';
import { storeMembers, zsetAt } from './sorted-set.ts';

const orZero = (score: number): number => (Number.isNaN(score) ? 0 : score);

type Aggregate = (total: number, score: number) => number;

const sum: Aggregate = (total, score) => orZero(total + score);

/** The total stays if the score is NaN, or a zero with another sign. */
const AGGREGATES: Readonly<Record<string, Aggregate>> = {
  SUM: sum,
  MIN: (total, score) => (total - score > 0 ? score : total),
  MAX: (total, score) => (total - score < 0 ? score : total),
};

function scoresAt(draft: Draft, key: string): ReadonlyMap<string, number> {
  const isSet = typeOf(draft.find(key)?.value ?? '') === 'set';
  return isSet ? new Map(setAt(draft, key).keys.map((it) => [it, 1])) : zsetAt(draft, key).scores;
}

function requestIn(draft: Draft, name: string, [numkeys, ...rest]: string[]) {
  const count = Number(integer(numkeys!));
  if (count < 1) fail(`at least 1 input key is needed for '${name}' command`);
  if (count > rest.length) fail(SYNTAX);
  const inputs = rest.splice(0, count).map((key) => ({ scores: scoresAt(draft, key), weight: 1 }));
  const request = { inputs, aggregate: sum, counts: false, hasScores: false, limit: 0 };
  const isWeighted = !/diff|card/.test(name);
  while (rest.length > 0) {
    const option = upper(rest.shift());
    if (option === 'WEIGHTS' && isWeighted && rest.length >= count) {
      for (const input of inputs)
        input.weight = scoreIn(rest.shift()!, 'weight value is not a float');
    } else if (option === 'AGGREGATE' && isWeighted) {
      const way = upper(rest.shift());
      request.counts = way === 'COUNT' && draft.level >= SINCE.redis8;
      request.aggregate = request.counts ? sum : (AGGREGATES[way] ?? fail(SYNTAX));
    } else if (option === 'LIMIT' && name === 'zintercard' && rest.length > 0) {
      request.limit = atLeast(rest.shift()!, 0, "LIMIT can't be negative");
    } else if (option === 'WITHSCORES' && !/store|card/.test(name)) request.hasScores = true;
    else fail(SYNTAX);
  }
  return request;
}

function combined(
  name: string,
  { inputs, aggregate, counts }: ReturnType<typeof requestIn>,
): Scored[] {
  if (name.startsWith('zdiff')) {
    const [first, ...others] = inputs;
    return [...first!.scores].filter(([member]) =>
      others.every(({ scores }) => !scores.has(member)),
    );
  }
  const isUnion = name.startsWith('zunion');
  const bySize = inputs.toSorted((left, right) => left.scores.size - right.scores.size);
  return [...new Set(inputs.flatMap(({ scores }) => [...scores.keys()]))].flatMap(
    (member): Scored[] => {
      const holders = bySize.filter(({ scores }) => scores.has(member));
      if (!isUnion && holders.length < inputs.length) return [];
      const products = holders.map(
        ({ scores, weight }) => (counts ? 1 : scores.get(member)!) * weight,
      );
      // An intersection turns only its first product into a number.
      const parts = products.map((product, at) =>
        isUnion || at === 0 ? orZero(product) : product,
      );
      return [[member, parts.reduce((total, part) => aggregate(total, part))]];
    },
  );
}

const replying =
  (name: string): Run =>
  (draft, ...words) => {
    const request = requestIn(draft, name, words);
    const members = combined(name, request).sort(byScore);
    if (name === 'zintercard') return members.slice(0, request.limit || undefined).length;
    return membersReply(members, request.hasScores);
  };

const storing =
  (name: string): Run =>
  (draft, target, ...words) =>
    storeMembers(draft, target, combined(name, requestIn(draft, name, words)));

export const ZSET_ALGEBRA_ROWS: Rows = {
  ZUNION: [-3, 'read', replying('zunion')],
  ZINTER: [-3, 'read', replying('zinter')],
  ZDIFF: [-3, 'read', replying('zdiff')],
  ZINTERCARD: [-3, 'read', replying('zintercard')],
  ZUNIONSTORE: [-4, 'write', storing('zunionstore')],
  ZINTERSTORE: [-4, 'write', storing('zinterstore')],
  ZDIFFSTORE: [-4, 'write', storing('zdiffstore')],
};
