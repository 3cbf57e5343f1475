/**
 * state-machine-safety: a leader evicts no more than its limits ask for, and not the keys that it should keep.
 *
 * 1. A leader chooses victims by the state that it has applied, less the victims that it has in flight. For
 *    each victim, the reference must have exceeded `maxmemory` or the cache's size by that count.
 * 2. The rule is silent where a leader also counts what the log does not show: near the quota, while the
 *    cache is exhausted, while a member is short of memory, and while groups with a home group together exceed `maxmemory`.
 * 3. Under LRU and `volatile-ttl`, the victims must on average be among the keys that should go first. The
 *    log shows no reads, so this counts only writes as uses, and only the keys of cache-clients.ts.
 */
import { dataGroupCount } from '../../../src/core/router/ring.ts';
import { violate } from '../online/violate.ts';
import { isEvicting, isExhausted, isInScope, shareOf } from '../reference/eviction.ts';
import { DATABASES, type Place, quotaOfStored, type StoredKey } from '../reference/key-space.ts';
import type { ReferenceStore } from '../reference/store.ts';

/** A leader evicts this share of its limit more than the excess (ADR 0068). */
const EXTRA_SHARE = 1 / 128;
/** Without a setting, the caches of a node take this share of its stores' memory. */
const MEMORY_SHARE = 7 / 8;
/** Under a smaller quota, the writes in flight alone may be a reason to evict. */
const QUOTA_BYTES_MIN = 16 * 1024 * 1024;
/** Rule 3 judges the first victims that had enough rivals. Random victims would have a mean rank of 0.5. */
const ORDER = {
  victimsMax: 200,
  rivalsMin: 6,
  prefix: 'cache:',
};

/** The highest mean rank that is allowed after so many victims. A short run shows only a gross fault. */
const meanRankMaxOf = (victims: number): number =>
  victims < 10 ? 1 : victims < 30 ? 0.8 : victims < 100 ? 0.55 : 0.45;

/** What a leader knew when it proposed an entry of victims. */
export interface Choice {
  readonly node: number;
  readonly term: number;
  readonly appliedIndex: number;
  /** Victims count as in flight only for the evictor that has chosen them. */
  readonly evictor: object;
  /** The memory of its node's stores, divided by their number. */
  readonly memoryBytes: number;
}

/** The reference's sizes and limits after an entry. */
interface Sizes {
  readonly storedBytes: number;
  readonly shareBytes: number;
  readonly cacheBytes: number;
  /** The group's part of `cache-size`. Null: the node's memory decides. */
  readonly cacheBytesMax: number | null;
}

export class EvictionCheck {
  /** Both are by index. An index has no sizes if rule 2 applies to it. */
  readonly #choices = new Map<number, Choice>();
  readonly #sizes = new Map<number, Sizes>();
  readonly #evicted: { index: number; evictor: object; bytes: number }[] = [];
  /** The current entry's victims. They are ranked after it, so that they are no rivals of each other. */
  readonly #unranked: { key: string; stored: StoredKey }[] = [];
  readonly #ranks: number[] = [];
  /** The revision at each evictor's first victim. Its node may know no use of an older key. */
  readonly #firstRevisions = new WeakMap<object, number>();
  /** The last revision without eviction or under LFU. A store does not know the order of the uses until then. */
  #uncountedRevision = 0;
  #exhaustedAt = 0;

  /** A refused proposal has the index of the entry before it, whose choice must stay. */
  proposed(index: number, choice: Choice): void {
    if (this.#choices.get(index)?.term !== choice.term) this.#choices.set(index, choice);
  }

  afterEntry(index: number, store: ReferenceStore): void {
    for (const { key, stored } of this.#unranked.splice(0)) this.#checkOrder(store, key, stored);
    const isByFrequency = store.settings.named.maxmemoryPolicy.endsWith('lfu');
    if (!isEvicting(store) || isByFrequency) this.#uncountedRevision = store.revision;
    if (!isEvicting(store)) return;
    const { quotaBytes, named, groupCount } = store.settings;
    if (isExhausted(store)) this.#exhaustedAt = index;
    if (quotaBytes < QUOTA_BYTES_MIN) return;
    let cacheBytes = 0;
    for (const { key, stored } of keysInScope(store))
      cacheBytes += quotaOfStored(key, stored, store.settings.featureLevel);
    const unset = named.maxmemory > 0 ? Number.POSITIVE_INFINITY : null;
    this.#sizes.set(index, {
      storedBytes: store.keys.logicalBytes,
      shareBytes: shareOf(store),
      cacheBytes,
      cacheBytesMax: named.cacheSize > 0 ? named.cacheSize / dataGroupCount(groupCount) : unset,
    });
  }

