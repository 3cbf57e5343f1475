/** `kv tls revoke` against three real nodes. Each runs on another net, if the helper is built. */

import { X509Certificate } from 'node:crypto';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { ApexClient } from '../../../clients/js/apex_kv.mjs';
import { Target } from '../../backup/restore/target.ts';
import { addRevocations } from '../../backup/restore/users.ts';
import { Transcript } from '../../backup/testing/backup-stage.ts';
import { nodeId } from '../../base/units.ts';
import { ANONYMOUS } from '../../client/access.ts';
import { PREFACE } from '../../core/protocol/http/frames.ts';
import { REVOKED_FILE } from '../../runtime/members/revocation-host.ts';
import { peerGreeting } from '../../runtime/peers/greeting.ts';
import { TestAuthority, type TestFiles, tlsFileFlags } from '../../runtime/testing/certificates.ts';
import {
  bootOn,
  closeCluster,
  isSettled,
  type Member,
  removeDirectory,
  temporaryDirectory,
  until,
} from '../../runtime/testing/cluster.ts';
import { freePort, HOST } from '../../runtime/testing/ports.ts';
import { Caller, type Opened, TLS_NETS } from '../../runtime/testing/tls.ts';
import { keyDigestOf } from '../../runtime/tls/identity.ts';
import { LongRequests } from '../../transfer/long-requests.ts';
import { runCaptured } from '../testing/captured.ts';
import * as tls from '../tls.ts';

const HTTP_GET = 'GET /livez HTTP/1.1\r\nhost: localhost\r\n\r\n';
const REVOKED = 'its certificate was revoked';
const ports: number[] = [];
let folder: string;
let authority: TestAuthority;
let admin: TestFiles;
let members: Member<Opened>[];

/** Each boot gives the nodes new keys. */
async function boot(): Promise<void> {
  const listeners = await Promise.all(
    ports.map((port, at) =>
      TLS_NETS[at % TLS_NETS.length]!.open({
        port,
        peerPort: null,
        gossipPort: port + 1000,
        httpPort: port + 2000,
      }),
    ),
  );
  members = await bootOn(folder, listeners, { tls: { mode: 'require', authority } });
}

const isLinked = ({ daemon }: Member<Opened>): boolean =>
  daemon.net.peers.links.every(({ answer }) => answer !== null);
const settle = (): Promise<void> => until(() => isSettled(members) && members.every(isLinked));

beforeAll(async () => {
  folder = await temporaryDirectory();
  authority = await TestAuthority.create(join(folder, 'tls'));
  admin = await authority.user('admin');
  const taken = new Set<number>();
  while (ports.length < 3) ports.push(await freePort(taken));
  await boot();
  await settle();
});

afterAll(async () => {
  await closeCluster(members);
  await removeDirectory(folder);
});

async function kv(words: readonly string[], asked = ports): Promise<string> {
  const nodes = asked.map((port) => `${HOST}:${port}`).join();
  const flags = ['--nodes', nodes, '--timeout', '1m', ...tlsFileFlags(admin)];
  const { status, text } = await runCaptured([tls], ['tls', ...words, ...flags]);
  return `${status} ${text}`;
}

/** Opens a connection, and waits until the answer has `wanted`. */
async function call(port: number, files: TestFiles, first: string | Uint8Array, wanted = '') {
  const caller = Caller.secure(port, files);
  caller.socket.write(first);
  await until(() => caller.received.length > 0 && caller.received.includes(wanted));
  return caller;
}

/** Redis' protocol, gRPC and etcd's gateway on the client port, and the HTTP port, at every node. */
const callEverywhere = (files: TestFiles, wanted?: string) =>
  Promise.all(
    ports.flatMap((port) => [
      ...['PING\r\n', `${PREFACE}\0\0\0\x04\0\0\0\0\0`, HTTP_GET].map((first) =>
        call(port, files, first, wanted),
      ),
      call(port + 2000, files, HTTP_GET, wanted),
    ]),
  );

const digestOf = (path: string): string => keyDigestOf(new X509Certificate(readFileSync(path)));
const certificateOf = (node: number): string => join(folder, 'tls', `node-${node}.crt`);

