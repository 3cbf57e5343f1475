/**
 * Keeps the search indexes equal to the keys of database 0 (ADR 0120).
 *
 * 1. An index holds exactly the outcomes (analysis.ts) of the stored keys that it covers and that its
 *    build has passed, also if a key or some of its fields have expired.
 * 2. A request updates the tree before its commit (draft-search.ts), so the quota can refuse both.
 * 3. Outside a request's draft, a key can be removed, become a string, or lose expired fields. Those places
 *    cannot pause, so they only note the key. `catchUp` follows before the next command or read, and can pause.
 *    The raise to feature level 9 is followed in the same way: `catchUp` lists the oversized keys.
 * 4. Between entries, the public fields except `meanWork`, `vectors`, `lengths` and `postponed` repeat replicated state. `load` reads them again.
 */

import { WORK } from '../../../budget/budget.ts';
import type { Job } from '../../../budget/job.ts';
import type { Meter } from '../../../budget/meter.ts';
import { SINCE } from '../../../capabilities.ts';
import type { KeySpace } from '../../../commands/key-space.ts';
import { readCatalog } from '../../../engine/catalog.ts';
import type { ChangedKey } from '../../../engine/change-lane.ts';
import { derivedRoot, dropSubtree, setDerivedRoot } from '../../../engine/collections/garbage.ts';
import { hasCapability, tableOf } from '../../../engine/databases.ts';
import { featureState, renewHooks } from '../../../engine/hooks.ts';
import type { Derived } from '../../../engine/roles.ts';
import type { StoreState } from '../../../engine/state.ts';
import { storeOf } from '../../../engine/transactions/call.ts';
import type { Draft } from '../../../engine/transactions/draft.ts';
import { PHASE } from '../../../engine/transactions/progress.ts';
import { PAGES } from '../../../types.ts';
import { COMPLETE } from '../../ranges/public.ts';
import {
  isEmptyCatalog,
  NO_INDEXES,
  readSearchCatalog,
  SEARCH_RECORD,
  type SearchCatalog,
} from '../definitions/catalog.ts';
import type { Definition } from '../definitions/definition.ts';
import { PostponedReads } from '../moments/postponed-reads.ts';
import { slicedReadOf } from '../moments/sliced-read.ts';
import { headOf, nameIn } from './cells.ts';
import { changedName, DraftSearch } from './draft-search.ts';
import { IndexTree } from './index-tree.ts';
import { Lengths } from './lengths.ts';
import { heldAs, NOT_BUILT, type Progress, progressFor } from './progress.ts';
import { successorIn, withSuccessor } from './rebuild.ts';
import { indexStored } from './stored-keys.ts';
import { covering, IndexUpdate, STEP_WORK_MAX } from './update.ts';
import { VectorStore } from './vectors/vector-store.ts';

/** `meanWork` follows about so many of the last keys. */
const MEAN_KEYS = 8;
const NOTED_WORK_MAX = 2 ** 28;

interface StaleKey {
  readonly name: string;
  /** The upper half of its hash, if it has only lost fields. Null: it is no hash or JSON key any more. */
  readonly hashHigh: number | null;
}

export class SearchIndexes implements Derived, Meter {
  catalog: SearchCatalog = NO_INDEXES;
  isUsed = false;
  /** The indexes whose build, or pass for FT.ALTER, has not ended. They are in the order of the catalog. */
  unbuilt: ReadonlySet<Definition> = new Set();
  /** The index that will replace a PLAIN one (rebuild.ts), and what it will count towards the quota. */
  successor: Definition | null = null;
  successorBytes = 0;
  /** The first index with keys that wait to become partial documents. */
  waiting: Definition | null = null;
  /** An index is unbuilt, waiting or PLAIN, or its keys are being deleted (background.ts). */
  isBusy = false;
  /** The tree is out of date until `catchUp` has ended. */
  isBehind = false;
  /** What all indexes count towards the quota. The table of pages includes it in its logical bytes. */
  bytes = 0;
  /** A moving average of the work of indexing one written key. Only the node's estimates use it. */
  meanWork = 32 * WORK.KEY;
  /** This node's packed copy of the documents' vectors. */
  readonly vectors: VectorStore;
  /** This node's copies of the documents' lengths, by the heads of the indexes that a search has scored. */
  readonly lengths = new Map<string, Lengths>();
  /** The long searches that this replica has begun. */
  readonly postponed: PostponedReads;
  /** Null: the running request has not used the indexes. */
  request: DraftSearch | null = null;
  readonly state: StoreState;
  /** By the head of each index, and of the successor. */
  #progress = new Map<string, Progress>();
  readonly #stale: StaleKey[] = [];
  #catchingUp: Job | null = null;
  #stepWork = 0;
  /** The group has reached feature level 9, and `catchUp` has not followed that yet. */
  #isRaised = false;

