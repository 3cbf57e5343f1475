/**
 * Protected mode at each entrance, on both nets. The check gives its own loopback public addresses, and a
 * client that connects to one of them also comes from it.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { ApexClient } from '../../../clients/js/apex_kv.mjs';
import { addressText } from '../../../src/client/address.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { type Fixture, systemTest } from '../harness/fixture.ts';
import { LAUNCHER, NodeProcess } from '../harness/node-process.ts';
import { demandOwnNetwork, enterOwnNetwork } from '../harness/own-network.ts';
import { output, run, succeed } from '../harness/programs.ts';
import { ask, connect, PATIENCE_MS } from '../harness/redis-server.ts';
import type { Login } from '../harness/site.ts';

/** The nodes listen on `::`, so they see the addresses of IPv4 as mapped ones. */
const PUBLIC = ['192.0.2.1', '2001:db8::1'];
const PRIVATE = ['127.0.0.1', '10.1.2.3', '100.64.0.1', 'fd00::1'];
const [NATIVE, PLAIN, UNPROTECTED] = [7001, 7002, 7003];
const NODES = new Map([
  [NATIVE, ['--net', 'native']],
  [PLAIN, ['--net', 'node']],
  [UNPROTECTED, ['--protected-mode', 'off']],
]);
const VALUE = '4111';
const REMEDY = /Set a password, or start the node with `--protected-mode off`/;
const ADMIN = { user: 'admin', password: 'tulip-7' };
/** The core lends a connection to the native reader only after its first reads. */
const READS = 20;

const base64 = (text: string): string => Buffer.from(text).toString('base64');

async function http(host: string, port: number, path: string, init: RequestInit = {}) {
  const response = await fetch(`http://${addressText({ host, port })}${path}`, init);
  return `${response.status} ${await response.text()}`;
}

const etcd = (host: string, port: number, call: string, body: object, token = '') =>
  http(host, port, `/v3/${call}`, {
    method: 'POST',
    headers: token === '' ? {} : { authorization: token },
    body: JSON.stringify(body),
  });

type Entrance = (host: string, port: number, login: Login | null) => Promise<string>;

/** Each entrance, and the text that shows that it has admitted the client. */
const ENTRANCES: Record<string, readonly [Entrance, admitted: string]> = {
  redis: [
    async (host, port, login) => {
      const connection = connect({ host, port });
      if (login !== null) await connection.call('AUTH', login.user, login.password);
      const texts = [];
      while (texts.length < READS) texts.push(textOf(await connection.call('GET', 'card')));
      connection.close();
      return texts.join();
    },
    VALUE,
  ],
  hello: [
    async (host, port, login) => {
      const connection = connect({ host, port });
      const auth = login === null ? [] : ['AUTH', login.user, login.password];
      const { bytes } = await connection.call('HELLO', '3', ...auth);
      connection.close();
      return Buffer.from(bytes).toString();
    },
    'standalone',
  ],
  library: [
    async (host, port, login) => {
      const options = { ...login, environment: false, redirects: false, timeoutMs: PATIENCE_MS };
      await using client = new ApexClient(addressText({ host, port }), options);
      const texts = [];
      for (const call of [() => client.put('other', 'v'), () => client.get('card')]) {
        texts.push(await call().then(String, String));
      }
      return texts.join();
    },
    VALUE,
  ],
  etcd: [
    async (host, port, login) => {
      const request = { name: login?.user, password: login?.password };
      const reply = login === null ? '' : await etcd(host, port, 'auth/authenticate', request);
      const token = /"token":"([^"]*)"/.exec(reply)?.[1];
      return await etcd(host, port, 'kv/range', { key: base64('card') }, token);
    },
    base64(VALUE),
  ],
  metrics: [
    (host, port, login) => {
      const pair = login === null ? null : base64(`${login.user}:${login.password}`);
      return http(
        host,
        port + 2000,
        '/metrics',
        pair ? { headers: { authorization: `Basic ${pair}` } } : {},
      );
    },
    'apex_raft_role',
  ],
};

async function expectAll(
  hosts: string[],
  ports: number[],
  login: Login | null,
  isAdmitted: boolean,
) {
  for (const [name, [enter, admitted]] of Object.entries(ENTRANCES)) {
    for (const [host, port] of hosts.flatMap((it) => ports.map((each) => [it, each] as const))) {
      const text = await enter(host, port, login);
      const what = `${name} at ${host} port ${port} as ${login?.user}: ${text.slice(0, 400)}`;
      assert.equal(text.includes(admitted), isAdmitted, what);
      if (!isAdmitted) assert.match(text, REMEDY, what);
    }
  }
}

