/**
 * Finds the changes of all watchers that are behind, in shared passes over a history (ADR 0037).
 * Native watches and etcd's watchers each have one search.
 *
 *   waiting ── a pass begins ──► ahead ── the pass reaches it ──► joined ──► released with a trail
 *
 * 1. A pass reads each change once, and finds its watchers by name. It only notes places, so a client
 *    that does not read neither holds it up nor makes it begin again.
 * 2. A pass never turns back. A watcher that comes meanwhile waits for the next one, so none starves.
 * 3. Watchers that are about equally far behind share a *tier*. Each tier has its own passes, and the
 *    tiers take turns. So a watcher that has missed little does not wait for the whole history.
 * 4. A watcher is released when its trail is full, or the pass has left the history at either end.
 *    It is served at once. In a queue it would fall behind again, and might never become current.
 */
import { Heap } from '../../base/heap.ts';
import { type Budget, WORK } from '../../core/budget/budget.ts';
import { type Key, type Named, NameIndex } from './name-index.ts';
import { type Place, placesMaxOf, Trail } from './trail.ts';

/** The distances in one tier differ by at most this factor. */
const TIER_FACTOR = 16;
const READ_WORK = 32 * WORK.STEP;

/** A history, as one turn of the search sees it. */
export interface Searched<Watcher> {
  /** The first position, and the one after the last. */
  readonly start: number;
  readonly end: number;
  /** The number of the node's watchers, each of which may hold a trail. */
  readonly watcherCount: number;
  /** Reads the change at the place, moves the place on, and returns the keys that it concerns. */
  read(place: Place): Key | 'all' | 'none';
  /** Whether the watcher wants the change that was read last, which matches its name. */
  isWanted(watcher: Watcher): boolean;
  release(watcher: Watcher, trail: Trail): void;
}

interface Query<Watcher> extends Named {
  readonly watcher: Watcher;
  readonly from: number;
  readonly number: number;
  readonly tier: Tier<Watcher>;
  readonly trail: Trail;
}

class Tier<Watcher> {
  readonly rank: number;
  /** The number of its watchers. A tier without watchers is dropped. */
  size = 0;
  readonly waiting = new Set<Query<Watcher>>();
  /** It also has the queries of removed watchers, until the pass reaches them. */
  readonly ahead = new Heap<Query<Watcher>>(
    (left, right) => left.from - right.from || left.number - right.number,
  );
  readonly joined = new Set<Query<Watcher>>();
  /** The joined queries whose trails are full. The pass goes on once they are released. */
  readonly full = new Set<Query<Watcher>>();
  readonly index: NameIndex<Query<Watcher>>;
  /** The pass reads this place next. */
  readonly place: Place = { position: 0, offset: 0 };

  constructor(rank: number, seed: number) {
    this.rank = rank;
    this.index = new NameIndex(seed);
  }
}

export class Search<Watcher> {
  /** The number of changes that the passes have read so far. */
  reads = 0;
  readonly #queries = new Map<Watcher, Query<Watcher>>();
  /** In the order of their turns. */
  #tiers: Tier<Watcher>[] = [];
  readonly #seed: number;
  #nextNumber = 0;

  constructor(seed: number) {
    this.#seed = seed;
  }

  get size(): number {
    return this.#queries.size;
  }

  has(watcher: Watcher): boolean {
    return this.#queries.has(watcher);
  }

  /** The watcher needs its changes from the position `from` on. `end` is that of the history. */
  add(watcher: Watcher, { name, isPrefix }: Named, { from, end }: { from: number; end: number }) {
    let rank = 0;
    for (let reach = TIER_FACTOR; reach < end - from; reach *= TIER_FACTOR) rank++;
    const tier = this.#tiers.find((each) => each.rank === rank) ?? new Tier(rank, this.#seed);
    if (tier.size++ === 0) this.#tiers.push(tier);
    const number = this.#nextNumber++;
    const query = { watcher, name, isPrefix, from, number, tier, trail: new Trail() };
    this.#queries.set(watcher, query);
    tier.waiting.add(query);
  }

  remove(watcher: Watcher): void {
    const query = this.#queries.get(watcher);
    if (query === undefined) return;
    const { tier } = query;
    this.#queries.delete(watcher);
    tier.waiting.delete(query);
    tier.full.delete(query);
    if (tier.joined.delete(query)) tier.index.remove(query);
    if (--tier.size === 0) this.#tiers = this.#tiers.filter((each) => each !== tier);
  }

  step(history: Searched<Watcher>, budget: Budget): void {
    while (this.#tiers.length > 0 && !budget.isSpent) {
      const tier = this.#tiers.shift()!;
      this.#tiers.push(tier);
      while (tier.size > 0 && !budget.isSpent) this.#advance(tier, history, budget);
    }
  }

  #advance(tier: Tier<Watcher>, history: Searched<Watcher>, budget: Budget): void {
    const { waiting, ahead, joined, full, place } = tier;
    if (joined.size + ahead.size === 0) {
      for (const query of waiting) ahead.push(query);
      budget.spent += waiting.size * WORK.CELL;
      waiting.clear();
    }
    const next = ahead.peek()?.from ?? Number.POSITIVE_INFINITY;
    if (joined.size === 0) Object.assign(place, { position: next, offset: 0 });
    if (next <= place.position) budget.spent += this.#join(ahead.pop()!);
    else if (full.size > 0) this.#release(full, history, budget);
    else if (place.position >= history.start && place.position < history.end) {
      this.#read(tier, history, Math.min(next, history.end), budget);
    } else this.#release(joined, history, budget);
  }

  /** Returns the work. */
  #join(query: Query<Watcher>): number {
    if (this.#queries.get(query.watcher) !== query) return WORK.KEY;
    query.tier.joined.add(query);
    query.tier.index.add(query);
    return WORK.KEY + query.name.length;
  }

  /**
   * Reads changes up to the position `end`, and notes their places for the watchers that they
   * concern (rule 1).
   */
  #read(tier: Tier<Watcher>, history: Searched<Watcher>, end: number, budget: Budget): void {
    const { joined, index, place, full } = tier;
    const placesMax = placesMaxOf(history.watcherCount);
    let { position, offset } = place;
    const visit = (query: Query<Watcher>): void => {
      budget.spent += WORK.CELL;
      if (!history.isWanted(query.watcher)) return;
      query.trail.add(position, offset);
      if (query.trail.size >= placesMax) full.add(query);
    };
    for (; position < end && full.size === 0 && !budget.isSpent; { position, offset } = place) {
      const keys = history.read(place);
      budget.spent += READ_WORK;
      if (keys === 'none') continue;
      this.reads++;
      if (keys === 'all') joined.forEach(visit);
      else {
        const work = index.find(keys, visit);
        budget.spent += work;
      }
    }
  }

  /** Takes these queries out of the pass, and has their watchers served at once (rule 4). */
  #release(queries: Set<Query<Watcher>>, history: Searched<Watcher>, budget: Budget): void {
    for (const { watcher, name, trail, tier } of queries) {
      if (budget.isSpent) return;
      budget.spent += WORK.KEY + name.length;
      Object.assign(trail.end, tier.place);
      this.remove(watcher);
      history.release(watcher, trail);
    }
  }
}
