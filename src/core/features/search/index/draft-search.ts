/**
 * The search indexes of one request: its view of the definitions, and the update that it commits.
 *
 * A request updates the tree once, between its last command and the check of the quota. A search inside
 * it changes no page (overlay.ts). So a follower that replays a script without its reads gets the same tree.
 */

import { assert } from '../../../../base/assert.ts';
import { WORK } from '../../../budget/budget.ts';
import type { Job } from '../../../budget/job.ts';
import { SINCE } from '../../../capabilities.ts';
import type { Arguments } from '../../../commands/arguments.ts';
import { hasCapability } from '../../../engine/databases.ts';
import { takesWholeCopy } from '../../../engine/quota/margins.ts';
import type { StoreState } from '../../../engine/state.ts';
import { TableIterator } from '../../../engine/table/iterator.ts';
import { HEAD_ONLY, readRecord } from '../../../engine/table/record.ts';
import type { Draft } from '../../../engine/transactions/draft.ts';
import type { DraftKey } from '../../../engine/transactions/draft-key.ts';
import { RUN } from '../../../engine/transactions/progress.ts';
import { CATALOG } from '../../../types.ts';
import {
  isEmptyCatalog,
  NO_INDEXES,
  SEARCH_RECORD,
  SEARCH_RECORD_BYTES_MAX,
  type SearchCatalog,
  writeSearchCatalog,
} from '../definitions/catalog.ts';
import { coversKey, type Definition, isIndexable, KEY_TYPES } from '../definitions/definition.ts';
import { slicedReadOf } from '../moments/sliced-read.ts';
import { analyze } from './analysis.ts';
import { nameIn } from './cells.ts';
import { IndexReader } from './index-reader.ts';
import { findKey, sourceOf } from './key-source.ts';
import { Overlay, UNBUILT } from './overlay.ts';
import { heldAs } from './progress.ts';
import { withSuccessor } from './rebuild.ts';
import type { SearchIndexes } from './search-indexes.ts';
import { type IndexStatus, statusOf } from './status.ts';
import { coveredName } from './stored-keys.ts';
import { covering, IndexUpdate, REQUEST_WORK_MAX } from './update.ts';

/** The work of writing one byte of the catalog's record. */
const RECORD_BYTE_WORK = 2 * WORK.STEP;

/** A request may delete so many documents for each key that an entry may expire. */
const DELETED_SHARE = 400;

const byId = ({ indexes, dropping }: SearchCatalog): Map<number, Definition> =>
  new Map([...indexes, ...dropping].map((definition) => [definition.id, definition]));

/** The key's name, if an index may have to follow its change. */
export function changedName({ slab, scratch }: StoreState, key: DraftKey, catalog: SearchCatalog) {
  if (key.database !== 0 || (key.hasOnlyNewDeadline && catalog.dropping.length === 0)) return null;
  if (!(key.exists && isIndexable(key.type))) {
    const { record } = scratch;
    if (key.address === 0) return null;
    readRecord(slab.bytesAt(key.address), slab.offsetAt(key.address), record, HEAD_ONLY);
    if (!record.isTyped || !isIndexable(record.bytes[record.valueAt]!)) return null;
  }
  return nameIn(key.key, key);
}

export class DraftSearch {
  catalog: SearchCatalog;
  readonly #search: SearchIndexes;
  readonly #state: StoreState;
  readonly #draft: Draft;
  #job: Job<number> | null = null;
  /** The update that waits for the commit. */
  #update: IndexUpdate | null = null;
  /** The bytes of the pages that the update has saved or created. */
  #pageBytes = 0;

  constructor(search: SearchIndexes, draft: Draft) {
    this.#search = search;
    this.#state = draft.store;
    this.#draft = draft;
    this.catalog = search.catalog;
  }