  /** The entry at `index`, of `term`, is about to evict the victim. */
  evicting(
    { index, term }: Record<'index' | 'term', number>,
    store: ReferenceStore,
    victim: Place,
  ) {
    const stored = store.keys.databases[victim.database]!.get(victim.key)!;
    const choice = this.#choices.get(index);
    if (choice?.term !== term) return;
    const { evictor, appliedIndex } = choice;
    if (!this.#firstRevisions.has(evictor)) this.#firstRevisions.set(evictor, store.revision);
    if (stored.revision > Math.max(this.#firstRevisions.get(evictor)!, this.#uncountedRevision))
      this.#unranked.push({ key: victim.key, stored });
    const sizes = this.#sizes.get(appliedIndex);
    let freedBytes = 0;
    for (const it of this.#evicted)
      if (it.evictor === evictor && it.index > appliedIndex) freedBytes += it.bytes;
    const bytes = quotaOfStored(victim.key, stored, store.settings.featureLevel);
    const last = this.#evicted.at(-1);
    if (last?.index === index) last.bytes += bytes;
    else this.#evicted.push({ index, evictor, bytes });
    if (sizes === undefined || this.#exhaustedAt >= appliedIndex) return;
    const { storedBytes, shareBytes, cacheBytes } = sizes;
    const cacheBytesMax = sizes.cacheBytesMax ?? MEMORY_SHARE * choice.memoryBytes;
    const isOver = (used: number, limit: number): boolean =>
      used - freedBytes > limit * (1 - EXTRA_SHARE);
    if (isOver(storedBytes, shareBytes) || isOver(cacheBytes, cacheBytesMax)) return;
    violate(
      'state-machine-safety',
      `the key ${victim.key} is evicted while the reference is below every limit\n` +
        `  The leader, node ${choice.node}, chose it when it had applied index ${appliedIndex}.\n` +
        `  The group then had ${storedBytes} bytes, and its share of maxmemory was ${shareBytes}.\n` +
        `  The keys in the scope of eviction had ${cacheBytes} bytes, and the cache's size was ${cacheBytesMax}.\n` +
        `  The victims that this leader had chosen before, but not yet applied, free ${freedBytes} bytes.`,
    );
  }

  #checkOrder(store: ReferenceStore, key: string, stored: StoredKey): void {
    const policy = store.settings.named.maxmemoryPolicy;
    const isByDeadline = policy === 'volatile-ttl';
    if (!(isByDeadline || policy.endsWith('lru')) || !key.startsWith(ORDER.prefix)) return;
    if (this.#ranks.length === ORDER.victimsMax) return;
    const ageOf = (it: StoredKey): number => (isByDeadline ? it.deadline : it.revision);
    const isRival = (it: { key: string; stored: StoredKey }): boolean =>
      it.key.startsWith(ORDER.prefix) && it.stored.value !== 'leased';
    const rivals = [...keysInScope(store)].filter(isRival);
    if (rivals.length < ORDER.rivalsMin) return;
    const ranks = this.#ranks;
    ranks.push(rivals.filter((it) => ageOf(it.stored) < ageOf(stored)).length / rivals.length);
    const meanRank = ranks.reduce((sum, rank) => sum + rank) / ranks.length;
    if (meanRank <= meanRankMaxOf(ranks.length)) return;
    const better = isByDeadline ? 'would expire sooner' : 'had been written longer ago';
    violate(
      'state-machine-safety',
      `the leader ranks the candidates for eviction wrongly under ${policy}\n` +
        `  On average over ${ranks.length} victims, ${Math.round(100 * meanRank)} % of the keys that stayed ${better}.\n` +
        '  src/core/features/eviction/sweep.ts picks the victims. Under LRU it takes their ranks from use-counts.ts.',
    );
  }
}

function* keysInScope({ keys, settings }: ReferenceStore) {
  for (let database = 0; database < DATABASES; database++) {
    for (const [key, stored] of keys.databases[database]!)
      if (isInScope(settings, { database, key }, stored)) yield { key, stored };
  }
}
