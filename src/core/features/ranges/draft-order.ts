/** The keys of an index as a draft sees them: the tree, without expired keys, and with its changes. */

import { assert } from '../../../base/assert.ts';
import { compareBytes } from '../../../base/bytes.ts';
import { Heap } from '../../../base/heap.ts';
import { WORK } from '../../budget/budget.ts';
import { copyOf, EMPTY, type Span, spanOf, TYPE, viewOf } from '../../commands/collection.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { tableOf } from '../../engine/databases.ts';
import type { StoreState } from '../../engine/state.ts';
import {
  HEAD_ONLY,
  hasPassed,
  LENDERS,
  newRecordView,
  readRecord,
} from '../../engine/table/record.ts';
import { draftOf, storeOf } from '../../engine/transactions/call.ts';
import type { Draft } from '../../engine/transactions/draft.ts';
import type { DraftKey } from '../../engine/transactions/draft-key.ts';
import { lengthOf, rangeOf, readRange } from '../../engine/transactions/draft-values.ts';
import { nameOf } from '../../engine/transactions/key-walk.ts';
import { CATALOG, KEY_OVERHEAD_BYTES, VALUE_BYTES_MAX } from '../../types.ts';
import { type Declared, INDEXES_RECORD, readDeclared } from './declared.ts';
import { indexesOf } from './key-indexes.ts';
import { type Bounds, isWithin, type OrderedKey } from './ordered-keys.ts';

/** Null: it is too long for a page. */
const stringOf = (draft: Draft, key: DraftKey): Span | null =>
  lengthOf(key) > VALUE_BYTES_MAX ? null : spanOf(rangeOf(draft, key, 0, lengthOf(key)));

const fromDraft = (draft: Draft, key: DraftKey): OrderedKey => ({
  name: spanOf(nameOf(key)),
  type: key.type,
  revision: key.revision,
  value: () => stringOf(draft, key),
});

class StoredKey implements OrderedKey {
  name = EMPTY;
  readonly record = newRecordView();
  readonly #draft: Draft;
  readonly #database: number;

  constructor(draft: Draft, database: number) {
    this.#draft = draft;
    this.#database = database;
  }

  get type(): number {
    const { isTyped, bytes, valueAt } = this.record;
    return isTyped ? bytes[valueAt]! : TYPE.STRING;
  }

  get revision(): number {
    return this.record.revision;
  }

  value(): Span | null {
    if (this.record.isTyped) {
      const { source, bytes } = copyOf(this.name);
      return stringOf(this.#draft, this.#draft.find(source, 0, bytes, this.#database));
    }
    if (this.record.isCold) LENDERS.get(this.record.bytes)?.borrow(this.record);
    return { source: this.record.bytes, at: this.record.valueAt, bytes: this.record.valueBytes };
  }
}

/** `walk` and `count` need a complete index. They yield after each bit of work, so that the command can pause. */
export class DraftOrder {
  readonly #state: StoreState;
  readonly #draft: Draft;

  constructor(keys: KeySpace) {
    this.#state = storeOf(keys);
    this.#draft = draftOf(keys);
  }

