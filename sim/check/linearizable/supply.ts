/**
 * Prunes configurations in which a needed value can no longer be produced.
 *
 * A *consumer* is an operation that needs a visible value. Either the key has that value now, or a
 * *producer* must write it: an unplaced operation that was called before the consumer returned. The
 * producer may derive it from another value that meets the same condition. Otherwise the
 * configuration's whole subtree is dead.
 *
 * The check covers the next few consumers, and the first consumer of the value just overwritten.
 * With one writer per value, it detects at once that a write was placed too early.
 *
 * The check is optimistic: it may count one producer twice.
 */
import { FRONT, fixedWords, isPlaced, STATE, spentOf, spentWords } from './configuration.ts';
import type { Plan } from './plan.ts';
import { Reach } from './reach.ts';
import { ANY, OBSERVATION } from './table.ts';

/** How many of the next consumers are checked. */
const NEEDERS_ASKED = 2;
/** After examining this many values for a consumer, assume that its value can be produced. */
const VALUES_ASKED = 64;

/** The operations that can produce one value. */
interface Makers {
  /** Completed operations in return order, and pool indexes. */
  readonly returned: number[];
  readonly sorts: number[];
}

const NO_MAKERS: Makers = { returned: [], sorts: [] };

export class Supply<Call> {
  readonly #plan: Plan<Call>;
  readonly #spentAt: number;
  /** A more precise check for counters. */
  readonly reach: Reach<Call>;
  /** By value: the operations that need it, in the order of returns. */
  readonly #needers = new Map<number, number[]>();
  /** Direct producers by value, and deriving producers by call. */
  readonly #outright = new Map<number, Makers>();
  readonly #growing = new Map<number, Makers>();
  /** By front: the first operation from there on that needs a value. */
  readonly #nextNeeder: Int32Array;
  #asked = 0;
  /** The total number of values examined. Each counts as one search step. */
  work = 0;

  constructor(plan: Plan<Call>) {
    this.#plan = plan;
    this.#spentAt = fixedWords(plan);
    this.reach = new Reach(plan);
    const { frontCount, needs, makes, kind, call } = plan.table;
    this.#nextNeeder = new Int32Array(frontCount + 1).fill(frontCount);
    for (let index = 0; index < frontCount; index++) {
      if (needs[index] !== ANY) this.#neederList(needs[index]!).push(index);
      if (kind[index] === OBSERVATION) continue;
      this.#makers(makes[index]!, call[index]!).returned.push(index);
    }
    plan.sorts.forEach((sort, number) => {
      this.#makers(sort.makes, sort.call).sorts.push(number);
    });
    for (let index = frontCount - 1; index >= 0; index--) {
      this.#nextNeeder[index] = needs[index] === ANY ? this.#nextNeeder[index + 1]! : index;
    }
  }

  #neederList(value: number): number[] {
    let list = this.#needers.get(value);
    if (list === undefined) {
      list = [];
      this.#needers.set(value, list);
    }
    return list;
  }

  #makers(made: number, call: number): Makers {
    const lists = made === ANY ? this.#growing : this.#outright;
    const key = made === ANY ? call : made;
    let makers = lists.get(key);
    if (makers === undefined) {
      makers = { returned: [], sorts: [] };
      lists.set(key, makers);
    }
    return makers;
  }

  /** The first operation whose needed value had no producer when it returned, or -1. */
  orphan(): number {
    const { frontCount } = this.#plan.table;
    const row = new Int32Array(this.#spentAt + spentWords(this.#plan));
    row[STATE] = this.#plan.initialState;
    let needer = this.#nextNeeder[0]!;
    while (needer < frontCount) {
      if (!this.#isServed(row, needer)) return needer;
      needer = this.#nextNeeder[needer + 1]!;
    }
    return -1;
  }

  /** Whether `row` may lead to a linearization. `covered` is the previous visible value. */
  isViable(row: Int32Array, covered: number): boolean {
    const { frontCount } = this.#plan.table;
    let needer = this.#nextNeeder[row[FRONT]!]!;
    for (let asked = 0; needer < frontCount && asked < NEEDERS_ASKED; ) {
      if (!this.#isSettled(row, needer)) {
        if (!this.#isServed(row, needer)) return false;
        asked++;
      }
      needer = this.#nextNeeder[needer + 1]!;
    }
    if (this.#plan.table.transitions.visible(row[STATE]!) === covered) return true;
    const deprived = this.#firstNeederOf(row, covered);
    return deprived < 0 || this.#isServed(row, deprived);
  }

  #firstNeederOf(row: Int32Array, value: number): number {
    const needers = this.#needers.get(value);
    if (needers === undefined) return -1;
    for (let at = firstFrom(needers, row[FRONT]!); at < needers.length; at++) {
      if (!this.#isSettled(row, needers[at]!)) return needers[at]!;
    }
    return -1;
  }

  /** Whether an operation at or after the front is placed. */
  #isSettled(row: Int32Array, index: number): boolean {
    const { table, slot } = this.#plan;
    return table.opens[index]! <= row[FRONT]! && isPlaced(row, slot[index]!);
  }

  #isServed(row: Int32Array, needer: number): boolean {
    if (this.reach.isKnown) return this.reach.serves(row, needer);
    this.#asked = 0;
    return this.#isMakeable(row, needer, this.#plan.table.needs[needer]!);
  }

  #isMakeable(row: Int32Array, needer: number, value: number): boolean {
    const { transitions, growths } = this.#plan.table;
    if (transitions.visible(row[STATE]!) === value) return true;
    if (this.#isAnyLeft(row, needer, this.#outright.get(value) ?? NO_MAKERS)) return true;
    if (growths.isNone) return false;
    this.work++;
    if (++this.#asked > VALUES_ASKED) return true;
    for (const { call, sources } of growths.of(value)) {
      if (!this.#isAnyLeft(row, needer, this.#growing.get(call) ?? NO_MAKERS)) continue;
      for (const source of sources) if (this.#isMakeable(row, needer, source)) return true;
    }
    return false;
  }

  /** Whether one of the producers, other than `consumer`, can still be placed before it. */
  #isAnyLeft(row: Int32Array, needer: number, { returned, sorts }: Makers): boolean {
    for (const sort of sorts) {
      const next = this.#plan.sorts[sort]!.opens[spentOf(row, this.#spentAt, sort)];
      if (next !== undefined && next <= needer) return true;
    }
    // The consumer's row lists the operations that are open when it returns, in return order.
    const { changes, table } = this.#plan;
    const end = changes.starts[needer + 1]!;
    const last = end > changes.starts[needer]! ? changes.items[end - 1]! : needer;
    for (let at = firstFrom(returned, row[FRONT]!); at < returned.length; at++) {
      const index = returned[at]!;
      if (index > last) return false;
      if (index === needer || table.opens[index]! > needer) continue;
      if (!this.#isSettled(row, index)) return true;
    }
    return false;
  }
}

/** The position of the first item at or above `least`. */
function firstFrom(ascending: readonly number[], least: number): number {
  let low = 0;
  let high = ascending.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (ascending[middle]! < least) low = middle + 1;
    else high = middle;
  }
  return low;
}
