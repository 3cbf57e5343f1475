/** SORT and SORT_RO. */
import type { Draft } from '../draft.ts';
import { typeOf } from '../key-space.ts';
import { LIST_ROWS } from './lists.ts';
import { fail, integer, type Rows, type Run, SYNTAX, upper } from './row.ts';
import { byScore, looseScoreIn, type Scored } from './scores.ts';
import { setAt } from './sets.ts';
import { zsetAt } from './sorted-set.ts';

const NORMAL_MIN = 2.2250738585072014e-308;

const onList = (name: string): Run => LIST_ROWS[name]![2];

const refusePattern = (option: string): never =>
  fail(
    `${option} option of SORT is not supported with a pattern. Read the other keys in a script.`,
  );

function optionsIn(words: string[], mayStore: boolean) {
  const options = { order: 'ASC', isAlpha: false, isKept: false, offset: 0, limit: -1, gets: 0 };
  let target: string | null = null;
  while (words.length > 0) {
    const option = upper(words.shift());
    if (option === 'ASC' || option === 'DESC') options.order = option;
    else if (option === 'ALPHA') options.isAlpha = true;
    else if (option === 'LIMIT' && words.length > 1) {
      options.offset = Math.max(0, Number(integer(words.shift()!)));
      options.limit = Number(integer(words.shift()!));
    } else if (words.length === 0) fail(SYNTAX);
    else if (option === 'BY') options.isKept = !words.shift()!.includes('*') || refusePattern('BY');
    else if (option === 'GET') options.gets += words.shift() === '#' ? 1 : refusePattern('GET');
    else target = option === 'STORE' && mayStore ? words.shift()! : fail(SYNTAX);
  }
  return { ...options, target };
}

function elementsAt(draft: Draft, key: string, type: string): string[] {
  if (type === 'set') return setAt(draft, key).keys;
  if (type === 'zset') return zsetAt(draft, key).members.map(([member]) => member);
  return onList('LRANGE')(draft, key, '0', '-1') as string[];
}

function numbered(element: string): Scored {
  const score = looseScoreIn(element, 'refuse');
  if (score === 0 || Math.abs(score) >= NORMAL_MIN) return [element, score];
  fail("One or more scores can't be converted into double");
}

const sort =
  (mayStore: boolean): Run =>
  (draft, key, ...words) => {
    const { order, isAlpha, isKept, offset, limit, gets, target } = optionsIn(words, mayStore);
    const type = typeOf(draft.find(key)?.value ?? '');
    let elements = elementsAt(draft, key, type);
    const isUnordered = isKept && type === 'set';
    const isForced = isUnordered && (target !== null || draft.isInScript);
    if (isForced || (!isKept && isAlpha)) elements.sort();
    else if (!isKept)
      elements = elements
        .map(numbered)
        .sort(byScore)
        .map(([element]) => element);
    if (order === 'DESC' && (isForced || !isUnordered)) elements.reverse();
    const part = elements.slice(offset, limit < 0 ? undefined : offset + limit);
    const result = part.flatMap((element) => Array<string>(Math.max(1, gets)).fill(element));
    if (target === null) return result;
    draft.remove(target);
    return result.length === 0 ? 0 : onList('RPUSH')(draft, target, ...result);
  };

export const SORT_ROWS: Rows = {
  SORT: [-2, 'write', sort(true)],
  SORT_RO: [-2, 'read', sort(false)],
};
