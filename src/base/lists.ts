/** Lists that are filled and emptied in every turn. */

/**
 * Empties `list`. Avoids `length = 0`, which takes V8's slow path even for an empty list. Most
 * lists of a turn are empty.
 */
export function clearList(list: unknown[]): void {
  while (list.length > 0) list.pop();
}
