/**
 * Reads the history for watchers. A watcher is a place in the store's versions, so it holds no queue.
 *
 *   behind ──── has reached the front ────► current
 *          ◄─── its client does not read ───
 *
 * 1. One cursor, the *front*, reads each new version once, and finds the current watchers that it
 *    matches. They share its encoded event. Idle ones move with it, so no compaction ends them.
 * 2. A watcher that is behind has a cursor of its own.
 * 3. Events are collected in a watcher's batch, and sent only between two revisions. A cursor may
 *    stop within a large revision, and the turn that finishes it begins no other.
 * 4. The front is *settled* when it is between two revisions and all batches are sent. Only then do
 *    watchers join it, or learn their progress.
 */
import { assert } from '../../base/assert.ts';
import { BytePool } from '../../base/byte-pool.ts';
import { type Budget, WORK } from '../../core/budget.ts';
import { ProtoWriter } from '../../core/etcd/protobuf.ts';
import { isInRange, type KeyRange } from '../../core/etcd/requests.ts';
import { PREFIX_BYTES_MAX } from '../../core/protocol/resp/watching.ts';
import type { EtcdSpace } from '../../core/store/etcd/space.ts';
import { Version } from '../../core/store/etcd/version.ts';
import { type Named, NameIndex } from '../watch/name-index.ts';
import { sharedBytes } from './rights.ts';

/** A batch ends at the first revision after so many bytes. Many clients take messages of 4 MiB. */
const BATCH_BYTES = 512 * 1024;
/** A larger batch lacks events, and its outlet must not send it. */
export const RESPONSE_BYTES_MAX = 256 * 1024 * 1024;
/** A cursor stops within a revision only after so many versions. */
const WHOLE_VERSIONS = 256;
const EVENTS_FIELD = 11;
const SEND_WORK = 2 * WORK.KEY;
/** The memory of a watcher without its keys. */
const WATCHER_BYTES = 512;

/** Where a watcher's events go. */
export interface Outlet {
  readonly isWritable: boolean;
  /** Its watchers that are behind, and those of them that wait until it is writable. */
  behind: number;
  readonly stalled: Set<Watcher>;
  /** Takes the batch, which has all events through that revision. */
  deliver(watcher: Watcher, through: number): void;
  /** The watcher needs a revision before this one, and has been removed. */
  compacted(watcher: Watcher, revision: number): void;
}

export interface WatchOptions extends KeyRange {
  readonly id: bigint;
  /** The first revision that it wants. */
  readonly start: number;
  readonly wantsPuts: boolean;
  readonly wantsDeletes: boolean;
  /** Events after this revision have their previous values. Infinity: none has. */
  readonly previousAfter: number;
}

/** The next version to read. */
interface Cursor {
  revision: number;
  position: number;
}

export class Watcher implements Named {
  readonly outlet: Outlet;
  readonly options: WatchOptions;
  /** What all its keys start with. */
  readonly name: Uint8Array;
  readonly isPrefix: boolean;
  /** Null: it is current. */
  cursor: Cursor | null;
  /** Encoded events, their bytes, and the revision of the first. */
  batch: Uint8Array[] = [];
  batchBytes = 0;
  first = 0;

  constructor(outlet: Outlet, options: WatchOptions) {
    this.outlet = outlet;
    this.options = options;
    this.isPrefix = options.end.length > 0;
    const shared = Math.min(sharedBytes(options), PREFIX_BYTES_MAX);
    this.name = this.isPrefix ? options.key.subarray(0, shared) : options.key;
    this.cursor = { revision: options.start, position: 0 };
  }

  get bytes(): number {
    return WATCHER_BYTES + this.options.key.length + this.options.end.length;
  }
}

