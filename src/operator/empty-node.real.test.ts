/** The HTTP port of an empty node that no peer has reached. Its cluster may be closed, or new. */
import { expect, test } from 'vitest';
import { nodeId } from '../base/units.ts';
import { until } from '../runtime/testing/cluster.ts';
import { HOST } from '../runtime/testing/ports.ts';
import { stageOfTest } from '../runtime/testing/stage.ts';

const stage = stageOfTest();

test('it says why it has no cluster, but gives no logs, keys, logins or changes', async () => {
  // It has no link to node 2.
  await stage.boot(1, { knobs: { ids: [nodeId(1), nodeId(2)] } });
  const { daemon, listeners } = stage.members[0]!;
  await until(() => daemon.node.state.phase === 'serving');
  const ask = async (path: string, body: string | null = null): Promise<string> => {
    const request = { method: body === null ? 'GET' : 'POST', headers: { 'x-apex-kv': '1' }, body };
    const answer = await fetch(`http://${HOST}:${listeners.ports.httpPort}${path}`, request);
    return `${answer.status} ${await answer.text()}`;
  };
  for (const path of ['/livez', '/metrics', '/api/v1/status', '/api/v1/login']) {
    expect(await ask(path), path).toMatch(/^200/);
  }
  expect(await ask('/readyz')).toMatch(/^503 \[-\] leader: .*no answer from node 2/);
  const refused = [
    await ask('/api/v1/logs'),
    await ask('/api/v1/kv/k'),
    await ask('/api/v1/backup'),
    await ask('/api/v1/login', '{"user":"admin","password":"right"}'),
    await ask('/api/v1/config', '{"quota":1000000}'),
    await ask('/api/v1/members', '{}'),
  ];
  expect(refused).toEqual(Array(6).fill(expect.stringMatching(/^503 .*not know its users/s)));
});
