/**
 * Hit ratios of the LRU and LFU policies, beside Valkey's and that of an exact LRU list. A program reads
 * keys, and sets those that it misses. All three get the same requests, and room for the same number of keys.
 *
 * Valkey's LRU clock counts whole seconds, and its LFU counts fade by the minute. A short trial turns the
 * cache over faster than that, so a lead over Valkey says little. The exact list is the fairer measure of LRU.
 *
 * Our cluster has three nodes, and all requests go to its followers. Under Zipf its leader is then killed.
 */
import type { RespConnection } from '../../src/client/resp-connection.ts';
import { textOf } from '../../src/core/protocol/resp/client.ts';
import { KEY_OVERHEAD_BYTES } from '../../src/core/types.ts';
import type { Cluster } from '../../test/system/harness/cluster.ts';
import { say } from '../driver/benchmark.ts';
import { addressOf, call, connect, start } from '../driver/contestant.ts';
import { nodes } from '../driver/nodes.ts';
import { redis } from '../driver/redis.ts';
import { LOADS, type Load, type Phases, phasesOf } from './loads.ts';

const BATCH = 100;
const VALUE = 'v'.repeat(200);
/** Every key has a time to live, so that the volatile policies may evict it. */
const EXPIRY = ['EX', '86400'];

export const POLICIES = ['allkeys-lru', 'volatile-lru', 'allkeys-lfu', 'volatile-lfu'] as const;

export interface HitPlan {
  readonly server: string;
  readonly keys: number;
  readonly policies: readonly (typeof POLICIES)[number][];
}

interface Trial {
  readonly policy: string;
  readonly load: Load;
  readonly phases: Phases;
  readonly size: number;
}

/** The ratios are in percent. */
export interface HitRow {
  readonly policy: string;
  readonly load: Load;
  readonly valkeyKeys: number;
  readonly ourKeys: number;
  readonly valkey: number;
  readonly exactLru: number;
  readonly ours: number;
  /** Null: this load has no failover. */
  readonly afterFailover: number | null;
}

const nameOf = (key: number): string => `key:${`${key}`.padStart(10, '0')}`;

async function setAll(connection: RespConnection, names: readonly string[]): Promise<void> {
  const replies = await connection.pipeline(names.map((name) => ['SET', name, VALUE, ...EXPIRY]));
  const failed = replies.find(({ kind }) => kind === '-');
  if (failed !== undefined) throw new Error(`SET failed: ${textOf(failed)}`);
}

async function play(connections: readonly RespConnection[], keys: readonly number[]) {
  let misses = 0;
  for (let at = 0; at < keys.length; at += BATCH) {
    const connection = connections[(at / BATCH) % connections.length]!;
    const names = keys.slice(at, at + BATCH).map(nameOf);
    const replies = await connection.pipeline(names.map((name) => ['GET', name]));
    const missed = [...new Set(names.filter((_, n) => textOf(replies[n]!) !== VALUE))];
    if (missed.length > 0) await setAll(connection, missed);
    // Our eviction follows the SETs in the log. Without a further write, the next GETs would overtake it.
    if (missed.length > 0) await call(connection, 'DEL', 'absent');
    misses += missed.length;
  }
  return 100 * (1 - misses / keys.length);
}

function exactLru({ warming, measured }: Phases, size: number): number {
  const cached = new Set<number>();
  const oldest = cached.values();
  const isHit = (key: number): boolean => {
    const wasCached = cached.delete(key);
    cached.add(key);
    if (cached.size > size) cached.delete(oldest.next().value!);
    return wasCached;
  };
  warming.forEach(isHit);
  return (100 * measured.filter(isHit).length) / measured.length;
}

async function playValkey(program: string, { policy, phases, size }: Trial) {
  await using server = await start(redis('Valkey', { program, settings: { appendonly: 'no' } }));
  const connection = connect(addressOf(server));
  try {
    await play(
      [connection],
      Array.from({ length: size }, (_, key) => 2 ** 30 + key),
    );
    const [, used] = /^used_memory:(\d+)/m.exec(await call(connection, 'INFO', 'memory'))!;
    await call(connection, 'FLUSHALL', 'SYNC');
    await call(connection, 'CONFIG', 'SET', 'maxmemory', used!, 'maxmemory-policy', policy);
    await play([connection], phases.warming);
    const valkey = await play([connection], phases.measured);
    return { valkey, valkeyKeys: Number(await call(connection, 'DBSIZE')) };
  } finally {
    connection.close();
  }
}

async function playOurs(cluster: Cluster, { policy, load, phases, size }: Trial) {
  const leader = await cluster.untilLeader();
  const followers = cluster.others(leader).map((id) => connect(cluster.address(id)));
  const first = followers[0]!;
  try {
    const limit = `${size * (nameOf(0).length + VALUE.length + KEY_OVERHEAD_BYTES)}`;
    await call(first, 'FLUSHALL');
    // This makes the replicas forget the uses of the trial before.
    await call(first, 'CONFIG', 'SET', 'maxmemory-policy', 'noeviction');
    await call(first, 'CONFIG', 'SET', 'maxmemory', limit, 'maxmemory-policy', policy);
    await play(followers, phases.warming);
    const ours = await play(followers, phases.measured);
    const ourKeys = Number(await call(first, 'DBSIZE'));
    if (load !== 'zipf') return { ours, ourKeys, afterFailover: null };
    await cluster.end(leader, 'SIGKILL');
    await cluster.untilReady(cluster.others(leader));
    const next = await cluster.untilLeader(cluster.others(leader));
    const follower = followers.filter((_, at) => cluster.others(leader)[at] !== next);
    const afterFailover = await play(follower, phases.afterFailover);
    await cluster.bringBack(leader);
    return { ours, ourKeys, afterFailover };
  } finally {
    for (const connection of followers) connection.close();
  }
}

export async function measureHits(plan: HitPlan): Promise<HitRow[]> {
  const rows: HitRow[] = [];
  await using three = await start(nodes('cache', { size: 3 }));
  for (const policy of plan.policies) {
    for (const load of LOADS) {
      const trial = { policy, load, phases: phasesOf(load, plan.keys), size: plan.keys };
      const theirs = await playValkey(plan.server, trial);
      const size = theirs.valkeyKeys;
      const ours = await playOurs(three.cluster, { ...trial, size });
      say(`${policy}, ${load}: ${ours.ours.toFixed(1)} %, Valkey ${theirs.valkey.toFixed(1)} %`);
      rows.push({ policy, load, ...theirs, ...ours, exactLru: exactLru(trial.phases, size) });
    }
  }
  return rows;
}
