/**
 * This node's watchers, and which of them have work.
 *
 *   starting → idle ⇄ due or behind ⇄ stalled, or in the search
 *
 * 1. One pass over the new changes wakes the idle watchers that they concern. So a watcher costs
 *    nothing while other keys change.
 * 2. A watcher that needs older changes is *behind*. It waits in a queue of its own, and delays no
 *    other. If most of those changes are of other keys, the shared search finds its own.
 */
import { assert } from '../../base/assert.ts';
import { type Budget, WORK } from '../../core/budget/budget.ts';
import { CHANGE } from '../../core/engine/change-lane.ts';
import { type History, HistoryReader } from '../../core/engine/history.ts';
import type { Observer, WatchRequest } from '../../core/protocol/resp/watching.ts';
import { GROUPS_MAX } from '../../core/settings.ts';
import { Interest, interestName, RECORD_WORK } from './interest.ts';
import { NameIndex } from './name-index.ts';
import { Outlet, Outlets } from './outlets.ts';
import { Search } from './search.ts';
import { Watcher } from './watcher.ts';

const WAKE_WORK = 16 * WORK.STEP;
/** Positions that all interests, and that one, may keep. */
const MATCHES_MAX = 1024 * 1024;
const OWN_MATCHES_MAX = 16 * 1024;

export class Watchers {
  readonly all = new Set<Watcher>();
  readonly outlets = new Outlets();
  /** The watchers in `due` and in `behind` are served in turn. */
  readonly due = new Set<Watcher>();
  readonly behind = new Set<Watcher>();
  readonly search: Search<Watcher>;
  bytes = 0;
  /** By a watcher's group: how many there are, and how many of them have started. */
  readonly countOf = new Uint32Array(GROUPS_MAX);
  readonly startedOf = new Uint32Array(GROUPS_MAX);
  /** Rule 1 has passed the changes before this position. */
  position = 0;
  readonly #interests = new Map<string, Interest>();
  readonly #index: NameIndex<Interest>;
  readonly #history: History;
  readonly #record: HistoryReader;
  #wakeWork = 0;

  constructor(history: History, seed: number) {
    this.#history = history;
    this.#record = new HistoryReader(history);
    this.#index = new NameIndex(seed);
    this.search = new Search(seed);
  }

  find({ connection }: Observer, id: string): Watcher | null {
    return this.outlets.byConnection.get(connection)?.watchers.get(id) ?? null;
  }

  add(observer: Observer, request: WatchRequest, group: number): Watcher {
    const { byConnection } = this.outlets;
    const outlet = byConnection.get(observer.connection) ?? new Outlet(observer);
    const watcher = new Watcher(outlet, request, group);
    this.countOf[group]!++;
    byConnection.set(observer.connection, outlet);
    outlet.watchers.set(request.id, watcher);
    outlet.bytes += watcher.bytes;
    this.bytes += watcher.bytes;
    this.all.add(watcher);
    return watcher;
  }

  /** Starts a watcher whose position is set. `follow` must have reached the end of the history. */
  start(watcher: Watcher): void {
    assert(watcher.interest === null, 'watch', 'a watcher starts twice');
    const name = interestName(watcher);
    const interest = this.#interests.get(name) ?? new Interest(watcher.request, watcher.group);
    this.startedOf[watcher.group]!++;
    if (interest.count++ === 0) this.#index.add(interest);
    this.#interests.set(name, interest);
    watcher.interest = interest;
    this.enqueue(watcher);
  }

  remove(watcher: Watcher): void {
    const { outlet, interest, request } = watcher;
    watcher.hasEnded = true;
    for (const set of [this.all, this.due, this.behind, outlet.stalled]) set.delete(watcher);
    this.search.remove(watcher);
    outlet.watchers.delete(request.id);
    outlet.bytes -= watcher.bytes;
    this.bytes -= watcher.bytes;
    if (outlet.stalled.size === 0) this.outlets.full.delete(outlet);
    if (outlet.watchers.size === 0) this.outlets.byConnection.delete(outlet.observer.connection);
    this.countOf[watcher.group]!--;
    if (interest === null) return;
    this.startedOf[watcher.group]!--;
    interest.idle.delete(watcher);
    if (--interest.count > 0) return;
    this.#interests.delete(interestName(watcher));
    this.#index.remove(interest);
  }

  enqueue(watcher: Watcher): void {
    const { interest, position } = watcher;
    const isKnown = position === this.position || interest!.knows(position);
    if (isKnown) this.due.add(watcher);
    else if (watcher.trail?.needsSearch === true) {
      watcher.trail = null;
      this.search.add(watcher, interest!, { from: position, end: this.position });
    } else this.behind.add(watcher);
  }

  /** Makes the watcher idle, because it has had every change. */
  rest(watcher: Watcher): void {
    const interest = watcher.interest!;
    watcher.trail = null;
    interest.idle.add(watcher);
    if (interest.idle.size === interest.count) interest.dropMatches();
  }

  /** Makes an idle watcher due, so that it gets a push other than events. */
  rouse(watcher: Watcher): void {
    if (watcher.interest?.idle.delete(watcher) !== true) return;
    watcher.position = this.position;
    this.due.add(watcher);
  }

  stall(watcher: Watcher): void {
    watcher.outlet.stalled.add(watcher);
    this.outlets.full.add(watcher.outlet);
  }

  /**
   * Wakes the idle watchers that new changes concern (rule 1). Returns false if the history has
   * dropped changes that it had not read.
   */
  follow(budget: Budget): boolean {
    const { start, end } = this.#history;
    const record = this.#record;
    if (this.#interests.size === 0) this.position = end;
    else if (this.position < start) return false;
    for (; this.position < end && !budget.isSpent; this.position = record.next) {
      record.read(this.position);
      if (record.kind !== CHANGE.FLUSH) budget.spent += this.#index.find(record, this.#wake);
      else for (const interest of this.#interests.values()) this.#wake(interest);
      budget.spent += RECORD_WORK + this.#wakeWork;
      this.#wakeWork = 0;
    }
    return true;
  }

  readonly #wake = (interest: Interest): void => {
    this.#wakeWork += WAKE_WORK * (1 + interest.idle.size);
    if (!interest.isInScope(this.#record)) return;
    const share = Math.min(OWN_MATCHES_MAX, MATCHES_MAX / this.#interests.size);
    interest.addMatch(this.position, share);
    if (interest.idle.size === 0) return;
    for (const watcher of interest.idle) {
      watcher.position = this.position;
      this.due.add(watcher);
    }
    interest.idle.clear();
  };
}
