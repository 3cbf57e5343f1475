/** Finds the cold cells that a command is about to read. It runs outside any request, reads no value and counts no work. */
import { assert } from '../../../base/assert.ts';
import { Budget } from '../../budget/budget.ts';
import { type Collection, EMPTY } from '../../commands/collection.ts';
import { COLLECTION_TYPES } from '../../commands/value-types.ts';
import { type CollectionSpace, OpenCollection } from '../collections/open-collection.ts';
import type { StoreState } from '../state.ts';
import type { RecordView } from '../table/record.ts';

function refuseChange(): never {
  assert(false, 'internal', 'a look ahead changes a collection');
}

export class CellsAhead implements CollectionSpace {
  readonly budget = new Budget();
  readonly buffer = EMPTY.source;
  readonly reserve = refuseChange;
  readonly noteChange = refuseChange;
  readonly notify = refuseChange;
  unread: number[] = [];
  /** The cells that the running walk has loaded. */
  cells = 0;
  readonly #state: StoreState;
  /** By type. */
  readonly #collections: OpenCollection[] = [];

  constructor(state: StoreState) {
    this.#state = state;
  }

  get pages() {
    return this.#state.pages;
  }

  get hash() {
    return this.#state.tables[0]!.hash;
  }

  get level(): number {
    return this.#state.settings!.featureLevel;
  }

  get times() {
    return this.#state.scratch.transaction.draft;
  }

  /** A search counts several visits at once. */
  visit(cells: number): void {
    if (cells === 1) this.cells++;
  }

  countSequences(): void {}

  /** Returns the addresses of the cold blobs that `walk` meets. No request may be changing the collection. */
  blobsOf({ bytes, valueAt, isCold }: RecordView, walk: (collection: Collection) => void) {
    const type = COLLECTION_TYPES[bytes[valueAt]!]!;
    this.#collections[type.code] ??= new OpenCollection(this, type);
    const collection = this.#collections[type.code]!;
    collection.open(bytes, valueAt);
    // A stub lacks the cells of small sequences.
    for (const sequence of isCold ? collection.sequences : []) {
      if (sequence.isSmall) sequence.openSmall(EMPTY.source, 0, 0, 0);
    }
    this.unread = [];
    this.cells = 0;
    walk(collection);
    collection.release();
    return this.unread;
  }
}
