/** A node without the bug has applied and archived the entries, so only the tools fail on them. */
import assert from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { isBaseName, rangeInName } from '../../../src/backup/manifest.ts';
import { until } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { PATIENCE_MS } from '../harness/redis-server.ts';
import { attempt, followingAdvice, kv } from './buggy.ts';

export async function failInTools(fixture: Fixture): Promise<void> {
  const [archive, file] = [
    join(fixture.folder, 'archive'),
    join(fixture.folder, 'recovered.apexkv'),
  ];
  const directory = await writeAndArchive(fixture, archive);
  const verified = await attempt(['backup', 'verify', archive]);
  assert.notEqual(verified.status, 0);
  assert.match(verified.output, /fault: entry \d+ of group 0 .*LSET/);

  const { client, nodes } = await fixture.site({ size: 1, flags: ['--await-restore'] });
  demandBothNamed(await followingAdvice(['restore', archive, '--nodes', nodes]));
  assert.deepEqual(await client.call(['LRANGE', 'jobs', 0, -1]), ['first', 'last']);
  await client.call(['FLUSHALL']);
  demandBothNamed(await followingAdvice(['recover', directory, '--to', file]));
  await kv(['backup', 'verify', file]);
  await kv(['restore', file, '--nodes', nodes]);
  assert.deepEqual(await client.call(['LRANGE', 'jobs', 0, -1]), ['first', 'last']);
}

function demandBothNamed([thrown, exhausted, done]: readonly string[]): void {
  assert.match(thrown!, /REPLAY_FAILED entry .*LSET.* the planted bug/);
  assert.match(exhausted!, /out of memory.*REPLAY_FAILED the process was ended while it applied/s);
  assert.doesNotMatch(done!, /REPLAY_FAILED/);
}

/** Returns the node's directory. The node is killed, so that no last snapshot has the entries. */
async function writeAndArchive(fixture: Fixture, archive: string): Promise<string> {
  const site = await fixture.site({ size: 1 });
  const { cluster, client } = site;
  const follower = site.start(['backup', 'follow', archive, '--interval', '100ms']);
  await until('the archive has a snapshot', PATIENCE_MS, async () => {
    return (
      existsSync(archive) &&
      readdirSync(archive).some((name) => isBaseName(name) && name.endsWith('.apexkv'))
    );
  });
  await client.call(['RPUSH', 'jobs', 'first']);
  for (const element of ['throw', 'grow']) await client.call(['LSET', 'jobs', 0, element]);
  await client.call(['RPUSH', 'jobs', 'last']);
  const { appliedIndex } = (await cluster.health(1))!.groups[0]!;
  await until('the archive has the writes', PATIENCE_MS, async () => {
    return readdirSync(archive).some((name) => (rangeInName(name)?.index ?? 0) >= appliedIndex);
  });
  await follower.end('SIGTERM');
  await client.close();
  await cluster.close();
  return cluster.directory(1);
}
