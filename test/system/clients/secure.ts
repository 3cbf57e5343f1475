/** Each library against real nodes that require TLS and a login. */
import assert from 'node:assert/strict';
import { createPrivateKey } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import tls from 'node:tls';
import { PATIENT } from '../../../clients/conformance/runner/corpus.ts';
import type { Call, Client, Driver } from '../../../clients/conformance/runner/driver.ts';
import {
  get,
  increment,
  put,
  subscribe,
  sums,
  times,
} from '../../../clients/conformance/runner/script.ts';
import type { ClientOptions, TlsOptions } from '../../../clients/js/apex_kv.js';
import { TestAuthority, type TestFiles } from '../../../src/runtime/testing/certificates.ts';
import type { Cluster } from '../harness/cluster.ts';
import { shared, systemTest } from '../harness/fixture.ts';
import { startDrivers, withEach } from './drivers.ts';
import { addressesOf, replaceFile, setUser } from './operator.ts';

const PASSWORD = 'pässword-of-app';
const WRONG = 'wrong-password';
const MIB = 1024 * 1024;

interface Scene {
  readonly driver: Driver;
  readonly cluster: Cluster;
  /** Of another authority. */
  readonly foreign: { readonly node: TestFiles; readonly user: TestFiles };
  readonly user: TestFiles;
  /** The addresses of nodes without TLS. */
  readonly plain: readonly string[];
  readonly folder: string;
  /** One that the user `app` may use. */
  readonly key: string;
  /** Logs in as `app` over TLS, unless the options say otherwise. */
  open(options?: ClientOptions, addresses?: readonly string[]): Promise<Client>;
}

const NO_LOGIN = { user: undefined, password: undefined };

const filesOf = ({ ca, cert, key }: TestFiles): TlsOptions => ({
  caFile: ca,
  certFile: cert,
  keyFile: key,
});

async function demandError(client: Client, call: Call, code: string, text = ''): Promise<void> {
  const { error } = await client.start(call);
  assert.equal(`${error?.code} ${error?.outcome}`, `${code} not-applied`, `${error?.message}`);
  assert(error!.message.includes(text), error!.message);
  assert(![PASSWORD, WRONG].some((one) => error!.message.includes(one)), 'it shows a password');
}

