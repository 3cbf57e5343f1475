/** How the tools check a server, with NODE_TLS_REJECT_UNAUTHORIZED=0. `openssl` makes the chain. */
import { execFileSync, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import tls from 'node:tls';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { tlsFailureOf, tlsOptionsOf } from '../client/access.ts';
import { httpAsk } from '../client/http.ts';
import { folderOfAll } from '../runtime/testing/folders.ts';
import { HOST } from '../runtime/testing/ports.ts';
import { tlsOptionsOf as redisOptionsOf, type TlsFlags } from './import/tls.ts';

const folder = folderOfAll();
let server: tls.Server;
const at = (name: string): string => join(folder, name);
const read = (name: string): string => readFileSync(at(name), 'utf8');
const address = () => ({ host: HOST, port: (server.address() as AddressInfo).port });

function make(name: string, more = ''): void {
  const key = `-newkey ec -pkeyopt ec_paramgen_curve:P-256 -keyout ${name}.key`;
  const line = `req -x509 -nodes -subj /CN=${name} ${key} -out ${name}.crt ${more}`;
  execFileSync('openssl', line.trim().split(' '), { cwd: folder, stdio: 'pipe' });
}

/** Why the handshake failed, or null. */
async function dial(options: tls.ConnectionOptions): Promise<string | null> {
  const socket = tls.connect({ ...address(), ...options });
  const failure = await once(socket, 'secureConnect').then(() => null, tlsFailureOf);
  socket.destroy();
  return failure;
}

describe.skipIf(spawnSync('openssl', ['version']).status !== 0)('a tool', () => {
  beforeAll(async () => {
    for (const root of ['root', 'other']) make(root);
    make('middle', '-CA root.crt -CAkey root.key');
    make('leaf', `-CA middle.crt -CAkey middle.key -addext subjectAltName=IP:${HOST}`);
    const pems = { cert: read('leaf.crt') + read('middle.crt'), key: read('leaf.key') };
    server = tls.createServer(pems, (socket) => socket.on('error', () => {}).end());
    await once(server.listen(0, HOST), 'listening');
    vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    vi.stubEnv('NODE_TLS_REJECT_UNAUTHORIZED', '0');
  });
  afterAll(() => {
    vi.unstubAllEnvs();
    server.close();
  });

  test('does not blame TLS when a node that has spoken it dies in a handshake', async () => {
    let isDying = true;
    const node = createServer((socket) =>
      isDying ? socket.resume().end() : server.emit('connection', socket),
    );
    onTestFinished(() => void node.close());
    await once(node.listen(0, HOST), 'listening');
    const files = { caFile: at('root.crt'), certFile: null, keyFile: null, serverName: null };
    const request = { path: '/', timeoutMs: 30_000, access: { tls: files, login: null } };
    const ask = () => httpAsk({ host: HOST, port: (node.address() as AddressInfo).port }, request);
    expect(await ask()).toMatchObject({ body: expect.stringContaining('TLS_FAILED') });
    isDying = false;
    expect(await ask()).toMatchObject({ wasSent: true });
    isDying = true;
    expect(await ask()).toMatchObject({ wasSent: false });
  });

  test('trusts an intermediate, and refuses another authority or name', async () => {
    const trusting = (ca: string, serverName: string | null = null) =>
      dial(tlsOptionsOf({ caFile: at(ca), certFile: null, keyFile: null, serverName }, address()));
    expect([await trusting('root.crt'), await trusting('middle.crt')]).toEqual([null, null]);
    expect(await trusting('other.crt')).toContain('from another authority');
    // The common name does not count.
    expect(await trusting('root.crt', 'leaf')).toContain(`other names (IP Address:${HOST})`);
  });

  test('checks a Redis server too, unless it is told --insecure', async () => {
    const given = (flags: TlsFlags) => dial(redisOptionsOf(flags, true)!);
    expect(await given({ cacert: at('middle.crt'), sni: 'leaf' })).toBeNull();
    expect(await given({ cacert: at('other.crt') })).toContain('from another authority');
    expect(await given({ insecure: true })).toBeNull();
  });
});
