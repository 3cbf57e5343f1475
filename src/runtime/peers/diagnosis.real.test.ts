/** Daemons started with wrong ids and addresses name the mistake, on both nets. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { describe, expect, type TestContext, test } from 'vitest';
import { nodeId } from '../../base/units.ts';
import { DEFAULT_SETTINGS } from '../../core/settings.ts';
import { Daemon } from '../../daemon/daemon.ts';
import { NODE_DEFAULTS } from '../../node/config.ts';
import { DaemonLog } from '../log/log.ts';
import { type NativeListeners, openNativeListeners } from '../native/listeners.ts';
import { loadAddon } from '../native/load.ts';
import type { Listeners } from '../net/listeners.ts';
import {
  good,
  openAnywhere,
  removeDirectory,
  temporaryDirectory,
  until,
  usualOptions,
} from '../testing/cluster.ts';
import { freePort } from '../testing/ports.ts';
import { diagnosePeers, type PeerView } from './diagnosis.ts';
import type { PeerEndpoint } from './endpoints.ts';

type Opened = Listeners | NativeListeners;

const HOST = '127.0.0.1';
const ANYWHERE = { port: 0, peerPort: null, gossipPort: 0, httpPort: 0 };
const PATIENT = { timeout: 60_000, interval: 100 };
const { addon } = loadAddon();

const openNative = async (): Promise<Opened> =>
  good(await openNativeListeners({ binding: addon!.net, isThreaded: false }, HOST, ANYWHERE));

function entry(id: number, { ports }: Opened): PeerEndpoint {
  return { id: nodeId(id), host: HOST, port: ports.port, gossipPort: ports.gossipPort };
}

async function boot(context: TestContext, id: number, listeners: Opened, peers: PeerEndpoint[]) {
  const directory = await temporaryDirectory();
  const lines: string[] = [];
  const logOptions = { format: 'json', debug: false, service: '', version: '', node: id } as const;
  const daemon = new Daemon({
    ...usualOptions(),
    config: {
      ...NODE_DEFAULTS,
      id: nodeId(id),
      ids: peers.map((peer) => peer.id),
      addresses: new Map(peers.map((peer) => [peer.id, `${peer.host}:${peer.port}`])),
      settings: DEFAULT_SETTINGS,
      segmentBytes: 1024 * 1024,
      regionBytes: 1024 * 1024,
      probePeriodMs: 200,
    },
    listeners,
    directory,
    peers,
    log: DaemonLog.to({ write: (line) => lines.push(line) }, logOptions),
  });
  context.onTestFinished(async () => {
    await daemon.close();
    await removeDirectory(directory);
  });
  const page = async (): Promise<string> =>
    (await fetch(`http://${HOST}:${listeners.ports.httpPort}/readyz`)).text();
  return {
    net: daemon.net,
    page,
    isReady: () => context.expect.poll(page, PATIENT).not.toContain('[-]'),
    says: (text: string) => context.expect.poll(page, PATIENT).toContain(text),
    logs: (text: string) => context.expect.poll(() => lines.join(''), PATIENT).toContain(text),
  };
}

/** An address that stands for a cached DNS record. It leads to `target` only while it is fresh. */
async function cachedAddress(context: TestContext, target: Opened) {
  const record = { port: 0, isFresh: false };
  const server = createServer((caller) => {
    caller.on('error', () => {});
    if (!record.isFresh) return void caller.destroy();
    const called = connect(target.ports.port, HOST).on('error', () => caller.destroy());
    caller.pipe(called).pipe(caller);
  });
  await once(server.listen(0, HOST), 'listening');
  context.onTestFinished(() => void server.close());
  record.port = (server.address() as AddressInfo).port;
  return record;
}

const NETS = [
  { net: 'node', open: openAnywhere },
  ...(addon === null ? [] : [{ net: 'native', open: openNative }]),
];

