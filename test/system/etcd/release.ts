/** The programs of one release of etcd, and a client for its servers and ours. */
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Draft, MessageName } from '../../../src/core/protocol/grpc/messages.ts';
import { METHOD, type MethodName } from '../../../src/core/protocol/grpc/methods.ts';
import { encodeMessage } from '../../../src/core/protocol/grpc/objects.ts';
import { freePorts, HOST } from '../../../src/runtime/testing/ports.ts';
import { EtcdClient } from '../../../src/transfer/etcd/client.ts';
import { GrpcChannel } from '../../../src/transfer/etcd/grpc-channel.ts';
import { pagesOf, revisionOf } from '../../../src/transfer/etcd/keys.ts';
import { parseEtcdUrl } from '../../../src/transfer/etcd/url.ts';
import type { Fixture } from '../harness/fixture.ts';
import { output } from '../harness/programs.ts';

const PATIENCE_MS = 120_000;

export class EtcdRelease {
  readonly #fixture: Fixture;
  readonly #programs: string;

  constructor(fixture: Fixture, programs: string) {
    this.#fixture = fixture;
    this.#programs = programs;
  }

  etcdctl(port: number, words: readonly string[]): Promise<string> {
    const flags = ['--endpoints', `${HOST}:${port}`, '--dial-timeout', '30s'];
    return output([join(this.#programs, 'etcdctl'), ...flags, '--command-timeout=600s', ...words]);
  }

  /** etcd 3.4 has these commands in etcdctl. */
  snapshot(words: readonly string[]): Promise<string> {
    const tool = ['etcdutl', 'etcdctl'].map((name) => join(this.#programs, name)).find(existsSync)!;
    return output([tool, 'snapshot', ...words]);
  }

  /** Runs a server in a new directory while `use` runs. `restore` has the words of `snapshot restore`. */
  async serve<Result>(
    directory: string,
    restore: readonly string[] | null,
    use: (port: number) => Promise<Result>,
  ): Promise<Result> {
    const port = await freePorts(2, new Set());
    const [url, peerUrl] = [`http://${HOST}:${port}`, `http://${HOST}:${port + 1}`];
    const member = ['--data-dir', directory, '--initial-advertise-peer-urls', peerUrl];
    member.push('--initial-cluster', `default=${peerUrl}`);
    if (restore !== null) await this.snapshot(['restore', ...restore, ...member]);
    const urls = ['--listen-client-urls', url, '--advertise-client-urls', url];
    const command = [join(this.#programs, 'etcd'), ...member, ...urls];
    const etcd = this.#fixture.start([...command, '--listen-peer-urls', peerUrl]);
    await etcd.untilSaid(/ready to serve/, 0, PATIENCE_MS);
    return await use(port).finally(() => etcd.end('SIGTERM'));
  }
}

export type Write = readonly [MethodName, Draft<MessageName>];

export async function write(port: number, writes: Iterable<Write>): Promise<void> {
  const channel = new GrpcChannel({ host: HOST, port }, null);
  try {
    for (const [name, request] of writes) {
      await channel
        .start(METHOD[name], encodeMessage(METHOD[name].request, request))
        .wait(PATIENCE_MS);
    }
  } finally {
    channel.close();
  }
}

/** The revision, a hash of all keys with their fields, and each lease with its TTL and its keys. */
export async function stateAt(port: number, named = 0) {
  const client = new EtcdClient({
    ...parseEtcdUrl(`etcd://${HOST}:${port}`)!,
    tls: null,
    timeoutMs: PATIENCE_MS,
  });
  try {
    const revision = named || (await revisionOf(client));
    const hash = createHash('sha256');
    let keyCount = 0;
    for await (const page of pagesOf(client, undefined, revision)) {
      for (const { key, value, ...numbers } of page.keys) {
        hash
          .update(`${key.length} ${Object.values(numbers)}`)
          .update(key)
          .update(value);
        keyCount++;
      }
    }
    const leases = new Map<bigint, string>();
    for (const { id } of (await client.call('LeaseLeases', {})).leases) {
      const { grantedTtl, keys } = await client.call('LeaseTimeToLive', { id, keys: true });
      leases.set(id, `${grantedTtl} s, ${keys.length} keys`);
    }
    return { revision, keyCount, hash: hash.digest('hex'), leases };
  } finally {
    client.close();
  }
}
