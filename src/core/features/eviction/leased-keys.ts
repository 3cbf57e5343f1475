/**
 * Tells which keys may belong to a lease, so that the leader spares them. Only the lease lists its
 * keys, each with the revision that it got when it was attached (ADR 0039).
 *
 * 1. This is a set of such revisions. LEASE ATTACH adds one, and a *survey* of the tables finds the
 *    earlier ones, a slice at a time. Until the first survey ends, any key may be leased.
 * 2. The set may keep the revisions of leases that have ended. The next survey drops them.
 * 3. A key that is attached after the leader has chosen it has a new revision, so apply spares it.
 */

import type { StoreState } from '../../engine/state.ts';
import { isLease, type RecordView } from '../../engine/table/record.ts';
import { revisionIn, storedLeaseCells } from '../leases/public.ts';
import { Walk } from './walk.ts';

/** The revisions are spread over this many sets, because a Set holds at most 2^24 items. */
const SETS = 16;

type Revisions = readonly Set<number>[];

const noRevisions = (): Revisions => Array.from({ length: SETS }, () => new Set<number>());

const setOf = (sets: Revisions, revision: number): Set<number> => sets[revision % SETS]!;

export class LeasedKeys {
  readonly #state: StoreState;
  /** The revisions of the keys that may be leased, or null if no survey has ended yet. */
  #known: Revisions | null = null;
  #survey: { readonly found: Revisions; readonly walk: Walk } | null = null;

  constructor(state: StoreState) {
    this.#state = state;
    this.forget();
  }

  get isKnown(): boolean {
    return this.#known !== null;
  }

  get isSurveying(): boolean {
    return this.#survey !== null;
  }

  get isEmpty(): boolean {
    return this.#known?.every(({ size }) => size === 0) === true;
  }

  has(revision: number): boolean {
    return this.#known === null || setOf(this.#known, revision).has(revision);
  }

  add(revision: number): void {
    if (this.#known !== null) setOf(this.#known, revision).add(revision);
    if (this.#survey !== null) this.#add(revision);
  }

  /** Starts over after the store's tables have been replaced. */
  forget(): void {
    const hasLeases = this.#state.tables.some(({ leaseKeys }) => leaseKeys > 0);
    this.#known = hasLeases ? null : noRevisions();
    this.#survey = null;
    if (hasLeases) this.beginSurvey();
  }

  beginSurvey(): void {
    this.#survey = { found: noRevisions(), walk: new Walk((record) => this.#visit(record)) };
  }

  /** Visits about `most` keys, and returns their number. No entry may be half applied. */
  continueSurvey(most: number): number {
    const survey = this.#survey!;
    const tables = this.#state.tables.filter(({ leaseKeys }) => leaseKeys > 0);
    const visited = survey.walk.advance(tables, most);
    if (!survey.walk.isDone) return visited;
    this.#known = survey.found;
    this.#survey = null;
    return visited;
  }

  #visit(record: RecordView): number {
    if (!isLease(record)) return 1;
    const cells = storedLeaseCells(this.#state, record);
    for (let has = cells.seek(0); has; has = cells.next()) this.#add(revisionIn(cells.value));
    return 1 + cells.count;
  }

  #add(revision: number): void {
    setOf(this.#survey!.found, revision).add(revision);
  }
}
