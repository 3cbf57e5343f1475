/** One value is damaged among many. Its repair moves about its own size between the nodes, and no node restarts. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { closeSync, globSync, openSync, readFileSync, writeSync } from 'node:fs';
import { connect } from 'node:http2';
import { join } from 'node:path';
import type { Address } from '../../../src/client/address.ts';
import { encodeCommands } from '../../../src/core/protocol/resp/client.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import { coldCountsOf } from '../harness/cold-values.ts';
import { systemTest } from '../harness/fixture.ts';
import { ask } from '../harness/redis-server.ts';
import { sized } from '../harness/size.ts';
import { exchange } from '../heavy/exchange.ts';
import { MIB, pidOf } from './nodes.ts';

const VALUE_BYTES = MIB / 4;
const VALUES = (sized(16, 2048) * MIB) / VALUE_BYTES;
const BATCH_VALUES = 16;
const FLAGS = ['--store-memory', '1', '--memory-limit', '1GiB', '--election-timeout', '3s'];

const textOf = (n: number): string => `value ${n} `.padEnd(VALUE_BYTES, `${n}.`);

/** The sum of a metric over all nodes and labels. */
async function total(cluster: Cluster, metric: string): Promise<number> {
  const pages = await Promise.all(cluster.ids.map((id) => cluster.get(id, '/metrics')));
  const samples = pages.join('\n').matchAll(new RegExp(`^${metric}(?:\\{.*\\})? (\\S+)$`, 'gm'));
  return samples.reduce((sum, [, value]) => sum + Number(value), 0);
}

/** A node shows the bytes that it sends to its peers once etcd's API was called. */
async function callEtcd({ host, port }: Address): Promise<void> {
  const session = connect(`http://${host}:${port}`);
  const path = '/etcdserverpb.Maintenance/Status';
  const call = session.request({
    ':method': 'POST',
    ':path': path,
    'content-type': 'application/grpc',
  });
  await once(call.end(Buffer.alloc(5)).resume(), 'close');
  session.close();
}

function damage(cluster: Cluster, id: number, n: number): void {
  for (const path of globSync(join(cluster.directory(id), '**/*.values')).sort()) {
    const at = readFileSync(path).indexOf(textOf(n).slice(0, 100));
    if (at < 0) continue;
    const file = openSync(path, 'r+');
    writeSync(file, '!', at + 1000);
    closeSync(file);
    return;
  }
  assert.fail(`node ${id} does not have value ${n} in a file`);
}

systemTest('the repair of one value moves less than 1 MiB', async (fixture) => {
  const cluster = await fixture.cluster({ size: 3, flags: FLAGS });
  const address = cluster.address(await cluster.untilLeader());
  for (let first = 0; first < VALUES; first += BATCH_VALUES) {
    const keys = Array.from({ length: BATCH_VALUES }, (_, n) => first + n);
    const batch = encodeCommands(keys.map((n) => ['SET', `key:${n}`, textOf(n)]));
    const isTaken = async () => (await exchange(address, [batch])).error === null;
    await until('the cluster takes the values', 120_000, isTaken);
  }
  for (const id of cluster.ids) {
    const isCold = async () => (await coldCountsOf(cluster, id)).coldValues === VALUES;
    await until(`the values of node ${id} are in files`, 120_000, isCold);
  }
  for (const id of cluster.ids) await callEtcd(cluster.address(id));
  const pids = cluster.ids.map((id) => pidOf(cluster, id));
  const leader = await cluster.untilLeader();
  // A read meets the damage at the leader. The follower meets it in an entry that the others have applied.
  const cases = [
    { id: leader, words: ['GETRANGE', 'key:1', '0', '9'], reply: /value 1 1\./ },
    { id: cluster.others(leader)[0]!, words: ['APPEND', 'key:2', 'x'], reply: /262145/ },
  ];
  for (const [done, { id, words, reply }] of cases.entries()) {
    damage(cluster, id, done + 1);
    const before = await total(cluster, 'etcd_network_peer_sent_bytes_total');
    assert.match(await ask(cluster.address(leader), ...words), reply);
    const isRepaired = async () => (await total(cluster, 'apex_value_repairs_total')) > done;
    await until('the value is repaired', 60_000, isRepaired);
    const moved = (await total(cluster, 'etcd_network_peer_sent_bytes_total')) - before;
    console.log(`  ${words[0]} among ${VALUES / 4} MiB: the nodes sent each other ${moved} bytes`);
    assert.ok(moved > VALUE_BYTES && moved < MIB, `${moved} bytes have moved`);
  }
  assert.deepEqual(
    cluster.ids.map((id) => pidOf(cluster, id)),
    pids,
  );
  assert.equal(await total(cluster, 'apex_value_files_damaged'), 0);
});
