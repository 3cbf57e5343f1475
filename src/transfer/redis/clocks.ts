/**
 * Compares the clocks that judge expiry in Redis and in the cluster.
 *
 * A key's expiry minus its remaining time is that clock. TIME would not do: a user with `+@read`
 * may not call it, and one node's clock is not the cluster's.
 */
import { type RespReply, textOf, type Word } from '../../core/protocol/resp/client.ts';
import { onFields } from '../field-times.ts';

/** A smaller difference counts as none: log time may lag that much in a busy cluster. */
const TOLERANCE_MS = 1000;

/** A server's clock minus `performance.now()`. The round trip leaves a range. */
export interface Reading {
  readonly lowMs: number;
  readonly highMs: number;
}

type Send = (commands: readonly (readonly Word[])[]) => Promise<RespReply[]>;

const ASKING = ['PEXPIRETIME', 'PTTL', 'PEXPIRETIME'];

/**
 * Reads a server's clock from a key's expiry. Returns null if the key has gone, or its expiry has
 * changed.
 */
export async function clockByKey(send: Send, key: Uint8Array): Promise<Reading | null> {
  const sentAt = performance.now();
  return readingBy(await send(ASKING.map((name) => [name, key])), sentAt);
}

/** Reads a server's clock from the expiry of a hash's field, as `clockByKey` does from a key. */
export async function clockByField(send: Send, key: Word, field: Word): Promise<Reading | null> {
  const sentAt = performance.now();
  const replies = await send(ASKING.map((name) => onFields(`H${name}`, key, [field])));
  const times = replies.flatMap(({ items }) => items);
  return times.length === ASKING.length ? readingBy(times, sentAt) : null;
}

function readingBy(replies: readonly RespReply[], sentAt: number): Reading | null {
  const [at, left, again] = replies.map((reply) => BigInt(textOf(reply)!));
  return at === again && at! >= 0n && left! >= 0n ? readingOf(Number(at! - left!), sentAt) : null;
}

/** Reads a server's clock with TIME, for a Redis without PEXPIRETIME. Returns null if TIME is refused. */
export async function clockByTime(send: Send): Promise<Reading | null> {
  const sentAt = performance.now();
  const [reply] = await send([['TIME']]);
  if (reply!.kind === '-') return null;
  const [seconds, micros] = reply!.items.map((item) => Number(textOf(item)));
  return readingOf(seconds! * 1000 + micros! / 1000, sentAt);
}

function readingOf(clockMs: number, sentAt: number): Reading {
  return { lowMs: clockMs - performance.now(), highMs: clockMs - sentAt };
}

/** How far the cluster is ahead at least; negative if it is behind, and 0 if the clocks agree. */
export function aheadMs({ cluster, redis }: { cluster: Reading; redis: Reading }): number {
  if (cluster.lowMs - redis.highMs > TOLERANCE_MS) return cluster.lowMs - redis.highMs;
  return redis.lowMs - cluster.highMs > TOLERANCE_MS ? cluster.highMs - redis.lowMs : 0;
}

export function differenceText(ms: number): string {
  const seconds = (Math.abs(ms) / 1000).toFixed(Math.abs(ms) < 10_000 ? 1 : 0);
  const difference = `${seconds} s ${ms > 0 ? 'ahead of' : 'behind'}`;
  return `the cluster's clock is ${difference} Redis' clock; keys keep their remaining time`;
}
