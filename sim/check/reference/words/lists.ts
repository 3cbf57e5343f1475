/** The commands of lists. */
import type { Draft } from '../draft.ts';
import type { Model } from '../key-space.ts';
import { atLeast, CELL_OVERHEAD, countIn, signedIn } from './hashed.ts';
import {
  fail,
  integer,
  modelAt,
  NULL_ARRAY,
  OK,
  type Rows,
  type Run,
  SYNTAX,
  upper,
} from './row.ts';

interface ListModel extends Model {
  readonly elements: readonly string[];
}

export const listAt = (draft: Draft, key: string): readonly string[] =>
  modelAt<ListModel>(draft, key, 'list')?.elements ?? [];

/** Returns the length. */
export function store(draft: Draft, key: string, elements: readonly string[]): number {
  const { length } = elements;
  const bytes = elements.reduce((sum, element) => sum + element.length, 0);
  const model: ListModel = {
    type: 'list',
    elements,
    bytes: bytes + CELL_OVERHEAD * length,
    cells: length,
    overhead: 6 * length,
    encoding: bytes + 2 * length <= 8192 ? 'listpack' : 'quicklist',
    probes: (name) => [['LRANGE', name, '0', '-1']],
  };
  if (length === 0) draft.remove(key);
  else draft.rewrite(key, model);
  return length;
}

const isLeftIn = (word: string | undefined): boolean =>
  ({ LEFT: true, RIGHT: false })[upper(word)] ?? fail(SYNTAX);

const pushed = (list: readonly string[], isLeft: boolean, elements: string[]): string[] =>
  isLeft ? [...elements.reverse(), ...list] : [...list, ...elements];

const push =
  (isLeft: boolean, mustExist: boolean): Run =>
  (draft, key, ...elements) => {
    const list = listAt(draft, key);
    return mustExist && list.length === 0 ? 0 : store(draft, key, pushed(list, isLeft, elements));
  };

function take(draft: Draft, key: string, isLeft: boolean, count: number): string[] {
  const list = isLeft ? [...listAt(draft, key)] : listAt(draft, key).toReversed();
  const taken = list.splice(0, count);
  if (taken.length > 0) store(draft, key, isLeft ? list : list.reverse());
  return taken;
}

const pop =
  (isLeft: boolean): Run =>
  (draft, key, ...rest) => {
    if (rest.length > 1) fail(`wrong number of arguments for '${isLeft ? 'l' : 'r'}pop' command`);
    if (rest.length === 0) return take(draft, key, isLeft, 1)[0] ?? null;
    const count = countIn(rest[0]!);
    return listAt(draft, key).length === 0 ? NULL_ARRAY : take(draft, key, isLeft, count);
  };

/** `numkeys key [key ...] side [COUNT count]`. */
export function multiPopIn<Side>([numkeys, ...rest]: string[], sideIn: (word?: string) => Side) {
  const keys = rest.splice(0, atLeast(numkeys!, 1, 'numkeys should be greater than 0'));
  const side = sideIn(rest.shift());
  if (rest.length === 0) return { keys, side, count: 1 };
  if (rest.length === 1 || upper(rest[0]) !== 'COUNT') fail(SYNTAX);
  const count = atLeast(rest[1]!, 1, 'count should be greater than 0');
  return rest.length > 2 ? fail(SYNTAX) : { keys, side, count };
}

const lmpop: Run = (draft, ...words) => {
  const { keys, side, count } = multiPopIn(words, isLeftIn);
  const key = keys.find((name) => listAt(draft, name).length > 0);
  return key === undefined ? NULL_ARRAY : [key, take(draft, key, side, count)];
};

const lmove: Run = (draft, source, target, from, to) => {
  const [isFromLeft, isToLeft] = [isLeftIn(from), isLeftIn(to)];
  const list = [...listAt(draft, source)];
  const element = isFromLeft ? list.shift() : list.pop();
  if (element === undefined) return null;
  const receiver = source === target ? list : listAt(draft, target);
  if (source !== target) store(draft, source, list);
  store(draft, target, pushed(receiver, isToLeft, [element]));
  return element;
};

/** The store never waits. It only checks the timeout, which is in seconds. */
export function checkTimeout(word: string): void {
  const seconds = Number(word.replace(/^([+-]?)inf$/i, '$1Infinity'));
  if (Number.isNaN(seconds) || /^$|\s/.test(word)) fail('timeout is not a float or out of range');
  if (seconds <= -0.001) fail('timeout is negative');
  if (seconds > 9.223e15) fail('timeout is out of range');
}

const blockingPop =
  (isLeft: boolean): Run =>
  (draft, ...keys) => {
    checkTimeout(keys.pop()!);
    const key = keys.find((name) => listAt(draft, name).length > 0);
    return key === undefined ? NULL_ARRAY : [key, ...take(draft, key, isLeft, 1)];
  };

const blmpop: Run = (draft, timeout, ...words) => {
  multiPopIn(words, isLeftIn);
  checkTimeout(timeout);
  return lmpop(draft, ...words);
};

