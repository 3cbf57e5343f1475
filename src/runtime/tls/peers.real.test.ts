import dgram from 'node:dgram';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { nodeId } from '../../base/units.ts';
import { PeerFrameWriter } from '../../core/protocol/peer-frame.ts';
import { peerGreeting } from '../peers/greeting.ts';
import type { TestFiles } from '../testing/certificates.ts';
import { until } from '../testing/cluster.ts';
import { HOST } from '../testing/ports.ts';
import {
  ANY_PORTS,
  Caller,
  openStation,
  type Station,
  TLS_NETS,
  testAuthority,
} from '../testing/tls.ts';
import type { TlsMode } from './node-tls.ts';

type Mode = TlsMode | 'off';
const [ONE, TWO] = [nodeId(1), nodeId(2)];
const NO_ID = new Uint8Array(16);

function frameOf(from: number): Uint8Array {
  const writer = new PeerFrameWriter();
  writer.begin({ from: nodeId(from), to: ONE, cluster: NO_ID, fromStore: NO_ID, toStore: NO_ID });
  return writer.finish();
}

/** It has a version and a sender. The net reads no more of it. */
const datagramOf = (from: number): Uint8Array => new Uint8Array(48).with(0, 2).with(32, from);

const count = ({ events }: Station, wanted: string): number =>
  events.filter(({ kind }) => kind === wanted).length;

/** Each direction has a main and an express connection. */
const isEncrypted = ({ tls }: Station): boolean =>
  tls.connections('peer', true) === 4 && tls.connections('peer', false) === 0;

const problems = ({ net }: Station): string => net.peers.diagnose().problems.join('\n');

/** Sends frames and datagrams in both directions until one more of each has arrived. */
async function talk(one: Station, two: Station): Promise<void> {
  const counts = () => [one, two].flatMap((it) => [count(it, 'peer-frame'), count(it, 'gossip')]);
  const before = counts();
  await until(() => {
    one.net.sendPeer(TWO, frameOf(1));
    two.net.sendPeer(ONE, frameOf(2));
    one.net.sendGossip(TWO, datagramOf(1));
    two.net.sendGossip(ONE, datagramOf(2));
    return counts().every((now, at) => now > before[at]!);
  });
}

