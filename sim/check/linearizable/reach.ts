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
interface Coin {
  readonly sort: number;
  readonly amount: number;
}

export class Reach<Call> {
  readonly #plan: Plan<Call>;
  readonly #spentAt: number;
  /** In descending order. Each amount is a multiple of the next, so a greedy sum is exact. */
  readonly #coins: readonly Coin[] | null;

  constructor(plan: Plan<Call>) {
    this.#plan = plan;
    this.#spentAt = fixedWords(plan);
    this.#coins = coinsOf(plan);
  }

  get isKnown(): boolean {
    return this.#coins !== null;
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
    const ask = { row, move, by: row[FRONT]!, at, isAppearing };
    return Math.min(this.#least(changes, ask), this.#least(observations, ask));
  }

  #least(rows: Rows, ask: Ask): number {
    const { slot, table } = this.#plan;
    const front = ask.row[FRONT]!;
    const end = rows.starts[front + 1]!;
    let least = Number.POSITIVE_INFINITY;
    for (let at = rows.starts[front]!; at < end; at++) {
      const index = rows.items[at]!;
      if (table.kind[index] === WRITE || isPlaced(ask.row, slot[index]!)) continue;
      const needed = table.needs[index]!;
      if (needed === ANY) {
        if (ask.isAppearing || this.#tellsMore(index)) return 0;
        continue;
      }
      const missing = table.transitions.number(needed) - ask.at;
      if (Number.isNaN(missing)) return 0;
      if (missing >= 0 && missing < least && this.#isPayable(ask, missing)) least = missing;
    }
    return least;
  }

  /** Whether an operation that needs no specific value still depends on the current number. */
  #tellsMore(index: number): boolean {
    const { makes, tells } = this.#plan.table;
    return makes[index] === ANY || tells[index]!.length > 0;
  }

  /**
   * Whether the value that `consumer` needs is reachable before it returns. Optimistic: assumes
   * that other operations' results are reachable, and that a write can be used twice.
   */
  serves(row: Int32Array, needer: number): boolean {
    const { table, changes, sorts } = this.#plan;
    const need = table.needs[needer]!;
    if (this.#leads(row, needer, table.transitions.visible(row[STATE]!), need)) return true;
    for (const [number, { kind, makes, opens }] of sorts.entries()) {
      if (kind !== WRITE) continue;
      const next = opens[spentOf(row, this.#spentAt, number)];
      if (next !== undefined && next <= needer && this.#leads(row, needer, makes, need))
        return true;
    }
    const end = changes.starts[needer + 1]!;
    for (let at = changes.starts[needer]!; at < end; at++) {
      if (this.#offers(row, needer, changes.items[at]!, need)) return true;
    }
    for (let index = row[FRONT]!; index < needer; index++) {
      if (table.kind[index] === OBSERVATION) continue;
      if (this.#offers(row, needer, index, need)) return true;
    }
    return false;
  }

  /** Whether operation `index` is unplaced and its value can lead to `need`. */
  #offers(row: Int32Array, needer: number, index: number, need: number): boolean {
    const { table, slot } = this.#plan;
    if (index === needer) return false;
    if (table.opens[index]! <= row[FRONT]! && isPlaced(row, slot[index]!)) return false;
    return this.#leads(row, needer, table.makes[index]!, need);
  }

  /** Whether visible value `from` is `need`, or reaches it with increments open at front `by`. */
  #leads(row: Int32Array, by: number, from: number, need: number): boolean {
    const { transitions } = this.#plan.table;
    if (from === need || from === ANY) return true;
    if (transitions.text(need) === null) return false;
    const missing = transitions.number(need) - transitions.number(from);
    return !(missing < 0) && this.#isPayable({ row, move: 0, by }, missing);
  }

  #isPayable({ row, move, by }: Pick<Ask, 'row' | 'move' | 'by'>, missing: number): boolean {
    if (Number.isNaN(missing)) return true;
    let rest = missing;
    for (const { sort, amount } of this.#coins!) {
      if (rest === 0) return true;
      const { opens } = this.#plan.sorts[sort]!;
      const used = spentOf(row, this.#spentAt, sort) + (move === -1 - sort ? 1 : 0);
      let left = Math.min(opens.length - used, Math.floor(rest / amount));
      while (left > 0 && opens[used + left - 1]! > by) left--;
      rest -= left * amount;
    }
    return rest === 0;
  }
}

interface Ask {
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
function coinsOf<Call>({ sorts, table }: Plan<Call>): Coin[] | null {
  for (let index = 0; index < table.frontCount; index++) {
    if (table.kind[index] !== OBSERVATION && table.makes[index] === ANY) return null;
  }
  const coins: Coin[] = [];
  for (const [sort, { call, kind }] of sorts.entries()) {
    if (kind === WRITE) continue;
    const amount = table.transitions.adds(call);
    if (amount === null) return null;
    if (amount > 0) coins.push({ sort, amount });
  }
  coins.sort((left, right) => right.amount - left.amount);
  const isChain = coins.every(({ amount }, at) => at === 0 || coins[at - 1]!.amount % amount === 0);
  return isChain && coins.length > 0 ? coins : null;
}
