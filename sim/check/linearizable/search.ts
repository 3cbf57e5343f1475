/**
 * Wing and Gong's search for a linearization of one key, with Lowe's memoization.
 *
 * The search is depth first. At each front it places operations that were called before the front
 * returned, until it places the front itself. It skips visited and dominated configurations. These
 * rules keep the tree small:
 *
 * 1. Place an observation as soon as it matches the state. It changes nothing, so no later position
 *    is better. Only changes cause branches.
 * 2. Among open operations with the same effect, try only the first to return. The others can wait
 *    longer. Unknown operations come last.
 * 3. Merge states whose values no remaining operation distinguishes. Their value is anonymous.
 * 4. Place a write of such a value right before the next write, if no remaining operation depends
 *    on the key's presence.
 * 5. Skip a configuration in which a needed value can no longer be produced (supply.ts).
 * 6. Try unknown operations last, and only if they change the state. Track only their counts: a
 *    configuration that spent fewer dominates (memo.ts).
 * 7. Never overwrite an unknown operation that nothing observed: the write alone gets as far. Spend
 *    increments only to reach a needed number (reach.ts).
 *
 * Wing & Gong, "Testing and verifying concurrent objects" (1993); Lowe, "Testing for
 * linearizability" (2017). The search does not find the shortest counterexample. explain.ts reports
 * how far a linearization gets.
 */
import {
  clearPlaced,
  FRONT,
  fixedWords,
  isPlaced,
  markPlaced,
  STATE,
  spend,
  spentOf,
  spentWords,
} from './configuration.ts';
import { Memo } from './memo.ts';
import type { Plan, Rows } from './plan.ts';
import type { Supply } from './supply.ts';
import { ANY, OBSERVATION, WRITE } from './table.ts';

export interface Limits {
  /** Limits the configurations visited plus the values that supply.ts examines. */
  readonly stepsMax: number;
  /** Limits the memoized configurations per key, and so the memory. */
  readonly configurationsMax: number;
  /** Called every 1,024 steps. True ends the search without a verdict. */
  readonly expired: () => boolean;
}

export type Ending = 'reached' | 'exhausted' | 'gave-up';

export class Search<Call> {
  readonly #plan: Plan<Call>;
  readonly #supply: Supply<Call>;
  readonly #spentAt: number;
  readonly #width: number;
  readonly #memo: Memo;
  /** The path from the root: one configuration per level, and the move that led to it. */
  #path: Int32Array;
  #moves: Int32Array;
  /** Per level: whether its move was an unknown operation that let nothing else be placed. */
  readonly #unseen: boolean[] = [false];
  #depth = 0;
  readonly #row: Int32Array;
  /** Pending branches: the parent level, the move, and the state after the move. */
  readonly #levels: number[] = [];
  readonly #pending: number[] = [];
  readonly #states: number[] = [];
  /** The last branching that offered each call, and each state produced by a write. */
  readonly #offeredCall: Int32Array;
  readonly #offeredState: number[] = [];
  #branching = 0;
  readonly #missing: number[] = [];
  #farthest = 0;
  #steps = 0;

  constructor(plan: Plan<Call>, supply: Supply<Call>) {
    this.#plan = plan;
    this.#supply = supply;
    this.#spentAt = fixedWords(plan);
    this.#width = this.#spentAt + spentWords(plan);
    this.#memo = new Memo(this.#spentAt, spentWords(plan));
    this.#path = new Int32Array(16 * this.#width);
    this.#moves = new Int32Array(16);
    this.#row = new Int32Array(this.#width);
    this.#offeredCall = new Int32Array(plan.table.transitions.callCount);
  }

  /** The first front that no linearization found so far has passed. */
  get farthest(): number {
    return this.#farthest;
  }

  get steps(): number {
    return this.#steps;
  }

  /** The moves on the current path, in order: an operation's index, or -1 - a pool's index. */
  get moves(): Int32Array {
    return this.#moves.subarray(1, this.#depth);
  }

