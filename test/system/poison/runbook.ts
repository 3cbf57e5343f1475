/** An operator who has only a node's log line and the manual, and no backup. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Cluster, until } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { readLog } from '../harness/node-process.ts';
import { PATIENCE_MS } from '../harness/redis-server.ts';
import type { Site } from '../harness/site.ts';
import { attempt, BUGGY, followingAdvice, kv, STACK } from './buggy.ts';

const WRITERS = 8;
const WRITES_BEFORE = 400;
/** A writer gives up after this time without an answer. */
const WRITE_TIMEOUT_MS = 5000;

export async function followRunbook(fixture: Fixture, flags: readonly string[]): Promise<string> {
  const site = await fixture.site({ programs: [BUGGY, BUGGY, BUGGY], flags });
  const old = site.cluster;
  const { acknowledged, users } = await poison(site);
  await old.close();

  const line = JSON.stringify(failureOf(old, 1));
  const [, directory, entry] = /kv recover (\S+) --skip-entry (\d+:\d+) --to /.exec(line)!;
  const awaiting = [...flags, '--await-restore'];
  const { client, nodes } = await fixture.site({ size: 1, programs: [BUGGY], flags: awaiting });
  const [inspect, recover, restore] = commandsInManual(line, {
    DIRECTORY: [directory!],
    OTHER_DIRECTORIES: old.others(1).map((id) => old.directory(id)),
    'GROUP:INDEX': [entry!],
    FILE: [join(fixture.folder, 'recovered.apexkv')],
    NEW_NODES: [nodes],
  });
  assert.match(await kv(inspect!), /LSET jobs <1 byte> <5 bytes>/);
  const report = (await followingAdvice(recover!)).at(-1)!;
  assert.match(report, /leaving out [\d:]+ LSET jobs/);
  await kv(restore!);

  assert.deepEqual(await client.call(['MGET', ...acknowledged]), acknowledged);
  assert.deepEqual(await client.call(['LRANGE', 'jobs', 0, -1]), ['first']);
  assert.deepEqual(await client.call(['ACL', 'LIST']), users);
  await client.put('after', 'the restore');

  const plain = await attempt(['recover', directory!]);
  assert.equal(plain.status, 1);
  assert.match(plain.output, new RegExp(`REPLAY_FAILED .*LSET.*--skip-entry ${entry}\\b`));
  assert.doesNotMatch(plain.output, STACK);
  const skipped = report.match(/^leaving out/gm)!.length;
  return `all ${acknowledged.length} acknowledged writes are back; requests left out: ${skipped}`;
}

const failureOf = (cluster: Cluster, id: number) =>
  readLog(cluster.logFile(id)).find(({ code }) => code === 'APPLY_FAILED');

/** Sends the fatal command among other clients' writes, and waits until it has stopped each node. */
async function poison(site: Site) {
  const { cluster, client: admin } = site;
  await admin.call(['ACL', 'SETUSER', 'ann', 'on', '>her password', '~*', '+@read']);
  await admin.call(['RPUSH', 'jobs', 'first']);
  const users = await admin.call(['ACL', 'LIST']);
  await admin.close();
  const acknowledged: string[] = [];
  const clients = Array.from({ length: WRITERS }, () =>
    site.connect({ timeoutMs: WRITE_TIMEOUT_MS }),
  );
  let isStopped = false;
  const writers = clients.map(async (client, writer) => {
    for (let turn = 0; !isStopped; turn++) {
      const key = `key:${writer}:${turn}`;
      const writes: Promise<unknown>[] = [client.put(key, key).then(() => acknowledged.push(key))];
      const isFatal = writer === 0 && acknowledged.length >= WRITES_BEFORE;
      if (isFatal) writes.push(client.call(['LSET', 'jobs', 0, 'throw']));
      await Promise.allSettled(writes);
    }
  });
  try {
    // The last node learns of the commit only from a quorum, so the others restart as under systemd.
    await until('the entry has stopped every node', 3 * PATIENCE_MS, async () => {
      if (cluster.ids.every((id) => failureOf(cluster, id) !== undefined)) return true;
      const ended = cluster.members.filter(({ process }) => !process!.isRunning);
      if (ended.length > 1) for (const { id } of ended) cluster.start(id);
      return false;
    });
  } finally {
    isStopped = true;
    await Promise.all(writers);
    await Promise.allSettled(clients.map((client) => client.close()));
  }
  return { acknowledged, users };
}

/** The command lines of the section that the log line links to, with their placeholders filled. */
function commandsInManual(line: string, values: Record<string, readonly string[]>): string[][] {
  const [, page, anchor] = /(docs\/[\w/-]+\.md)#([a-z-]+)/.exec(line)!;
  const section = readFileSync(join(import.meta.dirname, '../../..', page!), 'utf8')
    .split(/^#+ /m)
    .find((text) => text.toLowerCase().replaceAll(' ', '-').startsWith(`${anchor}\n`))!;
  return Array.from(section.matchAll(/^ *kv (.*)/gm), ([, words]) =>
    words!.split(' ').flatMap((word) => values[word] ?? word),
  );
}
