/**
 * How a leader finds victims. The sweep only reads the store.
 *
 * A hand sweeps over the hashes, through all databases at once. Of the keys in each stretch that may
 * be evicted, those with the lowest ranks are the candidates. Hashes are random, so a stretch is a fair
 * sample. Slots and use counts both lie in the order of hashes, so it costs few cache misses.
 */
import type { StoreState } from '../../engine/state.ts';
import {
  HEAD_ONLY,
  hasPassed,
  newRecordView,
  type RecordView,
  readRecord,
} from '../../engine/table/record.ts';
import { SHARDS, shardOf } from '../../engine/table/shard.ts';
import type { Table } from '../../engine/table/table.ts';
import type { Eviction } from './eviction.ts';
import { keyDeadlineOf } from './scope.ts';
import { idOf } from './use-counts.ts';

const HASHES = 0x1_0000_0000;
const SHARD_HASHES = HASHES / SHARDS;
const CANDIDATES_MAX = 32;
/** The hand moves by about this many keys at a time. */
const STRIDE_KEYS = 64;
/** A stretch ends after this many keys, even if few of them may be evicted. */
const STRETCH_KEYS_MAX = 8192;
/** The estimate of the cache's size keeps this share of earlier stretches. */
const MEMORY = 7 / 8;

export class Sweep {
  /**
   * The number of candidates from the last stretch. The arrays below hold them, lowest rank first,
   * and are valid until the store's next step.
   */
  count = 0;
  readonly ids = new Int32Array(CANDIDATES_MAX);
  readonly databases = new Uint8Array(CANDIDATES_MAX);
  readonly #addresses = new Uint32Array(CANDIDATES_MAX);
  readonly #ranks = new Float64Array(CANDIDATES_MAX);
  /** The ids of victims whose entry is not applied yet. The sweep passes over them. */
  readonly chosen = new Set<number>();
  /** Stores prefetched bytes, so that the compiler cannot remove the reads. */
  touched = 0;
  #hand = 0;
  #rounds = 0;
  /** The number of hashes that the hand has passed since the last candidate. */
  #barren = 0;
  #seenKeys = 0;
  #seenHashes = 0;
  #evictable = 0;
  readonly #state: StoreState;
  readonly #record = newRecordView();

  constructor(state: StoreState) {
    this.#state = state;
  }

  /** Whether the hand has gone a whole round without finding a candidate. */
  get isBarren(): boolean {
    return this.#barren >= HASHES;
  }

  /** About how many keys may be evicted. */
  get cacheKeys(): number {
    return this.#seenHashes === 0 ? 0 : Math.ceil((this.#seenKeys / this.#seenHashes) * HASHES);
  }

  beginRound(): void {
    this.#barren = 0;
  }

