/**
 * Clients of Sentinel and of Redis Cluster write while the node that they use is killed. It stays
 * dead until all of them write again, so each must have found another node.
 */
import assert from 'node:assert/strict';
import { type Cluster, until } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { type CommandLine, output } from '../harness/programs.ts';
import { ask, PATIENCE_MS } from '../harness/redis-server.ts';
import { changeSettings } from '../harness/settings.ts';
import { CLIENTS, type Installed } from './install.ts';
import { checkWrites, type Writer, writerStarter } from './programs.ts';

const MODES = ['sentinel', 'cluster'];

async function killTheirNode(cluster: Cluster, writers: readonly Writer[]): Promise<void> {
  await Promise.all(writers.map((writer) => writer.untilMoreAcks()));
  const leader = await cluster.untilLeader();
  const used = (await ask(cluster.address(leader), 'CLIENT', 'LIST')).match(/ cmd=set .*/g) ?? [];
  const atLeader = used.filter((line) => line.endsWith(` node=${leader}`));
  assert.ok(
    atLeader.length >= writers.length,
    `not all write at node ${leader}:\n${used.join('\n')}`,
  );
  await cluster.end(leader, 'SIGKILL');
  await Promise.all(writers.map((writer) => writer.untilMoreAcks()));
  await cluster.bringBack(leader);
}

type Start = (library: string, mode: string) => Writer;

async function withDataPassword(cluster: Cluster, ports: string, start: Start): Promise<void> {
  const password = 'only-for-data';
  await changeSettings(cluster, {
    clusterMode: 'off',
    sentinelWithoutLogin: 'on',
    followerRole: 'replica',
  });
  assert.equal(await ask(cluster.address(1), 'CONFIG', 'SET', 'requirepass', password), 'OK');
  for (const id of cluster.ids) {
    await until('the password', PATIENCE_MS, async () =>
      /^NOAUTH/.test(await ask(cluster.address(id), 'GET', 'k')),
    );
  }
  await output([process.execPath, 'sentinel.mjs', ports, password], { cwd: CLIENTS });
  const writers = ['redis-py', 'go-redis'].map((name) => start(name, `sentinel:${password}`));
  await Promise.all(writers.map((it) => it.untilMoreAcks()));
  await cluster.end(await cluster.untilLeader(), 'SIGKILL');
  await Promise.all(writers.map((it) => it.untilMoreAcks()));
}

export async function failover(fixture: Fixture, installed: Installed): Promise<string> {
  const libraries = new Map<string, CommandLine>([
    ['ioredis', [process.execPath, 'failover.mjs']],
    ['redis-py', ['python3', 'failover.py']],
    ['go-redis', [installed.goFailover]],
  ]);
  const cluster = await fixture.cluster();
  await changeSettings(cluster, { clusterMode: 'on' });
  for (const id of cluster.ids) {
    const hasMode = async () => (await ask(cluster.address(id), 'READONLY')) === 'OK';
    await until('cluster mode', PATIENCE_MS, hasMode);
  }
  const ports = cluster.members.map(({ port }) => port).join();
  const startWriter = writerStarter(fixture, installed);
  const start: Start = (name, mode) =>
    startWriter([...libraries.get(name)!, mode], ports, `${name}-${mode}`);
  const writers = [...libraries.keys()].flatMap((name) => MODES.map((mode) => start(name, mode)));
  await killTheirNode(cluster, writers);
  await Promise.all(writers.map((it) => it.stop()));
  for (const writer of writers) await checkWrites(cluster, writer);
  await withDataPassword(cluster, ports, start);
  const writes = writers.reduce((sum, { acknowledged }) => sum + acknowledged.length, 0);
  return `${writers.map(({ prefix }) => prefix).join(', ')} go on without their node, and all ${writes} acknowledged writes survive`;
}
