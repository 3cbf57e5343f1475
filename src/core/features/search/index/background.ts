/**
 * The work that each entry does for search indexes after its commands. It is replicated, and bounded by
 * the number of keys that an entry may expire. An idle leader proposes empty entries for it.
 *
 * 1. The build goes through database 0 in the order of the keys' hashes. It waits while the quota is full,
 *    and in an entry whose leader has found a member short of memory.
 * 2. The keys of a large index that FT.DROPINDEX DD has dropped go a few at a time. A key that a request
 *    changes meanwhile, even only its expiry, leaves that index and so stays.
 *    This waits while the group refuses writes.
 * 3. When no index is unbuilt, one of feature level 7 is built again (rebuild.ts).
 * 4. After the raise to level 9, each entry makes one oversized key a partial document (analysis.ts).
 *    That waits for room like the build.
 */

import { assert } from '../../../../base/assert.ts';
import { WORK } from '../../../budget/budget.ts';
import type { Job } from '../../../budget/job.ts';
import { latin1Bytes } from '../../../commands/arguments.ts';
import { writeCatalog } from '../../../engine/catalog-writes.ts';
import { CHANGE } from '../../../engine/change-lane.ts';
import { dropStoredTrees, nextRevision, removeRecord } from '../../../engine/changes.ts';
import { isClosed } from '../../../engine/fence.ts';
import type { StoreState } from '../../../engine/state.ts';
import { TableIterator } from '../../../engine/table/iterator.ts';
import { HEAD_ONLY, hasPassed, readRecord } from '../../../engine/table/record.ts';
import { COMPLETE } from '../../ranges/public.ts';
import { SEARCH_RECORD, writeSearchCatalog } from '../definitions/catalog.ts';
import type { Definition } from '../definitions/definition.ts';
import { HEAD_BYTES, headOf, KIND, textIn } from './cells.ts';
import { IndexTree } from './index-tree.ts';
import { heldAs, NOT_BUILT } from './progress.ts';
import { firstPlain, rebuildStep } from './rebuild.ts';
import { type SearchIndexes, searchOf } from './search-indexes.ts';
import { isQuotaFull } from './status.ts';
import { coveredName, indexStored } from './stored-keys.ts';
import { IndexUpdate, STEP_WORK_MAX } from './update.ts';

/**
 * A step of the build has 16 points for each key that an entry may expire. A key costs 1 point. A
 * covered one costs 16 more, 2 for each term in the first pass, and 1 for each 128 bytes of its value.
 */
const POINTS = { STEP: 16, COVERED: 16, TERM: 2, BYTES: 128 } as const;

/** An entry deletes so many keys of a dropped index for each key that it may expire. */
const DELETED_SHARE = 4;

const mayBuild = (state: StoreState): boolean =>
  searchOf(state).unbuilt.size > 0 && !isQuotaFull(state);

const mayComplete = (state: StoreState): boolean =>
  searchOf(state).waiting !== null && !isQuotaFull(state);

const mayDelete = (state: StoreState): boolean =>
  searchOf(state).catalog.dropping.length > 0 && !isClosed(state);

const rebuildStepOf = (state: StoreState) =>
  searchOf(state).unbuilt.size > 0 ? null : rebuildStep(searchOf(state));

/** The name of the index whose rebuild waits for room, or null. */
export const waitingRebuild = (state: StoreState): string | null =>
  rebuildStep(searchOf(state)) === 'wait' ? searchOf(state).successor!.name : null;

/** Whether the next entry would do some of this work. */
export const hasSearchWork = (state: StoreState, lacksMemory = false): boolean =>
  mayDelete(state) ||
  (!lacksMemory &&
    (mayBuild(state) || mayComplete(state) || (rebuildStepOf(state) ?? 'wait') !== 'wait'));

export function* doSearchWork(state: StoreState, lacksMemory: boolean): Job {
  const search = searchOf(state);
  if (mayDelete(state)) yield* deleteSome(state, search.catalog.dropping[0]!);
  if (lacksMemory) return;
  if (mayComplete(state)) return yield* indexWaiting(search, search.waiting!);
  const step = rebuildStepOf(state);
  if (mayBuild(state)) yield* buildSome(state, search.unbuilt.keys().next().value!);
  else if (step === 'build') yield* buildSome(state, search.successor!);
  else if (step === 'discard') discardSuccessor(search);
  else if (step === 'replace') replaceBySuccessor(search);
}

