/** Small functions on lists and maps. The first three are for lists that every turn fills and empties. */

/**
 * Empties `list`. Avoids `length = 0`, which takes V8's slow path even for an empty list. Most
 * lists of a turn are empty.
 */
export function clearList(list: unknown[]): void {
  while (list.length > 0) list.pop();
}

/** `list.shift()`, but a list that becomes empty keeps its memory for the next `push`. */
export function takeFirst<Item>(list: Item[]): Item {
  return list.length === 1 ? list.pop()! : list.shift()!;
}

/** Removes the first `count` items. Unlike `splice`, it builds no array of them. */
export function dropFirst(list: unknown[], count: number): void {
  const kept = list.length - count;
  for (let at = 0; at < kept; at++) list[at] = list[at + count];
  while (list.length > kept) list.pop();
}

export const sum = (values: readonly number[]): number => sumOf(values, (value) => value);

export const sumOf = <Item>(items: readonly Item[], amountOf: (item: Item) => number): number =>
  items.reduce((total, item) => total + amountOf(item), 0);

/** Sets an entry in a map that keeps only its newest ones. Returns the value that had to leave, if any. */
export function remember<Key, Value>(
  map: Map<Key, Value>,
  [key, value]: readonly [Key, Value],
  sizeMax: number,
): Value | null {
  map.delete(key);
  if (map.set(key, value).size <= sizeMax) return null;
  const [oldest, dropped] = map.entries().next().value!;
  map.delete(oldest);
  return dropped;
}

/** A binary search. `holds` is true for the first few of `count` places and for no others. Returns how many. */
export function countWhile(count: number, holds: (place: number) => boolean): number {
  let low = 0;
  for (let high = count; low < high;) {
    const middle = (low + high) >>> 1;
    if (holds(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The place of the first of the sorted items that is at least `wanted`. */
export function placeOf<Item extends number | string>(
  sorted: ArrayLike<Item>,
  wanted: Item,
): number {
  return countWhile(sorted.length, (place) => sorted[place]! < wanted);
}

/** Returns `larger` with the contents of `old`. */
export function grown<Column extends { set(from: Column): void }>(
  old: Column,
  larger: Column,
): Column {
  larger.set(old);
  return larger;
}
