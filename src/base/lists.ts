/** Lists that are filled and emptied in every turn. */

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
