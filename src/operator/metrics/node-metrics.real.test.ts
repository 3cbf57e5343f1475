/** A scrape reflects what the node counts in its tables. */
import { expect, test } from 'vitest';
import { RespConnection } from '../../client/resp-connection.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import { type Member, putAndGet, until } from '../../runtime/testing/cluster.ts';
import { exposition } from '../../runtime/testing/exposition.ts';
import { stageOfTest } from '../../runtime/testing/stage.ts';
import { testAuthority } from '../../runtime/testing/tls.ts';

const stage = stageOfTest();

async function scrape({ listeners }: Member): Promise<(series: string) => number> {
  const answer = await fetch(`http://127.0.0.1:${listeners.ports.httpPort}/metrics`);
  const { samples, problems } = exposition(await answer.text());
  expect(problems).toEqual([]);
  return (series) => samples.get(series) ?? Number.NaN;
}

async function bootOne(): Promise<Member> {
  await stage.boot(1);
  await stage.settle();
  return stage.members[0]!;
}

test('requests, stages and batches have their durations and sizes', async () => {
  const member = await bootOne();
  const before = await scrape(member);
  await putAndGet(member.listeners.ports.port, 20);
  const after = await scrape(member);
  const moved = (series: string): number => after(series) - before(series);
  const request = 'apex_request_duration_seconds_count';
  expect(moved(`${request}{op="put",consistency="linearizable"}`)).toBe(20);
  expect(moved(`${request}{op="get",consistency="linearizable"}`)).toBe(20);
  expect(moved(`${request}{op="get",consistency="stale"}`)).toBe(0);
  expect(moved(`${request}{op="increment",consistency="linearizable"}`)).toBe(0);
  for (const stage of ['queue', 'fsync', 'replicate', 'apply', 'reply']) {
    expect(moved(`apex_stage_duration_seconds_count{stage="${stage}"}`)).toBeGreaterThan(0);
  }
  expect(moved('apex_stage_duration_seconds_sum{stage="replicate"}')).toBeGreaterThan(0);
  expect(moved('apex_stage_duration_seconds_sum{stage="apply"}')).toBeGreaterThan(0);
  expect(moved('apex_wal_batch_entries_count')).toBeGreaterThan(0);
  const all = 'apex_request_duration_seconds_bucket{op="put",consistency="linearizable",le="+Inf"}';
  expect(moved(all)).toBe(20);
});

test('values that move to disk count there, and no longer towards the limit of memory', async () => {
  await stage.boot(1, { knobs: { storeMemoryBytesMax: 2 ** 20, fullMemoryBytes: 2 ** 24 } });
  await stage.settle();
  const member = stage.members[0]!;
  const redis = new RespConnection(
    { host: '127.0.0.1', port: member.listeners.ports.port },
    { timeoutMs: 30_000 },
  );
  const keys = Array.from({ length: 1000 }, (_, at) => `key:${at}`);
  await redis.pipeline(keys.map((key) => ['SET', key, 'v'.repeat(4096)]));
  await until(async () => (await scrape(member))('apex_cold_values') > 700);
  await redis.pipeline(keys.map((key) => ['GET', key]));
  const [info] = await redis.pipeline([['INFO', 'memory']]).finally(() => redis.close());
  expect(textOf(info!)).toMatch(/apex_cold_reads:[1-9]\d\d.*apex_first_limit:\w+\r\n/s);
  const value = await scrape(member);
  expect(value('apex_cold_bytes')).toBeGreaterThanOrEqual(4096 * value('apex_cold_values'));
  expect(value('apex_value_file_bytes')).toBeGreaterThanOrEqual(value('apex_cold_bytes'));
  expect(value('apex_cold_reads_total')).toBeGreaterThan(500);
  const memoryShare = () =>
    scrape(member).then((it) => it('apex_limit_used_ratio{limit="memory"}'));
  await until(async () => (await memoryShare()) * 2 ** 24 < 2 ** 19);
});

const KEY = { key: btoa('a') };

const callEtcd = ({ listeners }: Member, path: string, body: object) =>
  fetch(`http://127.0.0.1:${listeners.ports.port}/v3/${path}`, {
    method: 'POST',
    body: JSON.stringify(body),
  });

test("etcd's calls count in the latencies, and bring etcd's series", async () => {
  const member = await bootOne();
  expect((await scrape(member))('etcd_server_has_leader')).toBeNaN();
  for (const body of [KEY, KEY, {}]) await (await callEtcd(member, 'kv/put', body)).text();
  await (await callEtcd(member, 'kv/range', { ...KEY, serializable: true })).text();
  const watch = await callEtcd(member, 'watch', { create_request: KEY });
  const value = await scrape(member);
  const put = 'grpc_type="unary",grpc_service="etcdserverpb.KV",grpc_method="Put"';
  const stream = 'grpc_type="bidi_stream",grpc_service="etcdserverpb.Watch",grpc_method="Watch"';
  const cancelled = `grpc_server_handled_total{${stream},grpc_code="Canceled"}`;
  const wanted = {
    etcd_server_has_leader: 1,
    etcd_server_quota_backend_bytes: value('apex_store_quota_bytes'),
    'apex_request_duration_seconds_count{op="etcd_write",consistency="linearizable"}': 2,
    'apex_request_duration_seconds_count{op="etcd_read",consistency="stale"}': 1,
    [`grpc_server_handled_total{${put},grpc_code="OK"}`]: 2,
    [`grpc_server_handled_total{${put},grpc_code="InvalidArgument"}`]: 1,
    [`grpc_server_handling_seconds_count{${put}}`]: 3,
    [`grpc_server_started_total{${stream}}`]: 1,
    [cancelled]: 0,
  };
  for (const [series, count] of Object.entries(wanted)) expect(value(series), series).toBe(count);
  expect(value(`grpc_server_handling_seconds_sum{${put}}`)).toBeGreaterThan(0);
  await watch.body!.cancel();
  await until(async () => (await scrape(member))(cancelled) === 1);
});

