/** One node with two groups of keys, through its HTTP port. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ApexClient } from '../../../clients/js/apex_kv.mjs';
import { DEFAULT_SETTINGS } from '../../core/settings.ts';
import { until } from '../../runtime/testing/cluster.ts';
import { Stage } from '../../runtime/testing/stage.ts';

const stage = new Stage();
const read = async (path: string) => JSON.parse(await (await fetch(stage.url(path))).text());

async function set(settings: object, route = 'config') {
  const request = { method: 'POST', headers: { 'x-apex-kv': '1' }, body: JSON.stringify(settings) };
  const answer = await fetch(stage.url(`/api/v1/${route}`), request);
  return { status: answer.status, ...JSON.parse(await answer.text()) };
}

beforeAll(async () => {
  await stage.open();
  const settings = { ...DEFAULT_SETTINGS, groupCount: 3, quotaBytes: 2 ** 20 };
  await stage.boot(1, { knobs: { settings, zone: 'a', replicas: 1 } });
  await until(async () => (await fetch(stage.url('/readyz'))).ok);
});
afterAll(() => stage.close());

test('a ready node names its groups with keys, and counts the quota of each', async () => {
  const view = await read('/api/v1/groups');
  expect(view.groups).toMatchObject([1, 2].map((id) => ({ id, voters: [1], isAvailable: true })));
  expect(view.nodes).toMatchObject([{ id: 1, zone: 'a', groups: [1, 2] }]);
  expect((await read('/api/v1/cluster')).settings.groups).toBe(2);
  const metrics = await (await fetch(stage.url('/metrics'))).text();
  expect(metrics).toContain(`\napex_store_quota_bytes ${2 ** 21}\n`);
  expect(metrics).toContain('\napex_group_leader{group="2"} 1\n');
});

test('a change of settings is answered when every group has it', async () => {
  const answer = await set({ quota: 2 ** 22, healAfterMs: 5000, healing: 'paused' });
  expect(answer).toMatchObject({ status: 200, groups: 2, healAfterMs: 5000, healing: 'paused' });
  const { groups } = stage.members[0]!.daemon.node.state;
  expect(groups.map(({ store }) => store.settings!.quotaBytes)).toEqual(Array(3).fill(2 ** 22));
});

test('one invalid setting refuses the whole change', async () => {
  expect(await set({ durability: 'strict', replicas: 8 })).toMatchObject({ code: 'BAD_SETTING' });
  expect(await set({ replicas: 'three' })).toMatchObject({ status: 400 });
  expect(await read('/api/v1/config')).toMatchObject({ durability: 'durable', replicas: 1 });
});

test('groups that lack replicas are a problem of the cluster, and the node stays ready', async () => {
  expect(await set({ replicas: 3 })).toMatchObject({ status: 200, replicas: 3 });
  const { problems, nodes } = await read('/api/v1/cluster');
  expect(problems).toContainEqual(
    expect.objectContaining({ code: 'PLACEMENT_BLOCKED', nodes: [] }),
  );
  expect(nodes[0].figures.ready).toBe(true);
});

test('an admin who is denied a command is told so, and not to try again', async () => {
  const { port } = stage.ports;
  const client = new ApexClient(`127.0.0.1:${port}`, { timeoutMs: 60_000 });
  await client.call(['ACL', 'SETUSER', 'default', '-groups', '-member']);
  await client.close();
  const move = { id: 1, address: `localhost:${port}` };
  expect([await set({ replicas: 1 }), await set({ move }, 'members')]).toMatchObject(
    ['groups|set', 'member|move'].map((name) => ({
      status: 403,
      code: 'FORBIDDEN',
      detail: `User default has no permissions to run the '${name}' command`,
    })),
  );
});
