/**
 * Hit ratios of `allkeys-lru`, beside Valkey's and that of an exact LRU list. A program reads keys, and
 * sets those that it misses. All three get the same requests, and room for the same number of keys.
 *
 * Our cluster has three nodes, and all requests go to its followers. At the end its leader is killed.
 */
import { join } from 'node:path';
import type { RespConnection } from '../../src/client/resp-connection.ts';
import { textOf } from '../../src/core/protocol/resp/client.ts';
import { KEY_OVERHEAD_BYTES } from '../../src/core/types.ts';
import { Cluster } from '../../test/system/harness/cluster.ts';
import { connect } from '../../test/system/harness/redis-server.ts';
import { spawnRedis } from '../compare/redis.ts';
import { HOST } from '../ports.ts';

const BATCH = 100;
const VALUE = 'v'.repeat(200);
const ZIPF_EXPONENT = 0.99;
/** These count in cache sizes: the popular keys, a phase of the run, and a scan with the pause before it. */
const SIZES = { KEYS: 10, PHASE: 15, AFTER_FAILOVER: 3, SCAN: 1, BETWEEN_SCANS: 2 } as const;

export const LOADS = ['zipf', 'zipf with scans'] as const;

/** The ratios are in percent. */
export interface HitRow {
  readonly load: (typeof LOADS)[number];
  readonly valkeyKeys: number;
  readonly ourKeys: number;
  readonly valkey: number;
  readonly exactLru: number;
  readonly ours: number;
  readonly afterFailover: number;
}

const nameOf = (key: number): string => `key:${`${key}`.padStart(10, '0')}`;

/** The keys to warm up with, to measure, and to measure after a failover. */
function phasesOf(load: HitRow['load'], size: number): number[][] {
  const keys = SIZES.KEYS * size;
  const sums = new Float64Array(keys);
  for (let key = 0; key < keys; key++)
    sums[key] = (sums[key - 1] ?? 0) + (key + 1) ** -ZIPF_EXPONENT;
  let state = 1;
  let cold = keys;
  const draw = (_: unknown, at: number): number => {
    const place = (at / size) % (SIZES.BETWEEN_SCANS + SIZES.SCAN);
    if (load !== 'zipf' && place >= SIZES.BETWEEN_SCANS) return cold++;
    state = (state * 48_271) % 2_147_483_647;
    const wanted = (state / 2_147_483_647) * sums[keys - 1]!;
    let [low, high] = [0, keys - 1];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (sums[middle]! < wanted) low = middle + 1;
      else high = middle;
    }
    return low;
  };
  const lengths = [SIZES.PHASE, SIZES.PHASE, SIZES.AFTER_FAILOVER];
  return lengths.map((sizes) => Array.from({ length: sizes * size }, draw));
}

async function call(connection: RespConnection, ...words: string[]): Promise<string> {
  const reply = await connection.call(...words);
  if (reply.kind === '-') throw new Error(`${words[0]} failed: ${textOf(reply)}`);
  return textOf(reply)!;
}

async function setAll(connection: RespConnection, names: readonly string[]): Promise<void> {
  const replies = await connection.pipeline(names.map((name) => ['SET', name, VALUE]));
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
    misses += missed.length;
  }
  return 100 * (1 - misses / keys.length);
}

function exactLru([warming, measured]: number[][], size: number): number {
  const cached = new Set<number>();
  const oldest = cached.values();
  const isHit = (key: number): boolean => {
    const wasCached = cached.delete(key);
    cached.add(key);
    if (cached.size > size) cached.delete(oldest.next().value!);
    return wasCached;
  };
  warming!.forEach(isHit);
  return (100 * measured!.filter(isHit).length) / measured!.length;
}

async function playValkey(server: string, folder: string, phases: number[][], size: number) {
  const { daemon, port } = await spawnRedis(server, folder, ['--appendonly', 'no']);
  const connection = connect({ host: HOST, port });
  try {
    await play(
      [connection],
      Array.from({ length: size }, (_, key) => 2 ** 30 + key),
    );
    const [, used] = /^used_memory:(\d+)/m.exec(await call(connection, 'INFO', 'memory'))!;
    await call(connection, 'FLUSHALL', 'SYNC');
    await call(connection, 'CONFIG', 'SET', 'maxmemory', used!, 'maxmemory-policy', 'allkeys-lru');
    await play([connection], phases[0]!);
    const valkey = await play([connection], phases[1]!);
    return { valkey, valkeyKeys: Number(await call(connection, 'DBSIZE')) };
  } finally {
    connection.close();
    await daemon.stop();
  }
}

async function playOurs(cluster: Cluster, phases: number[][], size: number) {
  const leader = await cluster.untilLeader();
  const followers = cluster.others(leader).map((id) => connect(cluster.address(id)));
  const first = followers[0]!;
  try {
    const limit = `${size * (nameOf(0).length + VALUE.length + KEY_OVERHEAD_BYTES)}`;
    await call(first, 'FLUSHALL');
    await call(first, 'CONFIG', 'SET', 'maxmemory', limit, 'maxmemory-policy', 'allkeys-lru');
    await play(followers, phases[0]!);
    const ours = await play(followers, phases[1]!);
    const ourKeys = Number(await call(first, 'DBSIZE'));
    await cluster.end(leader, 'SIGKILL');
    await cluster.untilReady(cluster.others(leader));
    const next = await cluster.untilLeader(cluster.others(leader));
    const follower = followers.filter((_, at) => cluster.others(leader)[at] !== next);
    return { ours, ourKeys, afterFailover: await play(follower, phases[2]!) };
  } finally {
    for (const connection of followers) connection.close();
  }
}

export async function measureHits(server: string, folder: string, size: number): Promise<HitRow[]> {
  const rows: HitRow[] = [];
  for (const [at, load] of LOADS.entries()) {
    const phases = phasesOf(load, size);
    const theirs = await playValkey(server, join(folder, `valkey-${at}`), phases, size);
    const cluster = await Cluster.boot({ name: 'cache', folder: join(folder, `${at}`) }, false);
    const ours = await playOurs(cluster, phases, theirs.valkeyKeys).finally(() => cluster.close());
    rows.push({ load, ...theirs, ...ours, exactLru: exactLru(phases, theirs.valkeyKeys) });
  }
  return rows;
}
