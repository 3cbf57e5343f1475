/**
 * Reads the history for watchers. A watcher is a place in the store's versions, so it holds no queue.
 *
 *   behind ──── has reached the front ────► current
 *          ◄─── its client does not read ───
 *
 * 1. One cursor, the *front*, reads each new version once, and finds the current watchers that it
 *    matches. They share its encoded event. Idle ones move with it, so no compaction ends them.
 * 2. A watcher that is behind has a cursor of its own, which follows a trail. If most versions are of
 *    other keys, the shared search (watch/search.ts) finds its own.
 * 3. Events are collected in a watcher's batch, and sent only between two revisions. A cursor may
 *    stop within a large revision, and the turn that finishes it begins no other.
 * 4. The front is *settled* when it is between two revisions and all batches are sent. Only then do
 *    watchers join it, or learn their progress.
 */
import { assert } from '../../base/assert.ts';
import { BytePool } from '../../base/byte-pool.ts';
import { type Budget, WORK } from '../../core/budget/budget.ts';
import { ProtoWriter } from '../../core/etcd/protobuf.ts';
import { isInRange, type KeyRange } from '../../core/etcd/requests.ts';
import { type EtcdSpace, Version } from '../../core/features/etcd/public.ts';
import { PREFIX_BYTES_MAX } from '../../core/protocol/resp/watching.ts';
import { type Key, type Named, NameIndex } from '../watch/name-index.ts';
import { Search, type Searched } from '../watch/search.ts';
import { Trail } from '../watch/trail.ts';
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
  /** The number of the outlet's watchers that are behind, and those that wait until it is writable. */
  behind: number;
  readonly stalled: Set<Watcher>;
  /** Takes the batch, which has all events through that revision. */
  deliver(watcher: Watcher, through: number): void;
  /** The watcher needs a revision before this one, and has been removed. */
  compacted(watcher: Watcher, revision: number): void;
}

export interface WatchOptions extends KeyRange {
  readonly id: bigint;
  /** The first revision that the watcher wants. */
  readonly start: number;
  readonly wantsPuts: boolean;
  readonly wantsDeletes: boolean;
  /** Events after this revision have their previous values. With Infinity, no event has one. */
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
  /** The prefix that all watched keys share. */
  readonly name: Uint8Array;
  readonly isPrefix: boolean;
  /** The watcher's own place in the history, or null if the watcher is current. */
  cursor: Cursor | null;
  /** The trail guides the cursor. A current watcher has none. */
  trail: Trail | null = null;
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
  /** The number of versions that were read for a single watcher that was behind. */
  ownReads = 0;
  readonly front: Cursor = { revision: 0, position: 0 };
  /** Current watchers with a batch. */
  readonly touched = new Set<Watcher>();
  /** The watchers that are behind, and neither stalled nor in the search, in the order of their turns. */
  readonly due = new Set<Watcher>();
  readonly search: Search<Watcher>;
  /** The watcher whose cursor is within a revision. It goes first, so that only one such batch grows. */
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
  /** The bytes of the events encoded since the current scan began. */
  #encodedBytes = 0;

  constructor(seed: number) {
    this.#index = new NameIndex(seed);
    this.search = new Search(seed);
  }

  get isSettled(): boolean {
    return this.front.position === 0 && this.touched.size === 0;
  }

