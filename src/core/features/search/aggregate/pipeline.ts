/**
 * Connects the steps of an aggregation. Each is a generator that takes the rows of the one before it.
 * Only GROUPBY and SORTBY keep rows, so the others need no memory for any number of matches.
 */
import { WORK } from '../../../budget/budget.ts';
import { refuse } from '../../../budget/refusal.ts';
import type { QueryOptions } from '../query/options.ts';
import { compileExpression, type Expression, type Scope } from './expressions.ts';
import { Grouping } from './grouping.ts';
import type { AggregateMeter } from './limits.ts';
import type { Origin } from './origin.ts';
import type { Step } from './request.ts';
import { type Column, Columns, type Rows } from './rows.ts';
import { sortedRows } from './sorting.ts';
import { isTrue } from './values.ts';

/** What FT.PROFILE calls each kind of step. A LOAD does no work where it stands. */
// biome-ignore format: a table
const STAGES = { apply: 'Projector', filter: 'Filter', group: 'Grouper', sort: 'Sorter', limit: 'Pager/Limiter' };

export class Pipeline {
  /** The rows and their properties after the last step. Rows are computed as they are taken. */
  rows: Rows;
  columns: Columns;
  /** True after `LOAD *`, unless GROUPBY follows it. */
  showsAllFields = false;
  /** After the last row: how many rows the query, or the last FILTER or GROUPBY, has given. */
  total: number;
  /** The number of FILTER and GROUPBY steps so far. */
  #counters = 0;
  #isGrouped = false;
  readonly #origin: Origin;
  readonly #scope: Omit<Scope, 'columns'>;

  constructor(
    origin: Origin,
    steps: readonly Step[],
    { parameters, profile, returnsAllMatches }: QueryOptions,
    meter: AggregateMeter,
  ) {
    if (returnsAllMatches && origin.isJson)
      refuse('ERR In an index of JSON, only FT.SEARCH takes dialects 3 and 4. Use DIALECT 2.');
    this.#origin = origin;
    this.#scope = { parameters, meter };
    this.total = origin.count;
    const counted = (type: string, rows: Rows): Rows => profile?.counted(type, rows) ?? rows;
    this.rows = counted('Index', matchRows(origin.count, meter));
    this.columns = new Columns(
      (name) => origin.implicit(name) ?? (this.showsAllFields ? origin.named(name) : null),
    );
    for (const [name, load] of origin.given) this.columns.add(name, load);
    for (const [at, step] of steps.entries()) {
      this.#add(step, steps[at + 1] ?? null);
      if (step.kind !== 'load') this.rows = counted(STAGES[step.kind], this.rows);
    }
    for (const name of this.columns.byName.keys()) this.columns.use(name);
    this.rows = this.#loaded();
  }

  #add(step: Step, next: Step | null): void {
    const { columns } = this;
    const { meter } = this.#scope;
    switch (step.kind) {
      case 'load':
        if (this.#isGrouped) refuse('ERR LOAD cannot follow GROUPBY');
        this.showsAllFields ||= step.fields === null;
        for (const { name, alias } of step.fields ?? []) {
          columns.add(alias, this.#origin.named(name));
        }
        return;
      case 'apply': {
        const expression = this.#compile(step.expression);
        this.rows = appliedRows(this.#loaded(), expression, columns.add(step.alias, null), meter);
        return;
      }
      case 'filter': {
        const expression = this.#compile(step.expression);
        this.rows = this.#counted(filteredRows(this.#loaded(), expression, meter));
        return;
      }
      case 'group': {
        const grouping = new Grouping(step, columns, meter);
        this.rows = this.#counted(grouping.rows(this.#loaded()));
        this.columns = grouping.columns;
        this.#isGrouped = true;
        this.showsAllFields = false;
        return;
      }
      case 'sort': {
        const by = step.by.map(({ name, ...key }) => ({ column: columns.use(name), ...key }));
        const wanted = next?.kind === 'limit' ? next.offset + next.count : step.max;
        this.rows = sortedRows(this.#loaded(), by, Math.min(step.max, wanted), meter);
        return;
      }
      case 'limit':
        // A counter before it must see all its rows.
        this.rows = limitedRows(this.rows, step, this.#counters === 0);
        return;
    }
  }

  /** The rows so far, with the fields that the current step uses. */
  #loaded(): Rows {
    const wanted = this.columns.takeWanted();
    return wanted.length === 0 ? this.rows : loadedRows(this.rows, wanted, this.#scope.meter);
  }

  #compile(text: string): Expression {
    return compileExpression(text, { ...this.#scope, columns: this.columns });
  }

  #counted(rows: Rows): Rows {
    return this.#count(rows, ++this.#counters);
  }

  *#count(rows: Rows, counter: number): Rows {
    let count = 0;
    for (const row of rows) {
      if (row !== null) count++;
      yield row;
    }
    if (counter === this.#counters) this.total = count;
  }
}

function* matchRows(count: number, meter: AggregateMeter): Rows {
  for (let match = 0; match < count; match++) {
    yield { match, values: [] };
    if (meter.endRow()) yield null;
  }
}

function* loadedRows(rows: Rows, columns: readonly Column[], meter: AggregateMeter): Rows {
  for (const row of rows) {
    for (const { slot, load } of row === null ? [] : columns) {
      const task = load!(row!.match);
      let step = task.next();
      for (; step.done !== true; step = task.next()) yield null;
      row!.values[slot] = step.value;
      meter.work(2 * WORK.CELL);
      if (meter.isDue) yield null;
    }
    yield row;
  }
}

function* appliedRows(
  rows: Rows,
  expression: Expression,
  { slot }: Column,
  meter: AggregateMeter,
): Rows {
  for (const row of rows) {
    if (row !== null) row.values[slot] = expression(row);
    if (row !== null && meter.isDue) yield null;
    yield row;
  }
}

function* filteredRows(rows: Rows, expression: Expression, meter: AggregateMeter): Rows {
  for (const row of rows) {
    const isKept = row === null || isTrue(expression(row));
    if (row !== null && meter.isDue) yield null;
    if (isKept) yield row;
  }
}

function* limitedRows(rows: Rows, limit: Step & { kind: 'limit' }, mayStop: boolean): Rows {
  const end = limit.offset + limit.count;
  // Replicas pause at different places, so a null must not decide how much the earlier steps do.
  if (mayStop && end === 0) return;
  let seen = 0;
  for (const row of rows) {
    if (row === null || (++seen > limit.offset && seen <= end)) yield row;
    if (mayStop && seen >= end) return;
  }
}
