/** The hooks that answer the engine, so that only one feature can offer each (hooks.ts). */

import type { Job } from '../budget/job.ts';
import type { CommandView } from '../command.ts';
import type { Command } from '../commands/row.ts';
import type { ResultLane } from '../results.ts';
import type { ChangedKey } from './change-lane.ts';
import type { Cursor } from './collections/cursor.ts';
import type { StoreState } from './state.ts';
import type { Hashed, Records } from './table/iterator.ts';
import type { RecordView } from './table/record.ts';
import type { Table } from './table/table.ts';
import type { Draft } from './transactions/draft.ts';
import type { DraftKey } from './transactions/draft-key.ts';

export interface Roles {
  derived: Derived;
  dependents: Dependents;
  uses: Uses;
  sideSpace: SideSpace;
  pops: Pops;
  postponed: Postponed;
  /** The records with a prefix, in hash order from a hash on. Null: walking the table costs less. */
  prefixRecords: (
    draft: Draft,
    prefix: Uint8Array,
    from: Hashed,
    pageKeys: number,
  ) => Job<Records | null>;
  /** Judges the valid request in [at, end) of the context's list, which has the flag RESTORES. Returns a STATUS. */
  admitStep: (state: StoreState, at: number, end: number) => number;
}

/**
 * Data in pages that follows from the values of keys, and counts towards the quota with them.
 *
 * A request updates it between its last command and its commit, so the quota can refuse both. A removal
 * outside of that cannot pause, so it is only noted, and apply lets the data catch up before the next command.
 */
export interface Derived {
  /** What it counts towards the quota. The table of pages includes that in its logical bytes. */
  readonly bytes: number;
  /** False: the draft can be committed without `update`. */
  concerns(draft: Draft): boolean;
  /** Follows the draft's changes, and returns a RUN. After PAUSED, call it again. */
  update(draft: Draft): number;
  /** The draft flushes database 0. */
  flush(draft: Draft): void;
  /** The draft's commit begins, or goes on after a pause. */
  commit(draft: Draft): void;
  /** The draft has ended. What was not committed is discarded. */
  endDraft(draft: Draft): void;
  /** A key that may hold a collection is being removed or replaced, and no `update` will see that. */
  noteRemoved(database: number, key: ChangedKey): void;
  /** A part of it has no good copy, so all of it is dropped, and later entries build it again. */
  discard(): void;
  /** It has noted keys that `catchUp` must follow. */
  readonly isBehind: boolean;
  /** No request may be running. False: it has paused, so call it again. */
  catchUp(): boolean;
  /** Begins a step: a series of removals that one entry may cut short. */
  beginStep(): void;
  /** The step has caused so much work that it must leave further keys to the next entry. */
  readonly isStepFull: boolean;
}

/**
 * The keys that go with a key of the type LEASE, in the same revision. Whatever takes such a key's
 * place notes it, and releases its keys before the revision advances again.
 */
export interface Dependents {
  readonly isEmpty: boolean;
  /** `cells` is the key's first sequence. Returns the work that its keys will cost. */
  note(cells: Cursor, database: number): number;
  /** The same for a record of the selected table that no draft has opened. */
  noteStored(record: RecordView): void;
  /** Removes those of the noted keys from the draft that it has written itself. */
  settle(draft: Draft): void;
  /** Removes the noted keys without a pause, and returns their number. */
  release(): number;
  /** The same, but false if the budget is spent first. Call it again then. */
  releaseSome(): boolean;
  forget(): void;
}

/** Hears of each use of a key. It never affects a result. `hashHigh` is signed. */
export interface Uses {
  /** A read outside the log has found the key. */
  read(database: number, hashHigh: number): void;
  /** The same for the key in this row of the table's look-ahead. */
  readAhead(table: Table, row: number): void;
  /** A log entry has written or read the key. */
  logged(database: number, hashHigh: number): void;
  /** A reading command has looked the key up. */
  found(state: StoreState, key: DraftKey): void;
  /** `scratch.write` is about to be stored in the slot located last. */
  written(state: StoreState): void;
  /** The keys with this revision are attached to a lease. */
  attached(revision: number): void;
}

/** Keys that lie beside the databases, with rules of their own, and share the group's quota. */
export interface SideSpace {
  readonly keys: number;
  /** The root page of its tree, or 0. */
  readonly root: number;
  /** Once log time is past this, an entry would remove something from it. */
  readonly earliestDeadline: number;
  /** What it adds to the logical bytes that count against this limit when other keys grow. It can be negative. */
  correctionBytes(limitBytes: number): number;
  /** The part of its bytes by which a source may exceed its quota, so that a standby may too. */
  readonly excessBytes: number;
}

/** Follows the elements that requests take out of queues. */
export interface Pops {
  /** A request with a ticket begins. */
  begin(): void;
  /** It has run its commands. Returns whether it is a pop whose elements its draft now holds. */
  hold(ticketAt: number): boolean;
  /** A blocking command has committed, or any write while the store `isNearlyFull`. */
  noteWrite(command: Command): void;
  /** Any write has committed, while `followsAll` holds. */
  noteAny(command: Command): void;
  readonly followsAll: boolean;
}

/** Reads that their node sends again and again, so that other work can run between their slices. */
export interface Postponed {
  /** Not null: the attempt has paused, and `resume` goes on with it. */
  readonly running: object | null;
  /** Runs an attempt. Unless it pauses, its result is pushed. */
  attempt(bytes: Uint8Array, view: CommandView, lane: ResultLane): void;
  resume(lane: ResultLane): void;
  /** Whether the store has begun the read with this label, and can continue it. */
  has(label: Uint8Array): boolean;
}
