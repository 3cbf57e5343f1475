/**
 * `npm run bench -- resumed-watchers`: what it costs a node when 1,000 and 10,000 watchers resume behind
 * 100,000 and 400,000 changes, through etcd's API and as native watches.
 *
 * Each watcher has a key and a start of its own, and must get the one change of that key. The program
 * exits with 1 if the node's reads are not bounded by the sum of watchers and history.
 */
import assert from 'node:assert';
import { once } from 'node:events';
import net from 'node:net';
import { GrpcClient } from '../../sim/workloads/etcd/grpc-client.ts';
import type { Address } from '../../src/client/address.ts';
import { latin1, latin1Bytes } from '../../src/core/commands/arguments.ts';
import { METHOD } from '../../src/core/protocol/grpc/methods.ts';
import { decodeMessage, encodeMessage } from '../../src/core/protocol/grpc/objects.ts';
import { encodeCommands } from '../../src/core/protocol/resp/client.ts';
import { WatchReader } from '../../src/core/protocol/resp/watch-pushes.ts';
import { GrpcChannel } from '../../src/transfer/etcd/grpc-channel.ts';
import { defineBenchmark, say } from '../driver/benchmark.ts';
import { addressOf, connect, PATIENCE_MS, type Server, start } from '../driver/contestant.ts';
import { counterOf, metricsOf, nodes } from '../driver/nodes.ts';
import { measure } from '../driver/rows.ts';
import { tableOf } from '../driver/table.ts';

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
    const channel = new GrpcChannel(address, null);
    const value = latin1Bytes(VALUE);
    const calls = writes.map((keys) => {
      const success = keys.map((key) => ({ requestPut: { key: latin1Bytes(key), value } }));
      return channel.start(METHOD.Txn, encodeMessage('TxnRequest', { success }));
    });
    await Promise.all(calls.map((call) => call.wait(PATIENCE_MS).then(() => call.take())));
    channel.close();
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
    const connection = connect(address);
    for (const keys of writes) {
      const { kind } = await connection.call('MSET', ...keys.flatMap((key) => [key, VALUE]));
      assert(kind === '+', 'a write has failed');
    }
    connection.close();
  },
  async *resume(address, keys) {
    using cleanup = new DisposableStack();
    const connection = connect(address);
    cleanup.defer(() => connection.close());
    const watches = keys.map((key, n) => `CHANGES WATCH ${n} KEY ${key} AFTER ${1 + (n % STARTS)}`);
    connection.write(encodeCommands(['HELLO 3', ...watches].map((line) => line.split(' '))));
    const reader = new WatchReader();
    for (const endAt = Date.now() + PATIENCE_MS; Date.now() < endAt;) {
      const replies = await connection.readSome(PATIENCE_MS);
      assert(replies.length > 0, `the connection was lost: ${connection.lostBecause}`);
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

async function resumeAll(api: Api, node: Server, watchers: number) {
  const began = performance.now();
  const missing = new Set(listOf(watchers, (n) => `/quiet/${(n * QUIET_KEYS) / watchers}`));
  for await (const key of api.resume(addressOf(node), [...missing])) {
    assert(missing.delete(key), `the change of ${key} was not expected`);
    if (missing.size === 0) break;
  }
  assert(missing.size === 0, `${missing.size} watchers have not had their change`);
  return { requests: watchers, seconds: (performance.now() - began) / 1000 };
}

async function runOf(
  api: Api,
  node: Server,
  { changes, watchers }: Record<'changes' | 'watchers', number>,
) {
  const countReads = async () => counterOf(await metricsOf(node), api.metric);
  const before = await countReads();
  const { cpuUs, seconds } = await measure(node, { send: () => resumeAll(api, node, watchers) });
  const reads = (await countReads()) - before;
  assert(reads > 0, `${api.metric} has not grown`);
  const isMissed = reads > PASSES_MAX * changes + READS_PER_WATCHER_MAX * watchers;
  const cpuSeconds = (cpuUs * watchers) / 1e6;
  return { api: api.name, changes, watchers, reads, cpuSeconds, seconds, isMissed };
}

export const benchmark = defineBenchmark({}, async () => {
  const rows = [];
  for (const changes of [100_000, 400_000]) {
    await using node = await start(nodes('one node'));
    for (const api of [NATIVE, ETCD]) {
      say(`${api.name}: writing ${changes} changes`);
      await fill(api, addressOf(node), changes);
      for (const watchers of [1000, QUIET_KEYS])
        rows.push(await runOf(api, node, { changes, watchers }));
    }
  }
  const text = tableOf([
    ['API', 'changes', 'watchers', 'changes read', 'CPU s', 'wall s', ''],
    ...rows.map((row) => [
      ...[row.api, row.changes, row.watchers, row.reads].map(String),
      ...[row.cpuSeconds.toFixed(2), row.seconds.toFixed(2), row.isMissed ? 'MISSED' : ''],
    ]),
  ]);
  return { text, json: { rows }, isPassed: !rows.some(({ isMissed }) => isMissed) };
});
