/** gRPC and JSON through a HAProxy that offers the nodes both versions of HTTP, on both nets. */
import { freePort, HOST } from '../../../src/runtime/testing/ports.ts';
import { ADMIN_PASSWORD } from '../harness/closed-cluster.ts';
import { until } from '../harness/cluster.ts';
import { type Fixture, systemTest } from '../harness/fixture.ts';
import { run } from '../harness/programs.ts';
import type { Site } from '../harness/site.ts';
import { demand } from '../harness/verdict.ts';
import { urlsOf } from './sides.ts';

const PATIENCE_MS = 60_000;

const configOf = ({ cluster }: Site, id: number, port: number): string => `listen etcd
  mode http
  timeout connect 30s
  timeout client 1h
  timeout server 1h
  bind ${HOST}:${port}
  server kv ${HOST}:${cluster.member(id).port} ssl ca-file ${cluster.authority.ca} alpn h2,http/1.1
`;

async function check(site: Site, id: number, key: string): Promise<void> {
  const port = await freePort(new Set());
  const url = `http://${HOST}:${port}`;
  site.fixture.start([
    'haproxy',
    '-db',
    '-f',
    site.fixture.write(`haproxy-${id}.cfg`, configOf(site, id, port)),
  ]);
  await until('the node is healthy', PATIENCE_MS, () =>
    fetch(`${url}/health`).then(
      ({ ok }) => ok,
      () => false,
    ),
  );

  const login = JSON.stringify({ name: 'admin', password: ADMIN_PASSWORD });
  const response = await fetch(`${url}/v3/auth/authenticate`, { method: 'POST', body: login });
  const { token } = (await response.json()) as { token: string };
  const request = JSON.stringify({ createRequest: { key: btoa(key), startRevision: 1 } });
  const watches = [url, urlsOf(site.cluster, [id])].map((base) =>
    site.fixture.start([
      ...['curl', '-sSN', '--noproxy', '*', '--cacert', site.cluster.authority.ca],
      ...['-H', `Authorization: ${token}`, '-d', request, `${base}/v3/watch`],
    ]),
  );
  const { stdout, stderr } = await run([
    'etcdctl',
    ...['--endpoints', url, '--user', `admin:${ADMIN_PASSWORD}`],
    ...['--dial-timeout', '30s', '--command-timeout', '30s', 'put', key, 'proxied'],
  ]);
  demand(stdout.trim() === 'OK', `etcdctl fails behind HAProxy: ${stderr}`);
  await until('curl sees the change, also without the proxy', PATIENCE_MS, async () =>
    watches.every(({ output }) => output.includes(btoa('proxied'))),
  );
}

for (const net of ['native', 'node']) {
  const body = async (fixture: Fixture): Promise<void> => {
    const site = await fixture.site({ isClosed: true, flags: ['--net', net] });
    const [follower] = site.cluster.others(await site.cluster.untilLeader());
    await check(site, follower!, `/haproxy/${net}`);
  };
  systemTest(`${net}: gRPC and JSON reach a follower with --net ${net}`, body, {
    needs: ['haproxy', 'curl', 'etcdctl'],
  });
}
