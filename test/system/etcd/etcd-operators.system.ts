/**
 * Runs an operator's script with the real etcdctl, against real etcd and against three nodes, and
 * compares what it prints. Then it checks what only a cluster has: the trail, the files and the metrics.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { exposition } from '../../../src/runtime/testing/exposition.ts';
import { freePorts } from '../../../src/runtime/testing/ports.ts';
import type { Cluster } from '../harness/cluster.ts';
import { type Fixture, systemTest } from '../harness/fixture.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import { output, run, succeed } from '../harness/programs.ts';
import { sized } from '../harness/size.ts';

/** Every password starts with this. */
const SECRET = 'sesame';
const ROOT = `--user root:${SECRET}1`;
const APP = `--user app:${SECRET}2`;
/** `user passwd` reads it from the input. */
const NEW_PASSWORD = `${SECRET}3`;

const SCRIPT = `
auth enable
${ROOT} user add root:${SECRET}1
${ROOT} user add app:${SECRET}2
user add app:${SECRET}2
user add kubernetes --no-password
role add web
role add web
role grant-permission web read /web/ --prefix
role grant-permission web readwrite /web/ --prefix
role grant-permission web read /a*b
role grant-permission nobody read /a
role add reader
role grant-permission reader read '' --prefix
role get web
role get reader
user grant-role app web
user grant-role app nobody
user grant-role nobody web
auth enable
user list
${ROOT} user list
${ROOT} role list
${ROOT} user get root
${APP} user get app --detail
${APP} put /web/a 1
${APP} get /a*b
${APP} get /axb
${APP} role add mine
${ROOT} user grant-role app reader
${APP} get / --prefix
${ROOT} role revoke-permission reader '' --prefix
${APP} get / --prefix
${ROOT} role revoke-permission web /web/
${ROOT} role delete reader
${ROOT} user revoke-role app reader
${ROOT} user revoke-role root root
${ROOT} user delete root
${ROOT} role delete root
${ROOT} user passwd app --interactive=false
${APP} get /web/a
--user app:${NEW_PASSWORD} get /web/a
${ROOT} user revoke-role app web
${ROOT} user delete app
${ROOT} auth disable
${APP} get /web/a
auth enable`;

/** Returns its status, its output and its error, but not the client's log. */
async function etcdctl(endpoints: string, line: string): Promise<string> {
  const flags = ['--endpoints', endpoints, '--dial-timeout', '30s', '--command-timeout', '30s'];
  const words = line.split(' ').map((word) => (word === "''" ? '' : word));
  const input = words.includes('passwd') ? `${NEW_PASSWORD}\n` : '';
  const { status, stdout, stderr } = await run(['etcdctl', ...flags, ...words], { input });
  return `${status} ${stdout}${/^Error: .*/m.exec(stderr)?.[0] ?? ''}`;
}

async function compareScript(fixture: Fixture, cluster: Cluster): Promise<void> {
  const port = await freePorts(2, new Set());
  const [url, peerUrl] = [`http://127.0.0.1:${port}`, `http://127.0.0.1:${port + 1}`];
  const directory = join(fixture.folder, 'real-etcd');
  const etcd = fixture.start([
    ...['etcd', '--data-dir', directory, '--bcrypt-cost', '4'],
    ...['--listen-client-urls', url, '--advertise-client-urls', url, '--listen-peer-urls', peerUrl],
    ...['--initial-advertise-peer-urls', peerUrl, '--initial-cluster', `default=${peerUrl}`],
  ]);
  await etcd.untilSaid(/ready to serve/);
  const lines = SCRIPT.trim().split('\n');
  for (const [at, line] of lines.entries()) {
    const node = cluster.nodes([1 + (at % cluster.ids.length)]);
    const [ours, theirs] = await Promise.all([etcdctl(node, line), etcdctl(url, line)]);
    assert.deepEqual({ line, printed: ours }, { line, printed: theirs });
  }
}

async function checkMaintenance(cluster: Cluster): Promise<void> {
  const all = cluster.nodes();
  for (const range of ['/a /c', '/a --from-key']) {
    assert.match(
      await etcdctl(all, `${ROOT} role grant-permission web read ${range}`),
      /one key or one prefix/,
    );
  }
  const hashes = (await etcdctl(all, `${ROOT} endpoint hashkv -w json`)).match(/"hash":\d+/g) ?? [];
  assert.deepEqual(
    hashes,
    cluster.ids.map(() => hashes[0]),
  );
  const [target] = cluster.others(await cluster.untilLeader());
  assert.match(await etcdctl(all, `${ROOT} move-leader ${target}`), /^0 Leadership transferred/);
  assert.equal(await cluster.untilLeader(), target);
}

async function checkMetrics(cluster: Cluster): Promise<void> {
  assert.equal(await cluster.get(1, '/metrics'), null);
  const headers = { authorization: `Basic ${btoa(`root:${SECRET}1`)}` };
  const input = await (await fetch(`http://${cluster.httpAddress(1)}/metrics`, { headers })).text();
  await succeed(['promtool', 'check', 'metrics'], { input });
  const { samples } = exposition(input);
  for (const series of [
    'etcd_server_leader_changes_seen_total',
    'etcd_mvcc_db_total_size_in_bytes',
    'etcd_disk_wal_fsync_duration_seconds_count',
    'etcd_network_client_grpc_received_bytes_total',
    'etcd_network_client_grpc_sent_bytes_total',
    'etcd_network_peer_received_bytes_total{From="2"}',
    'etcd_network_peer_sent_bytes_total{To="2"}',
    'etcd_network_peer_round_trip_time_seconds_count{To="2"}',
  ]) {
    assert.ok(samples.get(series)! > 0, `${series} is ${samples.get(series)}`);
  }
}

async function checkRecords(cluster: Cluster): Promise<void> {
  const env = { ...process.env, APEX_USER: 'root', APEX_PASSWORD: `${SECRET}1` };
  const trail = await output([LAUNCHER, 'audit', '--nodes', cluster.nodes([1])], { env });
  assert.match(trail, /\troot\t.*ETCDAUTH PASSWD app #\(redacted\)/);
  await cluster.stop();
  const filesWith = async (text: string) =>
    (await run(['grep', '-rlF', text, cluster.folder])).stdout;
  assert.notEqual(await filesWith('ETCDAUTH PASSWD app'), '');
  assert.equal(await filesWith(SECRET), '');
}

async function operate(fixture: Fixture): Promise<void> {
  const cluster = await fixture.cluster({ flags: ['--groups', `${sized(1, 3)}`] });
  await fixture.step('each command prints the same as with etcd', () =>
    compareScript(fixture, cluster),
  );
  await fixture.step('other ranges are refused, hashes are equal, and the leader moves', () =>
    checkMaintenance(cluster),
  );
  await fixture.step("etcd's series count, and promtool accepts them", () => checkMetrics(cluster));
  await fixture.step('the trail has the changes, and no file has a password', () =>
    checkRecords(cluster),
  );
}

systemTest("operators: etcdctl's users, roles and maintenance work as with etcd", operate, {
  needs: ['etcd', 'etcdctl', 'promtool'],
});
