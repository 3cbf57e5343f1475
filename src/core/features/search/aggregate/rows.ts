/**
 * The rows that pass through an aggregation, and the names of their properties.
 *
 * A field of a document is loaded just before the first step that uses it, or else for the reply. So a
 * row that FILTER, MAX or LIMIT drops never loads the fields that only the reply would have shown.
 */

import type { Job } from '../../../budget/job.ts';
import { refuse } from '../../../budget/refusal.ts';
import { NAMES_MAX, shown } from './limits.ts';
import type { Value } from './values.ts';

export interface Row {
  /** The position of its document among the matches. It means nothing after GROUPBY. */
  readonly match: number;
  /** By the slot of each column. */
  readonly values: Value[];
}

/** What each step takes and gives. A null is no row, and asks the command to yield. */
export type Rows = Iterable<Row | null>;

/** Returns a property of the match at this position. */
export type Load = (match: number) => Job<Value>;

/** How the reply shows a computed null. Clients that read a number, such as Jedis, fail on a null. */
export type Absence = 'left-out' | 'nan' | 'null';

export interface Column {
  readonly slot: number;
  /** Null: a step computes it. */
  readonly load: Load | null;
  readonly absence: Absence;
}

export const valueIn = (row: Row, { slot }: Column): Value => row.values[slot] ?? null;

/** The properties that rows have at one point of the pipeline. */
export class Columns {
  /** In the order of the reply. */
  readonly byName = new Map<string, Column>();
  #slots = 0;
  /** The columns to load that no step has used, and those that the current step is the first to use. */
  readonly #unused = new Set<Column>();
  readonly #wanted: Column[] = [];
  readonly #implicit: (name: string) => Load | null;

  /** `implicit` finds a property that a step may use although no LOAD names it. */
  constructor(implicit: (name: string) => Load | null = () => null) {
    this.#implicit = implicit;
  }

  /** A property that exists keeps its place in the reply, and earlier steps keep its old value. */
  add(name: string, load: Load | null, absence: Absence = 'left-out'): Column {
    const column = { slot: this.#slots++, load, absence };
    this.byName.set(name, column);
    if (load !== null) this.#unused.add(column);
    return column;
  }

  /** Finds a property for the current step. */
  use(name: string): Column {
    const column = this.byName.get(name) ?? this.#addImplicit(name);
    if (this.#unused.delete(column)) this.#wanted.push(column);
    return column;
  }

  /** Ends the current step. Returns the columns that must be loaded before it. */
  takeWanted(): Column[] {
    return this.#wanted.splice(0);
  }

  #addImplicit(name: string): Column {
    if (this.byName.size >= NAMES_MAX) refuse(`ERR a row has at most ${NAMES_MAX} properties`);
    const load = this.#implicit(name);
    return this.add(name, load ?? refuse(`ERR Property ${shown(name)} not loaded nor in pipeline`));
  }
}
