/** Daemons that restart with flags which disagree with their directories, and what the tools say. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { EXIT } from '../../base/exit.ts';
import { nodeId } from '../../base/units.ts';
import { Daemon } from '../../daemon/daemon.ts';
import { openDataDirectory } from '../../runtime/disk/data-directory.ts';
import { openListeners } from '../../runtime/net/listeners.ts';
import { peerGreeting } from '../../runtime/peers/greeting.ts';
import {
  good,
  removeDirectory,
  temporaryDirectory,
  until,
  usualOptions,
} from '../../runtime/testing/cluster.ts';
import { freePort, HOST } from '../../runtime/testing/ports.ts';
import { PEER_SERVER_NAME } from '../../runtime/tls/node-tls.ts';
import * as doctor from '../doctor.ts';
import * as member from '../member.ts';
import * as status from '../status.ts';
import { runCaptured } from '../testing/captured.ts';
import { serveFlagsOf } from '../testing/serve-flags.ts';
import type { ServeFlags } from './flags.ts';
import { joinProblem } from './join-check.ts';
import { endpointsOf, listenerPortsOf, nodeConfigOf } from './node-config.ts';

const taken = new Set<number>();
const stops = new Map<number, () => Promise<void>>();
let folder: string;

beforeEach(async () => {
  folder = await temporaryDirectory();
});
afterEach(async () => {
  for (const id of [...stops.keys()]) await stop(id);
  await removeDirectory(folder);
});

async function stop(id: number): Promise<void> {
  await stops.get(id)?.();
  stops.delete(id);
}

const at = (port: number): string => `${HOST}:${port}`;
const threePorts = async () =>
  [await freePort(taken), await freePort(taken), await freePort(taken)] as const;

/** Starts or restarts a node as `kv serve` does. Returns its daemon, or why it may not start. */
const start = (id: number, port: number, ...words: string[]) => startWith({}, id, port, words);

/** `unchecked` is for flags that the parser takes only with certificates. */
async function startWith(
  unchecked: Partial<ServeFlags>,
  id: number,
  port: number,
  words: string[],
) {
  await stop(id);
  const flags = { ...serveFlagsOf('--id', `${id}`, '--port', `${port}`, ...words), ...unchecked };
  const directory = good(openDataDirectory(folder, id));
  stops.set(id, async () => directory.release());
  const problem = await joinProblem(flags, directory.path, null);
  if (problem !== null) return problem;
  const daemon = new Daemon({
    ...usualOptions(),
    config: { ...nodeConfigOf(flags, '0.0.0'), segmentBytes: 2 ** 20, regionBytes: 2 ** 20 },
    listeners: good(await openListeners(HOST, listenerPortsOf(flags))),
    directory: directory.path,
    peers: endpointsOf(flags),
    seeds: flags.join,
  });
  stops.set(id, () => daemon.close().then(() => directory.release()));
  return daemon;
}

const pageOf = async (port: number): Promise<string> =>
  (
    await fetch(`http://${at(port + 2000)}/readyz?verbose`, { headers: { connection: 'close' } })
  ).text();
const untilSays = (port: number, text: string | RegExp): Promise<void> =>
  until(async () => (await pageOf(port)).match(text) !== null);
const untilReady = (port: number): Promise<void> => untilSays(port, /^ready$/m);

async function kv(...words: string[]) {
  const { status: exit, text: said } = await runCaptured([status, member, doctor], words);
  return { exit, said };
}

const failsWith = (text: string) => ({
  exit: EXIT.CLUSTER_UNHEALTHY,
  said: expect.stringContaining(text),
});

