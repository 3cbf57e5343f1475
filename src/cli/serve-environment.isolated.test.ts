/** `kv serve` and its environment: signals, pipes, the working directory, containers. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, realpathSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { afterAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { isDefaultQuota } from '../core/default-quota.ts';
import { MAIN } from '../runtime/testing/main-file.ts';
import { freePort, HOST } from '../runtime/testing/ports.ts';
import { serveFlagsOf } from './testing/serve-flags.ts';

const PATIENCE = { timeout: 60_000 };

const scratch = realpathSync(mkdtempSync(join(tmpdir(), 'apex-kv-')));
let cwd: string;
let port: number;

beforeEach(async () => {
  cwd = mkdtempSync(join(scratch, 'cwd-'));
  port = await freePort(new Set());
});
afterAll(() => rmSync(scratch, { recursive: true }));

function start(flags: string[] = [], nodeFlags: string[] = []) {
  const args = [...nodeFlags, MAIN, 'serve', '--port', `${port}`, ...flags];
  const child = spawn(process.execPath, args, { cwd });
  const lines: string[] = [];
  createInterface({ input: child.stdout }).on('line', (line) => lines.push(line));
  const ended = once(child, 'close').then(([status, signal]) => status ?? signal);
  const stop = (signal: NodeJS.Signals = 'SIGTERM') => {
    child.kill(signal);
    return ended;
  };
  onTestFinished(() => stop('SIGKILL'));
  const logged = (id: string) =>
    lines.map((line) => JSON.parse(line)).filter(({ event }) => event === id);
  return { child, ended, stop, logged };
}

const http = (): string => `${HOST}:${port + 2000}`;

/** Waits until the node is ready, and returns its verbose answer. */
const ready = (): Promise<string> =>
  vi.waitFor(async () => {
    const answer = await fetch(`http://${http()}/readyz?verbose`);
    const body = await answer.text();
    expect(answer.ok, body).toBe(true);
    return body;
  }, PATIENCE);

test('a translated redis.conf starts a node, which kv healthcheck finds through its file', async () => {
  const kv = (...args: string[]) => promisify(execFile)(process.execPath, [MAIN, ...args], { cwd });
  writeFileSync(join(cwd, 'redis.conf'), `bind ${HOST}\nport ${port}\nmaxmemory 64MB\nsave ""\n`);
  writeFileSync(join(cwd, 'kv.yaml'), (await kv('config', 'translate', 'redis.conf')).stdout);
  vi.stubEnv('APEX_CONFIG', 'kv.yaml').stubEnv('APEX_TSL', 'require');
  onTestFinished(() => void vi.unstubAllEnvs());
  const { logged } = start();
  await kv('healthcheck', '--wait', '1m');
  const settings = await (await fetch(`http://${http()}/api/v1/config`)).json();
  expect(settings).toMatchObject({ maxmemory: 64 * 2 ** 20 });
  expect(JSON.stringify(logged('node.warning'))).toContain('Did you mean APEX_TLS?');
});

/** If a debugger opens after all, it takes no fixed port. */
const ANY_DEBUG_PORT = '--inspect-port=0';

test('SIGHUP and SIGUSR1 are logged and ignored', async () => {
  const { child, logged, stop } = start([], [ANY_DEBUG_PORT]);
  const complaints = text(child.stderr);
  await ready();
  for (const signal of ['SIGHUP', 'SIGUSR1'] as const) {
    child.kill(signal);
    await expect.poll(() => logged('node.signal-ignored').at(-1)?.signal, PATIENCE).toBe(signal);
  }
  await ready();
  expect([await stop(), await complaints]).toEqual([0, '']);
});

test('a debugger that SIGUSR1 opened during startup is closed', async () => {
  // The event loop must not run here, so that Node's second attempt to open it is still to come.
  const early = `import { url } from 'node:inspector';
    process.kill(process.pid, 'SIGUSR1');
    while (!url());
    process.on('exit', () => console.error('debugger:', url()));`;
  const preload = `--import=data:text/javascript,${encodeURIComponent(early)}`;
  const { child, logged, stop } = start([], [ANY_DEBUG_PORT, preload]);
  const complaints = text(child.stderr);
  await ready();
  await stop();
  expect(await complaints).toContain('debugger: undefined');
  expect(logged('node.signal-ignored')).toMatchObject([{ signal: 'SIGUSR1' }]);
});

test.each([[[]], [['--net', 'node']]])(
  'a missing address ends the node with a status that systemd restarts %j',
  async (flags) => {
    const node = start(['--listen', '192.0.2.1', ...flags]);
    expect(await node.ended).toBe(5);
    expect(node.logged('node.failed')[0].msg).toMatch(/^UNAVAILABLE: .*EADDRNOTAVAIL.*--listen/);
  },
);

test.each(['json', 'pretty'])('a stop succeeds when the %s log has no reader', async (format) => {
  const { child, stop } = start(['--log-format', format]);
  child.stdout.destroy();
  await ready();
  expect(await stop()).toBe(0);
});

test.each([
  ['--wal-dir', 'file', 'file/apex-1'],
  ['--raft-trace', 'file/trace', 'file/trace'],
])('an unwritable %s is reported with its full path', async (flag, value, path) => {
  writeFileSync(join(cwd, 'file'), '');
  const node = start([flag, value]);
  await node.ended;
  expect(node.logged('node.failed')[0].msg).toContain(join(cwd, path));
});

test('a lone node warns when it starts an empty store, and only then', async () => {
  for (const expected of [[{ level: 'warn', path: join(cwd, 'apex-1') }], []]) {
    const node = start();
    await ready();
    await node.stop();
    expect(node.logged('node.new-store')).toMatchObject(expected);
  }
});

test.each([
  ['its container', [], ['--import', 'data:text/javascript,process.constrainedMemory=()=>2**30']],
  ['its flag', ['--memory-limit', '1GiB'], []],
])('a node takes its memory limit from %s, and its quota from its disk', async (_, flags, own) => {
  const node = start(flags, own);
  await ready();
  const args = [MAIN, 'config', 'get', '-o', 'json', '--http', http()];
  const settings = JSON.parse((await promisify(execFile)(process.execPath, args)).stdout);
  await node.stop();
  expect(settings.requestMemoryBytes).toBe(2 ** 27);
  const { bavail, frsize } = statfsSync(cwd);
  // The disk is in use, and the quota is rounded down by up to a third.
  expect(settings.quota).toBeGreaterThanOrEqual(Math.max(2 ** 30, (bavail * frsize) / 8));
  expect(isDefaultQuota(settings.quota, 1)).toBe(true);
});

test('the variables of Kubernetes Services are ignored, but a mistyped port is not', () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  const flags = () => serveFlagsOf();
  vi.stubEnv('APEX_PORT', 'tcp://192.0.2.1:80');
  vi.stubEnv('APEX_PEER_PORT', 'udp://[2001:db8::1]:8001');
  expect(flags()).toMatchObject({ port: 7001, peerPort: null });
  vi.stubEnv('APEX_PORT', '70o1');
  expect(flags).toThrow('Expected an integer');
});
