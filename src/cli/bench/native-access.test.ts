/** The native load with TLS and a login, against `node:tls` in front of a small server. */
import { readFileSync } from 'node:fs';
import net from 'node:net';
import tls from 'node:tls';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { Access } from '../../client/access.ts';
import { tinyServers } from '../../client/testing/open-servers.ts';
import { loadAddonWithTls } from '../../runtime/native/load.ts';
import { TestAuthority } from '../../runtime/testing/certificates.ts';
import { folderOfAll } from '../../runtime/testing/folders.ts';
import { runNativeShares } from './native-run.ts';
import { type Plan, sharesOf } from './plan.ts';
import { PLAN } from './testing/plan-fixture.ts';

const { addon, reason } = loadAddonWithTls();
const serve = tinyServers();
const folder = folderOfAll();
const authority = await TestAuthority.create(folder);
const [shown, user] = [await authority.server(['127.0.0.1']), await authority.user('app')];
const TLS = { caFile: user.ca, certFile: user.cert, keyFile: user.key, serverName: null };

/** Demands a client certificate. Returns the port. */
async function listen(onSocket: (socket: tls.TLSSocket) => void): Promise<number> {
  const [cert, key, ca] = [shown.cert, shown.key, shown.ca].map((file) => readFileSync(file));
  const server = tls.createServer({ cert, key, ca, requestCert: true }, (socket) => {
    socket.on('error', () => {});
    onSocket(socket);
  });
  onTestFinished(() => void server.close());
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return (server.address() as net.AddressInfo).port;
}

function run(port: number, access: Access, changes: Partial<Plan> = {}) {
  const addresses = [{ host: '127.0.0.1', port }];
  const plan = { ...PLAN, addresses, access, connections: 1, timeoutMs: 20_000, ...changes };
  return runNativeShares(addon!, plan, sharesOf(plan));
}

describe.skipIf(addon === null)(`the native load (skipped without it: ${reason})`, () => {
  test('sends and receives values of several records over TLS', async () => {
    const server = await serve();
    const port = await listen((socket) => {
      const inner = net.connect(server.address).on('error', () => {});
      socket.pipe(inner).pipe(socket);
    });
    const shape = { operations: 40, keys: 2, valueBytes: 100_000, mix: { get: 1, put: 1, del: 0 } };
    const finding = await run(port, { tls: TLS, login: null }, shape);
    expect(finding).toMatchObject({ problem: null, tally: { reasons: new Map() } });
    expect(server.seen.length).toBe(40);
  });

  test('refuses a certificate for another name, or of an unknown authority', async () => {
    const port = await listen(() => {});
    const named = { ...TLS, serverName: 'other.example' };
    expect(await run(port, { tls: named, login: null })).toBe('TLS: hostname mismatch');
    const system = { ...TLS, caFile: null };
    expect(await run(port, { tls: system, login: null })).toMatch(/^TLS: .*certificate/);
  });

  test('repeats a login that may pass, and gives up on a wrong password', async () => {
    const verdicts = ['-OVERLOADED wait', '+OK', '-WRONGPASS no'];
    const logins: string[] = [];
    const port = await listen((socket) => {
      socket.once('data', (login) => {
        logins.push(`${login}`);
        socket.write(`${verdicts.shift()}\r\n`);
        socket.on('data', () => socket.write('+OK\r\n'));
      });
    });
    const access = { tls: TLS, login: { user: 'app', password: 'pä' } };
    const shape = { wire: 'resp', operations: 1 } as const;
    expect(await run(port, access, shape)).toMatchObject({ problem: null });
    expect(await run(port, access, shape)).toBe('the login was refused: WRONGPASS');
    expect(logins).toEqual(Array(3).fill('*3\r\n$4\r\nAUTH\r\n$3\r\napp\r\n$3\r\npä\r\n'));
  });
});
