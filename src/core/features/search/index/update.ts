/**
 * One set of changes to the tree of the search indexes: those of a request, or of a step of the build.
 *
 * Only pages change until `SearchIndexes.settle` takes the update. So a refused request undoes it with
 * its other pages.
 */

import { assert } from '../../../../base/assert.ts';
import { countWhile } from '../../../../base/lists.ts';
import { type Budget, WORK } from '../../../budget/budget.ts';
import type { Job } from '../../../budget/job.ts';
import type { Meter } from '../../../budget/meter.ts';
import { SINCE } from '../../../capabilities.ts';
import { hasCapability } from '../../../engine/databases.ts';
import type { StoreState } from '../../../engine/state.ts';
import type { SearchCatalog } from '../definitions/catalog.ts';
import { coversKey, type Definition, FORMAT } from '../definitions/definition.ts';
import { FIRST_UNSTORED, type Vectors } from '../definitions/reader.ts';
import { isTooLarge, type Outcome } from './analysis.ts';
import { isListed, ListWriter } from './blocks.ts';
import {
  AFTER_DOCUMENTS,
  DocumentCell,
  type DocumentSizes,
  documentIn,
  documentValue,
  hasShortTotals,
  headOf,
  KIND,
  type Totals,
  textIn,
  totalsValue,
  u32,
} from './cells.ts';
import type { Analysis } from './collector.ts';
import { IndexTree } from './index-tree.ts';
import type { Lengths } from './lengths.ts';
import { type Progress, progressFor } from './progress.ts';
import { successorIn } from './rebuild.ts';
import type { SearchIndexes } from './search-indexes.ts';

export interface DocumentChange {
  readonly definition: Definition;
  readonly document: number;
  /** Null: the document is removed. */
  readonly vectors: Vectors | null;
}

/** A request that has done so much `IndexUpdate.work` indexes no further key, and is refused if it has one. */
export const REQUEST_WORK_MAX = 4 * 2 ** 30;

/** After so much of it, an entry's expiry, its build or its deletion for FT.DROPINDEX takes no further key. */
export const STEP_WORK_MAX = 16 * 2 ** 20;

/** What a key in one index, and each of its terms, add to `IndexUpdate.work`. */
const KEY_WORK = 8 * WORK.KEY;
const TERM_WORK = 4 * WORK.KEY;

const NO_SIZES: DocumentSizes = { length: 0, frequencyMax: 0, vectorBytes: 0 };
const NO_TERMS: ReadonlyMap<string, string> = new Map();

export class IndexUpdate implements Meter {
  /** The catalog that the tree matches afterwards. */
  readonly catalog: SearchCatalog;
  /** The changes of documents that have or had vectors, in their order. */
  readonly changes: DocumentChange[] = [];
  readonly dropped: Definition[] = [];
  tree: IndexTree;
  /** The index that replaces a PLAIN one of that catalog (rebuild.ts), and its bytes after `finish`. */
  readonly successor: Definition | null;
  successorBytes = 0;
  /** The update has changed how far an index is built. */
  hasProgress = false;
  /** The bytes of the vectors in `changes`. */
  heldBytes = 0;
  /**
   * What it has spent as a meter, and an estimate for its changes. Limits use this count, because that
   * of the turn's budget starts again after a pause, and includes work that only this node does.
   */
  work = 0;
  readonly #state: StoreState;
  readonly #budget: Budget;
  readonly #lengths: ReadonlyMap<string, Lengths>;
  readonly #postponed: SearchIndexes['postponed'];
  readonly #treeBytesBefore: number;
  readonly #hasPartials: boolean;
  /** By the head of their index. */
  #totals = new Map<string, Totals>();
  /** What it adds to the quota beside the bytes of cells. */
  #otherBytes: number;

  constructor(
    { state, lengths, postponed, successorBytes }: SearchIndexes,
    catalog: SearchCatalog,
  ) {
    this.catalog = catalog;
    this.tree = new IndexTree(state);
    this.successor = successorIn(state, catalog);
    this.#otherBytes = successorBytes;
    this.#state = state;
    this.#budget = state.budget;
    this.#hasPartials = hasCapability(state, SINCE.completeSearches);
    this.#lengths = lengths;
    this.#postponed = postponed;
    this.#treeBytesBefore = this.tree.quotaBytes;
  }

  spend(work: number): void {
    this.work += work;
    this.#budget.spent += work;
  }

  get isDue(): boolean {
    return this.#budget.isSpent;
  }

  /** What it adds to the quota, after `finish`. */
  get addedBytes(): number {
    return this.tree.quotaBytes - this.#treeBytesBefore + this.#otherBytes - this.successorBytes;
  }

