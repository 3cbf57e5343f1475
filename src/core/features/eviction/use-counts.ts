/**
 * Tracks how often and how recently keys were used, by their hash. The counts are local to a
 * replica (ADR 0068).
 *
 * 1. Under LRU a key's rank is the time of its last use, and nothing else. *Ticks* order the uses within
 *    one second. They advance as keys are used.
 * 2. Under LFU the rank is the key's *weight*, to which each use adds 1. So a scan of cold keys
 *    displaces no warm one. Weights fade with the ticks, which here advance as new keys enter the
 *    cache: the more it misses, the faster it forgets. They also fade with each minute in which
 *    their key is idle.
 * 3. Under LFU a key that was used very lately ranks above all others. That gives a new key time for its
 *    second use, like the window of W-TinyLFU.
 * 4. There are two or three cells for each key. So a key that returns soon has its weight back, like
 *    a ghost of S3-FIFO. A full bucket forgets its lowest rank.
 *
 *   a bucket   8 ids · 8 marks (u16 tick of the last use, u16 weight) · 8 times in seconds
 */
import { SHARDS, shardOf } from '../../engine/table/shard.ts';

const WAYS = 8;
const MARKS = WAYS;
const TIMES = 2 * WAYS;
const BUCKET_WORDS = 3 * WAYS;
const BUCKETS_MIN = 2;
const CELLS_PER_KEY = 2;
const KEYS_PER_FIT = 64;
const TWO_32 = 0x1_0000_0000;
const NO_CELLS = new Int32Array(0);

/**
 * The cache turns over once in this many ticks: as many keys as it holds are added, or under LRU
 * are used.
 */
const TURNOVER_TICKS = 64;
/** A shorter window loses sessions, and a shorter half-life loses warm keys to scans (bench/cache). */
const WINDOW_TICKS = 24;
const HALF_LIFE_TICKS = 3 * TURNOVER_TICKS;
/** The weight of one use. */
const USE = 256;
const WEIGHT_MAX = 255 * USE;
/** This bonus ranks a recently used key above every weight (rule 3). */
const WINDOW_RANK = 0x1_0000;
/** Ranks are small integers, so that V8 need not box them. */
const RANK_MAX = 0x7fff_ffff;
/** Under LRU, ticks no longer order the keys that have been idle for this long. */
const FINE_SECONDS = 0x4000;

/** Returns a key's id, which differs between databases. The id is signed, so that V8 need not box it. */
export const idOf = (database: number, hashHigh: number): number =>
  hashHigh ^ Math.imul(database, 0x9e37_79b1);

const bucketOf = (cells: Int32Array, id: number): number =>
  BUCKET_WORDS * Math.floor((((id << 6) >>> 0) * (cells.length / BUCKET_WORDS)) / TWO_32);

export class UseCounts {
  /** Whether keys are ranked by frequency (LFU) instead of recency (LRU). */
  isByFrequency = false;
  /** About how many keys may be evicted. Each eviction brings the leader's estimate. */
  cacheKeys = 0;
  /** The node's clock in seconds, or -1 until the node sets it. */
  #seconds = -1;
  #firstSecond = 0;
  #tick = 0;
  #keysUntilTick = 1;
  #newKeys = 0;
  #bucketsWanted = BUCKETS_MIN;
  /** The cells are sharded like a table, so that each resize is short. */
  readonly #shards = new Array<Int32Array>(SHARDS).fill(NO_CELLS);
  readonly #countKeys: () => number;

  constructor(countKeys: () => number) {
    this.#countKeys = countKeys;
  }

  get bytes(): number {
    return this.#shards.reduce((sum, cells) => sum + cells.byteLength, 0);
  }

