/** Opens a cluster that follows an etcd. The importer has compared the keys, so it mainly reads counts and leases. */

import { ETCD_SOURCE, type Mark, type Marks } from '../../core/switch-over/marks.ts';
import { isFollowing } from '../../core/switch-over/status.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import type { Account } from '../account.ts';
import { cutOver } from '../follow/cut-over.ts';
import type { Fence } from '../follow/fence.ts';
import { Changes, type Event, isDelete } from './changes.ts';
import { type EtcdClient, OutOfRange } from './client.ts';
import { EtcdComparison } from './compare.ts';
import { revisionOf } from './keys.ts';
import { copyLeases, leasesOf, renewLeases } from './leases.ts';
import { demandSameEtcd, originOf, statusesOf } from './origin.ts';
import { EtcdWriter } from './target.ts';

export async function cutOverFromEtcd(
  client: EtcdClient,
  fence: Fence,
  isForced: boolean,
  account: Account,
): Promise<void> {
  const statuses = await statusesOf(fence);
  const newWriter = async () => new EtcdWriter(fence, (await fence.status(CATALOG_GROUP)).attempt);
  const options = {
    timeoutMs: client.timeoutMs,
    contents: new EtcdComparison(client, fence, account.progress),
    lastStep: async () =>
      copyLeases({ client, fence, writer: await newWriter() }, account.progress),
    isOwnKind: ({ source }: Mark) => source === ETCD_SOURCE,
  };
  const asksSource = !isForced && statuses.every(isFollowing);
  const catalog = statuses[CATALOG_GROUP]!;
  if (asksSource) await demandSameEtcd(client, fence, statuses);
  // This also serves a cut-over that was interrupted: the times that it has set are old now.
  else if (isFollowing(catalog) && catalog.marks.size > 0)
    await renewLeases(fence, await newWriter());
  const origin = {
    ...originOf(client, lastWriteOf(client)),
    mayHaveWritten: (since: Marks) => mayHaveWritten(client, since.get(ETCD_SOURCE)!.offset),
  };
  await cutOver(fence, isForced ? null : origin, account, options);
}

async function mayHaveWritten(client: EtcdClient, after: number): Promise<boolean> {
  const revision = await revisionOf(client);
  return revision !== after && !(await hasOnlyEndedLeases(client, after, revision));
}

/** The result changes when a client writes, but not when a lease ends. */
export function lastWriteOf(client: EtcdClient): (revision: number) => Promise<number> {
  let [seen, lastWrite] = [0, 0];
  return async (revision) => {
    if (seen === 0 || (revision !== seen && !(await hasOnlyEndedLeases(client, seen, revision)))) {
      lastWrite = revision;
    }
    seen = revision;
    return lastWrite;
  };
}

/** The lease of the key that this event deletes. 0: it is another event. */
const leaseOf = (event: Event): bigint => (isDelete(event) ? (event.prevKv?.lease ?? 0n) : 0n);

async function hasOnlyEndedLeases(
  client: EtcdClient,
  after: number,
  through: number,
): Promise<boolean> {
  const changes = await Changes.open(client, { after, prevKv: true });
  const leases = new Set<bigint>();
  try {
    while (changes.revision < through) {
      await changes.wait(true);
      for (const event of changes.take()) leases.add(leaseOf(event));
      if (leases.has(0n)) return false;
    }
  } catch (error) {
    if (error instanceof OutOfRange) return false;
    throw error;
  } finally {
    changes.close();
  }
  for await (const { leftMs } of leasesOf(client, [...leases])) if (leftMs > 0) return false;
  return through > after;
}
