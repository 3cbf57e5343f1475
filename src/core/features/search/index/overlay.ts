/**
 * What a search must see differently from the stored index. It lives in memory, as long as one command.
 *
 * The tree is out of date for the keys that the request has changed, for those that have expired or have
 * expired fields, and for those that the build has not reached. The overlay hides their stored documents,
 * and indexes their live content under new numbers. Usually it is empty.
 */

import { Heap } from '../../../../base/heap.ts';
import { WORK } from '../../../budget/budget.ts';
import type { Job } from '../../../budget/job.ts';
import type { Meter } from '../../../budget/meter.ts';
import { SINCE } from '../../../capabilities.ts';
import type { Arguments } from '../../../commands/arguments.ts';
import { HAS_FIELD_DEADLINES, TYPED } from '../../../engine/collections/typed-value.ts';
import { hasCapability } from '../../../engine/databases.ts';
import type { StoreState } from '../../../engine/state.ts';
import { TableIterator } from '../../../engine/table/iterator.ts';
import type { Draft } from '../../../engine/transactions/draft.ts';
import { TX_WORK_BYTES_MAX } from '../../../transaction.ts';
import { COMPLETE } from '../../ranges/public.ts';
import { coversKey, type Definition } from '../definitions/definition.ts';
import { FIRST_UNSTORED, type Vectors } from '../definitions/reader.ts';
import { QUERY_BYTES_MAX } from '../query/limits.ts';
import { analyze } from './analysis.ts';
import {
  AFTER_DOCUMENTS,
  DocumentCell,
  documentIn,
  documentValue,
  headOf,
  KIND,
  nameIn,
  u32,
} from './cells.ts';
import type { Analysis } from './collector.ts';
import { IndexTree } from './index-tree.ts';
import { findKey, sourceOf } from './key-source.ts';
import type { SearchIndexes } from './search-indexes.ts';
import { coveredName } from './stored-keys.ts';
import { REQUEST_WORK_MAX } from './update.ts';

/** A search indexes by itself what the build has not reached, if that is no more than this. */
export const UNBUILT = { DOCUMENTS_MAX: 10_000, KEYS_MAX: 1_000_000 } as const;
/** After FT.ALTER it is this many documents, if the search seems to use no new attribute. */
const UNUSED_DOCUMENTS_MAX = 256;
/** It also indexes so many oversized keys that wait since the raise to feature level 9. */
const WAITING_MAX = 4;
/** While such keys wait, an index counts as built up to this share. */
const WAITING_SHARE = 0.99;
/** From feature level 8 on, a search leaves more expired keys than this in its lists, and tests its matches. */
const EXPIRED_KEYS_MAX = 256;
/** What a cell counts towards the request's limit on work, beside its bytes. */
const CELL_BYTES = 128;
/** The unbuilt part may take so much of that limit. */
const UNBUILT_BYTES_MAX = 64 * 1024 * 1024;
/** So much work counts as one byte. All searches of a request may then analyze as much as its writes. */
const WORK_PER_BYTE = REQUEST_WORK_MAX / TX_WORK_BYTES_MAX;
/** The work of a step of sorting. */
const SORT_WORK = 2 * WORK.CELL;

const byBytes = (left: string, right: string): number => (left < right ? -1 : Number(left > right));

export class Overlay implements Meter {
  readonly definition: Definition;
  readonly head: string;
  readonly tree: IndexTree;
  /** The number of documents in the tree, with the hidden ones. */
  readonly storedCount: number;
  readonly hidden = new Set<number>();
  /** The keys of its cells in their order, after `addChanges`, and their values. */
  readonly keys: string[] = [];
  readonly values = new Map<string, string>();
  /** From a key to its document here. Null: it has none, and its stored one is hidden. */
  readonly documents = new Map<string, number | null>();
  readonly vectors: Vectors[] = [];
  /** The sum of the visible documents' lengths. */
  length: number;
  /** These two are those of the reader. */
  builtAttributes: number;
  listsExpired = false;
  readonly #state: StoreState;
  readonly #draft: Draft;
  /** The keys whose hash has a lower upper half have all attributes, and the others have `#ahead`. */
  readonly #built: number;
  readonly #ahead: number;
  readonly #waiting: readonly string[];
  readonly #unsorted = new Heap<string>(byBytes);
  #bytes = 0;
  #work = 0;