  setClock(seconds: number): void {
    if (this.#seconds < 0) this.#firstSecond = seconds;
    this.#seconds = seconds;
  }

  /** Recomputes how many buckets are needed. Call it when the number of keys may have jumped. */
  fit(): void {
    const keys = this.#countKeys();
    this.#newKeys = 0;
    this.cacheKeys = Math.min(this.cacheKeys, keys);
    this.#bucketsWanted = Math.max(BUCKETS_MIN, Math.ceil((CELLS_PER_KEY * keys) / SHARDS / WAYS));
  }

  /** Only a key in the scope of eviction makes weights fade. */
  noteNewKey(isInScope: boolean): void {
    if (++this.#newKeys === KEYS_PER_FIT) this.fit();
    if (!isInScope) return;
    this.cacheKeys++;
    if (this.isByFrequency) this.#countTowardsTick();
  }

  #countTowardsTick(): void {
    if (--this.#keysUntilTick > 0) return;
    this.#tick = (this.#tick + 1) & 0xffff;
    this.#keysUntilTick = Math.ceil(this.cacheKeys / TURNOVER_TICKS);
  }

  note(id: number): void {
    const cells = this.#cellsFor(id);
    const bucket = bucketOf(cells, id);
    let at = find(cells, bucket, id);
    // One hot key must not make the ticks run, or they would wrap around within a second.
    const isFirstInTick = at < 0 || cells[at + MARKS]! >>> 16 !== this.#tick;
    if (isFirstInTick && !this.isByFrequency) this.#countTowardsTick();
    let weight = USE;
    if (at < 0) at = this.#lowestIn(cells, bucket);
    else weight = Math.min(WEIGHT_MAX, this.#weightAt(cells, at) + USE);
    cells[at] = id;
    cells[at + MARKS] = (this.#tick << 16) | weight;
    cells[at + TIMES] = this.#seconds;
  }

  /** Returns the key's rank, or 0 if no use of it is known. The lowest rank is evicted first. */
  rankOf(id: number): number {
    const at = this.#cellOf(id);
    return at < 0 ? 0 : this.#rankAt(this.#shards[shardOf(id)]!, at);
  }

  /** The key's weight, in uses. */
  frequencyOf(id: number): number {
    const at = this.#cellOf(id);
    return at < 0 ? 0 : Math.round(this.#weightAt(this.#shards[shardOf(id)]!, at) / USE);
  }

  /** A key without a known use has been idle since the counting began. */
  idleSecondsOf(id: number): number {
    const at = this.#cellOf(id);
    return this.#secondsSince(at < 0 ? 0 : this.#shards[shardOf(id)]![at + TIMES]!);
  }

  /** Returns the index of the key's cell in its shard, or -1 if the key has no cell. */
  #cellOf(id: number): number {
    const cells = this.#shards[shardOf(id)]!;
    return cells === NO_CELLS ? -1 : find(cells, bucketOf(cells, id), id);
  }

  #secondsSince(second: number): number {
    return Math.max(0, this.#seconds - Math.max(this.#firstSecond, second));
  }

  #ageOf(mark: number): number {
    return (this.#tick - (mark >>> 16)) & 0xffff;
  }

  #weightAt(cells: Int32Array, at: number): number {
    const mark = cells[at + MARKS]!;
    const age = this.#ageOf(mark);
    const halvings = (age / HALF_LIFE_TICKS) | 0;
    if (halvings >= 16) return 0;
    // A straight line between two halvings is close enough, and the same in every engine.
    const share = 1 - (age % HALF_LIFE_TICKS) / (2 * HALF_LIFE_TICKS);
    const idleMinutes = (this.#secondsSince(cells[at + TIMES]!) / 60) | 0;
    return (((mark & 0xffff) * share) / (1 + idleMinutes)) >> halvings;
  }

  #rankAt(cells: Int32Array, at: number): number {
    const mark = cells[at + MARKS]!;
    if (mark === 0) return 0;
    const age = this.#ageOf(mark);
    const idle = this.#secondsSince(cells[at + TIMES]!);
    if (this.isByFrequency) {
      return 1 + this.#weightAt(cells, at) + (age < WINDOW_TICKS ? WINDOW_RANK : 0);
    }
    return RANK_MAX - (idle < FINE_SECONDS ? (idle << 16) + age : (FINE_SECONDS << 16) + idle);
  }

  #lowestIn(cells: Int32Array, bucket: number): number {
    let lowest = bucket;
    let lowestRank = RANK_MAX;
    for (let at = bucket; at < bucket + WAYS && lowestRank > 0; at++) {
      const rank = this.#rankAt(cells, at);
      if (rank >= lowestRank) continue;
      lowest = at;
      lowestRank = rank;
    }
    return lowest;
  }

  /** Each shard grows at a size of its own, so that they do not all grow in one turn. */
  #cellsFor(id: number): Int32Array {
    const shard = shardOf(id);
    const before = this.#shards[shard]!;
    const words = this.#bucketsWanted * BUCKET_WORDS;
    const isLarge = before.length > 16 * words;
    if (before.length >= words && !isLarge) return before;
    const buckets = Math.ceil(this.#bucketsWanted * (1.25 + shard / SHARDS / 2));
    const cells = new Int32Array(buckets * BUCKET_WORDS);
    // After a flush all shards shrink at once. Copying them would stall the node.
    if (!isLarge) this.#copy(before, cells);
    this.#shards[shard] = cells;
    return cells;
  }

  #copy(source: Int32Array, target: Int32Array): void {
    for (let bucket = 0; bucket < source.length; bucket += BUCKET_WORDS) {
      for (let from = bucket; from < bucket + WAYS; from++) {
        const mark = source[from + MARKS]!;
        if (mark === 0) break;
        const to = this.#lowestIn(target, bucketOf(target, source[from]!));
        if (this.#rankAt(target, to) > this.#rankAt(source, from)) continue;
        target[to] = source[from]!;
        target[to + MARKS] = mark;
        target[to + TIMES] = source[from + TIMES]!;
      }
    }
  }
}

function find(cells: Int32Array, bucket: number, id: number): number {
  for (let at = bucket; at < bucket + WAYS; at++) if (cells[at] === id) return at;
  return -1;
}
