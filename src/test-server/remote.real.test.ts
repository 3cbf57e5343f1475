/** A test server in another process, which listens as it would in a container. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { MAIN } from '../runtime/testing/main-file.ts';
import { testCluster, withCluster } from './library.ts';
import { Redis } from './testing/redis.ts';

const FLAGS = '--host 0.0.0.0 --port 0 --advertise kv.test:6379 --until-eof'.split(' ');
const child = spawn(process.execPath, [MAIN, 'test-server', ...FLAGS]);
afterAll(() => void child.stdin.end());
const [[line], [warning]] = await Promise.all([
  once(child.stdout, 'data'),
  once(child.stderr, 'data'),
]);
const server = /^listening on (127\.0\.0\.1:\d+)/.exec(line)![1]!;

async function statusOf(path: string, headers: Record<string, string>): Promise<number> {
  const [answer] = await once(http.get(`http://${server}${path}`, { headers }), 'response');
  return answer.resume().statusCode;
}

test('the server warns, answers under its advertised name, and refuses other sites', async () => {
  expect(`${warning}`).toMatch(/^warning: the test server listens on 0\.0\.0\.0/);
  const host = 'kv.test:6379';
  expect(await statusOf('/test/status', { host })).toBe(200);
  expect(await statusOf('/api/v1/keys', { host })).toBe(200);
  expect(await statusOf('/test/status', { host, origin: 'http://other.test' })).toBe(403);
  using redis = new Redis(server);
  expect(await redis.call('SENTINEL GET-MASTER-ADDR-BY-NAME mymaster')).toBe('[kv.test, 6379]');
});

test('the fixture resets a running server, controls it, and leaves it running', async () => {
  vi.stubEnv('APEX_TEST_SERVER', server);
  onTestFinished(() => void vi.unstubAllEnvs());
  const failing = withCluster({ seed: 7 }, async (cluster) => {
    using redis = new Redis(server);
    await redis.pipeline('SET kept 1', 'SET a/b 1 EX 60');
    expect(await cluster.advance('59s')).toMatchObject({ seed: '7', clock: 'stopped' });
    await cluster.refuse({ on: 'GET a/b' });
    expect(await redis.pipeline('GET a/b', 'TTL a/b')).toEqual([
      expect.stringMatching(/REFUSED/),
      '1',
    ]);
    await expect(cluster.advance('soon')).rejects.toThrow(/^MALFORMED: .*TEST ADVANCE/);
    throw new Error('the test failed');
  });
  await expect(failing).rejects.toThrow(/^the test failed.*SET kept 1/s);
  await using next = await testCluster();
  using redis = new Redis(server);
  expect([next.status().seed, await redis.call('GET kept')]).toEqual(['1', 'nil']);
});

test('the fixture names an address that is no test server', async () => {
  await using other = http.createServer((_, response) => response.writeHead(404).end());
  await once(other.listen(0, '127.0.0.1'), 'listening');
  const address = `127.0.0.1:${(other.address() as AddressInfo).port}`;
  await expect(testCluster({ server: address })).rejects.toThrow(
    `no test server answers at ${address}`,
  );
  await expect(testCluster({ server: `http://${address}` })).rejects.toThrow('is not HOST:PORT');
});
