/**
 * One key's history, laid out for the search.
 *
 * 1. The *front* is the first unplaced operation in return order. Only operations called before the
 *    front returned can be placed next.
 * 2. An operation is open from the first front that does not return before its call until it is the
 *    front itself. It occupies a *slot* for that span. A configuration is a front, a state and one
 *    bit per slot. The slot count is the peak concurrency, regardless of the history's length.
 * 3. Unknown operations stay open forever. Those with the same effect form a *pool*. The search
 *    spends a pool's operations in call order.
 */
import { Horizons } from './horizon.ts';
import type { Model, Operation } from './model.ts';
import { OBSERVATION, type Table, tabulate, WRITE } from './table.ts';

/** Rows of a list of lists, back to back: row r is items[starts[r]] … items[starts[r + 1] - 1]. */
export interface Rows {
  readonly starts: Int32Array;
  readonly items: Int32Array;
}

/** Unknown operations with the same effect. */
export interface Pool {
  readonly call: number;
  readonly kind: number;
  /** The visible value it makes, or ANY. */
  readonly makes: number;
  /** Each member's first front, ascending. At most SORT_MEMBERS_MAX. */
  readonly opens: number[];
  /** The members, in that order. */
  readonly operations: number[];
  /** The last front at which its effect is useful. */
  readonly horizon: number;
}

/** The largest value of a counter in memo.ts. */
export const POOL_MEMBERS_MAX = 127;

export interface Plan<Call> {
  readonly table: Table<Call>;
  readonly horizons: Horizons;
  readonly initialState: number;
  readonly slot: Int32Array;
  readonly slotCount: number;
  /** Per front: newly opened observations, all open observations, and other open operations. */
  readonly arriving: Rows;
  readonly observations: Rows;
  readonly changes: Rows;
  readonly pools: readonly Pool[];
}

export function planKey<Call>(history: readonly Operation<Call>[], model: Model<Call>): Plan<Call> {
  const table = tabulate(history, model);
  const horizons = new Horizons(table);
  const initialState = table.transitions.stateId(model.initial);
  const pools = poolUnknown(table, horizons, initialState);
  return { table, horizons, initialState, ...layOut(table), pools };
}

type Layout = Pick<Plan<unknown>, 'slot' | 'slotCount' | 'arriving' | 'observations' | 'changes'>;

/** Walks the fronts once, keeping the operations open at each in the order of their returns. */
function layOut({ frontCount, opens, kind }: Table<unknown>): Layout {
  const opening: number[][] = Array.from({ length: frontCount }, () => []);
  for (let index = 0; index < frontCount; index++) opening[opens[index]!]!.push(index);
  const slot = new Int32Array(frontCount);
  const free: number[] = [];
  let slotCount = 0;
  const arriving = newRows();
  const observations = newRows();
  const changes = newRows();
  let open: number[] = [];
  for (let front = 0; front < frontCount; front++) {
    const fresh = opening[front]!;
    for (const index of fresh) {
      slot[index] = free.pop() ?? slotCount++;
      if (kind[index] === OBSERVATION) arriving.items.push(index);
    }
    if (fresh.length > 0) open = [...open, ...fresh].sort((left, right) => left - right);
    for (const index of open) {
      (kind[index] === OBSERVATION ? observations : changes).items.push(index);
    }
    for (const rows of [arriving, observations, changes]) rows.starts.push(rows.items.length);
    // The front returns first, so it is the first in the list.
    open.shift();
    free.push(slot[front]!);
  }
  const rows = [arriving, observations, changes].map(pack) as [Rows, Rows, Rows];
  return { slot, slotCount, arriving: rows[0], observations: rows[1], changes: rows[2] };
}

interface GrowingRows {
  readonly starts: number[];
  readonly items: number[];
}

const newRows = (): GrowingRows => ({ starts: [0], items: [] });

const pack = (rows: GrowingRows): Rows => ({
  starts: Int32Array.from(rows.starts),
  items: Int32Array.from(rows.items),
});

/** Groups unknown operations. Omits observations, and changes that no operation can need. */
function poolUnknown(table: Table<unknown>, horizons: Horizons, initialState: number): Pool[] {
  const { size, frontCount, opens, call, kind, makes } = table;
  const pools: Pool[] = [];
  const latest = new Map<string, Pool>();
  for (let index = frontCount; index < size; index++) {
    const horizon = horizons.ofUnknown[index - frontCount]!;
    if (opens[index]! > horizon) continue;
    const name = poolName(table, horizons, initialState, index);
    let pool = latest.get(name);
    if (pool === undefined || pool.opens.length === POOL_MEMBERS_MAX) {
      pool = {
        call: call[index]!,
        kind: kind[index]!,
        makes: makes[index]!,
        opens: [],
        operations: [],
        horizon,
      };
      latest.set(name, pool);
      pools.push(pool);
    }
    pool.opens.push(opens[index]!);
    pool.operations.push(index);
  }
  return pools;
}

/** Equal calls share a pool. So do writes of values that no operation distinguishes. */
function poolName(
  { transitions, call, kind }: Table<unknown>,
  horizons: Horizons,
  initialState: number,
  index: number,
): string {
  if (kind[index] !== WRITE || horizons.any >= 0) return `call ${call[index]}`;
  const state = transitions.next(initialState, call[index]!);
  if (horizons.of(transitions.visible(state)) >= 0) return `call ${call[index]}`;
  return `write ${transitions.anonymous(state)}`;
}