/** A request may have changed or deleted the key meanwhile. The index is then up to date already. */
function* indexWaiting(search: SearchIndexes, definition: Definition): Job {
  const { state } = search;
  const table = state.tables[0]!;
  const update = new IndexUpdate(search, search.catalog);
  const [name] = update.tree.waitingIn(definition, 1);
  if (table.locate(latin1Bytes(name!), 0, name!.length)) {
    const held = heldAs(definition, search.progressOf(definition), table.hashHigh);
    if (held !== null) yield* indexStored(state, held, name!, update);
  }
  update.tree.delete(headOf(definition) + KIND.WAITING + name);
  update.hasProgress = true;
  update.finish();
  search.settle(update);
}

function discardSuccessor(search: SearchIndexes): void {
  const update = new IndexUpdate(search, search.catalog);
  update.drop(search.successor!);
  update.setProgress(search.successor!, NOT_BUILT);
  update.finish();
  search.settle(update);
}

function replaceBySuccessor(search: SearchIndexes): void {
  const { state, catalog, successor } = search;
  const old = firstPlain(catalog)!;
  const indexes = catalog.indexes.map((index) => (index === old ? successor! : index));
  const update = new IndexUpdate(search, { ...catalog, indexes });
  update.drop(old);
  update.finish();
  search.settle(update);
  writeCatalog(state, SEARCH_RECORD, writeSearchCatalog(update.catalog), nextRevision(state));
}

/** Keys that share a hash are indexed in the same step. */
function* buildSome(state: StoreState, definition: Definition): Job {
  const { budget, config } = state;
  const search = searchOf(state);
  const table = state.tables[0]!;
  const update = new IndexUpdate(search, search.catalog);
  const walk = new TableIterator(table);
  let pointsLeft = POINTS.STEP * config.expiredPerEntryMax;
  let hash = -1;
  const progress = search.progressOf(definition);
  const held = heldAs(definition, { ...progress, built: COMPLETE }, 0)!;
  for (walk.seek(progress.built, 0); walk.address !== 0; walk.next()) {
    const hashBefore = hash;
    table.hashRecord(walk.address);
    hash = table.hashHigh;
    const isFull = pointsLeft <= 0 || update.work >= STEP_WORK_MAX;
    if (isFull && hash !== hashBefore) break;
    const name = coveredName(state, walk.address, definition);
    pointsLeft--;
    if (name !== null) {
      const { outcome, bytes } = yield* indexStored(state, held, name, update);
      const isCounted = progress.ahead === 0 && outcome !== null && typeof outcome !== 'string';
      const terms = isCounted ? outcome.terms.size : 0;
      pointsLeft -= POINTS.COVERED + POINTS.TERM * terms + Math.floor(bytes / POINTS.BYTES);
    }
    budget.spent += WORK.KEY / 2;
    if (budget.isSpent) yield;
  }
  update.setProgress(definition, { ...progress, built: walk.address === 0 ? COMPLETE : hash });
  update.finish();
  search.settle(update);
}

/** Each deletion takes its key out of the index. The index goes when it has no keys left. */
function* deleteSome(state: StoreState, definition: Definition): Job {
  const { config } = state;
  const search = searchOf(state);
  const head = headOf(definition);
  const revision = nextRevision(state);
  search.beginStep();
  for (
    let left = DELETED_SHARE * config.expiredPerEntryMax;
    left > 0 && !search.isStepFull;
    left--
  ) {
    const tree = new IndexTree(state);
    const { from, to } = tree.ranksOf(head + KIND.NAME, head + KIND.FAILURE);
    if (from === to) return endDropping(state, definition, revision);
    deleteKey(state, latin1Bytes(textIn(tree.key).slice(HEAD_BYTES + KIND.NAME.length)));
    while (!search.catchUp()) yield;
  }
}

function deleteKey(state: StoreState, name: Uint8Array): void {
  const { table, slab, scratch, logTime } = state;
  assert(table.locate(name, 0, name.length), 'internal', 'an index has a key that its table lacks');
  readRecord(slab.bytesAt(table.address), slab.offsetAt(table.address), scratch.record, HEAD_ONLY);
  const hasExpired = hasPassed(state.leaseClock.deadlineOf(scratch.record), logTime);
  if (!hasExpired) dropStoredTrees(state);
  removeRecord(state, hasExpired ? CHANGE.EXPIRE : CHANGE.DELETE);
}

function endDropping(state: StoreState, definition: Definition, revision: number): void {
  const search = searchOf(state);
  const dropping = search.catalog.dropping.filter((index) => index !== definition);
  const update = new IndexUpdate(search, { ...search.catalog, dropping });
  update.drop(definition);
  update.finish();
  search.settle(update);
  writeCatalog(state, SEARCH_RECORD, writeSearchCatalog(update.catalog), revision);
}