  constructor(state: StoreState) {
    this.state = state;
    this.vectors = new VectorStore(state, this);
    this.postponed = new PostponedReads(state);
  }

  /** As a meter, it counts only for the turn's budget. */
  spend(work: number): void {
    this.state.budget.spent += work;
  }

  get isDue(): boolean {
    return this.state.budget.isSpent;
  }

  /** Call it after the tables were replaced. */
  load(): void {
    const state = this.state;
    // A snapshot's own level is no raise.
    if (this.#isRaised) this.#isRaised = this.isBehind = false;
    this.#use(readSearchCatalog(readCatalog(state, SEARCH_RECORD)?.value));
    this.lengths.clear();
    const indexes = withSuccessor(this.catalog.indexes, this.successor);
    this.vectors.reset(indexes);
    this.bytes = 0;
    this.successorBytes = 0;
    if (!this.isUsed) return;
    const tree = new IndexTree(state);
    if (this.successor !== null) this.successorBytes = tree.bytesOfIndex(this.successor);
    this.#addBytes(tree.quotaBytes - this.successorBytes);
    for (const index of indexes) {
      const { vectorBytes, correctionBytes } = tree.totalsOf(index);
      this.#addBytes(vectorBytes + correctionBytes);
    }
  }

  /** Only the tree knows which keys FT.DROPINDEX DD must still delete, so nothing happens until they are gone. */
  discard(): void {
    const { pages } = this.state;
    if (this.catalog.dropping.length > 0 || derivedRoot(pages) === 0) return;
    this.postponed.followIndexes([]);
    dropSubtree(pages, derivedRoot(pages));
    setDerivedRoot(pages, 0);
    this.#addBytes(-this.bytes);
    this.successorBytes = 0;
    this.lengths.clear();
    this.vectors.reset([]);
    const update = new IndexUpdate(this, this.catalog);
    for (const index of withSuccessor(this.catalog.indexes, this.successor))
      update.setProgress(index, NOT_BUILT);
    update.finish();
    this.settle(update);
  }

  /** Call it when the feature level may have risen. */
  followLevel(before: number): void {
    if (before < SINCE.completeSearches && hasCapability(this.state, SINCE.completeSearches))
      this.#isRaised = this.isBehind = true;
    if (successorIn(this.state, this.catalog) !== this.successor) this.#use(this.catalog);
  }

  /** How far an index is built. The running request may have created or altered it. */
  progressOf(definition: Definition): Progress {
    return progressFor(definition, this.#progress.get(headOf(definition)) ?? NOT_BUILT);
  }

  lengthsOf(definition: Definition): Lengths {
    const head = headOf(definition);
    const lengths = this.lengths.get(head) ?? new Lengths(this.state, definition);
    // A definition that only the running request has may yet be undone.
    if (this.catalog.indexes.includes(definition)) this.lengths.set(head, lengths);
    return lengths;
  }

  noteWork(work: number): void {
    this.meanWork += Math.ceil((Math.min(work, NOTED_WORK_MAX) - this.meanWork) / MEAN_KEYS);
  }

  /** The indexes as the running request sees them. */
  ofRequest(): DraftSearch {
    if (this.request !== null) return this.request;
    this.request = new DraftSearch(this, this.state.scratch.transaction.draft);
    if (!this.isUsed) renewHooks(this.state);
    return this.request;
  }

  concerns(draft: Draft): boolean {
    const { catalog, request } = this;
    if (!draft.isChanged) return false;
    if (request !== null && request.catalog !== catalog) return true;
    if (draft.changedCount !== 1) return this.isUsed;
    const name = changedName(draft.store, draft.changed[0]!, catalog);
    if (name === null) return false;
    return catalog.dropping.length > 0 || covering(catalog.indexes, name, this).length > 0;
  }

  update(): number {
    return this.ofRequest().index();
  }

  flush(): void {
    this.ofRequest().dropAll();
  }

  commit({ changed, changedCount }: Draft): void {
    this.request?.settle();
    if (this.state.scratch.transaction.progress.phase === PHASE.COMMIT) return;
    // Rule 3: a draft without a request removes the expired fields of a hash.
    for (const key of changed.slice(0, changedCount)) {
      this.#noteStale(key.database, key, key.exists ? key.hashHigh : null);
    }
  }

  endDraft(draft: Draft): void {
    if (this.request === null || draft !== this.state.scratch.transaction.draft) return;
    this.request = null;
    if (!this.isUsed) renewHooks(this.state);
  }

  /** Rule 3. The key is being removed, or replaced by a string. */
  noteRemoved(database: number, key: ChangedKey): void {
    this.#noteStale(database, key, null);
  }

  #noteStale(database: number, key: ChangedKey, hashHigh: number | null): void {
    if (!this.isUsed || database !== 0) return;
    this.#stale.push({ name: nameIn(key.key, key), hashHigh });
    this.isBehind = true;
  }

  /** Updates the tree for the noted keys. No request may be running. False: it has paused, so call it again. */
  catchUp(): boolean {
    this.#catchingUp ??= this.#followStale();
    if (this.#catchingUp.next().done !== true) return false;
    this.#catchingUp = null;
    return true;
  }

  /** Call it before the first key that an entry's expiry, or its deletion for FT.DROPINDEX, removes. */
  beginStep(): void {
    this.#stepWork = 0;
  }

  /** Whether that step has caused so much work that it must leave further keys to the next entry. */
  get isStepFull(): boolean {
    return this.#stepWork >= STEP_WORK_MAX;
  }

  *#followStale(): Job {
    for (const key of this.#stale) {
      const work = yield* this.#follow(key);
      this.#stepWork += work;
      if (this.isDue) yield;
    }
    this.#stale.length = 0;
    if (this.#isRaised) yield* this.#listOversized();
    this.#isRaised = this.isBehind = false;
  }

  *#listOversized(): Job {
    const update = new IndexUpdate(this, this.catalog);
    for (const index of withSuccessor(this.catalog.indexes, this.successor))
      yield* update.listOversized(index);
    update.finish();
    this.settle(update);
  }

  /** Returns its work. A key that has only lost fields stays among those that a dropped index deletes. */
  *#follow({ name, hashHigh }: StaleKey): Job<number> {
    const state = this.state;
    const indexes = covering(withSuccessor(this.catalog.indexes, this.successor), name, this);
    const dropping = hashHigh === null ? covering(this.catalog.dropping, name, this) : [];
    if (indexes.length + dropping.length === 0) return 0;
    const update = new IndexUpdate(this, this.catalog);
    for (const definition of dropping) update.deleteName(definition, name);
    for (const definition of indexes) {
      const held =
        hashHigh === null ? definition : heldAs(definition, this.progressOf(definition), hashHigh);
      if (held === null) continue;
      yield* update.within(definition, indexStored(state, held, name, update, hashHigh === null));
    }
    update.finish();
    this.settle(update);
    return update.work;
  }