  hasWork({ revision }: EtcdSpace): boolean {
    if (this.all.size === 0) return false;
    return (
      this.front.revision <= revision || this.touched.size + this.due.size + this.search.size > 0
    );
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
    this.search.remove(watcher);
    watcher.outlet.stalled.delete(watcher);
    if (this.#unfinished === watcher) this.#unfinished = null;
  }

  /** Lets an outlet's stalled watchers go on, because the outlet is writable again. */
  resume({ stalled }: Outlet): void {
    for (const watcher of stalled) this.due.add(watcher);
    stalled.clear();
  }

  /** Advances the front, and sends events to the current watchers (rule 1). `budget` is the store's. */
  follow(space: EtcdSpace, budget: Budget): void {
    const { front } = this;
    if (front.revision < space.compacted) this.#leaveFront(space);
    const wasSettled = this.isSettled;
    while (front.revision <= space.revision || !this.isSettled) {
      const mustScan = front.position > 0 || this.touched.size === 0;
      if (mustScan) this.#moveFront(space, budget);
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

  /** Drops a watcher's batch, and gives it a cursor. It has had all events before `revision` or the batch. */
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

  /** Advances the watchers that are behind (rule 2). Call it while the front is settled. */
  catchUp(space: EtcdSpace, budget: Budget): void {
    if (this.#unfinished !== null) this.#serve(space, this.#unfinished, budget);
    for (const watcher of this.due) {
      if (budget.isSpent) return;
      this.#serve(space, watcher, budget);
    }
  }

  /** Runs the shared search, and serves the watchers that it releases. The front must be settled. */
  searchHistory(space: EtcdSpace, budget: Budget): void {
    const searched: Searched<Watcher> = {
      start: space.compacted,
      end: this.front.revision,
      watcherCount: this.all.size,
      read: (place) => {
        if (this.#load(space, place.position, place.offset++)) return this.#keyToFind;
        place.position++;
        place.offset = 0;
        return 'none';
      },
      isWanted: (watcher) => this.#isWanted(watcher),
      release: (watcher, trail) => {
        watcher.trail = trail;
        watcher.cursor!.revision = trail.skip(watcher.cursor!.revision);
        if (this.#unfinished === null) this.#serve(space, watcher, budget);
        else this.due.add(watcher);
      },
    };
    this.search.step(searched, budget);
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
    } else if (cursor.revision >= this.front.revision) this.#joinFront(watcher);
    else if (!outlet.isWritable && cursor.position === 0) outlet.stalled.add(watcher);
    else {
      watcher.trail ??= new Trail();
      this.#followTrail(space, watcher, budget);
      if (cursor.position > 0) this.#unfinished = watcher;
      else if (watcher.batch.length > 0) this.#send(watcher, cursor);
      // Its outlet may have removed it on delivery.
      if (this.all.has(watcher)) this.#requeue(watcher);
    }
  }

  #requeue(watcher: Watcher): void {
    const { revision: from, position } = watcher.cursor!;
    const end = this.front.revision;
    if (from >= end) this.#joinFront(watcher);
    else if (position === 0 && watcher.trail!.needsSearch) {
      watcher.trail = null;
      this.search.add(watcher, watcher, { from, end });
    } else this.due.add(watcher);
  }

  #joinFront(watcher: Watcher): void {
    watcher.cursor = watcher.trail = null;
    watcher.outlet.behind--;
    this.#index.add(watcher);
  }

  /** Moves the watcher's cursor by one batch, or until it needs a search. */
  #followTrail(space: EtcdSpace, watcher: Watcher, budget: Budget): void {
    const cursor = watcher.cursor!;
    const isResumed = cursor.position > 0;
    this.#encodedBytes = 0;
    while (cursor.revision < this.front.revision && this.#readRevision(space, watcher, budget)) {
      cursor.revision = watcher.trail!.skip(cursor.revision + 1);
      cursor.position = 0;
      if (isResumed || budget.isSpent || this.#encodedBytes >= BATCH_BYTES) return;
    }
  }

  /** Collects the watcher's events of its cursor's revision. Returns whether it has all of them. */
  #readRevision(space: EtcdSpace, watcher: Watcher, budget: Budget): boolean {
    const [cursor, trail] = [watcher.cursor!, watcher.trail!];
    const { revision } = cursor;
    let hasEvents = cursor.position > 0;
    for (let reads = 0; trail.skip(revision, cursor.position) === revision; reads++) {
      if (hasEvents && reads >= WHOLE_VERSIONS && budget.isSpent) return false;
      if (!hasEvents && trail.needsSearch) {
        cursor.position = 0;
        return false;
      }
      cursor.position = trail.skipWithin(revision, cursor.position);
      budget.spent += WORK.CELL;
      if (!this.#load(space, revision, cursor.position++)) break;
      const isOwn = this.#isWanted(watcher);
      if (isOwn) budget.spent += this.#collect(watcher);
      hasEvents ||= isOwn;
      trail.count(isOwn);
      this.ownReads++;
    }
    return true;
  }

  /** Moves the front by one batch, and by at least one version. */
  #moveFront(space: EtcdSpace, budget: Budget): void {
    const { front } = this;
    const isResumed = front.position > 0;
    this.#encodedBytes = 0;
    while (front.revision <= space.revision) {
      if (this.#load(space, front.revision, front.position)) {
        budget.spent += this.#visitCurrent();
        if (++front.position >= WHOLE_VERSIONS && budget.isSpent) return;
      } else {
        front.revision++;
        front.position = 0;
        if (isResumed || budget.isSpent || this.#encodedBytes >= BATCH_BYTES) return;
      }
    }
  }

  /** Returns false if the revision has no version at that position. */
  #load(space: EtcdSpace, revision: number, position: number): boolean {
    if (this.#space !== space) this.#version = new Version(space);
    this.#space = space;
    const version = this.#version!;
    if (!version.load(revision, position)) return false;
    this.#revision = revision;
    this.#key = version.bytes.subarray(version.keyAt, version.keyEnd);
    this.#encoded.fill(null);
    return true;
  }

  get #keyToFind(): Key {
    return { bytes: this.#key, keyAt: 0, keyBytes: this.#key.length };
  }

  /** Returns the work. */
  #visitCurrent(): number {
    let work = 0;
    const found = this.#index.find(this.#keyToFind, (watcher) => {
      work += WORK.CELL;
      if (!this.#isWanted(watcher)) return;
      work += this.#collect(watcher);
      this.touched.add(watcher);
    });
    return work + found;
  }

  #isWanted({ options }: Watcher): boolean {
    const wantsKind = this.#version!.isDelete ? options.wantsDeletes : options.wantsPuts;
    return wantsKind && this.#revision >= options.start && isInRange(this.#key, options);
  }

  /** Adds the version to the watcher's batch. Returns the work of encoding it. */
  #collect(watcher: Watcher): number {
    const { options } = watcher;
    const version = this.#version!;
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
    return this.#encodedBytes - before;
  }
}
