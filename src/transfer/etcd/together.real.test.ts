/** Redis and etcd move into one cluster. A second node is the etcd, and an append-only file is Redis. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { LoneNode, Transcript } from '../../backup/testing/backup-stage.ts';
import { ask, pairsIn, put } from '../../backup/testing/etcd-keys.ts';
import { kv } from '../../cli/testing/file-commands.ts';
import { ANONYMOUS } from '../../client/access.ts';
import { encodeCommands } from '../../core/protocol/resp/client.ts';
import type { Settings } from '../../core/types.ts';
import { until } from '../../runtime/testing/cluster.ts';
import { Fence } from '../follow/fence.ts';
import { follow } from '../follow/loop.ts';
import { EtcdClient } from './client.ts';
import { EtcdFeed } from './feed.ts';
import { pagesOf } from './keys.ts';
import { EtcdWriter } from './target.ts';
import { parseEtcdUrl } from './url.ts';

const TIMEOUT_MS = 30_000;

async function start(settings: Partial<Settings>) {
  const [etcd, node] = [await LoneNode.boot(), await LoneNode.boot(settings)];
  await put(etcd, '/mode', 'on');
  writeFileSync(join(node.directory, 'a.aof'), encodeCommands([['SET', 'cart', 'book']]));
  return { etcd, node, url: `etcd://${etcd.hostPort}` };
}

test.each([1, 3])(
  'etcd is followed after Redis, whose writers go on, in %d groups',
  async (groupCount) => {
    const { etcd, node, url } = await start({ groupCount });
    expect(await kv(node, 'import a.aof')).toMatchObject({ exit: 0 });
    const client = new EtcdClient({ ...parseEtcdUrl(url)!, tls: null, timeoutMs: TIMEOUT_MS });
    const to = parseEtcdUrl(`etcd://${node.hostPort}`)!.members;
    const [fence, progress] = [
      await Fence.openFor('etcd', to, TIMEOUT_MS, ANONYMOUS),
      new Transcript(),
    ];
    onTestFinished(() => fence.close().then(() => client.close()));
    const following = follow(new EtcdFeed(client, fence, false, progress), fence, progress);
    await Promise.race([following, progress.untilSaid(/caught up/)]);
    await node.run('SET during 1');
    await put(etcd, '/late');
    expect((await put(node, '/early')).message).toContain('follows another server');
    expect(JSON.stringify(await ask(node, 'maintenance/status', {}))).toContain('READ_ONLY');
    expect((await kv(node, 'import a.aof')).said).toContain('another move into');
    expect(await kv(node, `import ${url} --cut-over`)).toMatchObject({ exit: 0 });
    await following;
    await put(node, '/own');
    expect(await pairsIn(node)).toEqual(['/late=v', '/mode=on', '/own=v']);
    expect(await node.run('EXISTS cart during')).toBe(2);
  },
);

test('another value stops a cut-over from etcd, until a new importer has repaired it', async () => {
  const { node, url } = await start({});
  const client = new EtcdClient({ ...parseEtcdUrl(url)!, tls: null, timeoutMs: TIMEOUT_MS });
  const to = parseEtcdUrl(`etcd://${node.hostPort}`)!.members;
  const fence = await Fence.openFor('etcd', to, TIMEOUT_MS, ANONYMOUS);
  onTestFinished(() => fence.close().then(() => client.close()));
  const caughtUp = async () => {
    const progress = new Transcript();
    const following = follow(new EtcdFeed(client, fence, false, progress), fence, progress);
    await Promise.race([following, progress.untilSaid(/caught up/)]);
    await until(async () => (await fence.comparison())?.left === 0);
    return { ended: following.catch(({ message }) => message) };
  };
  const first = await caughtUp();
  const writer = new EtcdWriter(fence, (await fence.status(0)).attempt);
  for await (const { keys } of pagesOf(client))
    await writer.put({ ...keys[0]!, value: Buffer.from('off') });
  await writer.drain();
  const refused = await kv(node, `import ${url} --cut-over`);
  expect([refused.exit, refused.said]).toEqual([1, expect.stringContaining('keys (1)')]);
  const second = await caughtUp();
  expect(await first.ended).toContain('taken over');
  expect(await kv(node, `import ${url} --cut-over`)).toMatchObject({ exit: 0 });
  await second.ended;
  expect(await pairsIn(node)).toEqual(['/mode=on']);
});

test.each([1, 3])(
  'Redis comes after etcd, and a refusal names only its own keys, in %d groups',
  async (groupCount) => {
    const { node, url } = await start({ groupCount });
    for (const source of [url, 'a.aof'])
      expect(await kv(node, `import ${source}`)).toMatchObject({ exit: 0 });
    expect((await kv(node, 'import a.aof')).said).toContain("holds keys already in Redis' API");
    const { said } = await kv(node, `import ${url}`);
    expect(said).toContain("holds keys already in etcd's API");
    expect(said).not.toContain('FLUSHALL');
    expect([await pairsIn(node), await node.run('EXISTS cart')]).toEqual([['/mode=on'], 1]);
  },
);

test.each([8, 9])(
  'at level %d, a cut-over into an open cluster succeeds only for the source that it has copied',
  async (featureLevel) => {
    const [first, second] = [await start({ featureLevel }), await start({ featureLevel })];
    const cutOver = ({ node }: typeof first) => kv(node, `import ${first.url} --cut-over`);
    expect(await kv(first.node, `import ${first.url}`)).toMatchObject({ exit: 0 });
    expect(await cutOver(first)).toMatchObject({ exit: 0 });
    await put(first.etcd, '/late');
    expect((await cutOver(first)).said).toContain('may have taken writes since');
    expect(await kv(second.node, 'import a.aof')).toMatchObject({ exit: 0 });
    expect(await cutOver(second)).toMatchObject({ exit: 1 });
    expect(await kv(second.node, `import ${first.url} --cut-over --force`)).toMatchObject({
      exit: 1,
    });
  },
);