describe.concurrent.each(NETS)('on the $net net', ({ open }) => {
  test('a node on the wrong port reports the port that its peers dial', async (context) => {
    const [a, b, port] = [await open(), await open(), await freePort(new Set())];
    const one = await boot(context, 1, a, [entry(1, a), { ...entry(2, b), port }]);
    const two = await boot(context, 2, b, [entry(1, a), entry(2, b)]);
    const message = `at ${HOST}:${port}: it listens on ${HOST}:${b.ports.port}; correct --port`;
    await two.says(message);
    await two.logs(message);
    await one.says(`node 2 is running but cannot be reached at ${HOST}:${port}`);
  });

  test('a node on the wrong address suggests --listen', async (context) => {
    const [a, b] = [await open(), await open()];
    const peers = [entry(1, a), { ...entry(2, b), host: '127.0.0.2' }];
    await boot(context, 1, a, peers);
    const two = await boot(context, 2, b, peers);
    await two.says(`it listens on ${HOST}:${b.ports.port}; start it with --listen`);
  });

  test('two nodes with one id are named by all', async (context) => {
    const [a, b, c] = [await open(), await open(), await open()];
    const peers = [entry(1, a), entry(2, b), entry(3, c)];
    const one = await boot(context, 1, a, peers);
    const twin = await boot(context, 1, b, peers);
    const three = await boot(context, 3, c, peers);
    const listed = `--peers has node 2 at ${HOST}:${b.ports.port}`;
    await one.says(`two nodes have id 1: ${listed}, but node 1 answers there`);
    await three.says(`two nodes have id 1: ${listed}, but node 1 answers there`);
    await twin.says(`${listed}, but that is this node`);
    await twin.says(`two nodes have id 1: this one and the one at ${HOST}:${a.ports.port}`);
  });

  test('a node with a new id reports that it is not a member', async (context) => {
    const [a, b] = [await open(), await open()];
    await boot(context, 1, a, [entry(1, a)]);
    const four = await boot(context, 4, b, [entry(1, a), entry(4, b)]);
    await four.says('NOT_A_MEMBER: node 4 is not in --peers of node 1.');
    // Node 1 sends it no frames: repeated answers show that the link works.
    const link = four.net.peers.links[0]!;
    await until(() => typeof link.answer?.cluster === 'string');
    const first = link.answer;
    await until(() => link.answer !== first);
    expect(link.answer).toEqual(first);
  });

  test('a node is ready only once its live peers reach it', async (context) => {
    const [a, b, c] = [await open(), await open(), await open()];
    const peers = [entry(1, a), entry(2, b), entry(3, c)];
    const record = await cachedAddress(context, c);
    const one = await boot(context, 1, a, peers);
    await boot(context, 2, b, peers.with(2, { ...entry(3, c), port: record.port }));
    const three = await boot(context, 3, c, peers);
    await three.says('[-] peers: node 2 has not reached this node yet');
    await one.isReady();
    expect(await three.page()).toContain('[-] peers: node 2 has not reached this node yet');
    record.isFresh = true;
    await three.isReady();
  });

  test('nodes that were started correctly find no problem', async (context) => {
    const [a, b] = [await open(), await open()];
    const peers = [entry(1, a), entry(2, b)];
    for (const { net } of [await boot(context, 1, a, peers), await boot(context, 2, b, peers)]) {
      await until(() => (net.peers.links[0]!.answer?.reached ?? null) !== null);
      expect(net.peers.diagnose()).toEqual({ problems: [], unknownTo: [], awaited: [] });
    }
  });
});

test('a node that no peer answers or calls checks its own flags', () => {
  const endpoint = { id: nodeId(2), host: 'kv2.example.com', port: 7001, gossipPort: 8001 };
  const view: PeerView = {
    self: { node: nodeId(1), nonce: 1 },
    listening: { host: HOST, port: 7001 },
    listed: null,
    isNeverCalled: true,
    awaited: [],
    links: [{ endpoint, answer: null, isUnreachable: false, remoteAddress: null, refusal: null }],
  };
  const message = (change: Partial<PeerView>) =>
    diagnosePeers({ ...view, ...change }).problems.join();
  expect(message({})).toContain('start it with --listen');
  expect(message({ listed: { host: 'kv1', port: 7002 } })).toContain('--peers has it at kv1:7002');
  expect(message({ isNeverCalled: false })).toBe('');
  expect(message({ listening: { host: '0.0.0.0', port: 7001 } })).toBe('');
});
