/** deploy/haproxy/haproxy.cfg in a real HAProxy, in front of three nodes whose links can be cut. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { HOST } from '../../../src/runtime/testing/ports.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { output } from '../harness/programs.ts';
import { connect, PATIENCE_MS } from '../harness/redis-server.ts';

const RECIPE = new URL('../../../deploy/haproxy/haproxy.cfg', import.meta.url);

/** The recipe with the test's addresses, and a page of statistics. */
export function configure(
  cluster: Cluster,
  ports: { clients: number; statistics: number },
): string {
  const recipe = readFileSync(RECIPE, 'utf8')
    .replace(/^( +bind) .*/m, `$1 ${HOST}:${ports.clients}`)
    .replace(/^( +server kv(\d)) \S+/gm, (_, start, id) => {
      return `${start} ${HOST}:${cluster.member(Number(id)).port}`;
    });
  const page = `listen statistics\n  mode http\n  bind ${HOST}:${ports.statistics}\n  stats uri /\n`;
  const path = join(cluster.folder, 'haproxy.cfg');
  writeFileSync(path, recipe + page);
  return path;
}

/** The nodes whose last check passed, and how often each node has left the pool. */
export async function poolAt(port: number): Promise<{ up: number[]; exits: number[] }> {
  const page = await fetch(`http://${HOST}:${port}/;csv`).then(
    (response) => response.text(),
    () => '',
  );
  const [head, ...rows] = page.split('\n').map((line) => line.split(','));
  const column = (name: string): string[] =>
    rows.filter((row) => /^kv\d$/.test(row[1] ?? '')).map((row) => row[head!.indexOf(name)]!);
  const checks = column('check_status');
  const isUp = (status: string, at: number) => status !== 'DOWN' && checks[at]!.endsWith('L7OK');
  return {
    up: column('status').flatMap((status, at) => (isUp(status, at) ? [at + 1] : [])),
    exits: column('chkdown').map(Number),
  };
}

async function check(cluster: Cluster, ports: { clients: number; statistics: number }) {
  const untilPool = (ids: readonly number[]): Promise<void> =>
    until(`the pool has nodes ${ids}`, PATIENCE_MS, async () => {
      return (await poolAt(ports.statistics)).up.join() === ids.join();
    });
  await untilPool(cluster.ids);
  const before = (await poolAt(ports.statistics)).exits;
  const leader = await cluster.untilLeader();
  const open = cluster.ids.map(() => connect({ host: HOST, port: ports.clients }));
  try {
    const servers = await Promise.all(open.map((one) => one.call('INFO', 'server')));
    const atLeader = servers.findIndex((info) => textOf(info)!.includes(`apex_node:${leader}\r`));
    assert.notEqual(atLeader, -1, 'no connection went to the leader');

    cluster.isolate(leader, 'both');
    await until('the old leader leaves the pool', PATIENCE_MS, async () => {
      return (await poolAt(ports.statistics)).exits[leader - 1]! > before[leader - 1]!;
    });
    const expected = before.map((exits, at) => exits + Number(at + 1 === leader));
    const { exits } = await poolAt(ports.statistics);
    assert.deepEqual(exits, expected, 'the election took other nodes out of the pool');
    await assert.rejects(open[atLeader]!.call('PING'), 'its connection stayed open');
    for (const one of open.filter((_, at) => at !== atLeader)) {
      assert.equal(textOf(await one.call('SET', 'k', 'v')), 'OK');
    }
  } finally {
    for (const one of open) one.close();
  }
  for (const _ of cluster.ids) {
    assert.equal(await output(['redis-cli', '-p', `${ports.clients}`, 'GET', 'k']), 'v\n');
  }
  // With users but no TLS, the node passes its check again.
  await output(['redis-cli', '-p', `${ports.clients}`, 'CONFIG', 'SET', 'requirepass', 'secret']);
  assert.match(await output(['redis-cli', '-p', `${ports.clients}`, 'PING']), /NOAUTH/);
  cluster.heal();
  await untilPool(cluster.ids);
}

/** Runs HAProxy with this file during `work`, and fails if it ends. */
export async function withHaproxy(fixture: Fixture, path: string, work: () => Promise<void>) {
  const haproxy = fixture.start(['haproxy', '-db', '-f', path]);
  await Promise.race([work(), haproxy.ended.then(() => assert.fail(haproxy.output))]);
}

export async function behindHaproxy(fixture: Fixture): Promise<void> {
  const cluster = await fixture.cluster({ isProxied: true });
  const ports = { clients: await fixture.port(), statistics: await fixture.port() };
  await withHaproxy(fixture, configure(cluster, ports), () => check(cluster, ports));
}
