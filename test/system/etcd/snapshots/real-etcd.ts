/** The programs of one release of etcd, and a client for its servers and ours. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Draft, MessageName } from '../../../../src/core/protocol/grpc/messages.ts';
import { METHOD, type MethodName } from '../../../../src/core/protocol/grpc/methods.ts';
import { encodeMessage } from '../../../../src/core/protocol/grpc/objects.ts';
import { freePorts, HOST } from '../../../../src/runtime/testing/ports.ts';
import { EtcdClient } from '../../../../src/transfer/etcd/client.ts';
import { pagesOf, revisionOf } from '../../../../src/transfer/etcd/keys.ts';
import { Link } from '../../../../src/transfer/etcd/link.ts';
import { parseEtcdUrl } from '../../../../src/transfer/etcd/url.ts';
import { start } from '../../deploy/processes.ts';
import { until } from '../../harness/cluster.ts';
import { run } from '../../harness/run.ts';

const PATIENCE_MS = 120_000;

/** Returns all that the program has printed. */
export async function succeed(file: string, words: readonly string[]): Promise<string> {
  const { status, out, complaints } = await run(file, words);
  assert.equal(status, 0, `${file} ${words.join(' ')}: ${complaints}`);
  return out + complaints;
}

export class RealEtcd {
  readonly programs: string;

  constructor(programs: string) {
    this.programs = programs;
  }

  etcdctl(port: number, words: readonly string[]): Promise<string> {
    const flags = [
      '--endpoints',
      `${HOST}:${port}`,
      '--dial-timeout',
      '30s',
      '--command-timeout',
      '600s',
    ];
    return succeed(join(this.programs, 'etcdctl'), [...flags, ...words]);
  }

  /** etcd 3.4 has these commands in etcdctl. */
  snapshot(words: readonly string[]): Promise<string> {
    const tool = ['etcdutl', 'etcdctl'].map((name) => join(this.programs, name)).find(existsSync)!;
    return succeed(tool, ['snapshot', ...words]);
  }

  /** Runs a server in a new directory while `use` runs. `restore` has the words of `snapshot restore`. */
  async serve<Result>(
    directory: string,
    restore: readonly string[] | null,
    use: (port: number) => Promise<Result>,
  ): Promise<Result> {
    const port = await freePorts(2, new Set());
    const [url, peerUrl] = [`http://${HOST}:${port}`, `http://${HOST}:${port + 1}`];
    const member = [
      '--data-dir',
      directory,
      '--initial-advertise-peer-urls',
      peerUrl,
      '--initial-cluster',
      `default=${peerUrl}`,
    ];
    if (restore !== null) await this.snapshot(['restore', ...restore, ...member]);
    const urls = [
      '--listen-client-urls',
      url,
      '--advertise-client-urls',
      url,
      '--listen-peer-urls',
      peerUrl,
    ];
    const etcd = start([join(this.programs, 'etcd'), ...member, ...urls]);
    try {
      await until('etcd serves', PATIENCE_MS, async () => etcd.output().includes('ready to serve'));
      return await use(port);
    } finally {
      etcd.child.kill('SIGTERM');
      await etcd.ended;
      writeFileSync(`${directory}.log`, etcd.output());
    }
  }
}

export type Write = readonly [MethodName, Draft<MessageName>];

export async function write(port: number, writes: Iterable<Write>): Promise<void> {
  const link = new Link({ host: HOST, port }, null);
  try {
    for (const [name, request] of writes) {
      await link
        .start(METHOD[name], encodeMessage(METHOD[name].request, request))
        .wait(PATIENCE_MS);
    }
  } finally {
    link.close();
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
