/** Daemons that join, move and leave, on both nets. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { nodeId } from '../../base/units.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import { DEFAULT_SETTINGS } from '../../core/settings.ts';
import { Daemon } from '../../daemon/daemon.ts';
import { NODE_DEFAULTS } from '../../node/config.ts';
import type { MembersView } from '../../operator/membership/types.ts';
import { openDataDirectory } from '../disk/data-directory.ts';
import { DaemonLog } from '../log/log.ts';
import { chooseNet, type Implementation } from '../native/choice.ts';
import { loadAddonWithTls } from '../native/load.ts';
import { openListenersFor } from '../native/open.ts';
import { inquiriesOf } from '../peers/inquiry.ts';
import { TestAuthority } from '../testing/certificates.ts';
import {
  good,
  openTestTls,
  removeDirectory,
  temporaryDirectory,
  until,
  usualOptions,
} from '../testing/cluster.ts';
import { freePort, HOST } from '../testing/ports.ts';
import { loadRoster, ROSTER_FILE } from './saved-roster.ts';

const NETS: Implementation[] = loadAddonWithTls().addon === null ? ['node'] : ['node', 'native'];
const taken = new Set<number>();
const running = new Map<number, Started>();
let folder: string;

interface Start {
  readonly net: Implementation;
  readonly port?: number;
  readonly seed?: Started;
  readonly authority?: TestAuthority;
}

interface Started {
  readonly daemon: Daemon;
  readonly port: number;
  readonly address: string;
  readonly directory: string;
  readonly stop: () => Promise<void>;
}

beforeEach(async () => {
  folder = await temporaryDirectory();
});
afterEach(async () => {
  for (const { stop } of [...running.values()]) await stop();
  await removeDirectory(folder);
});

/** No node has `--peers`. */
async function start(number: number, { net, seed, authority, ...rest }: Start): Promise<Started> {
  const id = nodeId(number);
  const port = rest.port ?? (await freePort(taken));
  const address = `${HOST}:${port}`;
  const ports = { port, peerPort: null, gossipPort: port + 1000, httpPort: port + 2000 };
  const choice = good(chooseNet(net, 'off', 1, loadAddonWithTls));
  const directory = good(openDataDirectory(folder, id));
  const tls = authority ? await openTestTls('require-peers', id, await authority.node(id)) : null;
  const daemon = new Daemon({
    ...usualOptions(),
    config: {
      ...NODE_DEFAULTS,
      id,
      ids: [id],
      addresses: new Map([[id, address]]),
      joinAs: seed === undefined ? null : 'voter',
      settings: DEFAULT_SETTINGS,
      segmentBytes: 1024 * 1024,
      regionBytes: 1024 * 1024,
      probePeriodMs: 300,
    },
    listeners: good(await openListenersFor(choice, HOST, ports)),
    directory: directory.path,
    peers: [],
    seeds: seed === undefined ? [] : [{ host: HOST, port: seed.port }],
    tls,
  });
  const stop = async (): Promise<void> => {
    running.delete(id);
    await daemon.close();
    directory.release();
  };
  running.set(id, { daemon, port, address, directory: directory.path, stop });
  return running.get(id)!;
}

const urlOf = ({ port }: Started, path: string): string => `http://${HOST}:${port + 2000}${path}`;

/** Repeats the request while the node has no leader. */
async function post(node: Started, body: object, headers: object = { 'x-apex-kv': '1' }) {
  const request = { method: 'POST', headers: { ...headers }, body: JSON.stringify(body) };
  let answer!: Response;
  await until(async () => {
    answer = await fetch(urlOf(node, '/api/v1/members'), request);
    return answer.status !== 503;
  });
  return { status: answer.status, ...((await answer.json()) as object) };
}

/** Waits until the node lists the members like this. */
const untilListed = (node: Started, wanted: string): Promise<void> =>
  until(async () => {
    const view = (await (await fetch(urlOf(node, '/api/v1/members'))).json()) as MembersView;
    const lines = view.members?.map((it) => `${it.id} ${it.role} ${it.state} ${it.isReachable}`);
    return lines?.join(', ') === wanted;
  });

