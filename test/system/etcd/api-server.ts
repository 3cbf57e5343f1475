/** A real kube-apiserver, which keeps its port and its keys when it starts again, and a client for it. */
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import https from 'node:https';
import { json } from 'node:stream/consumers';
import type { TestFiles } from '../../../src/runtime/testing/certificates.ts';
import { freePort, HOST } from '../../../src/runtime/testing/ports.ts';
import { until } from '../harness/cluster.ts';
import type { Started } from '../harness/programs.ts';
import type { Site } from '../harness/site.ts';

export const PATIENCE_MS = 180_000;
export const MAPS = '/api/v1/namespaces/default/configmaps';

export interface ConfigMap {
  readonly metadata: { readonly name: string; readonly resourceVersion?: string };
  readonly data: { readonly count: string };
}

export const versionOf = ({ metadata }: ConfigMap): number => Number(metadata.resourceVersion);
export const mapOf = (name: string, count: number): ConfigMap => ({
  metadata: { name },
  data: { count: `${count}` },
});

export class ApiServer {
  /** The path of a file with an admin's access. */
  readonly kubeconfig: string;
  readonly #site: Site;
  readonly #flags: readonly string[];
  readonly #options: https.RequestOptions;
  #process: Started | null = null;

  private constructor(site: Site, port: number, { cert, key, ca }: TestFiles) {
    const token = randomUUID();
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
    const accounts = site.fixture.write(
      'accounts.key',
      `${privateKey.export({ type: 'pkcs1', format: 'pem' })}`,
    );
    this.#site = site;
    this.#flags = [
      ...[`--tls-cert-file=${cert}`, `--tls-private-key-file=${key}`],
      ...[`--bind-address=${HOST}`, `--advertise-address=${HOST}`, `--secure-port=${port}`],
      `--token-auth-file=${site.fixture.write('tokens', `${token},test,test,system:masters\n`)}`,
      `--service-account-key-file=${accounts}`,
      `--service-account-signing-key-file=${accounts}`,
      ...['--service-account-issuer=test', '--service-cluster-ip-range=10.96.0.0/24'],
      ...['--endpoint-reconciler-type=none', '--etcd-compaction-interval=30s'],
    ];
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
    this.#options = { host: HOST, port, headers, ca: readFileSync(ca) };
    const cluster = { server: `https://${HOST}:${port}`, 'certificate-authority': ca };
    const config = {
      clusters: [{ name: 'test', cluster }],
      users: [{ name: 'test', user: { token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
      'current-context': 'test',
    };
    this.kubeconfig = site.fixture.write('kubeconfig', JSON.stringify(config));
  }

  static async create(site: Site): Promise<ApiServer> {
    return new ApiServer(site, await freePort(new Set()), await site.cluster.authority.server());
  }

  /** Starts it on the store at `urls`, and waits until it is ready. */
  async start(urls: string, { cert, key, ca }: TestFiles, ...flags: string[]): Promise<void> {
    this.#process = this.#site.fixture.start([
      ...['kube-apiserver', `--etcd-servers=${urls}`, `--etcd-cafile=${ca}`],
      ...[`--etcd-certfile=${cert}`, `--etcd-keyfile=${key}`, ...this.#flags, ...flags],
    ]);
    await until('the API server', PATIENCE_MS, async () => {
      const response = await this.open('GET', '/readyz');
      return response?.resume().statusCode === 200;
    });
  }

  async kill(): Promise<void> {
    await this.#process!.kill();
  }

  open(method: string, path: string, body?: object): Promise<IncomingMessage | null> {
    return new Promise((resolve) => {
      const request = https.request({ ...this.#options, method, path }, resolve);
      request.on('error', () => resolve(null)).end(body && JSON.stringify(body));
    });
  }

  /** Null: it has failed, and may or may not have taken effect. */
  async ask<Reply>(method: string, path: string, body?: object): Promise<Reply | null> {
    const response = await this.open(method, path, body);
    const reply = response && ((await json(response).catch(() => null)) as Reply | null);
    return (response?.statusCode ?? 500) < 300 ? reply : null;
  }

  async list(): Promise<Map<string, ConfigMap> | null> {
    const list = await this.ask<{ items: ConfigMap[] }>('GET', MAPS);
    return list && new Map(list.items.map((map) => [map.metadata.name, map]));
  }
}
