/** Clusters with a password and without TLS: their upgrade, and the manual's steps for empty nodes. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { FEATURE_LEVEL_MAX } from '../../../src/core/capabilities.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { REQUIRED_FILE, SECRET_FILE } from '../../../src/runtime/members/secret-files.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import { systemTest } from '../harness/fixture.ts';
import { CURRENT } from '../harness/node-process.ts';
import { connect, PATIENCE_MS } from '../harness/redis-server.ts';
import type { Login } from '../harness/site.ts';
import { demand } from '../harness/verdict.ts';
import { releaseOf, unpackRelease } from '../integration/released.ts';

const FIRST = { user: 'default', password: 'tulip-7' };
const CHANGED = { user: 'default', password: 'rose-8' };

/** Repeats a command at node `id` until it has that reply. */
const untilReply = (cluster: Cluster, id: number, login: Login, line: string, wanted = 'OK') =>
  until(`${line} at node ${id} answers ${wanted}`, PATIENCE_MS, async () => {
    const connection = connect(cluster.address(id));
    const commands = [['AUTH', login.user, login.password], line.split(' ')];
    const [, reply] = await connection.pipeline(commands).finally(() => connection.close());
    return textOf(reply!) === wanted;
  });

const untilRequired = (cluster: Cluster): Promise<void> =>
  until('every node requires the secret', PATIENCE_MS, async () =>
    cluster.ids.every((id) => cluster.output(id).includes('peers must prove its secret')),
  );

/** The empty node says why it is refused, in its health and in its log, and has no cluster. */
async function untilRefused(cluster: Cluster, id: number, cause: string): Promise<string> {
  const wanted = new RegExp(`PEER_SECRET_NEEDED: [^"]*${cause}[^"]*`);
  let said = '';
  await until(`node ${id} says "${cause}"`, PATIENCE_MS, async () => {
    const health = await cluster.health(id);
    demand((health?.cluster ?? null) === null, `node ${id} has joined the cluster`);
    said = wanted.exec(JSON.stringify(health))?.[0] ?? '';
    return said !== '' && wanted.test(cluster.output(id));
  });
  return said;
}

systemTest(
  'upgrade: a cluster with a password upgrades from 0.8.0, and then replaces a lost disk',
  async (fixture) => {
    const released = await unpackRelease(releaseOf('0e688ae8'), fixture.folder);
    const flags = ['--requirepass-file', fixture.write('password', FIRST.password)];
    const programs = [released, released, released];
    const site = await fixture.site({ programs, flags: () => flags });
    const { cluster } = site;
    // From here on the flag's password is of no use, so no step below can rest on it.
    await untilReply(cluster, 1, FIRST, `CONFIG SET requirepass ${CHANGED.password}`);
    for (const id of cluster.ids) {
      await cluster.end(id, 'SIGTERM');
      cluster.member(id).program = CURRENT;
      await cluster.bringBack(id);
      await untilReply(cluster, id, CHANGED, `SET key:${id} ${id}`);
    }
    const raise = ['config', 'set', 'feature-level', `${FEATURE_LEVEL_MAX}`];
    await until('the raise is accepted', PATIENCE_MS, async () => {
      return (await site.attempt(raise, { login: CHANGED })).status === 0;
    });
    await untilRequired(cluster);
    await cluster.untilReady();

    await cluster.end(2, 'SIGKILL');
    cluster.wipe(2);
    cluster.start(2);
    const said = await untilRefused(cluster, 2, 'may have been changed');
    await untilReply(cluster, 1, CHANGED, 'SET key:4 4');
    await cluster.end(2, 'SIGTERM');
    const file = fixture.write('join.password', `${CHANGED.password}\n`);
    flags.push('--join-user', 'default', '--join-password-file', file);
    await cluster.bringBack(2);

    // The replaced node restarts without the file, and completes a quorum.
    rmSync(file);
    await cluster.end(2, 'SIGKILL');
    await cluster.bringBack(2);
    await cluster.end(1, 'SIGKILL');
    for (const n of [1, 2, 3, 4]) await untilReply(cluster, 2, CHANGED, `GET key:${n}`, `${n}`);
    return said;
  },
  { from: 'full' },
);

systemTest(
  'flag: a cluster forms although only its first node has the password, and the flag replaces a disk',
  async (fixture) => {
    const flag = ['--requirepass-file', fixture.write('password', FIRST.password)];
    const flagged = [1];
    const cluster = await fixture.cluster({ flags: (id) => (flagged.includes(id) ? flag : []) });
    await untilRequired(cluster);
    await untilReply(cluster, 2, FIRST, 'SET key value');
    await cluster.end(3, 'SIGKILL');
    cluster.wipe(3);
    cluster.start(3);
    await untilRefused(cluster, 3, 'it has no login');
    await cluster.end(3, 'SIGTERM');
    flagged.push(3);
    await cluster.bringBack(3);
    await untilReply(cluster, 3, FIRST, 'GET key', 'value');
  },
);

systemTest(
  "join: after etcd's auth enable, a node joins several groups with the login of root",
  async (fixture) => {
    const login = { user: 'root', password: 'tulip-7' };
    const own: string[] = [];
    const site = await fixture.site({ flags: (id) => (id === 4 ? own : ['--groups', '3']) });
    const { cluster } = site;
    const calls = {
      'user/add': { name: login.user, password: login.password },
      'role/add': { name: 'root' },
      'user/grant': { user: login.user, role: 'root' },
      enable: {},
    };
    for (const [call, body] of Object.entries(calls)) {
      const request = { method: 'POST', body: JSON.stringify(body) };
      const answer = await fetch(`http://${cluster.nodes([1])}/v3/auth/${call}`, request);
      demand(answer.ok, `${call}: ${await answer.text()}`);
    }
    await untilRequired(cluster);
    const id = await cluster.addNode(1);
    cluster.start(id);
    await site.kv(['member', 'add', `${id}`, cluster.nodes([id]), '--no-wait'], { login });
    await untilRefused(cluster, id, 'it has no login');
    await cluster.end(id, 'SIGTERM');
    own.push('--join-user', 'root', '--join-password-file', fixture.write('root', login.password));
    await cluster.bringBack(id);
    await untilReply(cluster, id, login, 'SET key value');
  },
  { from: 'full' },
);

systemTest("replace: the manual's steps give all nodes a new secret", async (fixture) => {
  const flags = ['--requirepass-file', fixture.write('password', FIRST.password)];
  const cluster = await fixture.cluster({ flags });
  await untilReply(cluster, 1, FIRST, 'SET key value');
  await untilRequired(cluster);
  await cluster.stop();
  const fileOf = (id: number, name = SECRET_FILE): string => join(cluster.directory(id), name);
  const secret = `${'5e'.repeat(32)}\n`;
  for (const id of [1, 2]) writeFileSync(fileOf(id), secret);
  for (const id of cluster.ids) cluster.start(id);
  await cluster.untilReady([1, 2], PATIENCE_MS);
  await until('node 3 reports its old secret', PATIENCE_MS, async () =>
    cluster.output(3).includes('has another secret'),
  );
  demand((await cluster.health(3))?.status === 'unready', 'the old secret still works');
  await cluster.end(3, 'SIGTERM');
  rmSync(fileOf(3));
  await cluster.bringBack(3);
  demand(readFileSync(fileOf(3), 'utf8') === secret, 'node 3 has not got the new secret');
  demand(readFileSync(fileOf(3, REQUIRED_FILE), 'utf8') === '', 'node 3 admits every peer');
  await untilReply(cluster, 3, FIRST, 'GET key', 'value');
});