test('a node with a cluster of its own is named by the tools, and --join does not start it', async () => {
  const [one, two] = await threePorts();
  await Promise.all([start(1, one), start(2, two)]);
  await Promise.all([one, two].map(untilReady));
  for (const tool of ['status', 'doctor']) {
    expect(await kv(tool, `${at(one)},${at(two)}`)).toEqual(failsWith('different clusters'));
  }

  await kv('member', 'add', '2', at(two), '--nodes', at(one), '--no-wait');
  await untilSays(one, /\[!\] WRONG_CLUSTER/);
  const add = await kv('member', 'add', '2', at(two), '--nodes', at(one), '--timeout', '100ms');
  expect(add).toEqual(failsWith('belongs to another cluster'));
  expect(await kv('status', at(one))).toEqual(failsWith('WRONG_CLUSTER'));
  const found = await kv('doctor', at(one));
  expect(found).toEqual(failsWith('belongs to another cluster'));
  expect(found.said).not.toMatch(/GOSSIP_BLOCKED|NO_ANSWER/);

  expect(await start(2, two, '--join', at(one))).toMatchObject({ code: 'WRONG_CLUSTER' });
  await stop(2);
  await removeDirectory(`${folder}/apex-2`);
  await start(2, two, '--join', at(one));
  await untilReady(two);
  expect(await pageOf(one)).not.toContain('WRONG_CLUSTER');
});

test("etcd's API lists a member that has never run without a name or a client URL", async () => {
  const [one, absent] = await threePorts();
  await start(1, one);
  await untilReady(one);
  await kv('member', 'add', '2', at(absent), '--nodes', at(one), '--no-wait');
  const request = { method: 'POST', body: '{}', headers: { connection: 'close' } };
  const list = await fetch(`http://${at(one)}/v3/cluster/member/list`, request);
  expect(((await list.json()) as { members: object[] }).members).toEqual([
    expect.objectContaining({ name: 'node-1', clientURLs: [`http://${at(one)}`] }),
    { ID: '2', peerURLs: [`http://${at(absent)}`], isLearner: true },
  ]);
});

test('a node whose seed is down starts, and warns once the seed answers for another cluster', async () => {
  const [one, two] = await threePorts();
  await start(2, two);
  await untilReady(two);
  await start(2, two, '--join', `${at(one)},${at(two)}`);
  await untilReady(two);
  expect(await pageOf(two)).toContain('--join has no effect');
  const daemon = good(await start(1, one));
  await untilSays(two, `WRONG_CLUSTER: .* --join names ${at(one)}`);

  await start(2, two, '--peers', `${at(one)}:1`);
  await untilSays(two, `WRONG_CLUSTER: .* node 1 to ${daemon.node.state.cluster}`);
  await untilSays(two, '--peers names node 1, but this cluster has formed with only node 2');
});

test('a grown cluster restarts with an outdated --join, and reports an outdated address', async () => {
  const [[one, two, stray], [moved]] = [await threePorts(), await threePorts()];
  await Promise.all([start(1, one), start(2, two, '--join', at(one)), start(3, stray)]);
  await Promise.all([one, stray].map(untilReady));
  expect((await kv('member', 'add', '2', at(two), '--nodes', at(one))).exit).toBe(EXIT.OK);
  await stop(1);
  good(await start(2, two, '--join', at(stray)));
  await untilSays(two, `WRONG_CLUSTER: .* --join names ${at(stray)}`);

  const peers = ['--peers', `${at(one)}:1,${at(moved)}:2`];
  const daemon = good(await start(2, moved, ...peers));
  await start(1, one, ...peers);
  await untilReady(moved);
  expect(daemon.node.state.roster.addresses.get(daemon.node.state.config.id)).toBe(at(moved));
  await untilSays(moved, `ADDRESS_OUTDATED: .* ${at(two)} `);
  // Of two voters, one may move only to where it runs already.
  const elsewhere = await kv('member', 'move', '2', at(stray), '--nodes', at(one));
  expect(elsewhere.said).toContain('UNSAFE_CHANGE');
  const advice = /`kv (.*)`/.exec(await pageOf(moved))![1]!.split(' ');
  expect((await kv(...advice, '--nodes', at(one))).exit).toBe(EXIT.OK);
  await until(async () => !(await pageOf(moved)).includes('ADDRESS_OUTDATED'));
});

test('a first member that restarts without --peers says so, and gets the addresses with --join', async () => {
  const [one, two] = await threePorts();
  const peers = ['--peers', `${at(one)}:1,${at(two)}:2`];
  await Promise.all([start(1, one, ...peers), start(2, two, ...peers)]);
  await Promise.all([one, two].map(untilReady));
  await start(2, two);
  await untilSays(two, /\[-\] peers: no address of node 1; .*--join/);
  await start(2, two, '--join', at(one));
  await untilReady(two);
  expect(await pageOf(two)).not.toContain('[!]');
});