describe.each(TLS_NETS)('peers on the $name net', ({ open }) => {
  async function prepare(peerPort: number | null = null) {
    const authority = await testAuthority();
    const ports = { ...ANY_PORTS, peerPort };
    const all = [await open(ports), await open(ports)];
    const boot = async (id: number, mode: Mode, files?: TestFiles) =>
      openStation({ id, mode, files: files ?? (await authority.node(id)), all });
    return { authority, boot };
  }

  async function pair(first: Mode, second: Mode, peerPort: number | null = null) {
    const { authority, boot } = await prepare(peerPort);
    return { authority, one: await boot(1, first), two: await boot(2, second) };
  }

  test.each([
    ['require', 'require', null],
    ['require', 'require-peers', 0],
    ['allow', 'require', null],
    ['allow', 'allow', null],
  ] as const)('%s and %s end up with TLS alone', async (first, second, peerPort) => {
    const { one, two } = await pair(first, second, peerPort);
    await until(() => isEncrypted(one) && isEncrypted(two));
    await talk(one, two);
    expect([problems(one), problems(two)]).toEqual(['', '']);
    expect(one.net.peers.links[0]!.isTlsRequiredThere).toBe(second !== 'allow');
    expect(one.tls.gossip.seal(2, datagramOf(1))).toHaveLength(96);
  });

  test('the last datagram of a node that stops still arrives', async () => {
    const { one, two } = await pair('require', 'require');
    await until(
      () => isEncrypted(one) && one.net.peers.links[0]!.isUp && two.net.peers.links[0]!.isUp,
    );
    two.net.sendGossip(ONE, datagramOf(2));
    await two.net.shutDown(true);
    await until(() => count(one, 'gossip') === 1);
  });

  test('allow and off talk in the plain', async () => {
    const { one, two } = await pair('allow', 'off');
    await talk(one, two);
    expect(one.tls.connections('peer', true)).toBe(0);
  });

  test('a node without TLS learns that its peer requires it', async () => {
    const { one, two } = await pair('require-peers', 'off');
    await until(() => problems(two).includes('TLS_REQUIRED: the link to node 1'));
    await one.log.says('tls.refused', 'TLS_REQUIRED: refused node 2');
    await until(() => /TLS_FAILED: the link to node 2 .* runs with --tls/.test(problems(one)));
  });

  test('under allow, a peer that is not trusted keeps its plain link', async () => {
    const { boot } = await prepare();
    const one = await boot(1, 'allow');
    const two = await boot(2, 'allow', await (await testAuthority()).node(2));
    await until(() => problems(one).includes('is not trusted'));
    await talk(one, two);
    expect(one.tls.connections('peer', true)).toBe(0);
  });

  test("another cluster's node is refused in both directions", async () => {
    const { authority, boot } = await prepare();
    const one = await boot(1, 'require');
    const two = await boot(2, 'require', await authority.forCluster('other').node(2));
    const cause = 'names apex-kv://other/node/2, not apex-kv://apex/node/2';
    await one.log.says('tls.refused', cause);
    await until(() => problems(one).includes(cause) && problems(two).includes('TLS_FAILED'));
    expect(count(one, 'peer-link') + count(two, 'peer-link')).toBe(0);
  });

  test('only a certificate of that node may greet as it', async () => {
    const { authority, boot } = await prepare();
    const { ca } = authority;
    const one = await boot(1, 'require');
    await boot(2, 'require');
    const cases = [
      [await authority.user('app'), 'names apex-kv://apex/user/app, not apex-kv://apex/node/2'],
      [await authority.node(3), 'names apex-kv://apex/node/3, not'],
      [await authority.forCluster('other').node('*'), 'names apex-kv://other/node/*, not'],
      [await (await testAuthority()).node(2), 'is not trusted'],
      [{}, 'it has no certificate'],
    ] as const;
    const bytes = Buffer.concat([peerGreeting(TWO), frameOf(2)]);
    for (const [files, cause] of cases) {
      const reply = await Caller.secure(one.ports.port, { ...files, ca }).lastWords(bytes);
      expect(reply).toContain('TLS_FAILED');
      expect(reply).toContain(cause);
      await one.log.says('tls.refused', cause);
    }
    expect(await Caller.plain(one.ports.port).lastWords(bytes)).toContain('TLS_REQUIRED');
    expect(count(one, 'peer-frame')).toBe(0);
  });

  test('a shared certificate serves every node, but a frame must fit its greeting', async () => {
    const { authority, boot } = await prepare();
    const shared = await authority.node('*');
    const [one, two] = [await boot(1, 'require', shared), await boot(2, 'require', shared)];
    const bytes = Buffer.concat([peerGreeting(TWO), frameOf(2), frameOf(3), frameOf(2)]);
    await Caller.secure(one.ports.port, shared).lastWords(bytes);
    await one.log.says('tls.refused', 'refused node 2: it sent a frame as node 3');
    expect(count(one, 'peer-frame')).toBe(1);
    await talk(one, two);
  });

  test('unsigned, altered and replayed datagrams are refused', async () => {
    const { one, two } = await pair('require-peers', 'require-peers');
    await until(
      () => isEncrypted(one) && one.net.peers.links[0]!.isUp && two.net.peers.links[0]!.isUp,
    );
    const socket = dgram.createSocket('udp4');
    onTestFinished(() => void socket.close());
    const signed = two.tls.gossip.seal(1, datagramOf(2))!;
    const altered = Uint8Array.from(signed).with(20, 1);
    for (const bytes of [datagramOf(2), altered, signed, signed]) {
      socket.send(bytes, one.ports.gossipPort, HOST);
    }
    await one.log.says('tls.refused', 'it is not signed');
    await one.log.says('tls.refused', 'its signature fits no key');
    await one.log.says('tls.refused', 'of node 2: it is a replay');
    const delivered = one.events.filter(({ kind }) => kind === 'gossip');
    expect(delivered).toEqual([{ kind: 'gossip', bytes: datagramOf(2) }]);
  });

  test('the authority changes in three steps, and the links come back', async () => {
    const { authority, boot } = await prepare();
    const files = [await authority.node(1), await authority.node(2)];
    const stations = [
      await boot(1, 'require', files[0]),
      await boot(2, 'require', files[1]),
    ] as const;
    const next = await testAuthority();
    const reload = async (): Promise<void> => {
      for (const { tls } of stations) await tls.certificates.reload();
      await talk(...stations);
    };
    await talk(...stations);
    writeFileSync(authority.ca, `${readFileSync(authority.ca)}${readFileSync(next.ca)}`);
    await reload();
    for (const [at, { cert, key }] of files.entries()) {
      const renewed = await next.node(at + 1);
      copyFileSync(renewed.cert, cert);
      copyFileSync(renewed.key, key);
    }
    await reload();
    copyFileSync(next.ca, authority.ca);
    await reload();
    await stations[0].log.says('tls.authority-gone', 'their authority was removed');
    await until(() => stations.every(isEncrypted));
  });
});