  /** Makes a finished update final. */
  settle(update: IndexUpdate): void {
    this.state.pages.commit();
    this.#addBytes(update.addedBytes);
    this.successorBytes = update.successorBytes;
    if (update.hasProgress || update.catalog !== this.catalog) this.#use(update.catalog);
    this.vectors.follow(update);
  }

  #addBytes(bytes: number): void {
    if (bytes === 0) return;
    this.bytes += bytes;
    tableOf(this.state, PAGES).addCellBytes(bytes);
  }

  #use(catalog: SearchCatalog): void {
    if (catalog !== this.catalog) {
      this.lengths.clear();
      this.postponed.followIndexes(catalog.indexes);
    }
    const { isUsed, isBusy } = this;
    this.catalog = catalog;
    this.isUsed = !isEmptyCatalog(catalog);
    const tree = this.isUsed ? new IndexTree(this.state) : null;
    this.successor = successorIn(this.state, catalog);
    const indexes = withSuccessor(catalog.indexes, this.successor);
    this.#progress = new Map(indexes.map((it) => [headOf(it), tree!.totalsOf(it).progress]));
    this.unbuilt = new Set(catalog.indexes.filter((it) => this.progressOf(it).built < COMPLETE));
    const mayWait = hasCapability(this.state, SINCE.completeSearches);
    this.waiting = indexes.find((it) => mayWait && tree!.waitingIn(it, 1).length > 0) ?? null;
    const isChanging = this.successor !== null || this.waiting !== null;
    this.isBusy = this.unbuilt.size > 0 || catalog.dropping.length > 0 || isChanging;
    this.vectors.followDefinitions(indexes);
    if (isUsed !== this.isUsed || isBusy !== this.isBusy) renewHooks(this.state);
  }
}

export const searchOf = featureState((state) => new SearchIndexes(state));

/** The indexes as the running command sees them. */
export function searchSpaceOf(keys: KeySpace): DraftSearch {
  const state = storeOf(keys);
  const moment = slicedReadOf(state);
  if (moment === null) return searchOf(state).ofRequest();
  moment.space ??= new DraftSearch(searchOf(state), state.scratch.transaction.draft);
  return moment.space;
}