test('a proposal that does not fit the log is counted, as an entry and as requests', async () => {
  const member = await bootOne();
  Object.assign(member.daemon.node.state.wal!.config, { queueBytesMax: 0 });
  const replies = await putAndGet(member.listeners.ports.port, 3);
  expect(replies[0]).toContain('OVERLOADED');
  const value = await scrape(member);
  expect(value('apex_raft_proposals_failed_total{reason="no-room"}')).toBeGreaterThan(0);
  expect(value('apex_raft_proposals_failed_total{reason="lost"}')).toBe(0);
  expect(value('apex_overloaded_total')).toBeGreaterThanOrEqual(3);
});

test('gossip reports members and round-trip times', async () => {
  await stage.boot(3);
  await stage.settle();
  await until(async () => {
    const value = await scrape(stage.members[0]!);
    const trips = [2, 3].map((peer) => value(`apex_peer_rtt_seconds_count{peer="${peer}"}`));
    return value('apex_gossip_members{state="alive"}') === 2 && trips.every((count) => count > 0);
  });
  await stage.members[2]!.daemon.close();
  await until(async () => {
    const value = await scrape(stage.members[0]!);
    return value('apex_gossip_members{state="alive"}') === 1;
  });
});

test('readiness falls when the quorum is lost', async () => {
  await stage.boot(3);
  const [first, ...others] = stage.members;
  await until(async () => (await scrape(first!))('apex_ready') === 1);
  const value = await scrape(first!);
  expect(value('apex_clock_skewed')).toBe(0);
  expect(value('apex_memory_limit_bytes')).toBeGreaterThan(value('process_resident_memory_bytes'));
  for (const { daemon } of others) await daemon.close();
  await until(async () => (await scrape(first!))('apex_ready') === 0);
});

const INTRODUCTION = `# Metrics

Each node serves \`http://HOST:P+2000/metrics\` in Prometheus' text format. Durations are in seconds, sizes in bytes.
A series exists from boot, with these exceptions: \`apex_peer_\` exists for each current peer, \`apex_tls_\` only with
[\`--tls\`](../operate/security.md#tls), and \`apex_group_\` and \`apex_groups\` once the cluster has formed.
\`etcd_\` and \`grpc_\` appear [once etcd's API is in use](../operate/etcd.md#monitoring).

The node that replies counts the request. The [archive of backups](backups.md#archives) has series of its own.
The label \`op\` of \`apex_request_duration_seconds\` names the [request](../internals/protocol/wire.md). Most Redis commands count as \`read_call\` or \`call\`,
the simple ones on one key as \`get\`, \`put\` and the like, and etcd's calls as \`etcd_read\` and \`etcd_write\`.

The \`apex_store_\` series without a label, also the quota, are sums over all databases and all [groups](../concepts/groups.md) that the node holds.
Roles, terms, indexes and elections in \`apex_raft_\` are those of group 0. Each node reports all groups in \`apex_group_\`, as their
leaders announce them.

<!-- "vitest run src/operator/metrics/node-metrics.real.test.ts -u" writes this page from a running node. -->

| metric and labels | type | meaning |
|---|---|---|
`;

/** One row per metric family, sorted by name, with the labels of its samples. */
function pageOf(text: string): string {
  const rows = new Map<string, { help: string; type: string; labels: Set<string> }>();
  for (const line of text.split('\n')) {
    const [, word, name, rest] = /^# (HELP|TYPE) (\S+) (.+)$/.exec(line) ?? [];
    if (word === 'HELP') rows.set(name!, { help: rest!, type: '', labels: new Set() });
    if (word === 'TYPE') rows.get(name!)!.type = rest!;
    const [, series, labels] = /^(\w+)\{(.*)\} /.exec(line) ?? [];
    if (series === undefined) continue;
    const row = rows.get(series) ?? rows.get(series.replace(/_(bucket|sum|count)$/, ''));
    for (const [, label] of labels!.matchAll(/(\w+)="/g))
      if (label !== 'le') row!.labels.add(label!);
  }
  const names = [...rows.keys()].sort();
  return names
    .map((name) => {
      const { type, labels, help } = rows.get(name)!;
      const selector = labels.size === 0 ? '' : `{${[...labels].join()}}`;
      return `| \`${name}${selector}\` | ${type} | ${help} |\n`;
    })
    .join('');
}

test('docs/reference/metrics.md has every series that a node has', async () => {
  await stage.boot(3, { tls: { mode: 'allow', authority: await testAuthority() } });
  await stage.settle();
  await (await callEtcd(stage.members[0]!, 'kv/put', KEY)).text();
  const { httpPort } = stage.ports;
  const answer = await fetch(`http://127.0.0.1:${httpPort}/metrics`);
  const page = INTRODUCTION + pageOf(await answer.text());
  await expect(page).toMatchFileSnapshot('../../../docs/reference/metrics.md');
});
