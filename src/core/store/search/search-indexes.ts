/**
 * Keeps the search indexes equal to the keys of database 0 (ADR 0120).
 *
 * 1. An index holds exactly the outcomes (analysis.ts) of the stored keys that it covers and that its
 *    build has passed, also if a key or some of its fields have expired.
 * 2. A request updates the tree before its commit (draft-search.ts), so the quota can refuse both.
 * 3. Without a draft, a hash or JSON key can only be removed or replaced by a string. `remove` follows that.
 * 4. Except for `meanWork` and `vectors`, the fields of this class repeat replicated state. `load` reads them again.
 */
import { WORK } from '../../budget.ts';
import { COMPLETE } from '../../commands/ranges/declared.ts';
import {
  isEmptyCatalog,
  NO_INDEXES,
  readSearchCatalog,
  SEARCH_RECORD,
  type SearchCatalog,
} from '../../commands/search/definitions/catalog.ts';
import { coversKey, type Definition } from '../../commands/search/definitions/definition.ts';
import type { Meter } from '../../rdb/format.ts';
import { PAGES } from '../../types.ts';
import { readCatalog } from '../catalog.ts';
import { tableOf } from '../databases.ts';
import type { StoreState } from '../state.ts';
import { IndexTree } from './index-tree.ts';
import { IndexUpdate } from './update.ts';
import { VectorStore } from './vectors/vector-store.ts';

/** `meanWork` follows about so many of the last keys. */
const MEAN_KEYS = 8;
const NOTED_WORK_MAX = 2 ** 28;

/** Runs a job to its end, where nothing can pause. */
export function complete<Result>(job: Generator<void, Result, void>): Result {
  for (;;) {
    const step = job.next();
    if (step.done === true) return step.value;
  }
}

export class SearchIndexes implements Meter {
  catalog: SearchCatalog = NO_INDEXES;
  isUsed = false;
  /** The indexes whose build has not ended, in the order of the catalog, and their `Totals.built`. */
  unbuilt: ReadonlyMap<Definition, number> = new Map();
  /** An index is unbuilt, or its keys are being deleted (background.ts). */
  isBusy = false;
  /** What all indexes count towards the quota. The table of pages includes it in its logical bytes. */
  bytes = 0;
  /** A moving average of the work of indexing one written key. Only the node's estimates use it. */
  meanWork = 32 * WORK.KEY;
  /** This node's packed copy of the documents' vectors. */
  readonly vectors: VectorStore;
  readonly #state: StoreState;

  constructor(state: StoreState) {
    this.#state = state;
    this.vectors = new VectorStore(state);
  }

  /** As a meter, it counts only for the turn's budget. */
  spend(work: number): void {
    this.#state.budget.spent += work;
  }

  get isDue(): boolean {
    return this.#state.budget.isSpent;
  }

  /** Call it after the tables were replaced. */
  load(): void {
    const state = this.#state;
    this.#use(readSearchCatalog(readCatalog(state, SEARCH_RECORD)?.value));
    this.vectors.reset(this.catalog.indexes);
    this.bytes = 0;
    if (!this.isUsed) return;
    const tree = new IndexTree(state);
    const { indexes, dropping } = this.catalog;
    this.#addBytes(tree.quotaBytes);
    for (const index of [...indexes, ...dropping]) this.#addBytes(tree.totalsOf(index).vectorBytes);
  }

  /** Those of the definitions whose prefixes cover the key. */
  covering(definitions: readonly Definition[], key: string): Definition[] {
    return definitions.filter((definition) => {
      this.spend(WORK.STEP * definition.prefixes.length);
      return coversKey(definition, key);
    });
  }

  /** How far an index is built. One that only the running request has defined is not built at all. */
  builtOf(definition: Definition): number {
    return (
      this.unbuilt.get(definition) ?? (this.catalog.indexes.includes(definition) ? COMPLETE : 0)
    );
  }

  noteWork(work: number): void {
    this.meanWork += Math.ceil((Math.min(work, NOTED_WORK_MAX) - this.meanWork) / MEAN_KEYS);
  }

  /** Rule 3. No request may have uncommitted pages. */
  remove(key: string): void {
    const { catalog } = this;
    const covering = [catalog.indexes, catalog.dropping].flatMap((all) => this.covering(all, key));
    if (covering.length === 0) return;
    const update = new IndexUpdate(this.#state, catalog);
    for (const definition of covering) complete(update.put(definition, key, null));
    update.finish();
    this.settle(update);
  }

  /** Makes a finished update final. */
  settle(update: IndexUpdate): void {
    this.#state.pages.commit();
    this.#addBytes(update.addedBytes);
    this.vectors.follow(update);
    if (update.hasProgress || update.catalog !== this.catalog) this.#use(update.catalog);
  }

  #addBytes(bytes: number): void {
    if (bytes === 0) return;
    this.bytes += bytes;
    tableOf(this.#state, PAGES).addCellBytes(bytes);
  }

  #use(catalog: SearchCatalog): void {
    this.catalog = catalog;
    this.isUsed = !isEmptyCatalog(catalog);
    const tree = this.isUsed ? new IndexTree(this.#state) : null;
    const progress = catalog.indexes.map((index) => [index, tree!.totalsOf(index).built] as const);
    this.unbuilt = new Map(progress.filter(([, built]) => built < COMPLETE));
    this.isBusy = this.unbuilt.size > 0 || catalog.dropping.length > 0;
  }
}