const readiness = async (node: Started): Promise<string> =>
  (await fetch(urlOf(node, '/readyz'))).text();

/** The record is the peer's own word, so a datagram has arrived from that address. */
const untilGossiped = ({ daemon }: Started, id: number, { address }: Started): Promise<void> =>
  until(() => {
    const record = daemon.node.state.swim?.members.get(nodeId(id));
    return record?.state === 'alive' && record.incarnation > 0 && record.address === address;
  });

test.each(NETS)('on the %s net a learner is added, moved and removed', async (net) => {
  const one = await start(1, { net });
  const two = await start(2, { net, seed: one });
  await until(async () => (await readiness(two)).includes(`kv member add 2 ${two.address}`));
  const add = [{ id: 2, address: two.address, role: 'learner' }];
  expect(await post(one, { add, plan: true })).toMatchObject({ status: 200, isRecorded: false });
  await untilListed(one, '1 voter active true');
  expect(await post(one, { add })).toMatchObject({ status: 200, isRecorded: true });
  await until(async () => (await readiness(two)) === 'ready\n');

  const port = await freePort(taken);
  await post(two, { move: { id: 2, address: `${HOST}:${port}` } });
  await untilListed(one, '1 voter active true, 2 learner moving true');
  await two.stop();
  const moved = await start(2, { net, port });
  await untilListed(moved, '1 voter active true, 2 learner active true');
  await untilGossiped(one, 2, moved);

  await post(one, { remove: [2] });
  await untilListed(one, '1 voter active true');
  await until(async () => (await readiness(moved)).includes('node 2 was removed'));
  expect(one.daemon.net.peers.links).toEqual([]);
  expect(one.daemon.node.state.swim!.members.size).toBe(0);
});

test.each(NETS)('on the %s net only a certificate of the cluster admits a node', async (net) => {
  const authority = await TestAuthority.create(join(folder, 'tls'));
  const one = await start(1, { net, authority });
  const plain = await start(3, { net, seed: one });
  const foreign = await start(4, { net, seed: one, authority: authority.forCluster('other') });
  const two = await start(2, { net, seed: one, authority });
  await until(async () => (await readiness(plain)).includes('TLS_REQUIRED'));
  await until(async () => (await readiness(foreign)).includes('TLS_FAILED'));
  await untilListed(two, '1 voter active true, 2 voter active true');
  await Promise.all([untilGossiped(one, 2, two), untilGossiped(two, 1, one)]);
});

test.each(NETS)(
  'on the %s net a removed node is refused until an admin adds it again',
  async (net) => {
    const authority = await TestAuthority.create(join(folder, 'tls'));
    const restart = async (id: number, how: { seed?: Started; isEmptied?: true } = {}) => {
      const { stop, directory, port } = running.get(id)!;
      await stop();
      if (how.isEmptied) rmSync(directory, { recursive: true });
      return await start(id, { net, authority, port, ...how });
    };
    const untilRefusedAt = async (seed: Started): Promise<void> => {
      const three = await restart(3, { seed, isEmptied: true });
      await until(async () => (await readiness(three)).includes('refuses node 3: it was removed'));
      expect(three.daemon.node.state.cluster).toBeNull();
    };
    let one = await start(1, { net, authority });
    const ports = [await freePort(taken), await freePort(taken)] as const;
    const add = ports.map((port, at) => ({
      id: at + 2,
      address: `${HOST}:${port}`,
      role: 'learner',
    }));
    const [TWO, THREE] = ['1 voter active true, 2 learner active true', '3 learner active true'];
    await post(one, { add });
    await start(2, { net, authority, seed: one, port: ports[0] });
    const three = await start(3, { net, authority, seed: one, port: ports[1] });
    await untilListed(three, `${TWO}, ${THREE}`);

    await post(one, { remove: [3] });
    await until(async () => (await readiness(three)).includes('node 3 was removed'));
    await until(() => three.daemon.net.peers.links.every(({ refusal }) => refusal !== null));
    expect(one.daemon.tls!.refusals.total('removed')).toBeGreaterThan(0);
    one = await restart(1);
    await untilRefusedAt(one);
    const emptied = await restart(2, { seed: one, isEmptied: true });
    await until(() => emptied.daemon.node.state.roster.record !== null);
    await untilRefusedAt(emptied);

    await post(one, { add });
    await until(async () => (await readiness(running.get(3)!)) === 'ready\n');
    await untilGossiped(one, 3, running.get(3)!);
  },
);

