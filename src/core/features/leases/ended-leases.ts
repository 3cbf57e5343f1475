/**
 * Removes the keys of leases that have ended, in the revision in which they ended (ADR 0039).
 *
 * Whatever takes a lease's place notes its cells here, and calls `release` before the revision
 * advances again. Between commands nothing is noted.
 */

import { getU16, getU32 } from '../../../base/bytes.ts';
import { WORK } from '../../budget/budget.ts';
import { copyOf, ORDER, TYPE } from '../../commands/collection.ts';
import { LEASE } from '../../commands/value-types.ts';
import { CHANGE } from '../../engine/change-lane.ts';
import { dropStoredTrees, removeRecord } from '../../engine/changes.ts';
import { Cursor } from '../../engine/collections/cursor.ts';
import { storedSpace } from '../../engine/collections/stored-space.ts';
import { SMALL_HEAD_BYTES, TYPED } from '../../engine/collections/typed-value.ts';
import { select } from '../../engine/databases.ts';
import { reportReleased } from '../../engine/reports.ts';
import type { Dependents } from '../../engine/roles.ts';
import type { StoreState } from '../../engine/state.ts';
import {
  HEAD_ONLY,
  hasPassed,
  isLease,
  type RecordView,
  readRecord,
} from '../../engine/table/record.ts';
import type { Draft } from '../../engine/transactions/draft.ts';
import { EXPIRY, TX } from '../../transaction.ts';
import { revisionIn } from './leases.ts';

interface Attached {
  readonly database: number;
  readonly name: Uint8Array;
  readonly revision: number;
  /** A CHANGE. */
  readonly kind: number;
}

/** The cells that list the keys of a lease which no draft has opened. */
export function storedLeaseCells(state: StoreState, { bytes, valueAt }: RecordView): Cursor {
  const cells = new Cursor(storedSpace(state), ORDER.BYTES);
  const at = valueAt + TYPED.META + LEASE.metaBytes;
  if ((bytes[valueAt + TYPED.TREES]! & 1) === 0) {
    cells.count = getU16(bytes, at);
    cells.leaf = bytes;
    cells.start = at + SMALL_HEAD_BYTES;
    cells.end = cells.start + getU16(bytes, at + 2);
  } else {
    cells.setRoot(getU32(bytes, at));
    cells.count = getU32(bytes, at + 4);
  }
  return cells;
}

export class EndedLeases implements Dependents {
  readonly #state: StoreState;
  readonly #attached: Attached[] = [];

  constructor(state: StoreState) {
    this.#state = state;
  }

  get isEmpty(): boolean {
    return this.#attached.length === 0;
  }

  note(cells: Cursor, database: number, kind: number = CHANGE.DELETE): number {
    let work = 0;
    for (let has = cells.seek(cells.count - 1); has; has = cells.previous()) {
      const name = copyOf(cells.key).source;
      this.#attached.push({ database, name, revision: revisionIn(cells.value), kind });
      work += WORK.KEY + name.length;
    }
    this.#state.budget.spent += work;
    return work;
  }

  noteStored(record: RecordView): void {
    const { deadline } = record;
    const state = this.#state;
    const cells = storedLeaseCells(state, record);
    const kind = hasPassed(state.leaseClock.inLogTime(deadline), state.logTime)
      ? CHANGE.EXPIRE
      : CHANGE.DELETE;
    this.note(cells, state.table.database, kind);
  }

  /**
   * Removes from the draft the keys that it has attached itself. Otherwise watchers would get a
   * write and a removal of them in one revision.
   */
  settle(draft: Draft): void {
    for (let at = this.#attached.length - 1; at >= 0; at--) {
      const { database, name, revision } = this.#attached[at]!;
      if (revision !== draft.revision) continue;
      const key = draft.find(name, 0, name.length, database);
      if (key.revision !== revision || key.type === TYPE.LEASE) continue;
      draft.remove(key);
      draft.notifier?.endStep({ operation: TX.DELETE, expiry: EXPIRY.NONE });
    }
  }

  /** It does not pause, so it is for one lease. */
  release(): number {
    const count = this.#attached.length;
    while (this.#attached.length > 0) this.#remove(this.#attached.pop()!);
    return count;
  }

  releaseSome(): boolean {
    while (this.#attached.length > 0) {
      this.#remove(this.#attached.pop()!);
      if (this.#state.budget.isSpent) break;
    }
    return this.#attached.length === 0;
  }

  forget(): void {
    if (this.#attached.length > 0) this.#attached.length = 0;
  }

  #remove({ database, name, revision, kind }: Attached): void {
    const state = this.#state;
    const selected = state.table.database;
    select(state, database);
    const { table, slab } = state;
    const { record } = state.scratch;
    state.budget.spent += WORK.KEY + name.length;
    if (table.locate(name, 0, name.length)) {
      readRecord(slab.bytesAt(table.address), slab.offsetAt(table.address), record, HEAD_ONLY);
      if (record.revision === revision && !isLease(record)) {
        const isExpiry =
          kind === CHANGE.EXPIRE || hasPassed(state.leaseClock.deadlineOf(record), state.logTime);
        if (!isExpiry) {
          dropStoredTrees(state);
          reportReleased(state, { key: name, keyAt: 0, keyBytes: name.length });
        }
        removeRecord(state, isExpiry ? CHANGE.EXPIRE : CHANGE.DELETE);
      }
    }
    select(state, selected);
  }
}
