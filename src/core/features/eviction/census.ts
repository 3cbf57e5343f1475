/**
 * Counts the bytes that may be evicted. The census is local to a replica, and usually costs a write nothing.
 *
 * 1. If all keys of a database may be evicted, or none, its table has the answer.
 * 2. The other tables are *mixed*. A walk in the background adds up their keys that must stay. A sample
 *    would not do, because a single queue may hold most of the bytes.
 * 3. The rest of a mixed table counts as evictable. So a cache that grows between two walks raises
 *    no alarm.
 * 4. To keep a cache at its size, that figure is too late. So a *metering* census also follows each
 *    write. Whether a key may go can change without one, as for leases, so each walk corrects the sums.
 *    They are too low until the first walk ends, which evicts nothing in error.
 */

import type { StoreState } from '../../engine/state.ts';
import {
  HEAD_ONLY,
  newRecordView,
  type RecordView,
  readRecord,
} from '../../engine/table/record.ts';
import { logicalBytesOf, type Meter, type Table } from '../../engine/table/table.ts';
import { DATABASES } from '../../types.ts';
import type { Cache, Eviction } from './eviction.ts';
import { Walk } from './walk.ts';

const REST_MS_MIN = 1000;
/** The pause between walks grows by 1 ms per this many keys, which keeps them near 1 % of a core. */
const KEYS_PER_REST_MS = 100;

const mayEvict = ({ scope, leased }: Eviction, table: Table, record: RecordView): boolean =>
  scope.allows(table.database, record) &&
  !leased.has(record.revision) &&
  !scope.spares(table, record);

class Tally {
  /** The bytes that may be evicted among the keys that the walk has passed, by database. */
  readonly evictable = new Float64Array(DATABASES);
  /** The bytes that may not be evicted, by database. */
  readonly pinned = new Array<number>(DATABASES).fill(0);
  pinnedKeys = 0;
  evictableKeys = 0;
  /** The store's revision when the walk began. */
  readonly revision: number;
  readonly walk: Walk;

  constructor(state: StoreState, eviction: Eviction) {
    const { featureLevel } = state.settings!;
    this.revision = state.revision;
    this.walk = new Walk((record, database, table) => {
      const bytes = logicalBytesOf(record, featureLevel);
      if (mayEvict(eviction, table, record)) {
        this.evictableKeys++;
        this.evictable[database]! += bytes;
      } else {
        this.pinnedKeys++;
        this.pinned[database]! += bytes;
      }
      return 1;
    });
  }
}

export class Census implements Meter {
  readonly #state: StoreState;
  readonly #cache: Cache;
  /** The result of the last complete walk, or null if no walk has ended yet. */
  #last: Tally | null = null;
  #running: Tally | null = null;
  #restsUntil = 0;
  #isOutdated = true;
  /** The bytes that may be evicted, by database. Null: the census is not metering (rule 4). */
  #metered: Float64Array | null = null;
  readonly #record = newRecordView();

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

  get isMetering(): boolean {
    return this.#metered !== null;
  }

  /** Whether eviction waits for the running walk, which should therefore hurry. */
  get isAwaited(): boolean {
    return this.isMetering && this.#isOutdated;
  }

  /** The bytes that may be evicted now, or less. It is 0 unless the census is metering. */
  get meteredBytes(): number {
    let bytes = 0;
    for (const { meter, database } of this.#state.tables) {
      if (meter !== this) continue;
      bytes += Math.max(0, this.#metered![database]!, this.#running?.evictable[database] ?? 0);
    }
    return bytes;
  }

  /** Follows the writes to all tables in the scope. Call it again for new ones, while no entry is half applied. */
  meter(): void {
    if (this.#metered === null) this.restart();
    this.#metered ??= new Float64Array(DATABASES);
    for (const table of this.#state.tables) {
      if (table.meter === this || !this.#cache.eviction!.scope.hasDatabase(table.database))
        continue;
      table.meter = this;
      this.#metered[table.database] = 0;
      this.restart();
    }
  }

  stopMetering(): void {
    this.#metered = null;
    for (const table of this.#state.tables) table.meter = null;
  }

  count(table: Table, address: number, sign: number): void {
    const { slab, database, level } = table;
    readRecord(slab.bytesAt(address), slab.offsetAt(address), this.#record, HEAD_ONLY);
    if (!mayEvict(this.#cache.eviction!, table, this.#record)) return;
    const bytes = sign * logicalBytesOf(this.#record, level);
    this.#metered![database]! += bytes;
    const tally = this.#running;
    if (tally !== null && table.hashHigh >>> 0 < tally.walk.position)
      tally.evictable[database]! += bytes;
  }

  get evictableBytes(): number {
    if (this.isMetering && !this.#isOutdated) return this.meteredBytes;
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
    this.#metered?.set(tally.evictable);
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
    if (this.isMetering) return true;
    return scope.hasPrefixes || scope.hasAllNames || scope.isVolatile || leaseKeys > 0;
  }
}
