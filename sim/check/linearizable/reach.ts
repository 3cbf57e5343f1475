/**
 * Computes which values a counter can reach with its unknown increments.
 *
 * A needed number is reachable only if the remaining increments add up to its distance from the
 * current value or from a value that can be written. An unknown increment is useful only if an open
 * operation needs the sum. So the search tries one only if the rest of the distance is reachable
 * too, and starts with the one that leaves the least. Otherwise it would try every combination,
 * which does not finish with fifty increments of each amount.
 *
 * This applies only to keys that change by increments and writes alone. Numbers that a double
 * cannot represent count as reachable.
 */
import { FRONT, fixedWords, isPlaced, STATE, spentOf } from './configuration.ts';
import type { Plan, Rows } from './plan.ts';
import { ANY, OBSERVATION, WRITE } from './table.ts';

/** A pool of increments: its index, and the amount that each adds. */
interface Increment {
  readonly pool: number;
  readonly amount: number;
}

export class Reach<Call> {
  readonly #plan: Plan<Call>;
  readonly #spentAt: number;
  /** In descending order. Each amount is a multiple of the next, so a greedy sum is exact. */
  readonly #increments: readonly Increment[] | null;

  constructor(plan: Plan<Call>) {
    this.#plan = plan;
    this.#spentAt = fixedWords(plan);
    this.#increments = incrementsOf(plan);
  }

  get isKnown(): boolean {
    return this.#increments !== null;
  }

  /**
   * The smallest distance to a needed number after unknown operation `move` changes state `from` to
   * `to`. Infinity if the move helps no open operation.
   */
  missing(row: Int32Array, move: number, from: number, to: number): number {
    const { changes, observations, table } = this.#plan;
    const { transitions } = table;
    const isAppearing = transitions.isAbsent(from) !== transitions.isAbsent(to);
    const at = transitions.number(transitions.visible(to));
    const query = { row, move, by: row[FRONT]!, at, isAppearing };
    return Math.min(this.#least(changes, query), this.#least(observations, query));
  }

  #least(rows: Rows, query: Query): number {
    const { slot, table } = this.#plan;
    const front = query.row[FRONT]!;
    const end = rows.starts[front + 1]!;
    let least = Number.POSITIVE_INFINITY;
    for (let at = rows.starts[front]!; at < end; at++) {
      const index = rows.items[at]!;
      if (table.kind[index] === WRITE || isPlaced(query.row, slot[index]!)) continue;
      const needed = table.needs[index]!;
      if (needed === ANY) {
        if (query.isAppearing || this.#dependsOnNumber(index)) return 0;
        continue;
      }
      const missing = table.transitions.number(needed) - query.at;
      if (Number.isNaN(missing)) return 0;
      if (missing >= 0 && missing < least && this.#isReachable(query, missing)) least = missing;
    }
    return least;
  }

  /** Whether an operation that needs no specific value still depends on the current number. */
  #dependsOnNumber(index: number): boolean {
    const { makes, distinguishes } = this.#plan.table;
    return makes[index] === ANY || distinguishes[index]!.length > 0;
  }

  /**
   * Whether the value that `consumer` needs is reachable before it returns. Optimistic: assumes
   * that other operations' results are reachable, and that a write can be used twice.
   */
  serves(row: Int32Array, consumer: number): boolean {
    const { table, changes, pools } = this.#plan;
    const need = table.needs[consumer]!;
    if (this.#leads(row, consumer, table.transitions.visible(row[STATE]!), need)) return true;
    for (const [number, { kind, makes, opens }] of pools.entries()) {
      if (kind !== WRITE) continue;
      const next = opens[spentOf(row, this.#spentAt, number)];
      if (next !== undefined && next <= consumer && this.#leads(row, consumer, makes, need))
        return true;
    }
    const end = changes.starts[consumer + 1]!;
    for (let at = changes.starts[consumer]!; at < end; at++) {
      if (this.#offers(row, consumer, changes.items[at]!, need)) return true;
    }
    for (let index = row[FRONT]!; index < consumer; index++) {
      if (table.kind[index] === OBSERVATION) continue;
      if (this.#offers(row, consumer, index, need)) return true;
    }
    return false;
  }

  /** Whether operation `index` is unplaced and its value can lead to `need`. */
  #offers(row: Int32Array, consumer: number, index: number, need: number): boolean {
    const { table, slot } = this.#plan;
    if (index === consumer) return false;
    if (table.opens[index]! <= row[FRONT]! && isPlaced(row, slot[index]!)) return false;
    return this.#leads(row, consumer, table.makes[index]!, need);
  }

  /** Whether visible value `from` is `need`, or reaches it with increments open at front `by`. */
  #leads(row: Int32Array, by: number, from: number, need: number): boolean {
    const { transitions } = this.#plan.table;
    if (from === need || from === ANY) return true;
    if (transitions.text(need) === null) return false;
    const missing = transitions.number(need) - transitions.number(from);
    return !(missing < 0) && this.#isReachable({ row, move: 0, by }, missing);
  }

  #isReachable({ row, move, by }: Pick<Query, 'row' | 'move' | 'by'>, missing: number): boolean {
    if (Number.isNaN(missing)) return true;
    let rest = missing;
    for (const { pool, amount } of this.#increments!) {
      if (rest === 0) return true;
      const { opens } = this.#plan.pools[pool]!;
      const used = spentOf(row, this.#spentAt, pool) + (move === -1 - pool ? 1 : 0);
      let left = Math.min(opens.length - used, Math.floor(rest / amount));
      while (left > 0 && opens[used + left - 1]! > by) left--;
      rest -= left * amount;
    }
    return rest === 0;
  }
}

interface Query {
  readonly row: Int32Array;
  readonly move: number;
  /** Only increments that are open at this front count. */
  readonly by: number;
  /** The number in the state after the move. */
  readonly at: number;
  /** Whether the move makes the key appear, or disappear. */
  readonly isAppearing: boolean;
}

/**
 * Null if an unknown operation is neither a write nor an increment, if a completed one derives its
 * value, or if the amounts do not allow a greedy sum.
 */
function incrementsOf<Call>({ pools, table }: Plan<Call>): Increment[] | null {
  for (let index = 0; index < table.frontCount; index++) {
    if (table.kind[index] !== OBSERVATION && table.makes[index] === ANY) return null;
  }
  const increments: Increment[] = [];
  for (const [pool, { call, kind }] of pools.entries()) {
    if (kind === WRITE) continue;
    const amount = table.transitions.adds(call);
    if (amount === null) return null;
    if (amount > 0) increments.push({ pool, amount });
  }
  increments.sort((left, right) => right.amount - left.amount);
  const isChain = increments.every(
    ({ amount }, at) => at === 0 || increments[at - 1]!.amount % amount === 0,
  );
  return isChain && increments.length > 0 ? increments : null;
}
