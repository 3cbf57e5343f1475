/** Tells what a move from an etcd would bring along, and what not. It needs no cluster. */
import { REQUEST_BYTES_MAX } from '../../core/etcd/checks.ts';
import { GRANT_BYTES, storedBytesMax } from '../../core/features/etcd/public.ts';
import { countText, type Progress, sizeText } from '../../terminal/progress.ts';
import { escapeControls } from '../../terminal/quoting.ts';
import { ETCD_DEFAULT_QUOTA_BYTES, quotaForEtcd } from '../carried-settings.ts';
import { unlessRefused } from '../failure.ts';
import { adviseQuota, type KnownQuota, roomAfter } from '../quota-advice.ts';
import { lackOf, lackOfRoom } from '../safety/room.ts';
import type { EtcdClient } from './client.ts';
import { pagesOf, revisionOf } from './keys.ts';
import { leaseIdsOf } from './leases.ts';
import { keyText, obstacleOf } from './target.ts';

/** Returns the number of keys that cannot move. */
export async function checkEtcd(
  client: EtcdClient,
  target: KnownQuota,
  progress: Progress,
): Promise<number> {
  const print = (topic: string, text: string) =>
    progress.print(`${topic.padEnd(10)}${escapeControls(text)}`);
  const revision = await revisionOf(client);
  // Some versions tell their status only to root.
  const status = await client.call('Status', {}).catch(unlessRefused);
  const server = status === null ? 'etcd' : `etcd ${status.version}`;
  print('source', `${server}, cluster ${client.clusterId}, at revision ${revision}`);
  for (const alarm of status?.errors ?? []) print('alarm', alarm.trim());
  const leases = (await leaseIdsOf(client)).size;
  let [keys, leased, obstacles, bytes] = [0, 0, 0, leases * GRANT_BYTES];
  let largestBytes = 0;
  for await (const page of pagesOf(client)) {
    for (const fields of page.keys) {
      const obstacle = obstacleOf(fields);
      if (obstacle !== null) print('refused', `${keyText(fields.key)}: ${obstacle}`);
      else largestBytes = Math.max(largestBytes, fields.key.length + fields.value.length);
      obstacles += Number(obstacle !== null);
      leased += Number(fields.lease !== 0n);
      bytes += storedBytesMax(fields.key, fields.value.length);
    }
    keys += page.keys.length;
    progress.show("reading etcd's keys", keys, keys + page.remaining);
  }
  print('keys', `${keys}, of which ${leased} belong to ${countText(leases, 'lease')}`);
  // etcd tells its quota from version 3.6 on, but not whether that is its default.
  const told = Number(status?.dbSizeQuota ?? 0);
  const own = told === ETCD_DEFAULT_QUOTA_BYTES ? 0 : Math.max(0, told);
  const need = {
    keyBytes: quotaForEtcd(0, bytes),
    limitBytes: quotaForEtcd(own),
    isOneGroup: true,
  };
  const limit = told > 0 ? `, and etcd allows ${sizeText(told)}` : '';
  const { text } = adviseQuota(need, target);
  print(
    'quota',
    `they count up to ${sizeText(bytes)}${limit}; for them and their history, ${text}`,
  );
  const [cluster, shares] = [
    { name: 'the cluster', api: 'etcd' } as const,
    { memory: 0, cache: 0 },
  ];
  const lack = lackOfRoom(cluster, roomAfter(target, [bytes], shares));
  if (lack !== null) print('refused', lack);
  // With one group, `maxmemory` counts the keys of both APIs.
  const grown = roomAfter(target, [need.keyBytes], shares) ?? [];
  const tooLow = lackOf(cluster, grown, (it) => it.name === 'maxmemory' && it.groups[0] === 0);
  if (lack === null && tooLow !== null) print('settings', `with their history, ${tooLow}`);
  if (own === 0)
    print('unknown', "etcd's own quota: if it has quota-backend-bytes, keep that size");
  if (typeof target === 'string') print('unknown', target);
  if (largestBytes > REQUEST_BYTES_MAX) {
    const remedy = 'clients can write it again only after `kv config set etcd-max-request SIZE`';
    print('settings', `the largest key has ${sizeText(largestBytes)}; ${remedy}`);
  }
  print('stays', 'users and roles, and the history before the cut-over');
  return obstacles + Number(lack !== null);
}