const blmove: Run = (draft, source, target, from, to, timeout) => {
  isLeftIn(from);
  isLeftIn(to);
  checkTimeout(timeout);
  return lmove(draft, source, target, from, to);
};

const brpoplpush: Run = (draft, source, target, timeout) =>
  blmove(draft, source, target, 'RIGHT', 'LEFT', timeout);

/** Both ends are inclusive. Negative ones count from the end. */
export function sliceOf<Item>(items: readonly Item[], first: bigint, last: bigint): Item[] {
  const place = (n: bigint): number => Number(n) + (n < 0n ? items.length : 0);
  return items.slice(Math.max(0, place(first)), Math.max(0, place(last) + 1));
}

const lrange = (draft: Draft, key: string, ...ends: string[]): string[] => {
  const [first, last] = ends.map(integer) as [bigint, bigint];
  return sliceOf(listAt(draft, key), first, last);
};

const ltrim: Run = (draft, key, ...ends) => {
  store(draft, key, lrange(draft, key, ...ends));
  return OK;
};

const lindex: Run = (draft, key, index) => {
  const list = listAt(draft, key);
  return list.length === 0 ? null : (list.at(Number(integer(index))) ?? null);
};

const lset: Run = (draft, key, word, element) => {
  const list = listAt(draft, key);
  if (list.length === 0) fail('no such key');
  const index = Number(integer(word));
  if (list.at(index) === undefined) fail('index out of range');
  store(draft, key, list.with(index, element));
  return OK;
};

const linsert: Run = (draft, key, place, pivot, element) => {
  const offset = { BEFORE: 0, AFTER: 1 }[upper(place)] ?? fail(SYNTAX);
  const list = listAt(draft, key);
  const at = list.indexOf(pivot);
  if (at < 0) return list.length === 0 ? 0 : -1;
  return store(draft, key, list.toSpliced(at + offset, 0, element));
};

const placesOf = (list: readonly string[], element: string): number[] =>
  list.flatMap((other, at) => (other === element ? [at] : []));

const lrem: Run = (draft, key, word, element) => {
  const count = Number(integer(word));
  const list = listAt(draft, key);
  const places = placesOf(list, element);
  const gone = new Set(count > 0 ? places.slice(0, count) : places.slice(count));
  if (gone.size > 0)
    store(
      draft,
      key,
      list.filter((_, at) => !gone.has(at)),
    );
  return gone.size;
};

const lpos: Run = (draft, key, element, ...rest) => {
  const options = new Map<string, number>();
  while (rest.length > 0) {
    const [name, word] = [upper(rest.shift()), rest.shift() ?? fail(SYNTAX)];
    if (!['RANK', 'COUNT', 'MAXLEN'].includes(name)) fail(SYNTAX);
    options.set(
      name,
      name === 'RANK' ? signedIn(word) : atLeast(word, 0, `${name} can't be negative`),
    );
    if (options.get('RANK') !== 0) continue;
    fail(
      "RANK can't be zero: use 1 to start from the first match, 2 from the second ... " +
        'or use negative to start from the end of the list',
    );
  }
  const list = listAt(draft, key);
  const rank = options.get('RANK') ?? 1;
  const reach = options.get('MAXLEN') || list.length;
  const all = placesOf(list, element);
  const near =
    rank > 0
      ? all.filter((at) => at < reach)
      : all.filter((at) => at >= list.length - reach).reverse();
  const found = near.slice(Math.abs(rank) - 1);
  return options.has('COUNT')
    ? found.slice(0, options.get('COUNT') || undefined)
    : (found[0] ?? null);
};

export const LIST_ROWS: Rows = {
  LPUSH: [-3, 'write', push(true, false)],
  RPUSH: [-3, 'write', push(false, false)],
  LPUSHX: [-3, 'write', push(true, true)],
  RPUSHX: [-3, 'write', push(false, true)],
  LPOP: [-2, 'free', pop(true)],
  RPOP: [-2, 'free', pop(false)],
  LMPOP: [-4, 'free', lmpop],
  LMOVE: [5, 'free', lmove],
  RPOPLPUSH: [3, 'free', (draft, source, target) => lmove(draft, source, target, 'RIGHT', 'LEFT')],
  BLPOP: [-3, 'free', blockingPop(true)],
  BRPOP: [-3, 'free', blockingPop(false)],
  BLMPOP: [-5, 'free', blmpop],
  BLMOVE: [6, 'free', blmove],
  BRPOPLPUSH: [4, 'free', brpoplpush],
  LLEN: [2, 'read', (draft, key) => listAt(draft, key).length],
  LINDEX: [3, 'read', lindex],
  LSET: [4, 'write', lset],
  LRANGE: [4, 'read', lrange],
  LTRIM: [4, 'free', ltrim],
  LINSERT: [5, 'write', linsert],
  LREM: [4, 'free', lrem],
  LPOS: [-3, 'read', lpos],
};
