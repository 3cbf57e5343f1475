/** GROUPBY. Groups come out in the order of their first rows. */
import { WORK } from '../../../budget/budget.ts';
import { refuse } from '../../../budget/refusal.ts';
import { type AggregateMeter, GROUPS_MAX, shown } from './limits.ts';
import { compileReducer, isNumeric, type Reduction } from './reducers.ts';
import type { GroupBy } from './request.ts';
import { type Column, Columns, type Row, type Rows, valueIn } from './rows.ts';
import { bytesOf, Identities, isList, type Scalar, type Value } from './values.ts';

/** Roughly the memory of a group beside its values, and that of each of its reducers. */
const GROUP_BYTES = 96;
const REDUCTION_BYTES = 256;

interface Group {
  readonly values: readonly Scalar[];
  readonly reductions: readonly Reduction[];
}

/** A row with a list belongs to a group for each element, and with several lists for each combination. */
function* combinationsOf(values: readonly Value[]): Generator<Scalar[]> {
  const lists = values.map((value) => (isList(value) ? value : [value]));
  const places = lists.map(() => 0);
  for (let changed = 0; changed >= 0;) {
    yield lists.map((list, at) => list[places[at]!] ?? null);
    for (changed = lists.length - 1; changed >= 0; places[changed--] = 0) {
      if (++places[changed]! < lists[changed]!.length) break;
    }
  }
}

export class Grouping {
  /** The properties of the rows that it gives. */
  readonly columns = new Columns();
  readonly #keys: readonly Column[];
  readonly #reducers: readonly (() => Reduction)[];
  readonly #groups = new Map<string, Group>();
  readonly #identities: Identities;
  readonly #meter: AggregateMeter;

  constructor({ properties, reducers }: GroupBy, input: Columns, meter: AggregateMeter) {
    const identities = new Identities(meter);
    this.#identities = identities;
    this.#meter = meter;
    this.#keys = properties.map((name) => input.use(name));
    this.#reducers = reducers.map((it) => compileReducer(it, input, { meter, identities }));
    const numeric = reducers.filter(isNumeric).map(({ alias }) => alias);
    for (const name of [...properties, ...reducers.map(({ alias }) => alias)]) {
      if (this.columns.byName.has(name))
        refuse(`ERR Property ${shown(name)} specified more than once`);
      this.columns.add(name, null, numeric.includes(name) ? 'nan' : 'null');
    }
  }

  *rows(input: Rows): Rows {
    const meter = this.#meter;
    for (const row of input) {
      if (row === null) {
        yield null;
        continue;
      }
      const values = this.#keys.map((column) => valueIn(row, column));
      const hasLists = values.some(isList);
      for (const scalars of hasLists ? combinationsOf(values) : [values as Scalar[]]) {
        // Combinations multiply, so they count towards the request's limit on work.
        if (hasLists) meter.keys.charge(WORK.CELL);
        this.#add(scalars, row);
        if (meter.endRow()) yield null;
      }
    }
    for (const { values, reductions } of this.#groups.values()) {
      for (const { prepare } of reductions) while (prepare?.()) if (meter.endRow()) yield null;
      yield { match: 0, values: [...values, ...reductions.map(({ result }) => result())] };
      if (meter.endRow()) yield null;
    }
  }

  #add(values: readonly Scalar[], row: Row): void {
    const identity = this.#identities.of(values);
    const { reductions } = this.#groups.get(identity) ?? this.#start(identity, values);
    this.#meter.spend(WORK.KEY / 2 + WORK.CELL * reductions.length);
    for (const { add } of reductions) add(row);
  }

  #start(identity: string, values: readonly Scalar[]): Group {
    if (this.#groups.size === GROUPS_MAX) {
      refuse(
        `ERR GROUPBY makes over ${GROUPS_MAX} groups. Narrow the query, or group by fewer values`,
      );
    }
    const reducers = this.#reducers;
    const bytes = GROUP_BYTES + identity.length + bytesOf(values);
    this.#meter.hold(bytes + REDUCTION_BYTES * reducers.length);
    this.#meter.spend(WORK.KEY * (1 + reducers.length));
    const group = { values, reductions: reducers.map((start) => start()) };
    this.#groups.set(identity, group);
    return group;
  }
}
