/** The commands on an interval of a sorted set. */
import type { Draft } from '../draft.ts';
import { sliceOf } from './lists.ts';
import { fail, integer, type Rows, type Run, SYNTAX, upper } from './row.ts';
import { looseScoreIn, membersReply, type Scored } from './scores.ts';
import { removeMembers, storeMembers, zsetAt } from './sorted-set.ts';

type Select = (members: Scored[]) => Scored[];

function byScores(min: string, max: string): Select {
  const [low, high] = [min, max].map((word) => {
    const score = looseScoreIn(word.replace(/^\(/, ''), 'round');
    return Number.isNaN(score) ? fail('min or max is not a float') : score;
  }) as [number, number];
  const isAbove = (score: number): boolean => (min[0] === '(' ? score > low : score >= low);
  const isBelow = (score: number): boolean => (max[0] === '(' ? score < high : score <= high);
  return (members) => members.filter(([, score]) => isAbove(score) && isBelow(score));
}

/** docs/reference/data-types.md defines the result for members with several scores by this search. */
function bisect(members: readonly Scored[], isBefore: (member: string) => boolean): number {
  let [low, high] = [0, members.length];
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if (isBefore(members[middle]![0])) low = middle + 1;
    else high = middle;
  }
  return low;
}

function byMembers(min: string, max: string): Select {
  if (![min, max].every((word) => /^([([]|[+-]$)/.test(word))) {
    fail('min or max not valid string range item');
  }
  const before = (word: string, taking: string) => (member: string) => {
    if (word === '+' || word === '-') return word === '+';
    return member < word.slice(1) || (word[0] === taking && member === word.slice(1));
  };
  return (members) =>
    members.slice(bisect(members, before(min, '(')), bisect(members, before(max, '[')));
}

function byRanks(start: string, stop: string): Select {
  const [first, last] = [integer(start), integer(stop)];
  return (members) => sliceOf(members, first, last);
}

const SELECTS = { RANK: byRanks, BYSCORE: byScores, BYLEX: byMembers };
type By = keyof typeof SELECTS;

/** `fixed` holds the options that the name implies. Null: the words may choose them. */
function rangeOf(
  draft: Draft,
  [key, start, stop, ...rest]: string[],
  fixed: string[] | null,
  mayScore: boolean,
) {
  const options = new Set(fixed);
  const by = (): By =>
    options.has('BYSCORE') ? 'BYSCORE' : options.has('BYLEX') ? 'BYLEX' : 'RANK';
  let [offset, limit] = [0, -1];
  while (rest.length > 0) {
    const option = upper(rest.shift());
    const isFree =
      option === 'REV' ? !options.has('REV') : /^BY(SCORE|LEX)$/.test(option) && by() === 'RANK';
    if (option === 'LIMIT' && rest.length >= 2) {
      [offset, limit] = rest.splice(0, 2).map((word) => Number(integer(word))) as [number, number];
    } else if (option === 'WITHSCORES' ? mayScore : isFree && fixed === null) options.add(option);
    else fail(SYNTAX);
  }
  const hasScores = options.has('WITHSCORES');
  if (by() === 'RANK' && limit !== -1) {
    fail(`${SYNTAX}, LIMIT is only supported in combination with either BYSCORE or BYLEX`);
  }
  if (by() === 'BYLEX' && hasScores)
    fail(`${SYNTAX}, WITHSCORES not supported in combination with BYLEX`);
  const isReversed = options.has('REV');
  const select =
    isReversed && by() !== 'RANK' ? SELECTS[by()](stop!, start!) : SELECTS[by()](start!, stop!);
  const { members } = zsetAt(draft, key!);
  if (by() === 'RANK')
    return { hasScores, found: select(isReversed ? members.reverse() : members) };
  const all = isReversed ? select(members).reverse() : select(members);
  return {
    hasScores,
    found: offset < 0 ? [] : all.slice(offset, limit < 0 ? undefined : offset + limit),
  };
}

const range =
  (fixed: string[] | null): Run =>
  (draft, ...words) => {
    const { found, hasScores } = rangeOf(draft, words, fixed, true);
    return membersReply(found, hasScores);
  };

const zrangestore: Run = (draft, target, ...words) =>
  storeMembers(draft, target, rangeOf(draft, words, null, false).found);

const selected = (draft: Draft, by: By, words: string[]): string[] =>
  rangeOf(draft, words, [by], false).found.map(([member]) => member);

const counting =
  (by: By): Run =>
  (draft, ...words) =>
    selected(draft, by, words).length;

const removing =
  (by: By): Run =>
  (draft, ...words) =>
    removeMembers(draft, words[0]!, selected(draft, by, words));

export const ZSET_RANGE_ROWS: Rows = {
  ZRANGE: [-4, 'read', range(null)],
  ZRANGESTORE: [-5, 'write', zrangestore],
  ZREVRANGE: [-4, 'read', range(['REV'])],
  ZRANGEBYSCORE: [-4, 'read', range(['BYSCORE'])],
  ZREVRANGEBYSCORE: [-4, 'read', range(['BYSCORE', 'REV'])],
  ZRANGEBYLEX: [-4, 'read', range(['BYLEX'])],
  ZREVRANGEBYLEX: [-4, 'read', range(['BYLEX', 'REV'])],
  ZCOUNT: [4, 'read', counting('BYSCORE')],
  ZLEXCOUNT: [4, 'read', counting('BYLEX')],
  ZREMRANGEBYRANK: [4, 'free', removing('RANK')],
  ZREMRANGEBYSCORE: [4, 'free', removing('BYSCORE')],
  ZREMRANGEBYLEX: [4, 'free', removing('BYLEX')],
};
