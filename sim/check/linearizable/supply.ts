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
const CONSUMERS_CHECKED = 2;
/** After examining this many values for a consumer, assume that its value can be produced. */
const VALUES_CHECKED = 64;

/** The operations that can produce one value. */
interface Producers {
  /** Completed operations in return order, and pool indexes. */
  readonly returned: number[];
  readonly pools: number[];
}

const NO_PRODUCERS: Producers = { returned: [], pools: [] };

export class Supply<Call> {
  readonly #plan: Plan<Call>;
  readonly #spentAt: number;
  /** A more precise check for counters. */
  readonly reach: Reach<Call>;
  /** By value: the operations that need it, in the order of returns. */
  readonly #consumers = new Map<number, number[]>();
  /** Direct producers by value, and deriving producers by call. */
  readonly #outright = new Map<number, Producers>();
  readonly #deriving = new Map<number, Producers>();
  /** By front: the first operation from there on that needs a value. */
  readonly #nextConsumer: Int32Array;
  #asked = 0;
  /** The total number of values examined. Each counts as one search step. */
  work = 0;

  constructor(plan: Plan<Call>) {
    this.#plan = plan;
    this.#spentAt = fixedWords(plan);
    this.reach = new Reach(plan);
    const { frontCount, needs, makes, kind, call } = plan.table;
    this.#nextConsumer = new Int32Array(frontCount + 1).fill(frontCount);
    for (let index = 0; index < frontCount; index++) {
      if (needs[index] !== ANY) this.#consumerList(needs[index]!).push(index);
      if (kind[index] === OBSERVATION) continue;
      this.#producers(makes[index]!, call[index]!).returned.push(index);
    }
    plan.pools.forEach((pool, number) => {
      this.#producers(pool.makes, pool.call).pools.push(number);
    });
    for (let index = frontCount - 1; index >= 0; index--) {
      this.#nextConsumer[index] = needs[index] === ANY ? this.#nextConsumer[index + 1]! : index;
    }
  }

  #consumerList(value: number): number[] {
    let list = this.#consumers.get(value);
    if (list === undefined) {
      list = [];
      this.#consumers.set(value, list);
    }
    return list;
  }

  #producers(made: number, call: number): Producers {
    const lists = made === ANY ? this.#deriving : this.#outright;
    const key = made === ANY ? call : made;
    let producers = lists.get(key);
    if (producers === undefined) {
      producers = { returned: [], pools: [] };
      lists.set(key, producers);
    }
    return producers;
  }

  /** The first operation whose needed value had no producer when it returned, or -1. */
  orphan(): number {
    const { frontCount } = this.#plan.table;
    const row = new Int32Array(this.#spentAt + spentWords(this.#plan));
    row[STATE] = this.#plan.initialState;
    let consumer = this.#nextConsumer[0]!;
    while (consumer < frontCount) {
      if (!this.#isServed(row, consumer)) return consumer;
      consumer = this.#nextConsumer[consumer + 1]!;
    }
    return -1;
  }

  /** Whether `row` may lead to a linearization. `covered` is the previous visible value. */
  isViable(row: Int32Array, covered: number): boolean {
    const { frontCount } = this.#plan.table;
    let consumer = this.#nextConsumer[row[FRONT]!]!;
    for (let asked = 0; consumer < frontCount && asked < CONSUMERS_CHECKED;) {
      if (!this.#isSettled(row, consumer)) {
        if (!this.#isServed(row, consumer)) return false;
        asked++;
      }
      consumer = this.#nextConsumer[consumer + 1]!;
    }
    if (this.#plan.table.transitions.visible(row[STATE]!) === covered) return true;
    const deprived = this.#firstConsumerOf(row, covered);
    return deprived < 0 || this.#isServed(row, deprived);
  }

  #firstConsumerOf(row: Int32Array, value: number): number {
    const consumers = this.#consumers.get(value);
    if (consumers === undefined) return -1;
    for (let at = firstFrom(consumers, row[FRONT]!); at < consumers.length; at++) {
      if (!this.#isSettled(row, consumers[at]!)) return consumers[at]!;
    }
    return -1;
  }

  /** Whether an operation at or after the front is placed. */
  #isSettled(row: Int32Array, index: number): boolean {
    const { table, slot } = this.#plan;
    return table.opens[index]! <= row[FRONT]! && isPlaced(row, slot[index]!);
  }

  #isServed(row: Int32Array, consumer: number): boolean {
    if (this.reach.isKnown) return this.reach.serves(row, consumer);
    this.#asked = 0;
    return this.#isProducible(row, consumer, this.#plan.table.needs[consumer]!);
  }

  #isProducible(row: Int32Array, consumer: number, value: number): boolean {
    const { transitions, derivations } = this.#plan.table;
    if (transitions.visible(row[STATE]!) === value) return true;
    if (this.#isAnyLeft(row, consumer, this.#outright.get(value) ?? NO_PRODUCERS)) return true;
    if (derivations.isNone) return false;
    this.work++;
    if (++this.#asked > VALUES_CHECKED) return true;
    for (const { call, sources } of derivations.of(value)) {
      if (!this.#isAnyLeft(row, consumer, this.#deriving.get(call) ?? NO_PRODUCERS)) continue;
      for (const source of sources) if (this.#isProducible(row, consumer, source)) return true;
    }
    return false;
  }

  /** Whether one of the producers, other than `consumer`, can still be placed before it. */
  #isAnyLeft(row: Int32Array, consumer: number, { returned, pools }: Producers): boolean {
    for (const pool of pools) {
      const next = this.#plan.pools[pool]!.opens[spentOf(row, this.#spentAt, pool)];
      if (next !== undefined && next <= consumer) return true;
    }
    // The consumer's row lists the operations that are open when it returns, in return order.
    const { changes, table } = this.#plan;
    const end = changes.starts[consumer + 1]!;
    const last = end > changes.starts[consumer]! ? changes.items[end - 1]! : consumer;
    for (let at = firstFrom(returned, row[FRONT]!); at < returned.length; at++) {
      const index = returned[at]!;
      if (index > last) return false;
      if (index === consumer || table.opens[index]! > consumer) continue;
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
