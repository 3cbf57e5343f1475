/**
 * In most runs, the cluster is a cache too. An operator keeps `maxmemory` near the size of the
 * data, often sets `cache-size` too, and Redis clients use keys inside and outside the scope of eviction, some of them under a lease.
 *
 * The scope may also hold the keys of combined-features.ts and mixed-features.ts. No other client's key is
 * in it, so every other check also shows that such keys stay. Only at the end of a run is there no scope.
 * The reference store judges each eviction (check/reference/eviction.ts).
 */

import { encodeCommand } from '../../../src/core/command.ts';
import { logicalBytes } from '../../../src/core/engine/totals.ts';
import { evictionOf } from '../../../src/core/features/eviction/eviction.ts';
import type { NamedChange } from '../../../src/core/named-settings.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { dataGroupCount } from '../../../src/core/router/ring.ts';
import { encodeChanges } from '../../../src/core/settings.ts';
import { CATALOG_GROUP, OPERATION } from '../../../src/core/types.ts';
import { cacheBytesOf } from '../../check/reference/eviction.ts';
import { newestLeader } from '../../run/membership.ts';
import { recur } from '../../run/recur.ts';
import type { Scenario } from '../../scenarios/scenario.ts';
import type { Stream } from '../../world/streams.ts';
import { eventKind } from '../../world/trace.ts';
import { Caller } from './caller.ts';

const CACHE_EVENT = eventKind('cache');
/** Mean intervals between the clients' requests. 0: the run has no cache. */
const INTERVALS_MS = [0, 15, 40, 100];
const OPERATOR_MS = 400;
/** Beside quick clients, the operator acts once in so many of their steps. */
const OPERATOR_STEPS_MAX = 50;
const REQUESTS_MAX = 1_000;
const CLIENTS = 2;
const CACHE_SIZES = [0, 0, 0, 500, 3_000, 10_000];
/** Quick clients also fill caches with enough keys to show the order of eviction. */
const DENSE_CACHE_SIZES = [0, 0, 3_000, 8_000, 12_000, 12_000];
const LAST_SIZE = 1_000;
const KEYS = 120;
const DATABASE = 7;

const POLICIES = [
  ...(['allkeys-lru', 'allkeys-lru', 'allkeys-lru', 'allkeys-lfu', 'allkeys-random'] as const),
  ...(['volatile-lru', 'volatile-lfu', 'volatile-random', 'volatile-ttl', 'noeviction'] as const),
];
interface Scope {
  readonly prefixes: readonly string[];
  readonly databases: readonly number[];
}

const MIXED_PREFIXES = ['{a}j', '{a}b', '{a}doc:', '{a}l', '{a}z', '{b}j'];
const SCOPES: readonly Scope[] = [
  { prefixes: ['cache:'], databases: [] },
  { prefixes: ['cache:', ...MIXED_PREFIXES], databases: [] },
  { prefixes: MIXED_PREFIXES, databases: [0, 1] },
  { prefixes: ['cache:', '{a}h', '{a}e'], databases: [] },
  { prefixes: ['cache:', 'page:*', '{a}h'], databases: [0] },
  { prefixes: [], databases: [DATABASE] },
];
const LINES = [
  ...['SET key value', 'SET key value', 'SET key value', 'SET key value PX 300'],
  ...['SET key value EX 60', 'HSET key field value', 'HPEXPIRE key 200 FIELDS 1 field'],
  ...['HSETEX key PX 20 FIELDS 2 field value other 1', 'FCALL call 1 key SET key value'],
  'HSETEX key EX 60 FIELDS 1 field value',
  ...['RPUSH key value value', 'GET key', 'GET key', 'GET key', 'OBJECT IDLETIME key'],
];

export class CacheClients {
  readonly #scenario: Scenario;
  readonly #stream: Stream;
  readonly #sizes: Stream;
  readonly #callers: (Caller | null)[] = new Array(CLIENTS).fill(null);
  #requests = 0;
  #isOver = false;
  #isOperating = true;

  constructor(scenario: Scenario) {
    this.#scenario = scenario;
    this.#stream = scenario.world.streams.stream('cache');
    this.#sizes = scenario.world.streams.stream('cache-size');
  }

