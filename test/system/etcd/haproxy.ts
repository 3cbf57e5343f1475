/** gRPC and JSON through a HAProxy that offers the nodes both versions of HTTP, on both nets. */
import { freePort, HOST } from '../../../src/runtime/testing/ports.ts';
import { ADMIN_PASSWORD } from '../harness/closed-cluster.ts';
import { until } from '../harness/cluster.ts';
import { run } from '../harness/run.ts';
import { demand } from '../harness/verdict.ts';
import type { Lab } from './lab.ts';

const PATIENCE_MS = 60_000;

const configOf = ({ cluster }: Lab, id: number, port: number): string => `listen etcd
  mode http
  timeout connect 30s
  timeout client 1h
  timeout server 1h
  bind ${HOST}:${port}
  server kv ${HOST}:${cluster.member(id).port} ssl ca-file ${cluster.authority.ca} alpn h2,http/1.1
`;

async function check(lab: Lab, id: number, key: string): Promise<void> {
  const port = await freePort(new Set());
  const url = `http://${HOST}:${port}`;
  lab.start(['haproxy', '-db', '-f', lab.write(`haproxy-${id}.cfg`, configOf(lab, id, port))]);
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
  const watches = [url, lab.urls([id])].map((base) =>
    lab.start([
      ...['curl', '-sSN', '--noproxy', '*', '--cacert', lab.cluster.authority.ca],
      ...['-H', `Authorization: ${token}`, '-d', request, `${base}/v3/watch`],
    ]),
  );
  const { out, complaints } = await run('etcdctl', [
    ...['--endpoints', url, '--user', `admin:${ADMIN_PASSWORD}`],
    ...['--dial-timeout', '30s', '--command-timeout', '30s', 'put', key, 'proxied'],
  ]);
  demand(out.trim() === 'OK', `etcdctl fails behind HAProxy: ${complaints}`);
  await until('curl sees the change, also without the proxy', PATIENCE_MS, async () =>
    watches.every(({ output }) => output().includes(btoa('proxied'))),
  );
}

export async function haproxy(lab: Lab): Promise<void> {
  const { cluster, flags } = lab;
  const followers = cluster.others(await cluster.untilLeader());
  for (const [at, net] of ['native', 'node'].entries()) {
    const id = followers[at]!;
    await cluster.end(id, 'SIGTERM');
    flags.push('--net', net);
    await cluster.bringBack(id);
    flags.splice(-2);
    await check(lab, id, `/haproxy/${net}`);
    console.log(`ok    HAProxy with alpn h2,http/1.1: gRPC and JSON, with --net ${net}`);
  }
}
