/** The flags of TLS and login, and the commands that have them, against a closed cluster. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { addressText } from '../client/address.ts';
import { tlsFileFlags } from '../runtime/testing/certificates.ts';
import { MAIN } from '../runtime/testing/main-file.ts';
import * as bench from './bench.ts';
import { TEXT_ONLY } from './client/arguments.ts';
import { ClusterConnector } from './client/connect.ts';
import { Interpreter } from './client/interpreter.ts';
import { Printer } from './client/printer.ts';
import { runRepl } from './client/repl.ts';
import { runScript } from './client/script.ts';
import * as client from './client.ts';
import * as config from './config.ts';
import * as healthcheck from './healthcheck.ts';
import * as importing from './import.ts';
import { accessOf } from './options/access-flags.ts';
import * as status from './status.ts';
import { runCaptured } from './testing/captured.ts';
import { closedStageOfAll, PASSWORD } from './testing/closed-stage.ts';

const stage = closedStageOfAll(1);
const node = (): string => addressText(stage.address(1));
const trusting = (): string[] => ['--tls-ca', stage.authority.ca];
const asApp = (): string[] => [
  ...trusting(),
  '--user',
  'app',
  '--password-file',
  stage.passwordFile,
];

afterEach(() => {
  vi.unstubAllEnvs();
});

async function kv(...args: string[]) {
  const files = [client, config, status, healthcheck, bench, importing];
  const { status: exit, text } = await runCaptured(files, [...args, '--timeout', '1m']);
  return { exit, text };
}

describe('the flags', () => {
  test.each([
    [{}, false],
    [{ APEX_TLS: 'OFF' }, false],
    [{ APEX_TLS: '0', APEX_TLS_CA: '' }, false],
    [{ APEX_TLS: 'require' }, true],
    [{ APEX_TLS_SERVER_NAME: 'kv' }, true],
  ])('with %j TLS is on: %s', async (environment, isOn) => {
    expect((await accessOf({}, environment)).tls !== null).toBe(isOn);
  });

  test('a flag overrides its variable, and a password alone is that of default', async () => {
    const environment = { APEX_USER: 'other', APEX_PASSWORD: 'x' };
    expect((await accessOf({ user: 'app' }, environment)).login).toEqual({
      user: 'app',
      password: 'x',
    });
    expect((await accessOf({}, { APEX_PASSWORD: 'x' })).login?.user).toBe('default');
  });

  test('a file that cannot be used is named, with the cause', async () => {
    const [one, two] = [await stage.authority.user('one'), await stage.authority.user('two')];
    const old = await stage.authority.issue('old', { kind: 'user', user: 'old' }, -0.01);
    const cases = [
      [{ tlsCa: one.key }, `${one.key} has no certificate`],
      [{ tlsCert: one.cert }, `${one.cert} has no private key`],
      [{ tlsCert: one.cert, tlsKey: two.key }, `${two.key} is not the key of ${one.cert}`],
      [{ tlsCert: old.cert, tlsKey: old.key }, `${old.cert} expired on`],
      [{ passwordFile: `${one.key}x` }, `cannot read ${one.key}x: ENOENT`],
    ] as const;
    for (const [flags, message] of cases)
      await expect(accessOf(flags, {})).rejects.toThrow(message);
  });
});

describe.each([
  ['client', () => ['client', node(), 'DBSIZE']],
  ['status', () => ['status', '--nodes', node()]],
  ['config get', () => ['config', 'get', node()]],
])('kv %s', (_, command) => {
  test('works with a password, and exits with 7 without TLS, trust or a login', async () => {
    expect(await kv(...command(), ...asApp())).toMatchObject({ exit: 0 });
    const refusals = [
      [[], 'TLS_REQUIRED'],
      [['--tls'], 'TLS_FAILED'],
      [[...trusting(), '--tls-server-name', 'other.test'], 'TLS_FAILED'],
      [trusting(), 'AUTH_REQUIRED'],
    ] as const;
    for (const [flags, code] of refusals) {
      expect(await kv(...command(), ...flags)).toEqual({
        exit: 7,
        text: expect.stringContaining(code),
      });
    }
  });
});

test('a wrong password exits with 7 and is not printed', async () => {
  vi.stubEnv('APEX_PASSWORD', 'not-this');
  const { exit, text } = await kv('client', node(), ...trusting(), '--user', 'stranger', 'PING');
  expect([exit, text.split(' ')[0]]).toEqual([7, 'AUTH_FAILED']);
  expect(text).not.toContain('not-this');
});

test('a missing right exits with 7, and a certificate logs in', async () => {
  const set = ['config', 'set', 'durability', 'durable', node()];
  for (const command of [
    set,
    ['client', node(), 'GET', 'k'],
    ['client', node(), 'LCS', 'a', 'b'],
  ]) {
    expect((await kv(...command, ...asApp())).exit).toBe(7);
  }
  expect((await kv(...set, ...tlsFileFlags(await stage.authority.user('admin')))).exit).toBe(0);
});

test('kv healthcheck heeds the variables only after a flag', async () => {
  vi.stubEnv('APEX_TLS_SERVER_NAME', 'other.test');
  expect((await kv('healthcheck', node(), '--wait', '1m')).exit).toBe(0);
  expect((await kv('healthcheck', node(), ...trusting())).exit).toBe(7);
});

test("kv bench's JavaScript load logs in, and reports a missing right", async () => {
  const command = ['bench', node(), '--load', 'node', '--threads', '1', '--ops', '20'];
  expect(await kv(...command, ...asApp())).toEqual({
    exit: 7,
    text: expect.stringContaining('FORBIDDEN'),
  });
});

test("kv import uses the cluster's flags for the target only", async () => {
  const { cert, key, ca } = await stage.authority.user('admin');
  await stage.run('SET', 'app:imported', 'v');
  const source = [`rediss://${node()}/0`, '--cacert', ca, '--cert', cert, '--key', key];
  const command = ['import', ...source, '--match', 'app:imp*', '--db', '1', '--to', node()];
  expect(await kv(...command, ...asApp())).toEqual({
    exit: 0,
    text: expect.stringContaining('copied 1 key'),
  });
  expect(await kv(...command, ...trusting())).toEqual({
    exit: 7,
    text: expect.stringContaining('AUTH_REQUIRED'),
  });
});

describe('AUTH', () => {
  const drained = (stream: PassThrough): string => `${stream.read(stream.readableLength)}`;

  async function shellOf(stdout: PassThrough) {
    const connector = new ClusterConnector([stage.address(1)], 60_000, await stage.access(null));
    onTestFinished(() => connector.client.close());
    const printer = new Printer({
      form: 'text',
      stdout,
      stderr: new PassThrough(),
      isOneShot: false,
    });
    return { source: TEXT_ONLY, interpreter: new Interpreter(connector), printer };
  }

  test('logs in, also after a lost connection, and a failure keeps the user', async () => {
    const stdout = new PassThrough();
    const shell = await shellOf(stdout);
    const run = async (script: string): Promise<string[]> => {
      await runScript(Readable.from([Buffer.from(script)]), shell);
      return `${drained(stdout)}`
        .trim()
        .split('\n')
        .map((line) => line.split(' ')[0]!);
    };
    expect(await run(`GET app:k\nAUTH app "${PASSWORD}"\nAUTH stranger x\nACL WHOAMI\n`)).toEqual([
      'AUTH_REQUIRED',
      'OK',
      'AUTH_FAILED',
      'app',
    ]);
    await stage.run('CLIENT', 'KILL', 'USER', 'app');
    await expect.poll(() => run('ACL WHOAMI\n'), { timeout: 60_000 }).toEqual(['app']);
  });

  test('no line with a password is saved or recalled', async () => {
    const [input, stdout] = [new PassThrough(), new PassThrough()];
    const historyFile = join(stage.directory, 'history');
    const terminal = { input, output: new PassThrough(), historyFile, address: 'a:1' };
    const done = runRepl(terminal, await shellOf(stdout));
    const secrets = [
      `auth app "${PASSWORD}"`,
      'HELLO 3 AUTH a b',
      'acl  setuser a >b',
      '"AUTH" "b',
    ];
    input.end(`HELP AUTH\r${secrets.join('\r')}\r\x1b[A\r`);
    await done;
    expect(readFileSync(historyFile, 'utf8')).toBe('HELP AUTH\n');
    expect(`${drained(stdout)}`.match(/^AUTH \[user\] password$/gm)).toHaveLength(2);
  });
});

test('a terminal asks for the password, and does not show it', async () => {
  const words = [process.execPath, MAIN, 'client', node(), ...trusting(), '--user', 'app'];
  const line = `echo ACL WHOAMI | ${words.map((word) => `'${word}'`).join(' ')}`;
  const child = spawn('script', ['-qec', line, '/dev/null'], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  let shown = '';
  child.stdout.on('data', (chunk) => {
    shown += chunk;
    if (shown.endsWith('Password for app: ')) child.stdin.write(`${PASSWORD}\r`);
  });
  expect(await once(child, 'close')).toEqual([0, null]);
  expect(shown).toBe('Password for app: \r\napp\r\n');
});