/** The members know each other by a public address. Returns the folder of the certificates. */
async function startCluster(fixture: Fixture): Promise<string> {
  demandOwnNetwork();
  for (const host of [...PUBLIC, ...PRIVATE.slice(1)]) {
    await succeed(['ip', 'address', 'add', host, 'dev', 'lo']);
  }
  const { folder } = fixture;
  const tls = join(folder, 'tls');
  await succeed([
    LAUNCHER,
    'tls',
    'init',
    '--dir',
    tls,
    '--nodes',
    Array(3).fill(PUBLIC[0]).join(),
  ]);
  const addresses = [...NODES.keys()].map((port) => `${PUBLIC[0]}:${port}`);
  const peers = addresses.map((address, at) => `${address}:${at + 1}`).join();
  for (const [at, [port, own]] of [...NODES].entries()) {
    const files = [
      '--tls-cert',
      `${tls}/node-${at + 1}.crt`,
      '--tls-key',
      `${tls}/node-${at + 1}.key`,
    ];
    const flags = [
      ...['--id', `${at + 1}`, '--port', `${port}`, '--peers', peers, '--listen', '::', ...own],
      ...['--tls', 'allow', '--tls-ca', `${tls}/ca.crt`, ...files],
    ];
    const node = new NodeProcess(at + 1, flags, {
      folder,
      logFile: join(folder, `node-${at + 1}.log`),
    });
    fixture.defer(() => node.end('SIGKILL'));
  }
  await succeed([LAUNCHER, 'healthcheck', '--wait', '2m', addresses.join()]);
  return tls;
}

await enterOwnNetwork();

systemTest(
  'protected mode: a client at a public address needs a password or a certificate at each entrance',
  async (fixture) => {
    const tls = await startCluster(fixture);
    const [outside] = PUBLIC as [string];
    const local = { host: '127.0.0.1', port: NATIVE };
    await ask(local, 'SET', 'card', VALUE);
    await etcd(local.host, NATIVE, 'kv/put', { key: base64('card'), value: base64(VALUE) });

    await expectAll(PRIVATE, [NATIVE, PLAIN], null, true);
    await expectAll(PUBLIC, [UNPROTECTED], null, true);
    await expectAll(PUBLIC, [NATIVE, PLAIN], null, false);
    await expectAll([outside], [NATIVE], { user: 'default', password: 'any' }, false);
    for (const path of ['/ui/', '/api/v1/cluster', '/api/v1/config', '/api/v1/kv/card']) {
      assert.match(await http(outside, NATIVE + 2000, path), /^403 .*PROTECTED_MODE/, path);
    }
    for (const port of [NATIVE, NATIVE + 2000]) {
      for (const path of ['/livez', '/readyz', '/health']) {
        assert.match(await http(outside, port, path), /^200/, path);
      }
    }
    const status = await output([LAUNCHER, 'status', addressText(local)]);
    assert.equal(status.match(/\tready\t/g)?.length, NODES.size, status);
    const client = [LAUNCHER, 'client', `${outside}:${NATIVE}`];
    for (const tool of [
      [...client, 'GET', 'card'],
      [LAUNCHER, 'user', 'list', '--nodes', `${outside}:${PLAIN}`],
    ]) {
      const refused = await run(tool);
      assert.equal(refused.status, 7, refused.output);
      assert.match(refused.output, REMEDY);
    }

    // Users change nothing for a client without a password.
    const users = [
      'user',
      'add',
      '--admin',
      '--nodes',
      [...NODES.keys()].map((port) => `127.0.0.1:${port}`).join(),
    ];
    await succeed([
      LAUNCHER,
      ...users,
      'admin',
      '--new-password-file',
      fixture.write('password', ADMIN.password),
    ]);
    await succeed([LAUNCHER, ...users, 'guest', '--no-password']);
    await ask(local, 'ACL', 'SETUSER', 'guest', 'nopass');
    await expectAll(PUBLIC, [NATIVE, PLAIN], ADMIN, true);
    await expectAll([outside], [NATIVE], null, false);
    await expectAll([outside], [NATIVE], { user: 'guest', password: 'any' }, false);
    await succeed([LAUNCHER, 'tls', 'issue', 'user', 'guest', '--dir', tls]);
    const certificate = [
      '--tls-ca',
      `${tls}/ca.crt`,
      '--tls-cert',
      `${tls}/user-guest.crt`,
      '--tls-key',
      `${tls}/user-guest.key`,
    ];
    for (const port of [NATIVE, PLAIN]) {
      const to = `${outside}:${port}`;
      assert.equal(
        await output([LAUNCHER, 'client', ...certificate, to, 'GET', 'card']),
        `${VALUE}\n`,
      );
    }
    await succeed([LAUNCHER, 'config', 'get', ...certificate, `${outside}:${NATIVE}`]);
  },
  { needs: ['root', 'ip'] },
);
