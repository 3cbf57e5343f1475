/**
 * Copies the leases of an etcd. Its watches do not report them, so both sides are listed.
 *
 * No lease ends while the target follows, so its time matters only at the cut-over. The importer
 * always writes the whole TTL. So a late write of the importer never shortens what a cut-over has set.
 */
import { type EtcdLease, UNKNOWN_TTL_SECONDS } from '../../core/features/etcd/public.ts';
import type { Progress } from '../../terminal/progress.ts';
import type { Fence } from '../follow/fence.ts';
import type { EtcdClient } from './client.ts';
import { revisionOf } from './keys.ts';
import { type EtcdWriter, heldLeases } from './target.ts';

/** A lease gets this much more time, up to its TTL, because its holder must find the new cluster. */
const GRACE_MS = 10_000;
const CALLS_AT_ONCE = 100;

export interface Sides {
  readonly client: EtcdClient;
  readonly fence: Fence;
  readonly writer: EtcdWriter;
}

/** The importer's pause between two listings of so many leases. */
export const listingPauseMs = (leases: number): number => 500 + leases / 10;

export async function leaseIdsOf(client: EtcdClient): Promise<Set<bigint>> {
  // A member lists its own leases without asking the leader.
  await revisionOf(client);
  return new Set((await client.call('LeaseLeases', {})).leases.map(({ id }) => id));
}

/** Leases that have ended are left out. */
export async function* leasesOf(
  client: EtcdClient,
  ids: readonly bigint[],
): AsyncGenerator<EtcdLease> {
  for (let at = 0; at < ids.length; at += CALLS_AT_ONCE) {
    const calls = ids
      .slice(at, at + CALLS_AT_ONCE)
      .map((id) => client.call('LeaseTimeToLive', { id }));
    for (const { id, ttl, grantedTtl } of await Promise.all(calls)) {
      if (grantedTtl > 0) yield { id, ttlSeconds: grantedTtl, leftMs: 1000 * Math.max(0, ttl) };
    }
  }
}

const renewed = (id: bigint, ttlSeconds: number): EtcdLease => ({
  id,
  ttlSeconds,
  leftMs: 1000 * ttlSeconds,
});

/** For the importer: adds the new leases and removes the ended ones. Returns how many there are. */
export async function followLeases({ client, fence, writer }: Sides): Promise<number> {
  // In this order, a lease that only the target lists has ended.
  const [held, ids] = [await heldLeases(fence), await leaseIdsOf(client)];
  for (const id of held.keys()) if (!ids.has(id)) await writer.drop(id);
  const unknown = [...ids].filter((id) => (held.get(id) ?? 0) <= UNKNOWN_TTL_SECONDS);
  for await (const { id, ttlSeconds } of leasesOf(client, unknown))
    await writer.grant(renewed(id, ttlSeconds));
  await writer.drain();
  return ids.size;
}

/** The last step before the target opens: every lease gets the time that it has left at the source. */
export async function copyLeases(
  { client, fence, writer }: Sides,
  progress: Progress,
): Promise<void> {
  const ended = await heldLeases(fence);
  const ids = [...(await leaseIdsOf(client))];
  const leases: EtcdLease[] = [];
  for await (const lease of leasesOf(client, ids)) {
    ended.delete(lease.id);
    progress.show('reading the leases', leases.push(lease), ids.length);
  }
  for (const [id, ttlSeconds] of ended) {
    await writer.grant({ id, ttlSeconds, leftMs: 0 });
    await writer.drop(id);
  }
  // A lease's time runs from its write, so the short ones come last.
  leases.sort((left, right) => right.leftMs - left.leftMs);
  for (const lease of leases) await writer.grant({ ...lease, leftMs: lease.leftMs + GRACE_MS });
  await writer.drain();
}

/** The same step without the source. Every lease starts again, as it does in etcd after an election. */
export async function renewLeases(fence: Fence, writer: EtcdWriter): Promise<void> {
  for (const [id, ttlSeconds] of await heldLeases(fence))
    await writer.grant(renewed(id, ttlSeconds));
  await writer.drain();
}
