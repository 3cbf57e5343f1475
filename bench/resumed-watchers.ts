/**
 * node bench/resumed-watchers.ts: what it costs a node when 1,000 and 10,000 watchers resume behind
 * 100,000 and 400,000 changes, through etcd's API and as native watches.
 *
 * Each watcher has a key and a start of its own, and must get the one change of that key. The program
 * exits with 1 if the node's reads are not bounded by the sum of watchers and history.
 */
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import net from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Address } from '../src/client/address.ts';
import { RespConnection } from '../src/client/resp-connection.ts';
import { latin1, latin1Bytes } from '../src/core/commands/arguments.ts';
import { GrpcClient } from '../src/core/protocol/grpc/client.ts';
import { METHOD } from '../src/core/protocol/grpc/methods.ts';
import { decodeMessage, encodeMessage } from '../src/core/protocol/grpc/objects.ts';
import { encodeCommands } from '../src/core/protocol/resp/client.ts';
import { WatchReader } from '../src/core/protocol/resp/watch-pushes.ts';
import { Link } from '../src/transfer/etcd/link.ts';
import { demand } from '../test/system/harness/verdict.ts';
import { HOST } from './ports.ts';
import { Servers } from './servers.ts';
import { tableOf } from './table.ts';

const PATIENCE_MS = 120_000;
const KEYS_PER_WRITE = 100;
const QUIET_KEYS = 10_000;
/** The watchers' starts are spread over the first revisions, which change no quiet key. */
const STARTS = 100;
const VALUE = 'v'.repeat(50);
/** Watchers that come during a pass share the next one. */
const PASSES_MAX = 3;
/** Passes also run while watchers start. A turn starts about 450 watchers, and reads 30,000 changes. */
const READS_PER_WATCHER_MAX = 100;

interface Api {
  readonly name: string;
  readonly metric: string;
  /** Writes each list of keys in one revision. */
  write(address: Address, writes: readonly string[][]): Promise<void>;
  /** Watches the keys on one connection, and yields the keys of the events. */
  resume(address: Address, keys: readonly string[]): AsyncIterable<string>;
}

const ETCD: Api = {
  name: 'etcd',
  metric: 'apex_etcd_history_reads_total',
  async write(address, writes) {
    const link = new Link(address, null);
    const value = latin1Bytes(VALUE);
    const calls = writes.map((keys) => {
      const success = keys.map((key) => ({ requestPut: { key: latin1Bytes(key), value } }));
      return link.start(METHOD.Txn, encodeMessage('TxnRequest', { success }));
    });
    await Promise.all(calls.map((call) => call.wait(PATIENCE_MS).then(() => call.take())));
    link.close();
  },
  async *resume(address, keys) {
    const socket = net.connect({ ...address, signal: AbortSignal.timeout(PATIENCE_MS) });
    await once(socket, 'connect');
    const client = new GrpcClient();
    const id = client.start(METHOD.Watch);
    for (const [n, key] of keys.entries()) {
      const createRequest = { key: latin1Bytes(key), startRevision: 2 + (n % STARTS) };
      client.send(id, encodeMessage('WatchRequest', { createRequest }), false);
    }
    socket.write(client.take());
    for await (const bytes of socket) {
      for (const event of client.receive(bytes)) {
        if (event.kind === 'end') throw new Error(`the stream has ended: ${event.text}`);
        yield* decodeMessage('WatchResponse', event.bytes)!.events.map(({ kv }) => latin1(kv!.key));
      }
      socket.write(client.take());
    }
  },
};

