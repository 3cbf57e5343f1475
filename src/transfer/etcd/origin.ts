/** An etcd as the importer's loop and the cut-over see it. Its offsets are revisions. */
import { EXIT } from '../../base/exit.ts';
import { ETCD_SOURCE, type Mark, type Tip } from '../../core/switch-over/marks.ts';
import { isFollowing, marksOf, type Statuses } from '../../core/switch-over/status.ts';
import { ETCD } from '../../core/types.ts';
import { countText } from '../../terminal/progress.ts';
import { TransferFailure } from '../failure.ts';
import type { Fence } from '../follow/fence.ts';
import type { Followed } from '../follow/origin.ts';
import { type Counts, countsOf, totalOf } from '../safety/counts.ts';
import type { EtcdClient } from './client.ts';
import { countOf, revisionOf } from './keys.ts';
import { heldTotal } from './target.ts';

export const markAt = ({ clusterId }: EtcdClient, revision: number): Mark => ({
  source: ETCD_SOURCE,
  history: clusterId,
  offset: revision,
  database: 0,
});

/** `lastWriteAt` gives the latest write of a client up to a revision. By default each revision counts. */
export function originOf(
  client: EtcdClient,
  lastWriteAt = async (revision: number) => revision,
): Followed {
  const counted = (keys: number): Counts => new Map([[ETCD, keys]]);
  return {
    name: client.name,
    distanceText: (revisions) => countText(revisions, 'revision'),
    async tips(): Promise<Tip[]> {
      const revision = await revisionOf(client);
      return [{ ...markAt(client, revision), writes: `${await lastWriteAt(revision)}` }];
    },
    counts: async () => counted(await countOf(client)),
    heldCounts: async (fence) => counted((await heldTotal(fence, 'KEYS')).total),
  };
}

/** Reads the target's groups. It throws if they follow another kind of source. */
export async function statusesOf(fence: Fence): Promise<Statuses> {
  const statuses = await fence.statuses();
  const following = statuses.filter(isFollowing);
  const marks = marksOf(following);
  // An unfinished copy has no marks yet.
  const followsOther =
    marks.length > 0
      ? marks.some(({ source }) => source !== ETCD_SOURCE)
      : following.some(({ api }) => api === 'all') && totalOf(await countsOf(fence)) > 0;
  if (!followsOther) return statuses;
  const cause = `${fence.name} follows Redis or another cluster, and no etcd.`;
  throw new TransferFailure(EXIT.ERROR, `${cause} Name a new cluster with --to.`);
}

/** Throws if the target follows another etcd, or has revisions that this one has lost. */
export async function demandSameEtcd(
  client: EtcdClient,
  fence: Fence,
  statuses: Statuses,
): Promise<void> {
  const revision = await revisionOf(client);
  for (const { history, offset } of marksOf(statuses.filter(isFollowing))) {
    if (history === client.clusterId && offset <= revision) continue;
    const cause =
      history === client.clusterId
        ? `${client.name} has lost data: it is at revision ${revision}, and ${fence.name} has revision ${offset} of it.`
        : `${fence.name} follows the etcd cluster ${history}, but ${client.name} is cluster ${client.clusterId}.`;
    const remedy =
      'Check the URL. Keep the copy with --cut-over --force, or replace it with --follow --force.';
    throw new TransferFailure(EXIT.ERROR, `${cause} ${remedy}`);
  }
}