test('a revoked certificate loses its connections on every port, and opens no new one', async () => {
  const stolen = await authority.user('ann');
  const other = await authority.issue('second', { kind: 'user', user: 'ann' });
  const kept = await callEverywhere(other);
  const open = await callEverywhere(stolen);
  const digest = digestOf(stolen.cert);
  expect(await kv(['revoke', stolen.cert])).toBe(`0 revoked the key ${digest} of user/ann\n`);
  await Promise.all(open.map(({ closed }) => closed));
  expect(kept.filter(({ socket }) => socket.destroyed)).toEqual([]);
  await callEverywhere(stolen, REVOKED);
  await call(ports[0]!, admin, 'AUDIT READ 0 1 users\r\n', `"REVOKE","${digest}","user/ann"`);
  expect(await kv(['revoke', digest])).toMatch(/^0 .* revoked already/);
  expect(await kv(['revoked'])).toContain(`${digest}\tuser/ann`);
  expect(await kv(['unrevoke', digest])).toMatch(/^0 .* no longer revoked/);
  await call(ports[1]!, stolen, 'PING\r\n', 'PONG');
});

test("an authority, the admin's own certificate and a missing file are refused", async () => {
  expect(await kv(['revoke', authority.ca])).toContain('it has only authorities');
  expect(await kv(['revoke', admin.cert])).toContain('uses that certificate itself');
  expect(await kv(['revoke', join(folder, 'none')])).toContain('BAD_CERTIFICATE');
  expect(await kv(['unrevoke', admin.cert])).toContain('is not revoked');
});

test('a restore does not revoke a certificate that a node uses, and says so', async () => {
  const tls = { caFile: authority.ca };
  const client = new ApexClient(HOST, ports[0]!, { environment: false, tls });
  onTestFinished(() => client.close());
  const progress = new Transcript();
  const revocation = { digest: digestOf(certificateOf(1)), label: 'node/1' };
  const long = new LongRequests([{ host: HOST, port: ports[0]! }], 60_000, ANONYMOUS);
  await addRevocations({ target: new Target(client, long), account: progress.account }, [
    revocation,
  ]);
  expect(progress.lines).toEqual([expect.stringMatching(/is not revoked: .*in use at node 1/)]);
});

test("a member's certificate needs force, and a majority's is never revoked", async () => {
  await settle();
  const [lost, next] = members.filter(({ daemon }) => !daemon.node.state.groups[0]!.raft.leading);
  const others = ports.toSpliced(lost!.id - 1, 1);
  const revoke = ['revoke', certificateOf(lost!.id)];
  expect(await kv(revoke)).toMatch(/UNSAFE_CHANGE.* in use at node \d; .* force/);
  const forced = `CERTIFICATE REVOKE ${digestOf(revoke[1]!)} - FORCE\r\n`;
  const { received } = await call(ports[lost!.id - 1]!, admin, forced);
  expect(`${received}`).toMatch(/^-REFUSED .* to another node/);
  expect(await kv([...revoke, '--force'], others)).toMatch(/^0 revoked/);
  await until(() =>
    lost!.daemon.net.peers.links.every((it) => it.refusal?.detail.includes(REVOKED)),
  );
  expect(next!.daemon.net.peers.links.find(({ endpoint }) => endpoint.id === lost!.id)!.isUp).toBe(
    false,
  );
  expect(next!.daemon.tls!.gossip.seal(lost!.id, new Uint8Array(48))).toBeNull();
  expect(await kv(['revoke', certificateOf(next!.id), '--force'], others)).toContain(
    'a majority of',
  );

  // The links of a renewed node keep their old handshakes, which must not count as a use.
  const old = digestOf(certificateOf(next!.id));
  for (const { id } of [lost!, next!]) await authority.node(id);
  await until(() =>
    members.every(({ daemon }) => daemon.net.peers.membersWithKey(old).length === 0),
  );
  await settle();
  expect(await kv(['revoke', old])).toMatch(/^0 revoked/);
  await settle();
});

test('a revocation holds after a restart, and at an emptied node', async () => {
  const client = await authority.named('kube-apiserver');
  const peer = await authority.issue('spare', { kind: 'node', node: 9, hosts: [] });
  expect(await kv(['revoke', client.cert])).toMatch(/^0 .* of CN=kube-apiserver/);
  expect(await kv(['revoke', peer.cert])).toMatch(/^0 .* of node\/9/);
  await closeCluster(members);
  rmSync(join(members[1]!.directory.path, REVOKED_FILE));
  rmSync(members[2]!.directory.path, { recursive: true });
  await boot();
  // No node has had a turn yet.
  expect(members[0]!.daemon.tls!.isRevoked(new X509Certificate(readFileSync(peer.cert)))).toBe(
    true,
  );
  const early = await call(ports[2]!, client, 'PING\r\n');
  await early.closed;
  await settle();
  await callEverywhere(client, REVOKED);
  for (const port of ports) await call(port, peer, peerGreeting(nodeId(9)), REVOKED);
});