const CHECKS: Record<string, (scene: Scene) => Promise<void>> = {
  async 'pipelines and large values, from every node'({ open, cluster, key }) {
    for (const [at, address] of addressesOf(cluster).entries()) {
      const client = await open({}, [address]);
      assert.deepEqual(
        await client.pipeline(times(300, () => increment(key))),
        sums(300, 300 * at),
      );
    }
    const [client, value] = [await open(), 'v'.repeat(2 * MIB)];
    const answers = await client.pipeline([put(key, value), get(key), put(key, ''), get(key)]);
    assert(answers[1] === value && answers[3] === '');
    await demandError(client, put('other', 'v'), 'FORBIDDEN');
  },

  async 'a client certificate logs in'({ open, user, key, folder }) {
    const files = { ...filesOf(user) };
    // As from a Windows editor, with a note before the certificate.
    for (const name of ['caFile', 'certFile', 'keyFile'] as const) {
      const pem = readFileSync(files[name]!, 'utf8').replaceAll('\n', '\r\n');
      files[name] = join(folder, name);
      writeFileSync(files[name], name === 'caFile' ? `\ufeff${pem}` : `Nöte\r\n${pem}`);
    }
    const client = await open({ ...NO_LOGIN, tls: { ...files, serverName: 'localhost' } });
    await client.expect(increment(key), '1');
    await demandError(client, get('other'), 'FORBIDDEN');
  },

  async 'rejections have their codes'({ open, cluster, foreign, key }) {
    const caFile = cluster.authority.ca;
    const cases: [ClientOptions, string][] = [
      [NO_LOGIN, 'AUTH_REQUIRED'],
      [{ tls: false }, 'TLS_REQUIRED'],
      [{ tls: true }, 'TLS_FAILED'],
      [{ tls: { caFile: foreign.node.ca } }, 'TLS_FAILED'],
      [{ tls: { caFile, serverName: 'other.test' } }, 'TLS_FAILED'],
      [{ tls: { caFile, serverName: '127.0.0.2' } }, 'TLS_FAILED'],
      [{ tls: { ...filesOf(foreign.user), caFile } }, 'TLS_FAILED'],
    ];
    for (const [options, code] of cases) {
      const client = await open({ ...options, backoffMaxMs: 10 });
      for (const call of [get(key), subscribe([key])]) await demandError(client, call, code);
    }
    // Each wrong password costs a node a hash.
    await demandError(await open({ password: WRONG, attempts: 1 }), get(key), 'AUTH_FAILED');
  },

  async 'a bad file is named'({ open, user, foreign, key, folder }) {
    const [missing, encrypted] = [join(folder, 'missing'), join(folder, 'encrypted')];
    const cipher = { cipher: 'aes-128-cbc', passphrase: 'x' };
    const plainKey = createPrivateKey(readFileSync(user.key));
    writeFileSync(encrypted, plainKey.export({ type: 'pkcs8', format: 'pem', ...cipher }));
    for (const bad of [
      { caFile: missing },
      { caFile: user.key },
      { certFile: user.key },
      { keyFile: missing },
      { keyFile: encrypted },
      { keyFile: foreign.user.key },
    ]) {
      const client = await open({ tls: { ...filesOf(user), ...bad } });
      await demandError(client, get(key), 'BAD_CERTIFICATE', Object.values(bad)[0]);
    }
  },

  async 'a node that is not trusted gets no byte, and fails no call'({
    open,
    cluster,
    foreign,
    key,
  }) {
    let received = 0;
    const [cert, nodeKey] = [readFileSync(foreign.node.cert), readFileSync(foreign.node.key)];
    const server = tls.createServer({ cert, key: nodeKey }, (socket) =>
      socket.on('data', (chunk) => (received += chunk.length)).on('error', () => {}),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    const client = await open({}, [address, ...addressesOf(cluster)]);
    await client.expect(increment(key), '1').finally(() => server.close());
    assert.equal(received, 0);
  },

  async 'TLS never falls back to plain'({ open, plain, key }) {
    const client = await open({ ...NO_LOGIN, attempts: 3, connectTimeoutMs: 1000 }, plain);
    const { error } = await client.start(get(key));
    // A very busy node does not answer in time.
    assert.match(`${error?.code}`, /^(TLS_FAILED|UNAVAILABLE)$/);
    assert.deepEqual(await client.events('connect'), []);
  },

  async 'a running client follows its authority file'({ open, cluster, foreign, key, folder }) {
    const caFile = join(folder, 'ca.crt');
    replaceFile(caFile, readFileSync(foreign.node.ca));
    const client = await open({ tls: { caFile } });
    await demandError(client, get(key), 'TLS_FAILED');
    replaceFile(
      caFile,
      [foreign.node.ca, cluster.authority.ca].map((it) => readFileSync(it)).join(''),
    );
    await client.expect(get(key), null);
  },

  async 'the environment fills in what the options leave out'({ driver, cluster, key, folder }) {
    const APEX_PASSWORD_FILE = join(folder, 'password');
    writeFileSync(APEX_PASSWORD_FILE, `${PASSWORD}\r\n`);
    const login = { APEX_USER: 'app', APEX_PASSWORD_FILE, APEX_PASSWORD: WRONG };
    const other = driver.withEnvironment({
      ...login,
      APEX_TLS: 'off',
      APEX_TLS_CA: cluster.authority.ca,
    });
    const open = (options: ClientOptions) =>
      other.open(addressesOf(cluster), { ...PATIENT, ...options });
    try {
      await (await open({})).expect(increment(key), '1');
      await (await open({ password: PASSWORD })).expect(increment(key), '2');
      await demandError(await open({ tls: false }), get(key), 'TLS_REQUIRED');
      const ignoring = await open({ environment: false, tls: { caFile: cluster.authority.ca } });
      await demandError(ignoring, get(key), 'AUTH_REQUIRED');
    } finally {
      await other.stop();
    }
  },
};

const sharedScene = shared(async (fixture) => {
  const drivers = await startDrivers(fixture);
  const [plain, cluster] = [
    await fixture.cluster({ size: 1 }),
    await fixture.cluster({ tls: 'require' }),
  ];
  const stranger = await TestAuthority.create(fixture.emptyFolder());
  const foreign = { node: await stranger.node(1), user: await stranger.user('app') };
  const [user, admin] = [await cluster.authority.user('app'), await closeCluster(cluster)];
  return { drivers, plain: addressesOf(plain), cluster, foreign, user, admin };
});

export function secureTests(): void {
  for (const [name, check] of Object.entries(CHECKS)) {
    systemTest(`secure: ${name}`, async (fixture) => {
      const scene = await sharedScene();
      const { cluster, drivers } = scene;
      const login = {
        ...PATIENT,
        tls: { caFile: cluster.authority.ca },
        user: 'app',
        password: PASSWORD,
      };
      await withEach(drivers, (driver) => {
        const open: Scene['open'] = (options, addresses = addressesOf(cluster)) =>
          driver.open(addresses, { ...login, ...options });
        const own = {
          driver,
          open,
          folder: fixture.emptyFolder(),
          key: `app:${driver.name}/${name}`,
        };
        return check({ ...scene, ...own });
      });
    });
  }
  systemTest('secure: a disabled user is refused on its open connections', disableUser);
}

async function disableUser(): Promise<void> {
  const { drivers, cluster, user, admin } = await sharedScene();
  const options = { ...PATIENT, tls: filesOf(user) };
  const clients = await Promise.all(drivers.map((it) => it.open(addressesOf(cluster), options)));
  const all = () => Promise.all(clients.map((client) => client.start(put('app:all', 'v'))));
  for (const [rule, code] of [['on'], ['off', /^AUTH_/], ['on']] as const) {
    await setUser(cluster, admin, 'app', rule);
    for (const { error } of await all()) assert.match(error?.code ?? '', code ?? /^$/);
  }
}

/** Returns the admin's options. */
async function closeCluster(cluster: Cluster): Promise<ClientOptions> {
  const anonymous = { tls: { caFile: cluster.authority.ca } };
  await setUser(cluster, anonymous, 'admin', 'on ~* &* +@all');
  const admin = { tls: filesOf(await cluster.authority.user('admin')) };
  await setUser(cluster, admin, 'app', `on >${PASSWORD} ~app:* &app:* +@all -@admin`);
  await setUser(cluster, admin, 'default', 'off');
  return admin;
}
