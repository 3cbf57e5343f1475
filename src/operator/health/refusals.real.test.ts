/** A daemon that refuses writes says so in its log, its health and its metrics, and stays ready. */
import { expect, test } from 'vitest';
import { textOf } from '../../core/protocol/resp/client.ts';
import { lastIndex } from '../../core/raft/log.ts';
import { DEFAULT_SETTINGS } from '../../core/settings.ts';
import type { NodeConfig } from '../../node/config.ts';
import { closeCluster, until } from '../../runtime/testing/cluster.ts';
import { stageOfTest } from '../../runtime/testing/stage.ts';
import { TestLog } from '../../runtime/testing/tls.ts';
import { RefusalWatch } from '../changes/refused-writes.ts';

const stage = stageOfTest();

async function start(knobs: Partial<NodeConfig>) {
  const { lines, log } = new TestLog();
  await stage.boot(1, { knobs, daemon: () => ({ log }) });
  await stage.settle();
  const connection = stage.connect();
  const call = async (...words: string[]) => textOf(await connection.call(...words));
  const get = (path: string) => fetch(stage.url(path));
  const logged = () => lines.filter(({ event }) => event === 'writes.refused');
  const expectRefusal = async (reason: string, code: string): Promise<void> => {
    await until(() => logged().length > 0);
    const text = expect.stringMatching(`^${code}: `);
    expect(logged()).toMatchObject([{ level: 'warn', reason, active: true, msg: text }]);
    expect(await (await get('/health')).json()).toMatchObject({
      status: 'ready',
      writesRefused: [reason],
      warnings: expect.arrayContaining([text]),
    });
    expect((await get('/livez')).status).toBe(200);
    const metrics = await (await get('/metrics')).text();
    expect(metrics).toContain(`apex_writes_refused{reason="${reason}"} 1`);
  };
  const etcdErrors = async (): Promise<string[]> => {
    const request = { method: 'POST', body: '{}', headers: { connection: 'close' } };
    const answer = await fetch(`http://${stage.hostPort}/v3/maintenance/status`, request);
    return ((await answer.json()) as { errors?: string[] }).errors ?? [];
  };
  return { call, log, logged, expectRefusal, etcdErrors };
}

test('many writes that exceed the quota give one warning', async () => {
  const { call, expectRefusal } = await start({
    settings: { ...DEFAULT_SETTINGS, quotaBytes: 2 ** 20 },
  });
  await call('SET', 'first', 'x'.repeat(600_000));
  for (const key of ['a', 'b', 'c'])
    expect(await call('SET', key, 'x'.repeat(600_000))).toMatch(/^OOM/);
  await expectRefusal('quota', 'QUOTA_EXCEEDED');
});

test('a disk that is short of space is reported before any write', async () => {
  const { expectRefusal } = await start({ diskReserveBytes: 2 ** 52 });
  await expectRefusal('disk', 'DISK_FULL');
});

test('a cluster that awaits a restore is reported', async () => {
  const { expectRefusal } = await start({ settings: { ...DEFAULT_SETTINGS, awaitsRestore: true } });
  await expectRefusal('restoring', 'RESTORING');
});

test('a cluster that follows a source is reported', async () => {
  const { call, expectRefusal } = await start({});
  await call('FOLLOW', 'BEGIN', '0', 'importer');
  await expectRefusal('following', 'READ_ONLY');
});

test('a restart does not report a move that has ended after the snapshot', async () => {
  const before = await start({});
  await before.call('FOLLOW', 'BEGIN', '0', 'importer');
  const { raft, store, saving } = stage.members[0]!.daemon.node.state.groups[0]!;
  const followingAt = store.appliedIndex;
  saving.isWanted = true;
  await until(() => raft.snapshotIndex >= followingAt);
  await before.call('FOLLOW', 'END', '0', 'importer');
  await stage.stop();
  const { call, logged } = await start({});
  await until(async () => (await call('SET', 'key', 'value')) === 'OK');
  expect(logged()).toEqual([]);
});

test('a restart reports a move that goes on', async () => {
  const before = await start({});
  await before.call('FOLLOW', 'BEGIN', '0', 'importer');
  await stage.stop();
  const { expectRefusal } = await start({});
  await expectRefusal('following', 'READ_ONLY');
});

test('a node that cannot apply its log reports a refusal after a minute', async () => {
  const { lines, log } = new TestLog();
  const settings = { ...DEFAULT_SETTINGS, awaitsRestore: true };
  // The leader must still take a write after its followers have stopped.
  await stage.boot(3, { knobs: { settings, electionTimeoutMs: 10_000 } });
  await stage.settle();
  const leader = stage.members.find(({ daemon }) => daemon.node.state.groups[0]!.raft.leading)!;
  const node = leader.daemon.node.state;
  const { raft, store } = node.groups[0]!;
  await closeCluster(stage.members.filter((member) => member !== leader));
  stage.members = [leader];
  void stage
    .connect()
    .call('CONFIG', 'SET', 'maxmemory-policy', 'allkeys-lru')
    .catch(() => {});
  await until(() => lastIndex(raft.log) > store.appliedIndex);
  const watch = new RefusalWatch(node, log);
  watch.look(0);
  watch.look(59_000);
  expect(lines).toEqual([]);
  watch.look(60_000);
  expect(lines).toMatchObject([{ reason: 'restoring', active: true }]);
});

test('a sealed cluster is reported', async () => {
  const { call, expectRefusal, etcdErrors } = await start({});
  await call('FOLLOW', 'SEAL', '0', 'switch');
  await expectRefusal('sealed', 'READ_ONLY');
  expect(await etcdErrors()).toEqual([expect.stringContaining('READ_ONLY')]);
});

test.each([
  ['etcd', [expect.stringContaining('READ_ONLY')]],
  ['redis', []],
])("etcd's status tells whether a move into %s closes etcd's keys", async (api, errors) => {
  const { call, expectRefusal, etcdErrors } = await start({});
  expect(await call('FOLLOW', 'MOVEIN', '0', 'importer', 'none', '', api)).not.toMatch(/^ERR/);
  await expectRefusal('following', 'READ_ONLY');
  expect(await etcdErrors()).toEqual(errors);
});

test('only a lasting overload is logged', async () => {
  const { log, logged } = await start({});
  const node = stage.members[0]!.daemon.node.state;
  const watch = new RefusalWatch(node, log);
  let now = 0;
  const pass = (seconds: number, refusalsPerSecond: number): void => {
    for (let second = 0; second < seconds; second++) {
      node.counters.overloaded += refusalsPerSecond;
      now += 1000;
      watch.look(now);
    }
  };
  pass(9, 100);
  pass(1, 0);
  expect(logged()).toEqual([]);
  pass(20, 1);
  expect(watch.warnings).toEqual([expect.stringMatching(/^OVERLOADED: /)]);
  pass(4, 0);
  expect(watch.warnings).toEqual([]);
  expect(logged()).toMatchObject([
    { reason: 'overloaded', active: true },
    { reason: 'overloaded', active: false },
  ]);
});