  constructor(search: SearchIndexes, draft: Draft, definition: Definition) {
    const state = draft.store;
    this.#state = state;
    this.#draft = draft;
    this.definition = definition;
    this.head = headOf(definition);
    this.tree = new IndexTree(state);
    const { built, passed, ahead } = search.progressOf(definition);
    this.builtAttributes = definition.attributes.length;
    this.#built = passed === this.builtAttributes ? built : 0;
    this.#ahead = ahead;
    this.#waiting = search.waiting === null ? [] : this.tree.waitingIn(definition, WAITING_MAX + 1);
    this.length = this.tree.totalsOf(definition).length;
    const start = this.head + KIND.DOCUMENT;
    const { from, to } = this.tree.ranksOf(start, start + AFTER_DOCUMENTS);
    this.storedCount = to - from;
  }

  get builtShare(): number {
    return Math.min(this.#built / COMPLETE, this.#waiting.length > 0 ? WAITING_SHARE : 1);
  }

  get documentCount(): number {
    return this.storedCount - this.hidden.size + this.vectors.length;
  }

  /** Each search of a request builds its own overlay, so the request's limit counts this work too. */
  spend(work: number): void {
    const charged = Math.floor(this.#work / WORK_PER_BYTE);
    this.#work += work;
    this.#draft.budget.spent += work;
    this.#draft.workBytes += Math.floor(this.#work / WORK_PER_BYTE) - charged;
  }

  get isDue(): boolean {
    return this.#draft.isDue;
  }

  /** Adds the keys that the build has not reached. False: they are too many. A search may do without new attributes. */
  *addUnbuilt(query: Arguments | null): Job<boolean> {
    if (this.#draft.isFlushed(0)) return true;
    if (this.#waiting.length > WAITING_MAX) return false;
    for (const name of this.#waiting) yield* this.#refresh(name);
    if (this.#built === COMPLETE) return true;
    if (query === null || this.#ahead === 0) return yield* this.#addUnbuilt(UNBUILT.DOCUMENTS_MAX);
    const most = this.#mayUseNew(query) ? UNBUILT.DOCUMENTS_MAX : UNUSED_DOCUMENTS_MAX;
    // A large index answers by its older attributes until the pass has ended.
    const isSmall = this.storedCount <= most;
    if (!(isSmall && (yield* this.#addUnbuilt(most)))) this.builtAttributes = this.#ahead;
    return true;
  }

  /** A wrong guess costs only time, or an error that says to try again. Any word may count in a TEXT. */
  #mayUseNew(query: Arguments): boolean {
    const added = this.definition.attributes.slice(this.#ahead);
    if (query.spanBytes > QUERY_BYTES_MAX || added.some(({ type }) => type === 'TEXT')) return true;
    const words = Array.from({ length: query.count - 2 }, (_, word) => query.text(2 + word));
    const text = words.join(' ').replaceAll('\\', '');
    this.spend(text.length * added.length);
    return added.some(({ name }) => text.includes(name));
  }

  *#addUnbuilt(documentsMax: number): Job<boolean> {
    const table = this.#state.tables[0]!;
    if (table.keys * (1 - this.builtShare) > UNBUILT.KEYS_MAX) return false;
    const names: string[] = [];
    const walk = new TableIterator(table);
    for (walk.seek(this.#built, 0); walk.address !== 0; walk.next()) {
      const name = coveredName(this.#state, walk.address, this.definition);
      if (name !== null && names.push(name) > documentsMax) return false;
      this.spend(WORK.KEY / 4);
      if (this.isDue) yield;
    }
    for (const name of names) {
      yield* this.#refresh(name);
      if (this.#bytes > UNBUILT_BYTES_MAX) return false;
    }
    return true;
  }

  /** Adds the request's own writes and what has expired. Call it last. */
  *addChanges(isSearch = false): Job {
    const draft = this.#draft;
    for (let row = 0; row < draft.changedCount; row++) {
      const key = draft.changed[row]!;
      const name = key.database === 0 ? nameIn(key.key, key) : null;
      this.spend(WORK.CELL + key.keyBytes);
      if (name !== null && coversKey(this.definition, name)) yield* this.#refresh(name);
      if (this.isDue) yield;
    }
    if (!draft.isFlushed(0)) yield* this.#addExpired(isSearch);
    for (let key = this.#unsorted.pop(); key !== null; key = this.#unsorted.pop()) {
      this.keys.push(key);
      this.spend(SORT_WORK);
      if (this.isDue) yield;
    }
  }

  /** Finding a key in the draft also notes the deadline for which a read must wait. */
  *#addExpired(isSearch: boolean): Job {
    const state = this.#state;
    const { budget } = state;
    const time = Math.max(this.#draft.logTime, state.scratch.transaction.sentAt);
    const table = state.tables[0]!;
    const mayList = isSearch && hasCapability(state, SINCE.packedIndexes);
    this.listsExpired = mayList && table.countExpired(time, EXPIRED_KEYS_MAX) >= EXPIRED_KEYS_MAX;
    if (this.listsExpired) this.#draft.noteDeadline(this.#draft.logTime);
    // A hash that has lost only some fields may match other queries now, so it is always indexed again.
    if (this.listsExpired && table.expiringHashes === 0) return;
    const names = new Heap<string>(byBytes);
    // Replicas find them in different orders. So each costs the same here, and they are sorted first.
    for (const address of table.expired(time)) {
      const { spent } = budget;
      const name = coveredName(state, address, this.definition);
      const { bytes, valueAt } = state.scratch.record;
      const isLeft = this.listsExpired && bytes[valueAt + TYPED.TREES]! < HAS_FIELD_DEADLINES;
      if (name !== null && !isLeft) names.push(name);
      budget.spent = spent;
      this.spend(WORK.KEY);
      if (this.isDue) yield;
    }
    for (let name = names.pop(); name !== null; name = names.pop()) yield* this.#refresh(name);
  }

  *#refresh(name: string): Job {
    if (this.documents.has(name)) return;
    const { tree, head, definition } = this;
    const stored = tree.get(head + KIND.NAME + name);
    if (stored !== null) {
      const document = documentIn(stored);
      this.hidden.add(document);
      this.length -= new DocumentCell(tree.get(head + KIND.DOCUMENT + u32(document))!).length;
    }
    this.documents.set(name, null);
    this.spend(WORK.KEY + name.length);
    const source = sourceOf(this.#draft, findKey(this.#draft, name), definition, 'live');
    const workBefore = this.#work;
    const outcome = yield* analyze(definition, source, this);
    this.#bytes += Math.floor((this.#work - workBefore) / WORK_PER_BYTE);
    if (outcome !== null && typeof outcome !== 'string') yield* this.#add(name, outcome);
    if (this.isDue) yield;
  }

  *#add(name: string, analysis: Analysis): Job {
    const { head } = this;
    const document = FIRST_UNSTORED + this.vectors.length;
    const number = u32(document);
    this.documents.set(name, document);
    this.vectors.push(analysis.vectors);
    this.length += analysis.length;
    this.#hold(analysis.vectorBytes);
    this.#addCell(head + KIND.DOCUMENT + number, documentValue(name, analysis));
    for (const [term, value] of analysis.terms) {
      this.#addCell(head + term + number, value);
      if (this.isDue) yield;
    }
  }

  #addCell(key: string, value: string): void {
    this.#unsorted.push(key);
    if (value !== '') this.values.set(key, value);
    this.spend(SORT_WORK);
    this.#hold(CELL_BYTES + key.length + value.length);
  }

  #hold(bytes: number): void {
    this.#bytes += bytes;
    this.#draft.workBytes += bytes;
  }
}