  /** An index that the request has added is not complete, so its cells are not read. */
  get declared(): readonly Declared[] {
    const draft = this.#draft;
    const record = draft.isChanged
      ? draft.find(INDEXES_RECORD, 0, INDEXES_RECORD.length, CATALOG)
      : null;
    if (record?.isChanged !== true) return indexesOf(this.#state).declared;
    draft.budget.spent += WORK.STEP * lengthOf(record);
    return readDeclared(readRange(record, 0, lengthOf(record)));
  }

  *walk(index: Declared, bounds: Bounds, isReverse: boolean): Iterable<OrderedKey | null> {
    const sign = isReverse ? -1 : 1;
    const changes = new Heap<DraftKey>((a, b) => sign * compareBytes(nameOf(a), nameOf(b)));
    for (const change of this.#changes(index, bounds)) {
      if (change !== null) changes.push(change);
      yield null;
    }
    const { tree } = indexesOf(this.#state);
    const { from, to } = this.#ranks(index, bounds);
    const stored = new StoredKey(this.#draft, index.database);
    if (from < to) tree.seek(isReverse ? to - 1 : from);
    for (let left = to - from; left > 0 || changes.size > 0;) {
      const name = left > 0 ? tree.nameIn(index) : null;
      const change = changes.peek();
      let order = change === null ? -1 : 1;
      if (change !== null && name !== null)
        order = sign * compareBytes(viewOf(name), nameOf(change));
      this.#spend(name?.bytes ?? 0);
      if (order < 0) yield this.#load(index, name!, stored) ? stored : null;
      else yield changes.pop()!.exists ? fromDraft(this.#draft, change!) : null;
      if (order > 0 || --left === 0) continue;
      if (isReverse) tree.previous();
      else tree.next();
    }
  }

  *count(index: Declared, bounds: Bounds): Iterable<number> {
    const { from, to } = this.#ranks(index, bounds);
    yield to - from;
    if (from < to) yield* this.#withoutExpired(index, bounds);
    for (const change of this.#changes(index, bounds)) {
      const wasCounted = change !== null && change.storedBytes > 0 && !change.wasExpired;
      yield Number(change?.exists ?? false) - Number(wasCounted);
    }
  }

  #ranks(index: Declared, bounds: Bounds) {
    if (this.#draft.isFlushed(index.database)) return { from: 0, to: 0 };
    return indexesOf(this.#state).tree.ranksOf(index, bounds);
  }

  /** Null stands for a key outside the bounds. */
  *#changes({ database }: Declared, bounds: Bounds): Iterable<DraftKey | null> {
    const draft = this.#draft;
    for (let row = 0; row < draft.changedCount; row++) {
      const key = draft.changed[row]!;
      this.#spend(key.keyBytes);
      yield key.database === database && isWithin(nameOf(key), bounds) ? key : null;
    }
  }

  /** It also notes the deadlines for which a read must wait. */
  *#withoutExpired({ database }: Declared, bounds: Bounds): Iterable<number> {
    const draft = this.#draft;
    const table = tableOf(this.#state, database);
    const { slab, leaseClock } = table;
    const time = Math.max(draft.logTime, this.#state.scratch.transaction.sentAt);
    const record = newRecordView();
    for (const address of table.expired(time)) {
      readRecord(slab.bytesAt(address), slab.offsetAt(address), record, HEAD_ONLY);
      const { bytes, keyAt, keyBytes } = record;
      const deadline = leaseClock.deadlineOf(record);
      // Heaps differ between replicas, so this must not reach the request's limit.
      draft.budget.spent += WORK.KEY + keyBytes;
      const isCounted = isWithin(bytes.subarray(keyAt, keyAt + keyBytes), bounds);
      const hasExpired = hasPassed(deadline, draft.logTime);
      if (isCounted && !hasExpired) draft.noteDeadline(deadline);
      yield isCounted && hasExpired ? -1 : 0;
    }
  }

  /** False: the key has expired. */
  #load({ database }: Declared, name: Span, stored: StoredKey): boolean {
    const table = tableOf(this.#state, database);
    const { slab } = table;
    const isStored = table.locate(name.source, name.at, name.at + name.bytes);
    assert(isStored, 'internal', 'an index has a key that its table lacks');
    readRecord(slab.bytesAt(table.address), slab.offsetAt(table.address), stored.record, HEAD_ONLY);
    stored.name = name;
    const deadline = table.leaseClock.deadlineOf(stored.record);
    if (hasPassed(deadline, this.#draft.logTime)) return false;
    this.#draft.noteDeadline(deadline);
    return true;
  }

  #spend(nameBytes: number): void {
    this.#draft.budget.spent += WORK.KEY + nameBytes;
    this.#draft.workBytes += KEY_OVERHEAD_BYTES;
  }
}
