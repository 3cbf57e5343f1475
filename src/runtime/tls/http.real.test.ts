import { once } from 'node:events';
import http from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { Members } from '../../operator/http/members.ts';
import { listen } from '../net/listeners.ts';
import { openTestTls, until } from '../testing/cluster.ts';
import { HOST } from '../testing/ports.ts';
import { stageOfTest } from '../testing/stage.ts';
import { Caller, TestLog, testAuthority } from '../testing/tls.ts';
import { acceptTls, securityOf, tlsRefusal } from './http.ts';
import { NodeTls } from './node-tls.ts';

const stage = stageOfTest();

const get = (caller: Caller, path: string): Promise<string> =>
  caller.lastWords(`GET ${path} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n`);

test('under require, only the health routes answer without TLS', async () => {
  const authority = await testAuthority();
  const { ca } = authority;
  await stage.boot(2, { tls: { mode: 'require', authority } });
  const { daemon, listeners } = stage.members[0]!;
  const port = listeners.ports.httpPort;
  await until(() => daemon.peersRequireTls());
  for (const path of ['/livez', '/readyz?verbose', '/health']) {
    expect(await get(Caller.plain(port), path)).toMatch(/^HTTP\/1.1 (200|503)/);
  }
  for (const path of ['/metrics', '/ui/', '/api/v1/config', '/livez/../metrics']) {
    expect(await get(Caller.plain(port), path)).toMatch(/^HTTP\/1.1 403.*TLS_REQUIRED/s);
  }
  const foreign = { ...(await (await testAuthority()).user('app')), ca };
  expect(await get(Caller.secure(port, foreign), '/metrics')).toMatch(/ 403 .*TLS_FAILED/s);
  const page = await get(Caller.secure(port, { ca }), '/metrics');
  expect(page).toContain('apex_tls_refusals_total{reason="plain"} 4');
  expect(page).toMatch(/apex_tls_certificate_days_left\{certificate="node"\} 89\.9/);
});

test('a route learns whether a request is encrypted, and whose certificate it has', async () => {
  const authority = await testAuthority();
  const tls = await openTestTls('allow', 1, await authority.node(1));
  const server = http.createServer((request, response) => {
    response.end(JSON.stringify(securityOf(request)));
  });
  const closeEarly = acceptTls(server, tls);
  onTestFinished(() => {
    tls.close();
    server.close();
  });
  const port = await listen(server, HOST, 0);
  expect(await get(Caller.plain(port), '/')).toContain('{"isEncrypted":false,"user":null}');
  const anonymous = Caller.secure(port, { ca: authority.ca });
  expect(await get(anonymous, '/')).toContain('{"isEncrypted":true,"user":null}');
  const known = Caller.secure(port, await authority.user('app'));
  expect(await get(known, '/')).toContain('{"isEncrypted":true,"user":"app"}');
  const silent = Caller.plain(port);
  await once(server, 'connection');
  closeEarly();
  expect(await silent.closed).toBe('');
});

test('a node reaches a peer that requires client certificates, and is no user there', async () => {
  const authority = await testAuthority();
  const own = await openTestTls('require', 1, await authority.node(1));
  const peer = await NodeTls.open('require', {
    files: { node: await authority.node(2), public: null, ca: authority.ca },
    holder: { node: 2, hasPeers: true, advertised: null, trustsCommonNames: true },
    log: new TestLog().log,
    requiresClientCertificates: true,
  });
  if ('code' in peer) throw new Error(peer.detail);
  const server = http.createServer((request, response) => {
    response.end(JSON.stringify(tlsRefusal(peer, request, '/') ?? securityOf(request)));
  });
  acceptTls(server, peer);
  const port = await listen(server, HOST, 0);
  const members = new Members({
    self: 1,
    addresses: () => new Map([[2, `${HOST}:${port}`]]),
    ownPort: 0,
    peerPortOf: () => port,
    urlPattern: null,
    isProven: () => true,
    tls: own,
  });
  onTestFinished(() => {
    for (const part of [members, server, own, peer]) part.close();
  });
  expect(await members.get(members.peers[0]!, '/', 30_000)).toEqual({
    isEncrypted: true,
    user: null,
  });
});