test('--learner on a voter is reported, and the advised command ends the warning', async () => {
  const [one, two] = await threePorts();
  await Promise.all([start(1, one), startWith({ learner: true }, 2, two, ['--join', at(one)])]);
  await untilReady(one);
  expect((await kv('member', 'add', '2', at(two), '--nodes', at(one))).exit).toBe(EXIT.OK);
  await untilSays(two, 'SETTING_IGNORED: --learner has no effect');
  const advice = /`kv (.*)`/.exec(await pageOf(two))![1]!.split(' ');
  expect((await kv(...advice, '--nodes', at(one))).exit).toBe(EXIT.OK);
  await until(async () => !(await pageOf(two)).includes('SETTING_IGNORED'));
});

/** Node 1 forms a cluster alone, and then adds the others. */
async function grow(ports: readonly number[]): Promise<string | null> {
  const [first, ...others] = ports as [number, ...number[]];
  const daemon = good(await start(1, first));
  await untilReady(first);
  for (const [n, port] of others.entries()) await start(n + 2, port, '--join', at(first));
  const added = others.flatMap((port, n) => [`${n + 2}`, at(port)]);
  expect((await kv('member', 'add', ...added, '--nodes', at(first))).exit).toBe(EXIT.OK);
  return daemon.node.state.cluster;
}

async function loseFirst(): Promise<void> {
  await stop(1);
  await removeDirectory(`${folder}/apex-1`);
}

test('an emptied first node returns to its cluster without --join', async () => {
  const ports = await threePorts();
  const cluster = await grow(ports);
  await loseFirst();
  const daemon = good(await start(1, ports[0]));
  await untilReady(ports[0]);
  expect(daemon.node.state.cluster).toBe(cluster);
});

test('a second cluster serves nothing once its old peers are back', async () => {
  const ports = await threePorts();
  const [one, two, three] = ports;
  await grow(ports);
  await Promise.all([stop(2), stop(3), loseFirst()]);
  await start(1, one);
  await untilReady(one);
  await Promise.all([start(2, two), start(3, three)]);
  await untilSays(one, /WRONG_CLUSTER: node [23] calls this node .*, so it serves nothing/);
  expect(await pageOf(one)).not.toMatch(/^ready$/m);

  // The message advises this.
  await loseFirst();
  await start(1, one, '--join', at(two));
  await Promise.all(ports.map(untilReady));
});

test('an empty node without certificates forms no cluster while a peer calls it with TLS', async () => {
  const [one] = await threePorts();
  const daemon = good(await start(1, one));
  const caller = connectTls({ host: HOST, port: one, servername: PEER_SERVER_NAME });
  caller.on('error', () => {});
  await untilSays(one, /(FORMATION_REFUSED|WRONG_CLUSTER): .*a node with TLS/);
  caller.destroy();
  await until(() => performance.now() > daemon.node.state.formation!.config.formsAt + 500);
  expect(await pageOf(one)).not.toMatch(/^ready$/m);
});

test('a new lone node stops serving for a caller that greets, waits for a secret and hangs up', async () => {
  const [one] = await threePorts();
  await start(1, one);
  await untilReady(one);
  const caller = connect({ host: HOST, port: one });
  caller.write(peerGreeting(nodeId(2)));
  await once(caller, 'data');
  await sleep(3000);
  caller.destroy();
  await untilSays(one, 'WRONG_CLUSTER: node 2 calls this node');
});

test('a new node with data goes on serving beside a caller with TLS, and warns', async () => {
  const [one] = await threePorts();
  await start(1, one);
  await untilReady(one);
  const client = connect({ host: HOST, port: one });
  const ask = async (line: string) => {
    client.write(`${line}\r\n`);
    return `${(await once(client, 'data'))[0]}`;
  };
  expect(await ask('SET order paid')).toBe('+OK\r\n');
  const caller = connectTls({ host: HOST, port: one, servername: PEER_SERVER_NAME });
  caller.on('error', () => {});
  await untilSays(one, 'WRONG_CLUSTER: a node with TLS calls this node');
  expect(await ask('EXISTS order')).toBe(':1\r\n');
  for (const socket of [caller, client]) socket.destroy();
});
