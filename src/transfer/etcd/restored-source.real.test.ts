/** An etcd that is restored under its id, while an importer waits for it. A node plays etcd. */
import { expect, onTestFinished, test } from 'vitest';
import { Transcript } from '../../backup/testing/backup-stage.ts';
import { PATIENCE_MS, Site, STATES } from '../../cli/testing/copy-site.ts';
import { ANONYMOUS } from '../../client/access.ts';
import { addressText } from '../../client/address.ts';
import { until } from '../../runtime/testing/cluster.ts';
import { Fence } from '../follow/fence.ts';
import { CommandSink } from '../follow/sink.ts';
import { EtcdClient } from './client.ts';
import { EtcdFeed } from './feed.ts';
import { revisionOf } from './keys.ts';
import { parseEtcdUrl } from './url.ts';

test('an importer resumes after an outage, but copies again if etcd has given out its revisions again', async () => {
  const [etcd, target] = [await Site.open(1), await Site.open(1)];
  const url = parseEtcdUrl(`etcd://${addressText(etcd.nodes[0]!)}`)!;
  const client = new EtcdClient({ ...url, tls: null, timeoutMs: PATIENCE_MS });
  const fence = await Fence.openFor('etcd', target.nodes, PATIENCE_MS, ANONYMOUS);
  onTestFinished(async () => {
    await fence.close();
    client.close();
    await Promise.all([etcd.close(), target.close()]);
  });
  const progress = new Transcript();
  const feed = new EtcdFeed(client, fence, false, progress);
  /** One attempt of the importer's loop, during which etcd takes a write. */
  const attemptWith = async (name: string): Promise<void> => {
    const ending = new AbortController();
    const attemptOn = await feed.open({
      signal: ending.signal,
      isFirst: false,
      needsSnapshot: false,
    });
    const sink = await CommandSink.begin(fence, 'importer');
    for (const stream of await attemptOn(sink).start()) stream.catch(() => {});
    await etcd.write(name);
    await until(() => target.keys.includes(`/${name}`));
    await sink.drain();
    ending.abort();
  };
  await attemptWith('a');
  etcd.copyVolume();
  await attemptWith('lost');
  expect(progress.lines).toEqual([]);
  await STATES['set back'](etcd);
  await etcd.write('b');
  await until(() => revisionOf(client).then(Boolean, () => false));
  await attemptWith('c');
  expect(progress.lines).toEqual([expect.stringMatching(/^warning: .* as after a restore/)]);
  expect(target.keys).toEqual(['/a', '/b', '/c']);
});
