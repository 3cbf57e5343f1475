/** The two words that select a part of a sorted set: by rank, by score or by member. */

import { countWhile } from '../../../base/lists.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { compareSpans } from '../../commands/cells/sorter.ts';
import { rankRange } from '../../commands/cells/words.ts';
import { type Cells, EMPTY, type Ranks, type Span } from '../../commands/collection.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { NOT_AN_INTEGER_TEXT } from '../../commands/replies.ts';
import { readingWork, readLoosely, scoreIn } from './scores.ts';
import { keyAbove, memberOf, orderedKey } from './sorted-set.ts';

export type By = 'RANK' | 'BYSCORE' | 'BYLEX';

/** Finds its ranks in the ordered sequence. */
export type Interval = (ordered: Cells, keys: KeySpace) => Ranks;
/** Counts the members before one end of an interval. */
type Bound = (ordered: Cells, keys: KeySpace) => number;

const [OPEN, CLOSED, PLUS, MINUS] = [0x28, 0x5b, 0x2b, 0x2d] as const;

const firstByte = ({ source, at, bytes }: Span): number => (bytes === 0 ? 0 : source[at]!);
const rest = ({ source, at, bytes }: Span): Span => ({ source, at: at + 1, bytes: bytes - 1 });

function scoreBound(word: Span, isUpper: boolean): Bound | null {
  const isOpen = firstByte(word) === OPEN;
  const score = readLoosely(isOpen ? rest(word) : word, 'round');
  if (Number.isNaN(score)) return null;
  return (ordered, keys) => {
    keys.spend(readingWork(word.bytes));
    return ordered.seekFrom(isOpen === isUpper ? orderedKey(score, EMPTY) : keyAbove(score));
  };
}

function memberBound(word: Span, isUpper: boolean): Bound | null {
  const kind = firstByte(word);
  if (kind === OPEN || kind === CLOSED) {
    return (ordered, keys) => countBelow(ordered, rest(word), (kind === OPEN) !== isUpper, keys);
  }
  if ((kind !== PLUS && kind !== MINUS) || firstByte(rest(word)) !== 0) return null;
  return ({ count }) => (kind === PLUS ? count : 0);
}

/** With several scores the members may be in no order. A binary search still gives one answer. */
function countBelow(ordered: Cells, member: Span, orEqual: boolean, keys: KeySpace): number {
  if (!ordered.seek(0)) return 0;
  const score = scoreIn(ordered.key);
  ordered.seek(ordered.count - 1);
  if (score === scoreIn(ordered.key)) {
    const rank = ordered.seekFrom(orderedKey(score, member));
    const isEqual = rank < ordered.count && compareSpans(memberOf(ordered), member) === 0;
    return isEqual && orEqual ? rank + 1 : rank;
  }
  return countWhile(ordered.count, (rank) => {
    ordered.seek(rank);
    keys.spend(Math.min(member.bytes, ordered.key.bytes));
    return compareSpans(memberOf(ordered), member) < Number(orEqual);
  });
}

/** Reads this word and the next, or returns an error's text. Reversed ones start at the top. */
export function readInterval(
  args: Arguments,
  word: number,
  by: By,
  isReversed: boolean,
): Interval | string {
  if (by === 'RANK') {
    const first = args.integer(word);
    const last = args.integer(word + 1);
    if (first === null || last === null) return NOT_AN_INTEGER_TEXT;
    return ({ count }) => {
      const ranks = rankRange(first, last, count);
      return isReversed ? { from: count - ranks.to, to: count - ranks.from } : ranks;
    };
  }
  const read = by === 'BYSCORE' ? scoreBound : memberBound;
  const lower = read(args.span(isReversed ? word + 1 : word), false);
  const upper = read(args.span(isReversed ? word : word + 1), true);
  if (lower === null || upper === null) {
    return `ERR min or max ${by === 'BYSCORE' ? 'is not a float' : 'not valid string range item'}`;
  }
  return (ordered, keys) => {
    const from = lower(ordered, keys);
    return { from, to: Math.max(from, upper(ordered, keys)) };
  };
}