  /** An id that no index has, or has had when the request began: a dropped one's cells are still in the tree. */
  get freeId(): number {
    const used = [byId(this.catalog), byId(this.#search.catalog)];
    let id = 0;
    while (used.some((ids) => ids.has(id))) id++;
    return id;
  }

  /** FT.DROPINDEX DD deletes up to so many keys in its own request. Later entries delete a larger index. */
  get deletedAtOnceMax(): number {
    return DELETED_SHARE * this.#state.config.expiredPerEntryMax;
  }

  /** False: the record would be too large, and nothing has changed. Dropping an index never fails. */
  change(catalog: SearchCatalog): boolean {
    const draft = this.#draft;
    const value = writeSearchCatalog(catalog);
    draft.budget.spent += RECORD_BYTE_WORK * value.length;
    const key = draft.find(SEARCH_RECORD, 0, SEARCH_RECORD.length, CATALOG);
    const isGrowing = !key.exists || value.length > key.valueBytes;
    const isDropping = catalog.indexes.length < this.catalog.indexes.length;
    if (value.length > SEARCH_RECORD_BYTES_MAX && isGrowing && !isDropping) return false;
    if (isEmptyCatalog(catalog)) draft.remove(key);
    else draft.setValue(key, value, 0, value.length);
    this.catalog = catalog;
    return true;
  }

  /** As in Redis, a flush of database 0 drops all indexes. */
  dropAll(): void {
    if (!isEmptyCatalog(this.catalog)) this.change(NO_INDEXES);
  }

  /** A number is the `builtShare` of an index whose build is too far from its end. `query` is for a search. */
  *open(definition: Definition, query: Arguments | null = null): Job<IndexReader | number> {
    const moment = slicedReadOf(this.#state);
    assert(!moment?.definition, 'internal', 'a search opens an index after its moment has passed');
    const overlay = new Overlay(this.#search, this.#draft, definition);
    if (!(yield* overlay.addUnbuilt(query))) return overlay.builtShare;
    yield* overlay.addChanges(query !== null);
    if (moment !== null) moment.definition = definition;
    return new IndexReader(this.#search, this.#draft, overlay);
  }

  *status(definition: Definition): Job<IndexStatus> {
    const overlay = new Overlay(this.#search, this.#draft, definition);
    yield* overlay.addChanges();
    return statusOf(this.#state, overlay);
  }

  /** Whether SKIPINITIALSCAN would have keys to skip. A copy takes whatever its source has accepted. */
  *hasKeysOf(definition: Definition): Job<boolean> {
    const state = this.#state;
    const draft = this.#draft;
    if (takesWholeCopy(state)) return false;
    for (const key of draft.changed.slice(0, draft.changedCount)) {
      const isTyped =
        key.database === 0 && key.exists && key.type === KEY_TYPES[definition.keyType];
      if (isTyped && coversKey(definition, nameIn(key.key, key))) return true;
    }
    if (draft.isFlushed(0)) return false;
    if (state.tables[0]!.keys > UNBUILT.KEYS_MAX) return true;
    const walk = new TableIterator(state.tables[0]!);
    for (walk.seek(0, 0); walk.address !== 0; walk.next()) {
      const name = coveredName(state, walk.address, definition);
      if (name !== null && findKey(draft, name).exists) return true;
      draft.budget.spent += WORK.KEY / 4;
      if (draft.isDue) yield;
    }
    return false;
  }

  /** Only with USES_RIGHTS: whether the caller has this ACCESS to all keys with the prefix. */
  allows(access: number, prefix: string): boolean {
    return this.#state.scratch.transaction.list.rights.allowsKeys(access, 0, prefix);
  }

  /** Only with USES_RIGHTS: whether the caller may read some key with the prefix. */
  readsSome(prefix: string): boolean {
    return this.#state.scratch.transaction.list.rights.readsSomeKey(0, prefix);
  }

  /** Updates the tree for the request's changes, and returns a RUN. After PAUSED, call it again. */
  index(): number {
    this.#job ??= this.#indexAll();
    const step = this.#job.next();
    return step.done === true ? step.value : RUN.PAUSED;
  }

  /** Call it when the commit begins. */
  settle(): void {
    if (this.#update !== null) this.#search.settle(this.#update);
    this.#update = null;
  }

  /**
   * TOO_LARGE: its work, or the pages that it must be able to undo, exceed the limits of a request. The removal
   * of one key never does. The commands' own work does not count here, because it is less where a script is replayed.
   */
  *#indexAll(): Job<number> {
    const state = this.#state;
    const draft = this.#draft;
    const search = this.#search;
    const { indexes, dropping } = this.catalog;
    const update = new IndexUpdate(search, this.catalog);
    if (this.catalog !== search.catalog) yield* this.#followCatalog(update);
    for (let row = 0; row < draft.changedCount; row++) {
      const key = draft.changed[row]!;
      const name = changedName(state, key, this.catalog);
      search.spend(WORK.CELL + (name?.length ?? 0));
      if (search.isDue) yield;
      if (name === null) continue;
      const isOver =
        this.#pageBytes + update.heldBytes > draft.workBytesMax || update.work > REQUEST_WORK_MAX;
      if (isOver) return RUN.TOO_LARGE;
      for (const definition of covering(dropping, name, update))
        update.deleteName(definition, name);
      if (key.hasOnlyNewDeadline) continue;
      const covered = covering(withSuccessor(indexes, update.successor), name, update);
      const run =
        covered.length === 0 ? RUN.DONE : yield* this.#indexKey(update, covered, key, name);
      if (run !== RUN.DONE) return run;
    }
    update.finish();
    draft.addedBytes += update.addedBytes;
    draft.derivedBytes = update.addedBytes;
    this.#update = update;
    return RUN.DONE;
  }

  /**
   * Returns a RUN. From feature level 9 it refuses to make an attribute too large, or to change one that is.
   * The other attributes of a partial document can still be written.
   */
  *#indexKey(update: IndexUpdate, indexes: readonly Definition[], key: DraftKey, name: string) {
    const draft = this.#draft;
    const { budget } = this.#state;
    const search = this.#search;
    const { spent } = budget;
    // A copy cannot split one key, which its source may have indexed in a build.
    const isCopy = takesWholeCopy(this.#state);
    const workMax = isCopy ? Number.POSITIVE_INFINITY : REQUEST_WORK_MAX;
    const isStrict = !isCopy && hasCapability(this.#state, SINCE.completeSearches);
    let [fits, pageBytes] = [true, 0];
    for (const index of indexes) {
      const held = heldAs(index, search.progressOf(index), key.hashHigh);
      const isCounted = index !== update.successor;
      const isJudged = isStrict && isCounted;
      if (held === null && !isJudged) continue;
      const source = sourceOf(draft, key, index, 'stored');
      if (isCounted && source !== null && update.work > workMax) return RUN.TOO_LARGE;
      // A key that the build has not reached is judged by all attributes too.
      if (isJudged && held !== index)
        fits = update.lacksAlready(index, name, yield* analyze(index, source, update));
      const job = function* (definition: Definition): Job {
        const stored = source === null ? '' : update.fingerprintOf(definition, name);
        const outcome = yield* analyze(definition, source, update, stored);
        fits = !isJudged || update.lacksAlready(definition, name, outcome);
        const { workBytes } = draft;
        if (fits) yield* update.put(definition, name, outcome);
        if (isCounted) pageBytes += draft.workBytes - workBytes;
      };
      if (fits && held !== null) yield* update.within(index, job(held));
      if (!fits) return RUN.DOCUMENT_TOO_LARGE;
    }
    this.#pageBytes += pageBytes;
    // A pause begins the count again. The key has then taken a large part of a turn.
    search.noteWork(budget.spent >= spent ? budget.spent - spent : budget.limit);
    return RUN.DONE;
  }

  /** Removes the cells of dropped indexes, and starts the builds of new and altered ones. */
  *#followCatalog(update: IndexUpdate): Job {
    const search = this.#search;
    const before = byId(search.catalog);
    const after = byId(this.catalog);
    const begun = new Set(this.catalog.dropping.map(({ id }) => id));
    for (const { id } of search.catalog.dropping) begun.delete(id);
    for (const [id, definition] of before) {
      if (!after.has(id)) update.drop(definition);
      else if (begun.has(id)) update.dropAllButNames(definition);
      if (search.isDue) yield;
    }
    for (const definition of this.catalog.indexes) {
      if (before.get(definition.id) !== definition)
        update.setProgress(definition, search.progressOf(definition));
    }
    const [old, { successor }] = [search.successor, update];
    if (old === null || old === successor) return;
    if (old.id !== successor?.id) update.drop(old);
    else update.setProgress(successor, search.progressOf(successor));
  }
}