  /** Commits the pages, and returns what undoes an unfinished `put` after that. */
  checkpoint(): () => void {
    const [state, { work }, otherBytes] = [this.#state, this, this.#otherBytes];
    const totals = new Map(this.#totals.entries().map(([head, it]) => [head, { ...it }]));
    state.pages.commit();
    return () => {
      state.pages.rollBack();
      this.tree = new IndexTree(state);
      [this.work, this.#otherBytes, this.#totals] = [work, otherBytes, totals];
    };
  }

  /** Call it before any other change of that index. */
  drop(definition: Definition): void {
    this.#uncount(definition);
    this.tree.deleteRange(headOf(definition), headOf(definition) + KIND.END);
    this.dropped.push(definition);
  }

  /** Like `drop`, but the names of the documents stay, so that later entries can delete those keys. */
  dropAllButNames(definition: Definition): void {
    const { tree } = this;
    const head = headOf(definition);
    this.#uncount(definition);
    tree.delete(head + KIND.TOTALS);
    if (this.#hasPartials) tree.deleteRange(head + KIND.LEFT_OUT, head + KIND.NAME);
    tree.deleteRange(head + KIND.FAILURE, head + KIND.END);
    this.dropped.push(definition);
  }

  #uncount(definition: Definition): void {
    const { vectorBytes, correctionBytes } = this.tree.totalsOf(definition);
    this.#otherBytes -= vectorBytes + correctionBytes;
  }

  /** Takes a key off the names that `dropAllButNames` has left. */
  deleteName(definition: Definition, key: string): void {
    this.work += TERM_WORK + key.length;
    this.tree.delete(headOf(definition) + KIND.NAME + key);
  }

  setProgress(definition: Definition, progress: Progress): void {
    const totals = this.#totalsOf(definition);
    totals.progress = progressFor(definition, progress);
    totals.isShort = hasShortTotals(definition, totals.progress);
    this.hasProgress = true;
  }

  /** What `analyze` takes as `stored`. */
  fingerprintOf(definition: Definition, key: string): string {
    if (definition.format === FORMAT.PLAIN) return '';
    const head = headOf(definition);
    const name = this.tree.get(head + KIND.NAME + key);
    if (name === null) return '';
    const cell = this.tree.get(head + KIND.DOCUMENT + u32(documentIn(name)))!;
    return new DocumentCell(cell).fingerprint;
  }

  /** Whether the index lacks each attribute that this outcome leaves out already, and with the same values. */
  lacksAlready(definition: Definition, key: string, outcome: Outcome): boolean {
    if (outcome === null || typeof outcome === 'string' || outcome.failure === null) return true;
    const head = headOf(definition);
    const name = this.tree.get(head + KIND.NAME + key);
    if (name === null) return false;
    const number = u32(documentIn(name));
    return [...outcome.leftOut].every(([term, hash]) => this.tree.has(head + term + number, hash));
  }

  /** Gives a WAITING cell to each key that an older feature level has kept out of the index for its size. */
  *listOversized(definition: Definition): Job {
    const { tree } = this;
    const head = headOf(definition);
    for (const key of tree.keysAfter(head + KIND.FAILURE)) {
      if (isTooLarge(textIn(tree.value))) tree.put(head + KIND.WAITING + key, '');
      this.spend(WORK.KEY + key.length);
      if (this.isDue) yield;
    }
    this.hasProgress = true;
  }

  /** Runs a job for this index. The work for the successor counts towards no limit. */
  *within(definition: Definition, job: Job<unknown>): Job {
    const { work, heldBytes } = this;
    yield* job;
    if (definition !== this.successor) return;
    this.work = work;
    this.heldBytes = heldBytes;
  }

  /** Makes the index hold this outcome for the key. It changes only the cells that differ. */
  *put(definition: Definition, key: string, outcome: Outcome): Job {
    const { tree } = this;
    const head = headOf(definition);
    this.work += KEY_WORK + WORK.STEP * key.length;
    if (this.isDue) yield;
    if (typeof outcome === 'object' && outcome?.kept === 'all') return;
    const name = tree.get(head + KIND.NAME + key);
    const stored = name === null ? null : documentIn(name);
    const analysis = typeof outcome === 'string' ? null : outcome;
    const failure = typeof outcome === 'string' ? outcome : (outcome?.failure ?? null);
    if (failure !== null) tree.put(head + KIND.FAILURE + key, failure);
    else if (stored === null) tree.delete(head + KIND.FAILURE + key);
    if (stored === null && analysis === null) return;
    const document = stored ?? this.#freeDocument(head);
    const number = u32(document);
    const old = stored === null ? null : new DocumentCell(tree.get(head + KIND.DOCUMENT + number)!);
    const keepsTexts = analysis?.kept === 'texts';
    const keptWords = keepsTexts ? old!.packedWords : undefined;
    const oldTerms = new Set(old?.terms(!keepsTexts));
    const wasPartial = oldTerms.values().some((term) => term.startsWith(KIND.LEFT_OUT));
    if (wasPartial && failure === null) tree.delete(head + KIND.FAILURE + key);
    this.work += TERM_WORK * Math.max(oldTerms.size, analysis?.terms.size ?? 0);
    yield* this.#replaceTerms(definition, document, oldTerms, analysis?.terms ?? NO_TERMS);
    const { length, frequencyMax } = old ?? NO_SIZES;
    const now = keepsTexts ? { ...analysis, length, frequencyMax } : analysis;
    if (now === null) {
      tree.delete(head + KIND.NAME + key);
      tree.delete(head + KIND.DOCUMENT + number);
    } else {
      if (stored === null) tree.put(head + KIND.NAME + key, number);
      tree.put(head + KIND.DOCUMENT + number, documentValue(key, now, keptWords));
    }
    this.#lengths.get(head)?.forget(document);
    if (this.successor === null || head !== headOf(this.successor))
      this.#postponed.noteDocument(definition, document);
    this.#count(definition, document, old ?? NO_SIZES, now);
  }

  /** Writes the totals. Call it once, after the last change. */
  finish(): void {
    const { tree, successor } = this;
    for (const [head, totals] of this.#totals) tree.put(head + KIND.TOTALS, totalsValue(totals));
    this.successorBytes = successor === null ? 0 : tree.bytesOfIndex(successor);
  }

  *#replaceTerms(
    definition: Definition,
    document: number,
    oldTerms: ReadonlySet<string>,
    terms: ReadonlyMap<string, string>,
  ): Job {
    const { tree } = this;
    const budget = this.#budget;
    const [head, number] = [headOf(definition), u32(document)];
    const lists = definition.format === FORMAT.PACKED ? new ListWriter(tree, head) : null;
    let blockBytes = 0;
    const put = (term: string, value: string | null): void => {
      if (lists !== null && isListed(term)) {
        const before = tree.bytes;
        lists.put(term, document, value);
        blockBytes += tree.bytes - before;
      } else if (value === null) tree.delete(head + term + number);
      else tree.put(head + term + number, value);
    };
    for (const term of oldTerms) {
      if (!terms.has(term)) put(term, null);
      if (budget.isSpent) yield;
    }
    for (const [term, value] of terms) {
      if (value !== '' || !oldTerms.has(term)) put(term, value);
      if (budget.isSpent) yield;
    }
    if (lists === null) return;
    const totals = this.#totalsOf(definition);
    totals.entries += lists.entries;
    totals.correctionBytes += lists.countedBytes - blockBytes;
    this.#otherBytes += lists.countedBytes - blockBytes;
  }

  #count(definition: Definition, document: number, old: DocumentSizes, now: Analysis | null): void {
    const { length, vectorBytes } = now ?? NO_SIZES;
    if (length !== old.length) this.#totalsOf(definition).length += length - old.length;
    if (vectorBytes === 0 && old.vectorBytes === 0) return;
    this.#totalsOf(definition).vectorBytes += vectorBytes - old.vectorBytes;
    this.#otherBytes += vectorBytes - old.vectorBytes;
    this.heldBytes += vectorBytes;
    this.changes.push({ definition, document, vectors: now?.vectors ?? null });
  }

  #totalsOf(definition: Definition): Totals {
    const totals = this.#totals.get(headOf(definition)) ?? this.tree.totalsOf(definition);
    this.#totals.set(headOf(definition), totals);
    return totals;
  }

  /** The lowest number that no document has. Before it, each document's number equals its rank. */
  #freeDocument(head: string): number {
    const { tree } = this;
    const start = head + KIND.DOCUMENT;
    const { from, to } = tree.ranksOf(start, start + AFTER_DOCUMENTS);
    const isInPlace = (rank: number): boolean =>
      tree.seek(from + rank) && documentIn(tree.key) === rank;
    const high = to - from;
    assert(high < FIRST_UNSTORED, 'internal', 'an index has too many documents');
    if (high === 0 || isInPlace(high - 1)) return high;
    return countWhile(high, isInPlace);
  }
}

/** Those of the definitions whose prefixes cover the key. */
export function covering(definitions: readonly Definition[], key: string, meter: Meter) {
  return definitions.filter((definition) => {
    meter.spend(WORK.STEP * definition.prefixes.length);
    return coversKey(definition, key);
  });
}