  /** Tries to place every operation that returned before front `goal`. Call it only once. */
  run(goal: number, limits: Limits): Ending {
    const row = this.#row;
    row[STATE] = this.#plan.initialState;
    this.#settle();
    this.#enter(0, 0);
    while (this.#farthest < goal) {
      const level = this.#levels.pop();
      if (level === undefined) return 'exhausted';
      if (this.#steps + this.#supply.work >= limits.stepsMax) return 'gave-up';
      if (this.#memo.count >= limits.configurationsMax) return 'gave-up';
      if ((++this.#steps & 1023) === 0 && limits.expired()) return 'gave-up';
      const move = this.#pending.pop()!;
      row.set(this.#path.subarray(level * this.#width, (level + 1) * this.#width));
      const covered = this.#plan.table.transitions.visible(row[STATE]!);
      this.#place(move, this.#states.pop()!);
      this.#farthest = Math.max(this.#farthest, row[FRONT]!);
      const hasReached = this.#farthest >= goal;
      if (hasReached || (this.#supply.isViable(row, covered) && this.#memo.add(row))) {
        this.#unseen[level + 1] = move < 0 && this.#hasPlacedNoMore(level);
        this.#enter(level + 1, move);
      }
    }
    return 'reached';
  }

  /** Stores the current configuration at `level` of the path and lists its branches. */
  #enter(level: number, move: number): void {
    if (level === this.#moves.length) this.#lengthen();
    this.#path.set(this.#row, level * this.#width);
    this.#moves[level] = move;
    this.#depth = level + 1;
    this.#farthest = Math.max(this.#farthest, this.#row[FRONT]!);
    if (this.#row[FRONT]! < this.#plan.table.frontCount) this.#branch(level);
  }

  /** Whether the current configuration has the same operations placed as the one at `level`. */
  #hasPlacedNoMore(level: number): boolean {
    const at = level * this.#width;
    for (let word = 0; word < this.#spentAt; word++) {
      if (word !== STATE && this.#path[at + word] !== this.#row[word]) return false;
    }
    return true;
  }

  #lengthen(): void {
    const path = new Int32Array(this.#path.length * 2);
    path.set(this.#path);
    this.#path = path;
    const moves = new Int32Array(this.#moves.length * 2);
    moves.set(this.#moves);
    this.#moves = moves;
  }

  #branch(level: number): void {
    this.#branching++;
    const first = this.#pending.length;
    this.#offerReturned(level, true);
    this.#offerReturned(level, false);
    const unknown = this.#pending.length;
    this.#offerUnknown(level);
    if (this.#supply.reach.isKnown && this.#pending.length > unknown) this.#direct(unknown);
    // Branches are popped from the end. Reverse them, and prefer one that satisfies the front.
    reverseFrom(this.#pending, first);
    reverseFrom(this.#states, first);
    const front = this.#row[FRONT]!;
    if (this.#plan.table.kind[front] !== OBSERVATION) return;
    const last = this.#pending.length - 1;
    for (let at = last; at >= first; at--) {
      if (!this.#agrees(front, this.#states[at]!)) continue;
      swap(this.#pending, at, last);
      swap(this.#states, at, last);
      return;
    }
  }

  /** Operations that need the current value go first, because any other would overwrite it. */
  #offerReturned(level: number, isNeeding: boolean): void {
    const { changes, slot, table } = this.#plan;
    const front = this.#row[FRONT]!;
    const end = changes.starts[front + 1]!;
    for (let at = changes.starts[front]!; at < end; at++) {
      const index = changes.items[at]!;
      if ((table.needs[index] !== ANY) !== isNeeding || isPlaced(this.#row, slot[index]!)) continue;
      if (!this.#answers(index, this.#row[STATE]!)) continue;
      this.#offer(level, index, table.kind[index]!, table.call[index]!);
    }
  }

  #offerUnknown(level: number): void {
    const { pools } = this.#plan;
    const front = this.#row[FRONT]!;
    for (let number = 0; number < pools.length; number++) {
      const pool = pools[number]!;
      if (pool.horizon < front) continue;
      const spent = spentOf(this.#row, this.#spentAt, number);
      if (spent === pool.opens.length || pool.opens[spent]! > front) continue;
      this.#offer(level, -1 - number, pool.kind, pool.call);
    }
  }

  /** Keeps the branches from `first` on that can reach a needed number, nearest first. */
  #direct(first: number): void {
    const missing = this.#missing;
    const state = this.#row[STATE]!;
    let kept = 0;
    for (let at = first; at < this.#pending.length; at++) {
      const move = this.#pending[at]!;
      const next = this.#states[at]!;
      const least = this.#supply.reach.missing(this.#row, move, state, next);
      if (least === Number.POSITIVE_INFINITY) continue;
      let to = kept++;
      for (; to > 0 && missing[to - 1]! > least; to--) {
        missing[to] = missing[to - 1]!;
        this.#pending[first + to] = this.#pending[first + to - 1]!;
        this.#states[first + to] = this.#states[first + to - 1]!;
      }
      missing[to] = least;
      this.#pending[first + to] = move;
      this.#states[first + to] = next;
    }
    for (const list of [this.#levels, this.#pending, this.#states]) list.length = first + kept;
  }

  /** Adds a branch, unless an equivalent one is already listed. */
  #offer(level: number, move: number, kind: number, call: number): void {
    if (kind === WRITE && this.#unseen[level]!) return;
    const state = this.#row[STATE]!;
    const next = this.#canonical(this.#after(state, kind, call), this.#row[FRONT]!);
    if (move < 0 && next === state) return;
    if (kind === WRITE) {
      if (this.#offeredState[next] === this.#branching) return;
      this.#offeredState[next] = this.#branching;
    } else {
      if (this.#offeredCall[call] === this.#branching) return;
      this.#offeredCall[call] = this.#branching;
    }
    this.#levels.push(level);
    this.#pending.push(move);
    this.#states.push(next);
  }

  /** A write does not depend on the old state, so any state will do. */
  #after(state: number, kind: number, call: number): number {
    const from = kind === WRITE ? this.#plan.initialState : state;
    return this.#plan.table.transitions.next(from, call);
  }

  /** Whether operation `index` returns its recorded result in `state`. */
  #answers(index: number, state: number): boolean {
    const { transitions, kind, call, result } = this.#plan.table;
    return kind[index] === WRITE || transitions.result(state, call[index]!) === result[index];
  }

  /** Whether an observation holds in `state`. */
  #agrees(index: number, state: number): boolean {
    const { transitions, needs } = this.#plan.table;
    const needed = needs[index]!;
    if (needed !== ANY && transitions.visible(state) !== needed) return false;
    return this.#answers(index, state);
  }

  #canonical(state: number, front: number): number {
    const { horizons, table } = this.#plan;
    if (horizons.any >= front || horizons.of(table.transitions.visible(state)) >= front) {
      return state;
    }
    return table.transitions.anonymous(state);
  }

  #place(move: number, next: number): void {
    const { table, pools, slot } = this.#plan;
    const kind = move >= 0 ? table.kind[move]! : pools[-1 - move]!.kind;
    if (kind === WRITE) this.#hideWrites();
    if (move >= 0) markPlaced(this.#row, slot[move]!);
    else spend(this.#row, this.#spentAt, -1 - move);
    this.#row[STATE] = next;
    this.#settle();
  }

  /** Places open writes that no remaining operation can observe, right before the next write. */
  #hideWrites(): void {
    const { changes, table, slot, horizons } = this.#plan;
    const front = this.#row[FRONT]!;
    if (horizons.any >= front || horizons.presence >= front) return;
    const end = changes.starts[front + 1]!;
    for (let at = changes.starts[front]!; at < end; at++) {
      const index = changes.items[at]!;
      if (table.kind[index] !== WRITE) continue;
      if (horizons.of(table.makes[index]!) < front) markPlaced(this.#row, slot[index]!);
    }
  }

  /** Places the observations that agree with the state; moves the front past what is placed. */
  #settle(): void {
    const { observations, arriving, slot, table } = this.#plan;
    const row = this.#row;
    let front = row[FRONT]!;
    this.#observe(observations, front);
    while (front < table.frontCount && isPlaced(row, slot[front]!)) {
      clearPlaced(row, slot[front]!);
      front++;
      this.#observe(arriving, front);
    }
    row[FRONT] = front;
    row[STATE] = this.#canonical(row[STATE]!, front);
  }

  #observe(rows: Rows, front: number): void {
    if (front >= this.#plan.table.frontCount) return;
    const end = rows.starts[front + 1]!;
    for (let at = rows.starts[front]!; at < end; at++) {
      const index = rows.items[at]!;
      if (this.#agrees(index, this.#row[STATE]!)) markPlaced(this.#row, this.#plan.slot[index]!);
    }
  }
}

function reverseFrom(items: number[], first: number): void {
  for (let left = first, right = items.length - 1; left < right; left++, right--) {
    swap(items, left, right);
  }
}

function swap(items: number[], left: number, right: number): void {
  const item = items[left]!;
  items[left] = items[right]!;
  items[right] = item;
}
