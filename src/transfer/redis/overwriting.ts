/**
 * Puts the guard before a plain import from the Redis that the cluster was cut over from.
 *
 * Such an import loses a key's value only if it was written after the cut-over, and Redis has another.
 */

import { decodeRecord, RECORDS_MAX } from '../../core/access/audit-record.ts';
import { latin1Bytes } from '../../core/commands/arguments.ts';
import { type GroupStatus, isEnded, marksOf } from '../../core/switch-over/status.ts';
import { countText, type Progress } from '../../terminal/progress.ts';
import type { ClusterConnection } from '../connection.ts';
import { unlessRefused } from '../failure.ts';
import { batchesOf, readerOf } from '../follow/compare.ts';
import { differenceOf, digestsOf } from '../follow/digests.ts';
import type { Fence } from '../follow/fence.ts';
import { guardDeletion } from '../safety/guard.ts';
import type { Plan } from './databases.ts';
import type { Source } from './source.ts';
import { fieldOf, infoIn } from './survey.ts';

interface Overwriting extends Pick<Plan, 'copies'> {
  readonly source: Source;
  readonly cluster: ClusterConnection;
  readonly progress: Progress;
}

/** Only an admin learns what the cluster has followed. Other imports pass. */
export async function guardImport(
  job: Overwriting,
  openFence: () => Promise<Fence>,
): Promise<void> {
  const { source, cluster, progress } = job;
  const history = infoIn((await source.send([['INFO', 'replication']]))[0]!).get('master_replid');
  if (history === undefined) return;
  const [status] = await cluster.send([['FOLLOW', 'STATUS', '0']]);
  const isReplaced = fieldOf(status!, 'api') === 'etcd';
  if (fieldOf(status!, 'phase') !== 'ended' && !isReplaced) return;
  const fence = await openFence();
  try {
    const statuses = await fence.statuses();
    if (!statuses.every(isEnded) || !marksOf(statuses).some((it) => it.history === history)) return;
    const opened = await Promise.all(statuses.map((it) => openingRevision(fence, it)));
    const newerKeys = await countNewer(job, fence, opened);
    await guardDeletion(fence, { kind: 'import', source: source.name, newerKeys });
    progress.say(
      `note: ${fence.name} was cut over from ${source.name}; keys that its clients have removed since come back`,
    );
  } finally {
    await fence.close();
  }
}

/**
 * Returns the group's revision at the cut-over, or 0 if the audit trail does not tell. Every key
 * then counts as written since.
 */
async function openingRevision(fence: Fence, { group, attempt }: GroupStatus): Promise<number> {
  const reply = await fence
    .demand(['AUDIT', 'READ', `${group}`, `${RECORDS_MAX}`, 'cutover'])
    .catch(unlessRefused);
  const records = reply?.items.slice(1).map(({ value }) => decodeRecord(value!));
  return (
    records?.findLast(({ words }) => words[1] === 'END' && words[2] === attempt)?.revision ?? 0
  );
}

/** `opened` has each group's revision at the cut-over. */
async function countNewer(job: Overwriting, fence: Fence, opened: readonly number[]) {
  const { source, cluster, progress } = job;
  // The copy prints the notes, when it reads the same keys.
  const ofRedis = source.reader({ note() {} });
  const ofCluster = readerOf(cluster, progress);
  let [seen, newer] = [0, 0];
  for (const { index, target } of job.copies) {
    await source.select(index);
    cluster.database = target;
    const isNewer = async (key: Uint8Array): Promise<boolean> =>
      (await fence.revisionOf(key, target)) > opened[fence.ring.ownerOf(key, 0, key.length)]!;
    for await (const coming of batchesOf(ofRedis)) {
      const held = await digestsOf(ofCluster, coming.keys());
      const others = [...held].filter(([key, it]) => differenceOf(coming.get(key), it) !== null);
      const verdicts = await Promise.all(others.map(([key]) => isNewer(latin1Bytes(key))));
      newer += verdicts.filter(Boolean).length;
      seen += coming.size;
      progress.show(`looking for newer values: ${countText(seen, 'key')} read`, 0, 0);
    }
  }
  return newer;
}