  /** Sweeps one stretch, and keeps one key in `sample`. Returns how many keys it has visited. */
  next(eviction: Eviction, sample: number): number {
    const tables = this.#state.tables.filter(
      ({ database, keys }) => keys > 0 && eviction.scope.hasDatabase(database),
    );
    const { slab } = this.#state;
    const keys = tables.reduce((sum, table) => sum + table.keys, 0);
    const stride = Math.ceil((HASHES * STRIDE_KEYS) / (keys + 1));
    const isPicky = isPickyAbout(eviction, tables);
    let visited = 0;
    let passed = 0;
    this.count = 0;
    this.#evictable = 0;
    while (this.#evictable < sample * CANDIDATES_MAX && visited < STRETCH_KEYS_MAX) {
      const from = this.#hand;
      const shardEnd = (shardOf(from) + 1) * SHARD_HASHES;
      const to = Math.min(from + stride, shardEnd, from + HASHES - passed);
      for (const table of tables) visited += this.#visit(eviction, table, to, isPicky);
      passed += to - from;
      this.#hand = to % HASHES;
      if (to === HASHES) this.#rounds++;
      if (passed === HASHES) break;
    }
    this.count = Math.min(this.count, Math.ceil(this.#evictable / sample));
    // These loads do not depend on each other, so their cache misses overlap.
    for (let at = 0; at < this.count; at++) this.touched ^= slab.prefetch(this.#addresses[at]!);
    this.#barren = this.count === 0 ? this.#barren + passed : 0;
    this.#seenKeys = MEMORY * this.#seenKeys + this.#evictable;
    this.#seenHashes = MEMORY * this.#seenHashes + passed;
    return visited;
  }

  /** Returns a candidate's record, in a view that the next call overwrites. */
  recordOf(candidate: number): RecordView {
    return this.#read(this.#addresses[candidate]!);
  }

  #read(address: number): RecordView {
    const { slab } = this.#state;
    readRecord(slab.bytesAt(address), slab.offsetAt(address), this.#record, HEAD_ONLY);
    return this.#record;
  }

  #visit(eviction: Eviction, table: Table, to: number, isPicky: boolean): number {
    const { shards, database } = table;
    const from = this.#hand;
    const shard = shards[shardOf(from)]!;
    if (shard.count === 0) return 0;
    const { slots } = shard;
    const { counts, named } = eviction;
    const isRandom = named.maxmemoryPolicy.endsWith('random');
    const isByDeadline = named.maxmemoryPolicy === 'volatile-ttl';
    let visited = 0;
    for (let at = 2 * shard.home(from); at < slots.length && slots[at]! < to; at += 2) {
      if (slots[at + 1] === 0 || slots[at]! < from) continue;
      visited++;
      if (isPicky && !this.#mayEvict(eviction, database, this.#read(slots[at + 1]!))) continue;
      const id = idOf(database, slots[at]! | 0);
      let rank: number;
      if (isByDeadline) rank = keyDeadlineOf(this.#record);
      else rank = isRandom ? shuffled(id + this.#rounds) : counts.rankOf(id);
      const isLow = this.count < CANDIDATES_MAX || rank < this.#ranks[CANDIDATES_MAX - 1]!;
      if (isLow && this.chosen.has(id)) continue;
      // Only candidates are tested, so that the sweep need not read every record.
      if (isLow && eviction.scope.spares(table, this.#read(slots[at + 1]!))) continue;
      this.#evictable++;
      if (!isLow) continue;
      const place = this.#makePlace(rank);
      this.ids[place] = id;
      this.databases[place] = database;
      this.#addresses[place] = slots[at + 1]!;
    }
    return visited;
  }

  #mayEvict({ scope, leased }: Eviction, database: number, record: RecordView): boolean {
    if (!scope.allows(database, record) || leased.has(record.revision)) return false;
    return !hasPassed(record.deadline, this.#state.logTime);
  }

  /** Frees and returns the place for a candidate of this rank. The highest rank may drop out. */
  #makePlace(rank: number): number {
    if (this.count < CANDIDATES_MAX) this.count++;
    let place = this.count - 1;
    for (; place > 0 && this.#ranks[place - 1]! > rank; place--) {
      this.#ranks[place] = this.#ranks[place - 1]!;
      this.ids[place] = this.ids[place - 1]!;
      this.databases[place] = this.databases[place - 1]!;
      this.#addresses[place] = this.#addresses[place - 1]!;
    }
    this.#ranks[place] = rank;
    return place;
  }
}

/** Whether the sweep must read each record. It need not if every key of these tables may be evicted. */
function isPickyAbout({ scope, leased }: Eviction, tables: readonly Table[]): boolean {
  if (scope.hasPrefixes || scope.isVolatile || !leased.isEmpty) return true;
  return tables.some(({ leaseKeys }) => leaseKeys > 0);
}

function shuffled(word: number): number {
  const half = Math.imul(word ^ (word >>> 16), 0x85eb_ca6b);
  return Math.imul(half ^ (half >>> 13), 0xc2b2_ae35) >>> 2;
}
