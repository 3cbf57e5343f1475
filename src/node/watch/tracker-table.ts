/**
 * This node's tracked keys and prefixes, and the pass over the history that invalidates them.
 *
 * 1. As in Redis, a name stands for its keys in all databases, and is forgotten at its first change.
 * 2. When the table is full, the oldest names are invalidated. Those of a connection that has left
 *    stay until then.
 * 3. A script's keys are registered with its reply. One that has changed since the script was sent
 *    is invalidated at once.
 */

import { ACCESS } from '../../core/access/rights.ts';
import { mayRead } from '../../core/apply/table.ts';
import { type Budget, WORK } from '../../core/budget/budget.ts';
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import { CHANGE } from '../../core/engine/change-lane.ts';
import { type History, HistoryReader } from '../../core/engine/history.ts';
import type { Observer } from '../../core/protocol/resp/watching.ts';
import type { ConnectionId } from '../../ports/net.ts';
import { RECORD_WORK } from './interest.ts';
import { NameIndex } from './name-index.ts';
import { RecentChanges } from './recent-changes.ts';
import { type TrackedPrefix, Tracker } from './tracker.ts';

/** The memory of a name or a prefix without its bytes, and of one reader of a name. */
const NAME_BYTES = 256;
const READER_BYTES = 32;
const INVALIDATION_WORK = 32 * WORK.STEP;
/** Prefixes may use this part of the table. */
const PREFIX_SHARE = 4;
const EVICTED_SHARE = 256;

const bytesOf = (names: readonly { readonly length: number }[]): number =>
  names.reduce((sum, { length }) => sum + NAME_BYTES + 2 * length, 0);

export class Trackers {
  readonly byConnection = new Map<ConnectionId, Tracker>();
  /** The trackers that have sent CLIENT TRACKING or a tracked request in this turn. */
  readonly asking = new Set<Tracker>();
  /** The ids of new targets of REDIRECT, until all their open commands have slots. */
  readonly newTargets = new Set<number>();
  /** Every tracker with invalidations is here. */
  readonly due = new Set<Tracker>();
  /** The trackers of each tracked name. The oldest name comes first. */
  names = new Map<string, Set<Tracker>>();
  /** When the caches are dropped next, if the node then still cannot follow the log. */
  dropAt = 0;
  checkAt = 0;
  #bytes = 0;
  #prefixBytes = 0;
  #position = 0;
  #gaps = 0;
  /** Null: no tracked script was sent lately. */
  #recent: RecentChanges | null = null;
  /** The key of the current record, once it is needed, and the work of its invalidations. */
  #key: string | null = null;
  #work = 0;
  readonly #index: NameIndex<TrackedPrefix>;
  readonly #history: History;
  readonly #record: HistoryReader;
  readonly #bytesMax: number;

  constructor(history: History, bytesMax: number, seed: number) {
    this.#history = history;
    this.#record = new HistoryReader(history);
    this.#bytesMax = bytesMax;
    this.#index = new NameIndex(seed);
  }