export class Watchers {
  readonly all = new Set<Watcher>();
  bytes = 0;
  /** Events sent so far, one for each watcher. */
  events = 0;
  readonly front: Cursor = { revision: 0, position: 0 };
  /** Current watchers with a batch. */
  readonly touched = new Set<Watcher>();
  /** Those that are behind and not stalled, in the order of their turns. */
  readonly due = new Set<Watcher>();
  /** The one whose cursor is within a revision. It goes first, so that only one such batch grows. */
  #unfinished: Watcher | null = null;
  readonly #index: NameIndex<Watcher>;
  readonly #writer = new ProtoWriter();
  readonly #pool = new BytePool(64 * 1024);
  /** The version that a cursor is at: its revision, its key, and its two forms as an event. */
  #version: Version | null = null;
  #space: EtcdSpace | null = null;
  #revision = 0;
  #key: Uint8Array = new Uint8Array(0);
  readonly #encoded: [Uint8Array | null, Uint8Array | null] = [null, null];
  /** Since the cursor was last started. */
  #encodedBytes = 0;

  constructor(seed: number) {
    this.#index = new NameIndex(seed);
  }

  get isSettled(): boolean {
    return this.front.position === 0 && this.touched.size === 0;
  }

  hasWork({ revision }: EtcdSpace): boolean {
    if (this.all.size === 0) return false;
    return this.front.revision <= revision || this.touched.size + this.due.size > 0;
  }

  add(watcher: Watcher, space: EtcdSpace): void {
    if (this.all.size === 0)
      Object.assign(this.front, { revision: space.revision + 1, position: 0 });
    this.all.add(watcher);
    this.bytes += watcher.bytes;
    this.due.add(watcher);
    watcher.outlet.behind++;
  }

  remove(watcher: Watcher): void {
    if (!this.all.delete(watcher)) return;
    this.bytes -= watcher.bytes;
    if (watcher.cursor === null) this.#index.remove(watcher);
    else watcher.outlet.behind--;
    this.touched.delete(watcher);
    this.due.delete(watcher);
    watcher.outlet.stalled.delete(watcher);
  }

  /** The outlet is writable again. */
  resume({ stalled }: Outlet): void {
    for (const watcher of stalled) this.due.add(watcher);
    stalled.clear();
  }

  /** Rule 1. `budget` is the store's. */
  follow(space: EtcdSpace, budget: Budget): void {
    const { front } = this;
    if (front.revision < space.compacted) this.#leaveFront(space);
    const wasSettled = this.isSettled;
    while (front.revision <= space.revision || !this.isSettled) {
      const mustScan = front.position > 0 || this.touched.size === 0;
      if (mustScan) this.#scan(space, front, space.revision, budget, this.#visitCurrent);
      if (front.position > 0) return;
      this.#sendBatches(budget);
      if (budget.isSpent || !wasSettled) return;
    }
  }

