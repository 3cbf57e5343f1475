/** SORT and SORT_RO. */

import { SINCE } from '../../../../src/core/capabilities.ts';
import type { Draft } from '../draft.ts';
import { typeOf } from '../key-space.ts';
import { RIGHTS } from '../scripts/family.ts';
import { follows } from './follow.ts';
import { HASH_ROWS } from './hashes.ts';
import { LIST_ROWS } from './lists.ts';
import { fail, integer, type Rows, type Run, SYNTAX, upper } from './row.ts';
import { byScore, compareTexts, looseScoreIn, type Scored } from './scores.ts';
import { setAt } from './sets.ts';
import { zsetAt } from './sorted-set.ts';

const NORMAL_MIN = 2.2250738585072014e-308;

const onHash = (name: string): Run => HASH_ROWS[name]![2];
const onList = (name: string): Run => LIST_ROWS[name]![2];

function checkPattern(draft: Draft, option: string, pattern: string): void {
  const refuse = (why: string): never => fail(`${option} option of SORT ${why}`);
  const namesKeys = pattern.includes('*');
  if (draft.level < SINCE.moreKeyCommands && (option === 'BY' ? namesKeys : pattern !== '#')) {
    refuse('is not supported with a pattern. Read the other keys in a script.');
  }
  if (namesKeys && draft.isSplit && draft.spreadElsewhere === null)
    refuse('denied with several groups.');
  if (namesKeys && RIGHTS.get(draft.request.rights) === 'keys') {
    refuse('denied due to insufficient ACL permissions.');
  }
}

function optionsIn(draft: Draft, words: string[], mayStore: boolean) {
  const options = { order: 'ASC', isAlpha: false, isKept: false, offset: 0, limit: -1, by: '#' };
  const gets: string[] = [];
  let target: string | null = null;
  while (words.length > 0) {
    const option = upper(words.shift());
    if (option === 'ASC' || option === 'DESC') options.order = option;
    else if (option === 'ALPHA') options.isAlpha = true;
    else if (option === 'LIMIT' && words.length > 1) {
      options.offset = Math.max(0, Number(integer(words.shift()!)));
      options.limit = Number(integer(words.shift()!));
    } else if (words.length === 0) fail(SYNTAX);
    else if (option === 'BY' || option === 'GET') {
      const pattern = words.shift()!;
      checkPattern(draft, option, pattern);
      if (option === 'GET') gets.push(pattern);
      else if (pattern.includes('*')) options.by = pattern;
      else options.isKept = true;
    } else target = option === 'STORE' && mayStore ? words.shift()! : fail(SYNTAX);
  }
  return { ...options, gets: gets.length > 0 ? gets : ['#'], target };
}

const partsOf = (pattern: string) => /^([^*]*)\*(.*?)(?:->(.+))?$/s.exec(pattern) ?? [];

/** Every element counts, also one that LIMIT leaves out. */
function checkOwned(draft: Draft, pattern: string, elements: readonly string[]): void {
  const [, before, after] = partsOf(pattern);
  if (before === undefined || elements.every((it) => draft.owns(before + it + after))) return;
  fail('a pattern of SORT names a key that spread-prefixes places in another group');
}

function lookUp(draft: Draft, pattern: string, element: string): string | null {
  const [, before, after, field] = partsOf(pattern);
  if (before === undefined) return pattern === '#' ? element : null;
  const key = before + element + after;
  const value = draft.find(key)?.value ?? null;
  if (field === undefined) return typeof value === 'string' ? value : null;
  const isHash = value !== null && typeOf(value) === 'hash';
  return isHash ? (onHash('HGET')(draft, key, field) as string | null) : null;
}

function elementsAt(draft: Draft, key: string, type: string): string[] {
  if (type === 'set') return setAt(draft, key).keys;
  if (type === 'zset') return zsetAt(draft, key).members.map(([member]) => member);
  return onList('LRANGE')(draft, key, '0', '-1') as string[];
}

function numberIn(draft: Draft, weight: string | null): number {
  const score = looseScoreIn(weight ?? '', 'refuse');
  if (score === 0 || Math.abs(score) >= (follows(draft) ? 0 : NORMAL_MIN)) return score;
  fail("One or more scores can't be converted into double");
}

const sort =
  (mayStore: boolean): Run =>
  (draft, key, ...words) => {
    const options = optionsIn(draft, words, mayStore);
    const { isAlpha, isKept, offset, limit, by, gets, target } = options;
    const sign = options.order === 'DESC' ? -1 : 1;
    const type = typeOf(draft.find(key)?.value ?? '');
    let elements = elementsAt(draft, key, type);
    for (const pattern of isKept ? gets : [by, ...gets]) checkOwned(draft, pattern, elements);
    const isUnordered = isKept && type === 'set';
    const isForced = isUnordered && (target !== null || draft.isInScript);
    if (isForced || (!isKept && isAlpha)) {
      const textOf = (element: string): string => {
        const text = isForced ? element : lookUp(draft, by, element);
        return text === null ? '' : `+${text}`;
      };
      elements.sort((left, right) => sign * compareTexts(textOf(left), textOf(right)));
    } else if (!isKept) {
      elements = elements
        .map((element): Scored => [element, numberIn(draft, lookUp(draft, by, element))])
        .sort((left, right) => sign * byScore(left, right))
        .map(([element]) => element);
    } else if (sign < 0 && !isUnordered) elements.reverse();
    const part = elements.slice(offset, limit < 0 ? undefined : offset + limit);
    const result = part.flatMap((element) => gets.map((it) => lookUp(draft, it, element)));
    if (target === null) return result;
    draft.remove(target);
    return result.length === 0
      ? 0
      : onList('RPUSH')(draft, target, ...result.map((it) => it ?? ''));
  };

export const SORT_ROWS: Rows = {
  SORT: [-2, 'write', sort(true)],
  SORT_RO: [-2, 'read', sort(false)],
};
