/**
 * Checks a copy by the numbers of keys that both sides report (ADR 0073).
 *
 * The two sides cannot be counted at one moment. So a round counts the source, lets the target catch
 * up, counts the target, and counts the source again. The target's count must lie between the two.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { AccessError } from '../../client/access.ts';
import { etcdScanOf, STAMPS_MAX, stampsIn } from '../../core/features/etcd/public.ts';
import { type RespReply, textOf, type Word } from '../../core/protocol/resp/client.ts';
import { DATABASES } from '../../core/types.ts';
import type { Fence } from '../follow/fence.ts';
import { databasesIn } from '../redis/survey.ts';

const ROUNDS = 20;
const PAUSE_MS = 50;

/** Numbers of keys, by database. A database that is left out has none. */
export type Counts = ReadonlyMap<number, number>;

export const totalOf = (counts: Counts): number => [...counts.values()].reduce((a, b) => a + b, 0);

/** A user who may not read all keys gets the figures of one node, which may lag a little. */
export async function countsOf(cluster: Fence): Promise<Counts> {
  const countIn = async (_: unknown, database: number) =>
    [database, Number(textOf(await cluster.demand(['DBSIZE'], database)))] as const;
  try {
    return new Map(await Promise.all(Array.from({ length: DATABASES }, countIn)));
  } catch (error) {
    const info = error instanceof AccessError ? await cluster.info() : null;
    if (info === null || info.kind === '-') throw error;
    return new Map(databasesIn(info).map(({ index, keys }) => [index, keys]));
  }
}

/** Counts etcd's keys that have no lease. */
export async function etcdCountOf(cluster: Fence): Promise<number> {
  let keys = 0;
  for (let from: Word | null = ''; from !== null;) {
    const page: RespReply = await cluster.demand(etcdScanOf(from, STAMPS_MAX));
    keys += stampsIn(page).size;
    from = page.items[0]!.value;
  }
  return keys;
}

export interface Counters {
  source(): Promise<Counts>;
  /** Counts the target's keys, after waiting for the changes that the source has had so far. */
  target(): Promise<Counts>;
  /** The result changes when a client writes to the source. */
  writes(): Promise<string>;
}

export interface Mismatch {
  readonly database: number;
  readonly sourceKeys: number;
  readonly targetKeys: number;
  /** This is false if clients wrote meanwhile, which may explain the mismatch. */
  readonly isCertain: boolean;
}

/** Returns a database whose counts differ, or null if each has matched in some round. */
export async function findMismatch(counters: Counters): Promise<Mismatch | null> {
  const writes = await counters.writes();
  const first = await counters.source();
  const matched = new Set<number>();
  for (let [before, round] = [first, 1]; ; round++) {
    const held = await counters.target();
    const after = await counters.source();
    let mismatch: Omit<Mismatch, 'isCertain'> | null = null;
    for (const database of new Set([...after.keys(), ...held.keys()])) {
      const keysIn = (counts: Counts): number => counts.get(database) ?? 0;
      const least = Math.min(keysIn(before), keysIn(after));
      // A cluster stops counting an expired key a little before its standby hears of the removal.
      const most = Math.max(keysIn(first), keysIn(before), keysIn(after));
      if (keysIn(held) >= least && keysIn(held) <= most) matched.add(database);
      if (matched.has(database)) continue;
      mismatch ??= { database, sourceKeys: keysIn(after), targetKeys: keysIn(held) };
    }
    if (mismatch === null) return null;
    if (round === ROUNDS) return { ...mismatch, isCertain: writes === (await counters.writes()) };
    await sleep(PAUSE_MS);
    before = await counters.source();
  }
}

export interface Shortfall {
  readonly keys: number;
  /** This is false if the server's count kept changing, which may explain the shortfall. */
  readonly isCertain: boolean;
}

/**
 * Checks a scan of a live server. `scan` returns the number of keys that it has taken or listed.
 * Returns null if those are at least as many as the server counted before or after.
 */
export async function findShortfall(
  count: () => Promise<number>,
  scan: () => Promise<number>,
): Promise<Shortfall | null> {
  const before = await count();
  const read = await scan();
  let [least, isCertain] = [before, true];
  const endAt = performance.now() + ROUNDS * PAUSE_MS;
  for (let round = 0; performance.now() < endAt && read < least && isCertain; round++) {
    if (round > 0) await sleep(PAUSE_MS);
    const now = await count();
    [least, isCertain] = [Math.min(least, now), now === before];
  }
  return read < least ? { keys: least - read, isCertain } : null;
}
