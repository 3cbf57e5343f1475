import { once } from 'node:events';
import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { kv, startNode } from './node.ts';

/** Checks a node that is not ready for its first `refusals` answers. */
async function check(refusals: number, ...flags: string[]) {
  let asked = 0;
  const server = http.createServer((_, response) => {
    if (asked++ < refusals) response.writeHead(503).end('[-] leader: NO_LEADER\nnot ready\n');
    else response.end('ready\n');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return await kv('healthcheck', '--http', address, '--timeout', '1m', ...flags).ended;
}

test('healthcheck asks once without --wait', async () => {
  expect((await check(1)).status).toBe(9);
});

test('healthcheck --wait ends silently when the node becomes ready', async () => {
  expect(await check(2, '--wait', '100s')).toEqual({ status: 0, stdout: '', stderr: '' });
});

test('healthcheck --wait gives the last reason once when time is up', async () => {
  const { status, stderr } = await check(Number.POSITIVE_INFINITY, '--wait', '500ms');
  expect(stderr).toMatch(/^CLUSTER_UNHEALTHY \S+ leader: NO_LEADER\n$/);
  expect(status).toBe(9);
});

test('healthcheck without an address asks the node at APEX_PORT', async () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv('APEX_PORT', undefined);
  expect((await kv('healthcheck').ended).status).toBe(2);
  const { cluster } = await startNode();
  vi.stubEnv('APEX_PORT', `${cluster.address(1).port}`);
  expect((await kv('healthcheck', '--wait', '100s').ended).status).toBe(0);
});
