/**
 * Counts the bytes that may be evicted. The census is local to a replica, and costs a write nothing.
 *
 * 1. If all keys of a database may be evicted, or none, its table has the answer.
 * 2. The other tables are *mixed*. A walk in the background adds up their keys that must stay. A sample
 *    would not do, because a single queue may hold most of the bytes.
 * 3. The rest of a mixed table counts as evictable. So a cache that grows between two walks raises
 *    no alarm.
 */

import type { StoreState } from '../../engine/state.ts';
import { logicalBytesOf, type Table } from '../../engine/table/table.ts';
import { DATABASES } from '../../types.ts';
import type { Cache, Eviction } from './eviction.ts';
import { Walk } from './walk.ts';

const REST_MS_MIN = 1000;
/** The pause between walks grows by 1 ms per this many keys, which keeps them near 1 % of a core. */
const KEYS_PER_REST_MS = 100;

class Tally {
  /** The bytes that may not be evicted, by database. */
  readonly pinned = new Array<number>(DATABASES).fill(0);
  pinnedKeys = 0;
  evictableKeys = 0;
  /** The store's revision when the walk began. */
  readonly revision: number;
  readonly walk: Walk;

  constructor(state: StoreState, { scope, leased }: Eviction) {
    const { featureLevel } = state.settings!;
    this.revision = state.revision;
    this.walk = new Walk((record, database, table) => {
      const mayGo = scope.allows(database, record) && !leased.has(record.revision);
      if (mayGo && !scope.spares(table, record)) this.evictableKeys++;
      else {
        this.pinnedKeys++;
        this.pinned[database]! += logicalBytesOf(record, featureLevel);
      }
      return 1;
    });
  }
}

export class Census {
  readonly #state: StoreState;
  readonly #cache: Cache;
  /** The result of the last complete walk, or null if no walk has ended yet. */
  #last: Tally | null = null;
  #running: Tally | null = null;
  #restsUntil = 0;
  #isOutdated = true;

  constructor(state: StoreState, cache: Cache) {
    this.#cache = cache;
    this.#state = state;
  }

  get isRunning(): boolean {
    return this.#running !== null;
  }

  /** How far the running walk has come. */
  get position(): number {
    return this.#running?.walk.position ?? 0;
  }

  get evictableBytes(): number {
    let bytes = 0;
    for (const table of this.#tables()) {
      const pinned = this.#isMixed(table) ? (this.#last?.pinned[table.database] ?? 0) : 0;
      bytes += Math.max(0, table.logicalBytes - pinned);
    }
    return bytes;
  }

  /** True only if it is known that no key may be evicted. */
  get hasFoundNone(): boolean {
    const last = this.#isOutdated ? null : this.#last;
    const areAllPinned = last !== null && last.evictableKeys === 0 && last.pinnedKeys > 0;
    return this.#tables().every((table) => areAllPinned && this.#isMixed(table));
  }

  /**
   * Starts over after the settings or the tables have changed. The old figures hold until the next
   * walk ends.
   */
  restart(): void {
    this.#running = null;
    this.#isOutdated = true;
  }

  /** Visits about `most` keys if a walk is due, and returns their number. */
  advance(now: number, most: number): number {
    const state = this.#state;
    if (this.#running === null && !this.#isDue(now)) return 0;
    if (!this.#cache.eviction!.leased.isKnown) return 0;
    this.#running ??= new Tally(state, this.#cache.eviction!);
    const tally = this.#running;
    const mixed = this.#tables().filter((table) => this.#isMixed(table));
    const visited = tally.walk.advance(mixed, most);
    if (!tally.walk.isDone) return visited;
    this.#last = tally;
    this.#running = null;
    this.#isOutdated = false;
    const keys = tally.pinnedKeys + tally.evictableKeys;
    this.#restsUntil = now + REST_MS_MIN + Math.floor(keys / KEYS_PER_REST_MS);
    return visited;
  }

  #isDue(now: number): boolean {
    if (this.#isOutdated) return true;
    return now >= this.#restsUntil && this.#last!.revision !== this.#state.revision;
  }

  #tables(): Table[] {
    const { tables } = this.#state;
    const eviction = this.#cache.eviction;
    return tables.filter(({ database, keys }) => keys > 0 && eviction!.scope.hasDatabase(database));
  }

  #isMixed({ leaseKeys }: Table): boolean {
    const { scope } = this.#cache.eviction!;
    return scope.hasPrefixes || scope.hasAllNames || scope.isVolatile || leaseKeys > 0;
  }
}