  /** Applies the client's CLIENT TRACKING. Returns false if its prefixes do not fit. */
  update(observer: Observer): boolean {
    const { connection, tracking } = observer;
    if (tracking === null) {
      this.remove(connection);
      return true;
    }
    const tracker = this.byConnection.get(connection) ?? new Tracker(observer);
    const added = bytesOf(tracking.prefixes) - bytesOf(tracker.prefixes.map(({ name }) => name));
    if (this.#prefixBytes + added > this.#bytesMax / PREFIX_SHARE) return false;
    if (this.byConnection.size === 0) this.#skipToEnd();
    this.byConnection.set(connection, tracker);
    this.asking.add(tracker);
    this.#setPrefixes(tracker, tracking.prefixes);
    return true;
  }

  remove(connection: ConnectionId): void {
    const tracker = this.byConnection.get(connection);
    if (tracker === undefined) return;
    tracker.hasLeft = true;
    tracker.take(Number.POSITIVE_INFINITY);
    this.byConnection.delete(connection);
    this.asking.delete(tracker);
    this.due.delete(tracker);
    this.#setPrefixes(tracker, []);
    if (this.byConnection.size > 0) return;
    this.newTargets.clear();
    this.#forgetNames();
    this.#recent = null;
  }

  noteReads({ connection }: Observer, keys: readonly string[]): void {
    const tracker = this.byConnection.get(connection)!;
    this.asking.add(tracker);
    for (const key of keys) {
      const readers = this.names.get(key) ?? new Set<Tracker>();
      if (readers.has(tracker)) continue;
      this.#bytes += READER_BYTES + (readers.size === 0 ? NAME_BYTES + key.length : 0);
      this.names.set(key, readers.add(tracker));
    }
  }

  noteWrites({ connection }: Observer, keys: readonly string[]): (revision: number) => void {
    const tracker = this.byConnection.get(connection)!;
    this.asking.add(tracker);
    return (revision) => {
      if (revision > 0) for (const key of keys) tracker.noteOwn(key, revision);
    };
  }

  /**
   * Returns a function that registers a script's keys, and invalidates those that have changed
   * meanwhile (rule 3).
   */
  noteScripts(observer: Observer, slots: { readonly tail: number }) {
    const tracker = this.byConnection.get(observer.connection)!;
    this.asking.add(tracker);
    this.#recent ??= new RecentChanges();
    const recent = this.#recent;
    const { end } = this.#history;
    return (keys: readonly string[] | null): void => {
      if (tracker.hasLeft) return;
      // The reply may still wait for earlier ones.
      tracker.slot = slots.tail;
      if (keys === null) {
        this.dropCache(tracker, slots.tail);
        return;
      }
      const kept = keys.filter((key) => {
        const revision = recent.since(end, key);
        if (revision !== null) this.#invalidate(tracker, key, revision);
        return revision === null || observer.tracking?.noLoop === true;
      });
      this.noteReads(observer, kept);
    };
  }

  /** The invalidation waits until the connection's slots before `slot` are answered. */
  dropCache(tracker: Tracker, slot: number): void {
    tracker.slot = slot;
    tracker.invalidateAll();
    this.due.add(tracker);
  }

  invalidateAll(): void {
    this.#forgetNames();
    for (const tracker of this.byConnection.values()) {
      tracker.invalidateAll();
      this.due.add(tracker);
    }
  }

  /** Returns false if it has stopped at the budget. */
  follow(budget: Budget): boolean {
    const { start, end } = this.#history;
    const gaps = this.#history.gaps + this.#history.restarts;
    const record = this.#record;
    if (gaps !== this.#gaps || (this.#position < start && this.#position < end)) {
      this.invalidateAll();
      this.#skipToEnd();
    }
    for (; this.#position < end && !budget.isSpent; this.#position = record.next) {
      record.read(this.#position);
      budget.spent += RECORD_WORK + this.#invalidateRecord();
    }
    if (this.#bytes > this.#bytesMax) this.#evict(budget);
    return !budget.isSpent;
  }

  /** It frees a share at once, because finding a Map's first entry can take long. */
  #evict(budget: Budget): void {
    for (const key of this.names.keys()) {
      if (this.#bytes <= this.#bytesMax - this.#bytesMax / EVICTED_SHARE || budget.isSpent) break;
      for (const tracker of this.#takeReaders(key)) this.#invalidate(tracker, key, 0);
      budget.spent += WORK.KEY;
    }
    if (this.#bytes > 2 * this.#bytesMax) this.invalidateAll();
  }

  #invalidateRecord(): number {
    const record = this.#record;
    if (record.kind === CHANGE.FLUSH) {
      this.invalidateAll();
      return INVALIDATION_WORK * this.byConnection.size;
    }
    this.#key = null;
    this.#work = 0;
    const work = this.#index.find(record, this.#matchPrefix);
    if (this.names.size === 0 && this.#recent === null) return work + this.#work;
    this.#key ??= latin1(record.key);
    this.#recent?.add(this.#key, this.#position, record.revision);
    if (this.#recent?.isFull === true) this.#recent = null;
    for (const tracker of this.#takeReaders(this.#key)) {
      // If the change is not reported, the name must stay tracked.
      const isReported = this.#report(tracker);
      if (!tracker.hasLeft && (!isReported || tracker.observer.tracking?.noLoop === true)) {
        this.noteReads(tracker.observer, [this.#key]);
      }
    }
    return work + this.#work + WORK.STEP * record.keyBytes;
  }

  readonly #matchPrefix = ({ tracker }: TrackedPrefix): void => void this.#report(tracker);

  /** False: its user may not read the key of the current record. */
  #report(tracker: Tracker): boolean {
    const { database, bytes, keyAt, keyBytes, revision } = this.#record;
    const { rights } = tracker.observer.login;
    this.#work += INVALIDATION_WORK;
    if (!mayRead(rights)) return false;
    if (!rights.allowsKey(ACCESS.READ, database, bytes, keyAt, keyBytes)) return false;
    this.#key ??= latin1(this.#record.key);
    this.#invalidate(tracker, this.#key, revision);
    return true;
  }

  #invalidate(tracker: Tracker, key: string, revision: number): void {
    if (tracker.hasLeft) return;
    tracker.invalidate(key, revision);
    this.due.add(tracker);
  }

  #takeReaders(key: string): Iterable<Tracker> {
    const readers = this.names.get(key);
    if (readers === undefined) return [];
    this.names.delete(key);
    this.#bytes -= NAME_BYTES + key.length + READER_BYTES * readers.size;
    return readers;
  }

  #setPrefixes(tracker: Tracker, names: readonly string[]): void {
    for (const prefix of tracker.prefixes) this.#index.remove(prefix);
    this.#prefixBytes += bytesOf(names) - bytesOf(tracker.prefixes.map(({ name }) => name));
    tracker.prefixes = names.map((name) => ({ name: latin1Bytes(name), isPrefix: true, tracker }));
    for (const prefix of tracker.prefixes) this.#index.add(prefix);
  }

  #forgetNames(): void {
    this.names = new Map();
    this.#bytes = 0;
  }

  #skipToEnd(): void {
    this.#position = this.#history.end;
    this.#gaps = this.#history.gaps + this.#history.restarts;
  }
}
