/** Servers of etcd's API: a real etcd that requires certificates, and what etcdctl shows of it or of a cluster. */
import { join } from 'node:path';
import { TestAuthority, type TestFiles } from '../../../src/runtime/testing/certificates.ts';
import { freePorts, HOST } from '../../../src/runtime/testing/ports.ts';
import type { Cluster } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { output, type Started } from '../harness/programs.ts';
import { eventually } from '../harness/repeat.ts';

/** A server of etcd's API, and a certificate with all rights there. Null: it has no TLS. */
export interface Side {
  readonly urls: string;
  readonly files: TestFiles | null;
}

/** The endpoints of a cluster with TLS. */
export const urlsOf = (cluster: Cluster, ids: readonly number[] = cluster.ids): string =>
  ids.map((id) => `https://${cluster.nodes([id])}`).join();

/** etcdctl and `kv import` share these flags. */
export const tlsFlagsOf = (files: TestFiles | null): string[] =>
  files === null ? [] : ['--cacert', files.ca, '--cert', files.cert, '--key', files.key];

export function etcdctl({ urls, files }: Side, ...words: string[]): Promise<string> {
  const flags = ['--endpoints', urls, '--dial-timeout', '60s', '--command-timeout', '60s'];
  return output(['etcdctl', ...flags, ...tlsFlagsOf(files), ...words]);
}

/** The revision, the leases, and the keys with all their fields. */
export async function contentsOf(side: Side) {
  const text = await etcdctl(side, 'get', '', '--prefix', '-w', 'json');
  // A lease's id does not fit into a number.
  const { header, kvs = [] } = JSON.parse(text.replace(/"lease":(-?\d+)/g, '"lease":"$1"'));
  const leases = (await etcdctl(side, 'lease', 'list')).split('\n').sort();
  return { revision: header.revision as number, leases, keys: kvs as object[] };
}

interface Plan {
  readonly folder: string;
  readonly authority: TestAuthority;
  readonly server: TestFiles;
  readonly root: TestFiles;
  /** A member's port for peers is the next one. */
  readonly ports: readonly number[];
}

export class RealEtcd implements Side {
  readonly authority: TestAuthority;
  readonly files: TestFiles;
  readonly ports: readonly number[];
  readonly urls: string;
  /** The members, as the URL of `kv import` names them. */
  readonly hosts: string;
  readonly #fixture: Fixture;
  readonly #plan: Plan;
  readonly #members: Started[] = [];

  private constructor(fixture: Fixture, plan: Plan) {
    this.#fixture = fixture;
    this.#plan = plan;
    this.authority = plan.authority;
    this.files = plan.root;
    this.ports = plan.ports;
    this.urls = plan.ports.map((port) => `https://${HOST}:${port}`).join();
    this.hosts = plan.ports.map((port) => `${HOST}:${port}`).join();
  }

  /** Its members do not run yet. */
  static async create(fixture: Fixture, name: string, size: number): Promise<RealEtcd> {
    const folder = join(fixture.folder, name);
    const authority = await TestAuthority.create(folder);
    const [server, root] = [await authority.node(1), await authority.named('root')];
    const first = await freePorts(2 * size, new Set());
    const ports = Array.from({ length: size }, (_, member) => first + 2 * member);
    return new RealEtcd(fixture, { folder, authority, server, root, ports });
  }

  directory(member: number): string {
    return join(this.#plan.folder, `member-${member}`);
  }

  /** The flags that etcd shares with `snapshot restore`. */
  identityOf(member: number): string[] {
    const peers = this.ports.map((_, other) => `m${other}=${this.#peerUrl(other)}`);
    return [
      ...['--name', `m${member}`, '--data-dir', this.directory(member)],
      ...[
        '--initial-cluster',
        peers.join(),
        '--initial-advertise-peer-urls',
        this.#peerUrl(member),
      ],
    ];
  }

  /** Returns once `files` can read at each of these members. */
  async start(members = [...this.ports.keys()], files = this.files): Promise<void> {
    const { cert, key, ca } = this.#plan.server;
    const urls = this.urls.split(',');
    for (const member of members) {
      this.#members[member] = this.#fixture.start([
        ...['etcd', ...this.identityOf(member), '--listen-peer-urls', this.#peerUrl(member)],
        ...['--listen-client-urls', urls[member]!, '--advertise-client-urls', urls[member]!],
        ...['--cert-file', cert, '--key-file', key, '--trusted-ca-file', ca, '--client-cert-auth'],
        ...['--bcrypt-cost', '4', '--max-request-bytes', '10000000'],
      ]);
    }
    for (const member of members)
      await eventually(() => etcdctl({ urls: urls[member]!, files }, 'get', 'a'));
  }

  async kill(members = [...this.ports.keys()]): Promise<void> {
    await Promise.all(members.map((member) => this.#members[member]!.kill()));
  }

  #peerUrl(member: number): string {
    return `http://${HOST}:${this.ports[member]! + 1}`;
  }
}