  /** A compaction has passed the front. Only a watcher with a later start has missed nothing. */
  #leaveFront(space: EtcdSpace): void {
    const { front } = this;
    for (const watcher of this.all) {
      if (watcher.cursor === null) this.#fallBehind(watcher, front.revision);
    }
    Object.assign(front, { revision: space.revision + 1, position: 0 });
  }

  /** Drops its batch, and gives it a cursor. It has had all events before `revision` or the batch. */
  #fallBehind(watcher: Watcher, revision: number): void {
    const next = watcher.batch.length > 0 ? watcher.first : revision;
    watcher.cursor = { revision: Math.max(next, watcher.options.start), position: 0 };
    watcher.batch = [];
    watcher.batchBytes = 0;
    watcher.outlet.behind++;
    this.#index.remove(watcher);
    this.touched.delete(watcher);
    this.due.add(watcher);
  }

  #sendBatches(budget: Budget): void {
    for (const watcher of this.touched) {
      budget.spent += SEND_WORK + watcher.batchBytes;
      this.touched.delete(watcher);
      if (watcher.outlet.isWritable) this.#send(watcher, this.front);
      else this.#fallBehind(watcher, watcher.first);
      if (budget.isSpent) return;
    }
  }

  #send(watcher: Watcher, cursor: Cursor): void {
    assert(cursor.position === 0, 'watch', 'a revision is split between two responses');
    this.events += watcher.batch.length;
    watcher.outlet.deliver(watcher, cursor.revision - 1);
    watcher.batch = [];
    watcher.batchBytes = 0;
  }

  /** Rule 2. Call it while the front is settled. */
  catchUp(space: EtcdSpace, budget: Budget): void {
    const unfinished = this.#unfinished;
    if (unfinished !== null && this.due.has(unfinished)) this.#serve(space, unfinished, budget);
    for (const watcher of this.due) {
      if (budget.isSpent) return;
      this.#serve(space, watcher, budget);
    }
  }

  #serve(space: EtcdSpace, watcher: Watcher, budget: Budget): void {
    const { outlet } = watcher;
    const cursor = watcher.cursor!;
    budget.spent += SEND_WORK;
    this.due.delete(watcher);
    this.#unfinished = null;
    if (cursor.revision < space.compacted) {
      this.remove(watcher);
      outlet.compacted(watcher, space.compacted);
    } else if (cursor.revision >= this.front.revision) {
      watcher.cursor = null;
      outlet.behind--;
      this.#index.add(watcher);
    } else if (!outlet.isWritable && cursor.position === 0) outlet.stalled.add(watcher);
    else {
      this.#scan(space, cursor, this.front.revision - 1, budget, () => this.#collect(watcher));
      this.due.add(watcher);
      if (cursor.position > 0) this.#unfinished = watcher;
      else if (watcher.batch.length > 0) this.#send(watcher, cursor);
    }
  }

  /** Moves the cursor by one batch, and by at least one version. `visit` returns its work. */
  #scan(space: EtcdSpace, cursor: Cursor, through: number, budget: Budget, visit: () => number) {
    if (this.#space !== space) this.#version = new Version(space);
    this.#space = space;
    const version = this.#version!;
    const isResumed = cursor.position > 0;
    this.#encodedBytes = 0;
    while (cursor.revision <= through) {
      if (version.load(cursor.revision, cursor.position)) {
        this.#revision = cursor.revision;
        this.#key = version.bytes.subarray(version.keyAt, version.keyEnd);
        this.#encoded.fill(null);
        budget.spent += visit();
        if (++cursor.position >= WHOLE_VERSIONS && budget.isSpent) return;
      } else {
        cursor.revision++;
        cursor.position = 0;
        if (isResumed || budget.isSpent || this.#encodedBytes >= BATCH_BYTES) return;
      }
    }
  }

  readonly #visitCurrent = (): number => {
    const bytes = this.#key;
    let work = 0;
    const found = this.#index.find({ bytes, keyAt: 0, keyBytes: bytes.length }, (watcher) => {
      work += this.#collect(watcher);
      if (watcher.batch.length > 0) this.touched.add(watcher);
    });
    return work + found;
  };

  /** Adds the version to the watcher's batch, if it wants it. Returns the work. */
  #collect(watcher: Watcher): number {
    const { options } = watcher;
    const version = this.#version!;
    const isWanted = version.isDelete ? options.wantsDeletes : options.wantsPuts;
    if (!isWanted || this.#revision < options.start || !isInRange(this.#key, options))
      return WORK.CELL;
    const withPrevious = this.#revision > options.previousAfter;
    const form = Number(withPrevious);
    const before = this.#encodedBytes;
    if (this.#encoded[form] === null) {
      const writer = this.#writer.clear();
      version.writeEvent(writer, EVENTS_FIELD, withPrevious);
      this.#encoded[form] = this.#pool.copy(writer.bytes.subarray(0, writer.used));
      this.#encodedBytes += writer.used;
    }
    const event = this.#encoded[form]!;
    if (watcher.batch.length === 0) watcher.first = this.#revision;
    if (watcher.batchBytes <= RESPONSE_BYTES_MAX) watcher.batch.push(event);
    watcher.batchBytes += event.length;
    return WORK.CELL + this.#encodedBytes - before;
  }
}
