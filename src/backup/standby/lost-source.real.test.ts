/** An interrupted copy has no marks that name its source, so only the counts of keys protect it. */
import { expect, onTestFinished, test } from 'vitest';
import { applyToEtcd } from '../../core/features/etcd/standby.ts';
import { until } from '../../runtime/testing/cluster.ts';
import { EtcdClient } from '../../transfer/etcd/client.ts';
import { cutOverFromEtcd } from '../../transfer/etcd/cut-over.ts';
import { EtcdFeed } from '../../transfer/etcd/feed.ts';
import { parseEtcdUrl } from '../../transfer/etcd/url.ts';
import { follow } from '../../transfer/follow/loop.ts';
import { CommandSink } from '../../transfer/follow/sink.ts';
import { converse } from '../../transfer/talk.ts';
import { allOfEtcd, numbers, putEtcd, start, TIMEOUT_MS } from '../testing/standby-stage.ts';
import { writerOf } from './holdings.ts';
import { ClusterImporter } from './importer.ts';
import { cutOverFrom } from './switch-over.ts';

/** The target has five of etcd's keys, and the source has none. */
async function interrupted() {
  const stage = await start(1, 1);
  const puts = numbers(5).map((n) => ['PUT', `key${n}`, 'value', '2', '2', '1', '0']);
  await converse(applyToEtcd(writerOf(await CommandSink.begin(stage.sides.fence)), 2, puts));
  const copied = () => until(() => stage.progress.lines.some((it) => it.startsWith('caught up')));
  return { ...stage, copied };
}

test("a standby keeps etcd's keys that its source has lost, however many Redis keys that has", async () => {
  const { source, target, follow } = await interrupted();
  await putEtcd(source, 'new');
  await source.run(...numbers(10).map((n) => `SET cached${n} 1`));
  await expect(follow()).rejects.toThrow(/may have lost data: it has 1 key in etcd's API/);
  expect((await allOfEtcd(target)).kvs).toHaveLength(5);
});

test("a forced copy removes etcd's keys, also if its source has never had any", async () => {
  const { target, sides, progress, copied } = await interrupted();
  const running = new ClusterImporter({ ...sides, isForced: true }, progress.account).run();
  await copied();
  await cutOverFrom(sides, progress.account, TIMEOUT_MS);
  await running;
  expect((await allOfEtcd(target)).kvs).toBeUndefined();
});

test('an importer keeps the keys that an etcd has lost, and its advice opens the cluster', async () => {
  const { source, target, sides, progress } = await interrupted();
  const url = parseEtcdUrl(`etcd://${source.hostPort}`)!;
  const client = new EtcdClient({ ...url, tls: null, timeoutMs: TIMEOUT_MS });
  onTestFinished(() => client.close());
  const feed = new EtcdFeed(client, sides.fence, false, progress);
  await expect(follow(feed, sides.fence, progress)).rejects.toThrow(/may have lost data/);
  await cutOverFromEtcd(client, sides.fence, true, progress.account);
  await putEtcd(target, 'new');
  expect((await allOfEtcd(target)).kvs).toHaveLength(6);
});
