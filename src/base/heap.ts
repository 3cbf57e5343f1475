/**
 * A binary min-heap (Knuth 6.2.3; Williams 1964): push and pop in O(log n), peek in O(1).
 *
 *            0            a parent never sorts after its children;
 *         1     2         the children of slot i are in slots 2i + 1 and 2i + 2
 *        3 4   5 6
 *
 * The comparator must be a total order with no ties among the items in the heap (add a sequence
 * number). Then the pop order does not depend on the push order.
 *
 * There is no removal from the middle. The caller marks stale items and drops them when they reach
 * the top.
 */
export class Heap<Item> {
  readonly #compare: (left: Item, right: Item) => number;
  readonly #items: Item[] = [];

  /** `compare` returns a negative number if `left` must pop before `right`. */
  constructor(compare: (left: Item, right: Item) => number) {
    this.#compare = compare;
  }

  get size(): number {
    return this.#items.length;
  }

  /** Returns the smallest item, or null. */
  peek(): Item | null {
    return this.#items.length === 0 ? null : this.#items[0]!;
  }

  push(item: Item): void {
    const items = this.#items;
    let slot = items.length;
    items.push(item);
    while (slot > 0) {
      const parent = (slot - 1) >>> 1;
      if (this.#compare(items[parent]!, item) <= 0) break;
      items[slot] = items[parent]!;
      slot = parent;
    }
    items[slot] = item;
  }

  /** Removes and returns the smallest item, or null. */
  pop(): Item | null {
    const items = this.#items;
    if (items.length === 0) return null;
    const least = items[0]!;
    const last = items.pop()!;
    if (items.length > 0) this.#sink(last);
    return least;
  }

  clear(): void {
    this.#items.length = 0;
  }

  /** Puts `item` at the root and sifts it down. */
  #sink(item: Item): void {
    const items = this.#items;
    let slot = 0;
    for (;;) {
      let child = 2 * slot + 1;
      if (child >= items.length) break;
      const other = child + 1;
      if (other < items.length && this.#compare(items[other]!, items[child]!) < 0) child = other;
      if (this.#compare(item, items[child]!) <= 0) break;
      items[slot] = items[child]!;
      slot = child;
    }
    items[slot] = item;
  }
}
