import { once } from 'node:events';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import net from 'node:net';
import type { TLSSocket } from 'node:tls';
import { describe, expect, test } from 'vitest';
import { PREFACE } from '../../core/protocol/http/frames.ts';
import { request } from '../../core/protocol/testing/fixture.ts';
import { FLAG, REPLY, REQUEST } from '../../core/protocol/wire.ts';
import { until } from '../testing/cluster.ts';
import { HOST } from '../testing/ports.ts';
import { ANY_PORTS, Caller, openStation, TLS_NETS, testAuthority } from '../testing/tls.ts';
import { PEER_SERVER_NAME, type TlsMode } from './node-tls.ts';

const ping = (flags: number): Uint8Array => request({ command: REQUEST.PING, flags, seq: 77 });

describe.each(TLS_NETS)('clients of the $name net', ({ open }) => {
  async function boot(mode: TlsMode, peerPort: number | null = null, trustsCommonNames = false) {
    const authority = await testAuthority();
    const files = await authority.node(1);
    const all = [await open({ ...ANY_PORTS, peerPort })];
    const station = await openStation({ id: 1, mode, files, all, trustsCommonNames });
    return { ...station, authority, files, port: station.ports.port, ca: authority.ca };
  }

  test.each(['allow', 'require-peers'] as const)('%s serves both kinds', async (mode) => {
    const { port, ca, tls } = await boot(mode);
    const callers = [
      Caller.plain(port),
      Caller.secure(port, { ca }),
      Caller.secure(port, { ca }, { maxVersion: 'TLSv1.2' }),
    ];
    for (const caller of callers) expect(await caller.echoes('x'.repeat(300_000))).toBe(true);
    const counts = () => [tls.connections('client', false), tls.connections('client', true)];
    expect(counts()).toEqual([1, 2]);
    for (const { socket } of callers) socket.end();
    await until(() => counts().every((count) => count === 0));
  });

  test.each([null, 0])('plain bytes get TLS_REQUIRED (peer port: %s)', async (peerPort) => {
    const { port, ca, log, tls, events } = await boot('require', peerPort);
    const sentence = 'node 1 requires TLS; connect with TLS';
    const redis = await Caller.plain(port).lastWords('*1\r\n$4\r\nPING\r\n');
    expect(redis).toBe(`-TLS_REQUIRED ${sentence}\r\n`);
    const http = await Caller.plain(port).lastWords('GET / HTTP/1.1\r\n\r\n');
    expect(http).toMatch(/^HTTP\/1.1 403 .*"code":"TLS_REQUIRED"/s);
    const grpc = await Caller.plain(port).lastWords(PREFACE);
    expect(grpc).toMatch(/^\0\0\0.{15}\0{7}\fTLS_REQUIRED node 1/s);
    for (const flags of [0, FLAG.TYPED]) {
      const caller = Caller.plain(port);
      expect(await caller.lastWords(ping(flags))).toMatch(/TLS_REQUIRED.*requires TLS/s);
      expect(caller.received[4]).toBe(flags === 0 ? REPLY.ERROR : REPLY.FAILURE);
      expect(caller.received.readUInt32BE(12)).toBe(77);
    }
    await log.says('tls.refused', 'TLS_REQUIRED: refused a client');
    expect(tls.refusals.total('plain')).toBe(5);
    expect(events.filter(({ kind }) => kind === 'received')).toEqual([]);
    expect(await Caller.secure(port, { ca }).echoes()).toBe(true);
  });

  test('a node can require a trusted certificate, which need not name a user', async () => {
    const authority = await testAuthority();
    const [files, all] = [await authority.node(1), [await open(ANY_PORTS)]];
    const { ports, tls } = await openStation({
      id: 1,
      mode: 'require',
      files,
      all,
      requiresClientCertificates: true,
    });
    const refusal = await Caller.secure(ports.port, { ca: authority.ca }).lastWords('PING\r\n');
    expect(refusal).toMatch(/^-TLS_FAILED .*must show a client certificate/);
    expect(await Caller.secure(ports.port, await authority.named('kube')).echoes()).toBe(true);
    const browser = { address: HOST, handshake: { chain: [], error: null }, destroy: () => {} };
    expect(tls.admitHttp(browser)).toMatchObject({ code: 'TLS_FAILED' });
  });

  test("a user's certificate identifies the connection before its first bytes", async () => {
    const { port, authority, events } = await boot('require');
    expect(await Caller.secure(port, await authority.user('a, "b"')).echoes()).toBe(true);
    expect(events.slice(-4)).toMatchObject([
      { kind: 'connected' },
      { kind: 'secured' },
      { kind: 'identified', user: 'a, "b"' },
      { kind: 'received' },
    ]);
  });

  test.each([false, true])(
    'a common name needs the flag, and none of our URIs (%s)',
    async (isOn) => {
      const { port, authority, events } = await boot('require', null, isOn);
      for (const files of [
        await authority.named('kube'),
        await authority.named('other', 'apex-kv://apex/node/2'),
        await authority.named('odd', 'apex-kv://apex/unknown'),
        await authority.named('both', 'apex-kv://apex/user/app'),
      ]) {
        expect(await Caller.secure(port, files).echoes()).toBe(true);
      }
      const users = events.flatMap((event) => (event.kind === 'identified' ? [event.user] : []));
      expect(users).toEqual(isOn ? ['kube', 'app'] : ['app']);
    },
  );

  test('ALPN chooses HTTP/2, else HTTP/1.1, and refuses nobody', async () => {
    const { port, ca } = await boot('require');
    const chosen = async (...ALPNProtocols: string[]) => {
      const caller = Caller.secure(port, { ca }, { ALPNProtocols });
      expect(await caller.echoes()).toBe(true);
      return (caller.socket as TLSSocket).alpnProtocol;
    };
    expect(await chosen('grpc-exp', 'h2')).toBe('h2');
    expect(await chosen('http/1.1', 'h2')).toBe('h2');
    expect(await chosen('http/1.1')).toBe('http/1.1');
    expect([false, 'other']).toContain(await chosen('other'));
  });

  test("a node's certificate is anonymous as a client's", async () => {
    const { port, files, events } = await boot('require');
    expect(await Caller.secure(port, files).echoes()).toBe(true);
    expect(events.map(({ kind }) => kind)).not.toContain('identified');
  });

  test('a certificate that is foreign, expired or not for clients is refused', async () => {
    const { port, ca, authority, log, events } = await boot('require');
    const app = { kind: 'user', user: 'app' } as const;
    const cases = [
      [await (await testAuthority()).user('app'), 'is not trusted'],
      [await authority.issue('old', app, -0.01), 'expired'],
      [await authority.server(), 'purpose'],
      [await authority.forCluster('other').user('app'), 'not one user of the cluster apex'],
    ] as const;
    for (const [files, cause] of cases) {
      const reply = await Caller.secure(port, { ...files, ca }).lastWords('PING\r\n');
      expect(reply).toMatch(new RegExp(`^-TLS_FAILED .*${cause}.*\r\n$`, 'i'));
    }
    await log.says('tls.refused', 'apex-kv://other/user/app');
    expect(events.filter(({ kind }) => kind === 'identified' || kind === 'received')).toEqual([]);
  });

  test('a failed handshake is logged, and harms nobody else', async () => {
    const { port, ca, log, tls } = await boot('require');
    await Caller.plain(port).lastWords(Buffer.from('1603010005ffffffffff', 'hex'));
    await log.says('tls.refused', 'TLS_FAILED: the handshake failed');
    const distrustful = Caller.secure(port, { ca: (await testAuthority()).ca });
    await distrustful.closed;
    expect(distrustful.error).not.toBeNull();
    await until(() => tls.refusals.total('handshake') === 2);
    expect(await Caller.secure(port, { ca }).echoes()).toBe(true);
  });

  test('a handshake may begin after the connection was announced', async () => {
    const { port, authority, events } = await boot('require');
    const socket = net.connect({ host: HOST, port });
    await until(() => events.length === 1);
    const caller = Caller.secure(port, await authority.user('app'), { socket });
    expect(await caller.echoes()).toBe(true);
    const kinds = events.map(({ kind }) => kind);
    expect(kinds).toEqual([
      'connected',
      'closed',
      'connected',
      'secured',
      'identified',
      'received',
    ]);
  });

  test('a client that has ended its side still gets its replies', async () => {
    const { port, ca } = await boot('require');
    const caller = Caller.secure(port, { ca });
    caller.socket.end('PING\r\n');
    expect(await caller.closed).toBe('PING\r\n');
  });

  test('stalled handshakes do not block others', async () => {
    const { port, ca } = await boot('require');
    const stalled = Array.from({ length: 70 }, () => Caller.plain(port).socket);
    await Promise.all(stalled.map((socket) => new Promise((sent) => socket.write('\x16', sent))));
    expect(await Caller.secure(port, { ca }).echoes()).toBe(true);
  });

  test('clients see the public certificate, and peers that of the node', async () => {
    const [authority, known] = [await testAuthority(), await testAuthority()];
    const plan = { files: await authority.node(1), public: await known.server() };
    const all = [await open(ANY_PORTS)];
    const { ports, events } = await openStation({ id: 1, mode: 'require', ...plan, all });
    const user = { ...(await authority.user('app')), ca: known.ca };
    expect(await Caller.secure(ports.port, user).echoes()).toBe(true);
    expect(events.map(({ kind }) => kind)).toContain('identified');
    const asPeer = { servername: PEER_SERVER_NAME, checkServerIdentity: () => undefined };
    const { socket } = Caller.secure(ports.port, plan.files, asPeer);
    await once(socket, 'secureConnect');
    expect(socket.getPeerCertificate().subjectaltname).toContain('apex-kv://apex/node/1');
  });

  test('a reload closes only the connections whose authority has gone', async () => {
    const { port, ca, authority, files, tls, log } = await boot('require');
    const next = await testAuthority();
    const veteran = Caller.secure(port, await authority.user('old'));
    const anonymous = Caller.secure(port, { ca });
    expect([await veteran.echoes(), await anonymous.echoes()]).toEqual([true, true]);
    writeFileSync(ca, `${readFileSync(ca)}${readFileSync(next.ca)}`);
    await tls.certificates.reload();
    const newcomer = Caller.secure(port, { ...(await next.user('new')), ca });
    expect([await veteran.echoes(), await newcomer.echoes()]).toEqual([true, true]);
    const renewed = await next.node(1);
    for (const file of ['cert', 'key', 'ca'] as const) copyFileSync(renewed[file], files[file]);
    await tls.certificates.reload();
    await veteran.closed;
    await log.says('tls.authority-gone', 'removed: 1');
    expect([await anonymous.echoes(), await newcomer.echoes()]).toEqual([true, true]);
    expect(await Caller.secure(port, { ca: next.ca }).echoes()).toBe(true);
  });
});
