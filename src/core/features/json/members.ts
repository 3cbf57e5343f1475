/** Finds the members of an object by name in constant time, for code that looks up many of them. */
import { equalRanges } from '../../../base/copy.ts';
import { signedCrc32c } from '../../../base/crc32c.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import type { Span } from '../../commands/collection.ts';
import { type JsonTree, NO_NODE, type Node } from './tree.ts';

/**
 * A hash table with linear probing. Its hash has no secret, but every probe counts as work. So
 * names that were chosen to collide only make their own request exceed its limit.
 */
export class Members {
  readonly #tree: JsonTree;
  /** The values of the members. 0 is a free slot, because the root is no member. */
  readonly #slots: Int32Array;

  constructor(tree: JsonTree, count: number) {
    this.#tree = tree;
    this.#slots = new Int32Array(4 << (31 - Math.clz32(count | 1)));
    tree.meter.spend(WORK.KEY / 2 + this.#slots.length);
  }

  /** If the object has a name twice, the table has the last of its values. */
  static *of(tree: JsonTree, object: Node): Job<Members> {
    const members = new Members(tree, tree.count(object));
    for (let child = tree.first(object); child !== NO_NODE; child = tree.next(object, child)) {
      members.#slots[members.#slotOf(tree.text(tree.name(child)))] = child;
      if (tree.meter.isDue) yield;
    }
    return members;
  }

  /** The value of the member whose name has this text, or NO_NODE. */
  find(name: Span): Node {
    const child = this.#slots[this.#slotOf(name)]!;
    return child > 0 ? child : NO_NODE;
  }

  /** Like `find`, but later calls no longer find that member. */
  take(name: Span): Node {
    const slot = this.#slotOf(name);
    const child = this.#slots[slot]!;
    if (child <= 0) return NO_NODE;
    this.#slots[slot] = -child;
    return child;
  }

  #slotOf({ source, at, bytes }: Span): number {
    const tree = this.#tree;
    const mask = this.#slots.length - 1;
    let work = 2 * WORK.CELL + bytes;
    let slot = signedCrc32c(source, at, at + bytes) & mask;
    for (; this.#slots[slot] !== 0; slot = (slot + 1) & mask) {
      const name = tree.name(Math.abs(this.#slots[slot]!));
      work += 4 * WORK.STEP;
      if (tree.end(name) - tree.start(name) !== bytes) continue;
      work += bytes;
      if (equalRanges(tree.source, tree.start(name), source, at, bytes)) break;
    }
    tree.meter.spend(work);
    return slot;
  }
}