test('a node that was down at its removal learns of it, though its calls are refused', async () => {
  const how = { net: 'node', authority: await TestAuthority.create(join(folder, 'tls')) } as const;
  const [one, port] = [await start(1, how), await freePort(taken)];
  await post(one, { add: [{ id: 2, address: `${HOST}:${port}`, role: 'learner' }] });
  const two = await start(2, { ...how, port, seed: one });
  await untilListed(two, '1 voter active true, 2 learner active true');
  await two.stop();
  await post(one, { remove: [2] });
  await untilListed(one, '1 voter active true');
  await until(
    () => currentConfiguration(one.daemon.node.state.groups[0]!.raft).learners.length === 0,
  );
  // A restart ends the link that node 1 keeps for a while after a removal.
  await one.stop();
  await start(1, { ...how, port: one.port });
  const removed = await start(2, { ...how, port });
  await until(async () => (await readiness(removed)).includes('node 2 was removed'));
});

test('a change that is malformed, unsafe or from a web page is refused', async () => {
  const one = await start(1, { net: 'node' });
  const address = `${HOST}:${await freePort(taken)}`;
  const bad = [
    {},
    { add: [{ id: '2', address }] },
    { add: [{ id: 2, address, role: 'leader' }] },
    { add: [null] },
    { remove: [1] },
    { remove: [2], move: {} },
    { move: { id: 2, address } },
  ];
  for (const body of bad) {
    expect(await post(one, body)).toMatchObject({ status: 400, code: 'BAD_MEMBER_CHANGE' });
  }
  const add = [{ id: 2, address }];
  const remote = { add: [{ id: 2, address: 'kv2.invalid:7001' }], plan: true };
  expect(await post(one, remote)).toMatchObject({ detail: expect.stringContaining('--listen') });
  expect(await post(one, { add }, {})).toMatchObject({ status: 403 });
  expect(await post(one, { add }, { 'x-apex-kv': '1', via: 'proxy' })).toMatchObject({
    status: 403,
  });
  await start(2, { net: 'node', port: Number(address.split(':')[1]), seed: one });
  await post(one, { add: [{ ...add[0], role: 'learner' }] });
  await untilListed(one, '1 voter active true, 2 learner active true');
  await running.get(2)!.stop();
  await untilListed(one, '1 voter active true, 2 learner active false');
  await post(one, { add });
  expect(await post(one, { remove: [1] })).toMatchObject({ status: 409, code: 'UNSAFE_CHANGE' });
});

test.each(['', '{}', '{"record":"5\\nnonsense","overruled":[]}'])(
  'the file %j is ignored',
  (text) => {
    writeFileSync(join(folder, ROSTER_FILE), text);
    expect(loadRoster(folder, DaemonLog.silent())).toBeNull();
  },
);

test.each(NETS)('on the %s net an inquiry over TLS learns the cluster of a node', async (net) => {
  const authority = await TestAuthority.create(join(folder, 'tls'));
  const one = await start(1, { net, authority });
  await untilListed(one, '1 voter active true');
  const address = { host: HOST, port: one.port };
  const tls = await openTestTls('allow', 2, await authority.node(2));
  const answer = await inquiriesOf(nodeId(2), tls)(address).finally(() => tls.close());
  expect(answer?.cluster).toBe(one.daemon.node.state.cluster);
  expect(await inquiriesOf(nodeId(2), null)(address)).toBeNull();
});
