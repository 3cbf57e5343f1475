/**
 * Tells which keys may belong to a lease, so that the leader spares them. Only the lease lists its
 * keys, each with the revision that it got when it was attached (ADR 0039).
 *
 * 1. This is a set of such revisions. LEASE ATTACH adds one, and a *survey* of the tables finds the
 *    earlier ones, a slice at a time. Until the first survey ends, any key may be leased.
 * 2. The set may have too many. Another survey drops those of leases that have ended.
 * 3. A key that is attached after the leader has chosen it has a new revision, so apply spares it.
 */
import { revisionIn } from '../../commands/leases.ts';
import { storedLeaseCells } from '../ended-leases.ts';
import type { StoreState } from '../state.ts';
import { isLease, newRecordView, readRecord } from '../table/record.ts';
import { SHARDS, shardOf } from '../table/shard.ts';
import type { Table } from '../table/table.ts';

const HASHES = 0x1_0000_0000;
const SHARD_HASHES = HASHES / SHARDS;
/** About so many keys are visited between two looks at the budget. */
const STRIDE_KEYS = 1024;
/** A Set holds at most 2^24 items. */
const SETS = 16;

type Revisions = readonly Set<number>[];

const noRevisions = (): Revisions => Array.from({ length: SETS }, () => new Set<number>());

const setOf = (sets: Revisions, revision: number): Set<number> => sets[revision % SETS]!;

export class LeasedKeys {
  readonly #state: StoreState;
  /** Null: no survey has ended yet. */
  #known: Revisions | null = null;
  #survey: { readonly found: Revisions; hash: number } | null = null;
  readonly #record = newRecordView();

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

  /** The tables are new. */
  forget(): void {
    const hasLeases = this.#state.tables.some(({ leaseKeys }) => leaseKeys > 0);
    this.#known = hasLeases ? null : noRevisions();
    this.#survey = null;
    if (hasLeases) this.beginSurvey();
  }

  beginSurvey(): void {
    this.#survey = { found: noRevisions(), hash: 0 };
  }

  /** Visits about `most` keys, and returns their number. No entry may be half applied. */
  continueSurvey(most: number): number {
    const survey = this.#survey!;
    const tables = this.#state.tables.filter(({ leaseKeys }) => leaseKeys > 0);
    const keys = tables.reduce((sum, table) => sum + table.keys, 0);
    const stride = Math.ceil((HASHES * STRIDE_KEYS) / (keys + 1));
    let visited = 0;
    while (survey.hash < HASHES && visited <= most) {
      const end = Math.min(survey.hash + stride, (shardOf(survey.hash) + 1) * SHARD_HASHES);
      for (const table of tables) visited += this.#visit(table, survey.hash, end);
      survey.hash = end;
    }
    if (survey.hash < HASHES) return visited;
    this.#known = survey.found;
    this.#survey = null;
    return visited;
  }

  #visit({ shards, slab }: Table, from: number, to: number): number {
    const shard = shards[shardOf(from)]!;
    const { slots } = shard;
    const record = this.#record;
    let visited = 0;
    for (let at = 2 * shard.home(from); at < slots.length && slots[at]! < to; at += 2) {
      const address = slots[at + 1]!;
      if (address === 0 || slots[at]! < from) continue;
      readRecord(slab.bytesAt(address), slab.offsetAt(address), record);
      visited++;
      if (!isLease(record)) continue;
      const cells = storedLeaseCells(this.#state, record);
      for (let has = cells.seek(0); has; has = cells.next()) this.#add(revisionIn(cells.value));
      visited += cells.count;
    }
    return visited;
  }

  #add(revision: number): void {
    setOf(this.#survey!.found, revision).add(revision);
  }
}
