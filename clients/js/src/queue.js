/**
 * A first-in, first-out queue. An array's `shift` copies all items once the array is large.
 * @template T
 */
class Queue {
  /** @type {(T | undefined)[]} */
  #items;
  #head = 0;

  /** @param {T[]} [items] */
  constructor(items = []) {
    this.#items = items;
  }

  get length() {
    return this.#items.length - this.#head;
  }

  /** @param {T} item */
  push(item) {
    this.#items.push(item);
  }

  peek() {
    return this.#items[this.#head];
  }

  shift() {
    const item = this.#items[this.#head];
    if (item === undefined) return undefined;
    this.#items[this.#head++] = undefined;
    if (this.#head >= 1024 && this.#head * 2 >= this.#items.length) {
      this.#items = this.#items.slice(this.#head);
      this.#head = 0;
    }
    return item;
  }

  toArray() {
    return /** @type {T[]} */ (this.#items.slice(this.#head));
  }
}

exports.Queue = Queue;