  start(meanMs = this.#stream.pick(INTERVALS_MS)): void {
    const { world } = this.#scenario;
    if (meanMs === 0) return;
    const timing = { scheduler: world.scheduler, kind: CACHE_EVENT, stream: this.#stream };
    recur({ ...timing, meanMs }, () => {
      if (this.#isOver || this.#requests >= REQUESTS_MAX) return 'over';
      this.#stepClient(this.#stream.below(CLIENTS));
      return 'again';
    });
    // An earlier change may still commit after the end, so the operator stays.
    recur({ ...timing, meanMs: Math.min(OPERATOR_MS, OPERATOR_STEPS_MAX * meanMs) }, () => {
      if (!this.#isOperating) return 'over';
      this.#operate();
      return 'again';
    });
  }

  end(): void {
    this.#isOver = true;
    for (const caller of this.#callers) caller?.disconnect();
  }

  /** How many keys all groups have evicted. */
  get evictedKeys(): number {
    const { groups, cluster } = this.#scenario;
    return groups.reduce((sum, group) => sum + (cluster.reference(group)?.evictedKeys ?? 0), 0);
  }

  /** Asks for a `cache-size` below the size of the cache. Returns whether the reference stores are within it. */
  shrinkToSize(): boolean {
    const { groups, cluster } = this.#scenario;
    const stores = groups.flatMap((group) => cluster.reference(group) ?? []);
    this.#isOperating = false;
    if (stores.every((store) => cacheBytesOf(store, 'cache:') <= LAST_SIZE)) return true;
    this.#change([
      { name: 'cacheSize', value: LAST_SIZE },
      { name: 'maxmemory', value: 0 },
      { name: 'maxmemoryPolicy', value: 'allkeys-lru' },
      { name: 'maxmemoryPrefixes', value: ['cache:'] },
      { name: 'maxmemoryDatabases', value: [] },
    ]);
    return false;
  }

  /** From now on any key may be evicted, and `maxmemory` is below the size of the data. */
  evictWithoutScope(): void {
    const { groups, cluster } = this.#scenario;
    const bytes = Math.max(...groups.map((it) => cluster.reference(it)?.keys.logicalBytes ?? 0));
    const share = Math.ceil(bytes * this.#stream.pick([0.2, 0.5, 0.9]));
    this.#isOperating = false;
    this.#change(this.#settingsFor(share, { prefixes: [], databases: [] }));
  }

  #operate(): void {
    const { cluster } = this.#scenario;
    const stream = this.#stream;
    const leader = newestLeader(cluster, CATALOG_GROUP)?.config.self.id;
    const groups = leader === undefined ? [] : (cluster.node(leader)?.state.groups ?? []);
    const settings = groups[0]?.store.settings ?? null;
    if (settings === null) return;
    const isOff = settings.named.maxmemory === 0 && settings.named.maxmemoryPolicy === 'noeviction';
    const isStuck = groups.some(({ store }) => evictionOf(store)?.isExhausted === true);
    if (this.#isOver) {
      if (!isOff) this.#change(OFF);
    } else if (isOff || stream.permille(isStuck ? 800 : 200)) {
      const bytes = Math.max(...groups.map(({ store }) => logicalBytes(store)));
      const share = Math.max(1_000, bytes + stream.pick([-2_000, 3_000, 3_000, 6_000, 6_000]));
      const changes = this.#settingsFor(stream.permille(100) ? 0 : share, stream.pick(SCOPES));
      const sizes = cluster.config.dense === null ? CACHE_SIZES : DENSE_CACHE_SIZES;
      changes.push({ name: 'cacheSize', value: this.#sizes.pick(sizes) });
      this.#change(changes);
    }
  }

  /** `share` is the part of `maxmemory` that each group gets. */
  #settingsFor(share: number, { prefixes, databases }: Scope): NamedChange[] {
    const groups = dataGroupCount(this.#scenario.groups.length);
    return [
      { name: 'maxmemory', value: share * groups },
      { name: 'maxmemoryPolicy', value: this.#stream.pick(POLICIES) },
      { name: 'maxmemoryPrefixes', value: prefixes },
      { name: 'maxmemoryDatabases', value: databases },
    ];
  }

  #change(changes: readonly NamedChange[]): void {
    const command = encodeCommand({ operation: OPERATION.SETTINGS, value: encodeChanges(changes) });
    this.#scenario.proposeAtLeader([command], CATALOG_GROUP);
  }

  #stepClient(at: number): void {
    const stream = this.#stream;
    const caller = this.#callers[at] ?? null;
    if (caller === null || caller.isOver || caller.isOverdue) {
      caller?.disconnect();
      const node = stream.pick(this.#scenario.reachable);
      this.#callers[at] = new Caller(this.#scenario, node, 'cache');
    } else if (caller.isIdle) {
      this.#requests++;
      if (stream.permille(50)) caller.send(['SELECT', `${stream.pick([0, 0, DATABASE])}`]);
      else if (stream.permille(80)) this.#attach(caller);
      else for (let left = stream.between(1, 3); left > 0; left--) caller.send(this.#words());
    }
  }

  #key(): string {
    const prefix = this.#stream.pick(['cache:', 'cache:', 'cache:', 'page:', 'job:']);
    return `${prefix}{ca}${this.#stream.below(prefix === 'cache:' ? KEYS : 3)}`;
  }

  #words(): string[] {
    const stream = this.#stream;
    const key = this.#key();
    const isRoomy = key.startsWith('cache:') && this.#scenario.knobs.settings.quotaBytes > 100_000;
    const value = 'v'.repeat(stream.pick(isRoomy ? [1, 600, 1_200] : [1, 20]));
    const fill = (word: string) => (word === 'key' ? key : word === 'value' ? value : word);
    return stream.pick(LINES).split(' ').map(fill);
  }

  #attach(caller: Caller): void {
    const [lease, key] = ['cache:{ca}lease', this.#key()];
    caller.send(['SET', key, 'leased', 'EX', '60']);
    caller.send(['LEASE', 'GRANT', lease, '3000', 'OWNER', 'cache'], (reply) => {
      if (reply.kind === ':') caller.send(['LEASE', 'ATTACH', lease, textOf(reply)!, '1', key]);
    });
  }
}

const OFF: readonly NamedChange[] = [
  { name: 'maxmemory', value: 0 },
  { name: 'maxmemoryPolicy', value: 'noeviction' },
];