const NATIVE: Api = {
  name: 'native',
  metric: 'apex_watch_history_reads_total',
  async write(address, writes) {
    const connection = new RespConnection(address, { timeoutMs: PATIENCE_MS });
    for (const keys of writes) {
      const { kind } = await connection.call('MSET', ...keys.flatMap((key) => [key, VALUE]));
      demand(kind === '+', 'a write has failed');
    }
    connection.close();
  },
  async *resume(address, keys) {
    using cleanup = new DisposableStack();
    const connection = new RespConnection(address, { timeoutMs: PATIENCE_MS });
    cleanup.defer(() => connection.close());
    const watches = keys.map((key, n) => `CHANGES WATCH ${n} KEY ${key} AFTER ${1 + (n % STARTS)}`);
    connection.write(encodeCommands(['HELLO 3', ...watches].map((line) => line.split(' '))));
    const reader = new WatchReader();
    for (const endAt = Date.now() + PATIENCE_MS; Date.now() < endAt; ) {
      const replies = await connection.readSome(PATIENCE_MS);
      demand(replies.length > 0, `the connection was lost: ${connection.lostBecause}`);
      for (const news of replies.flatMap((it) => (it.kind === '>' ? reader.read(it) : []))) {
        if (news.kind === 'end') throw new Error(`a watch has ended: ${news.detail}`);
        if (news.kind === 'change') yield* news.events.map(({ key }) => latin1(key));
      }
    }
  },
};

const listOf = <Item>(length: number, itemOf: (n: number) => Item): Item[] =>
  Array.from({ length }, (_, n) => itemOf(n));

/** The last writes have the quiet keys, so a watcher's event comes after nearly all of its search. */
async function fill(api: Api, address: Address, changes: number): Promise<void> {
  for (let left = changes; left > 0; left -= QUIET_KEYS) {
    const prefix = left === QUIET_KEYS ? '/quiet' : '/busy';
    const keysOf = (write: number) =>
      listOf(KEYS_PER_WRITE, (n) => `${prefix}/${write * KEYS_PER_WRITE + n}`);
    await api.write(address, listOf(QUIET_KEYS / KEYS_PER_WRITE, keysOf));
  }
}

async function measure(api: Api, servers: Servers, watchers: number) {
  const port = servers.ports[0]!;
  const pattern = new RegExp(`^${api.metric} (\\d+)`, 'm');
  const countReads = async () => Number(pattern.exec(await servers.metrics(port))![1]);
  const [reads, cpuSeconds, began] = [await countReads(), servers.cpuSeconds(), performance.now()];
  const missing = new Set(listOf(watchers, (n) => `/quiet/${(n * QUIET_KEYS) / watchers}`));
  for await (const key of api.resume({ host: HOST, port }, [...missing])) {
    demand(missing.delete(key), `the change of ${key} was not expected`);
    if (missing.size === 0) break;
  }
  demand(missing.size === 0, `${missing.size} watchers have not had their change`);
  const seconds = [servers.cpuSeconds() - cpuSeconds, (performance.now() - began) / 1000];
  return { seconds, reads: (await countReads()) - reads };
}

const rows = [['API', 'changes', 'watchers', 'changes read', 'CPU s', 'wall s', '']];
for (const changes of [100_000, 400_000]) {
  await using cleanup = new AsyncDisposableStack();
  const walDirectory = await mkdtemp(join(tmpdir(), 'apex-kv-bench-'));
  cleanup.defer(() => rm(walDirectory, { recursive: true }));
  const servers = await Servers.start({ nodes: 1, walDirectory, nodeFlags: [] });
  cleanup.defer(() => servers.stop());
  for (const api of [NATIVE, ETCD]) {
    console.error(`${api.name}: writing ${changes} changes`);
    await fill(api, { host: HOST, port: servers.ports[0]! }, changes);
    for (const watchers of [1000, QUIET_KEYS]) {
      const { seconds, reads } = await measure(api, servers, watchers);
      const isMissed = reads > PASSES_MAX * changes + READS_PER_WATCHER_MAX * watchers;
      if (isMissed) process.exitCode = 1;
      const figures = [changes, watchers, reads, ...seconds.map((each) => each.toFixed(2))];
      rows.push([api.name, ...figures.map(String), isMissed ? 'MISSED' : '']);
    }
  }
}
console.log(tableOf(rows));
