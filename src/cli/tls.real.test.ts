import { X509Certificate } from 'node:crypto';
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { openTestTls } from '../runtime/testing/cluster.ts';
import { folderOfTest } from '../runtime/testing/folders.ts';
import { newProgram, runProgram } from './program.ts';
import { serveFlagsOf } from './testing/serve-flags.ts';
import * as tls from './tls.ts';

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

/** Returns the exit status and the complaints. */
async function kvTls(dir: string, line: string): Promise<string> {
  let complaints = '';
  vi.spyOn(console, 'log').mockImplementation(() => {});
  vi.spyOn(process.stderr, 'write').mockImplementation((text) => {
    complaints += text;
    return true;
  });
  vi.spyOn(process.stdout, 'on').mockReturnThis();
  const status = await runProgram(newProgram([tls]), ['tls', ...line.split(' '), '--dir', dir]);
  const exit = status ?? process.exitCode ?? 0;
  process.exitCode = undefined;
  return `${exit} ${complaints}`.trim();
}

const certificateIn = (dir: string, name: string): X509Certificate =>
  new X509Certificate(readFileSync(join(dir, `${name}.crt`)));

test('init makes certificates that a node takes, and never replaces an authority', async () => {
  const dir = folderOfTest();
  expect(await kvTls(dir, 'init --name prod --nodes kv1.example.com:7001,[fd00::5]:7001:5')).toBe(
    '0',
  );
  expect(certificateIn(dir, 'node-1').checkHost('kv1.example.com')).toBeDefined();
  expect(certificateIn(dir, 'node-5').checkIP('fd00::5')).toBeDefined();
  expect(statSync(join(dir, 'ca.key')).mode & 0o077).toBe(0);
  const files = { cert: `${dir}/node-5.crt`, key: `${dir}/node-5.key`, ca: `${dir}/ca.crt` };
  const node = await openTestTls('require', 5, files);
  node.close();
  expect(node.certificates.set.cluster).toBe('prod');
  expect(await kvTls(dir, 'init')).toMatch(/^2 BAD_CERTIFICATE .*ca.crt: the file exists/);
});

test('issue makes each kind, and renews only with --force', async () => {
  const dir = folderOfTest();
  expect(await kvTls(dir, 'issue user app')).toContain('Run `kv tls init`');
  await kvTls(dir, 'init --ca-days 100');
  for (const line of ['user app', 'node * --host *.kv.svc', 'server --host kv.example.com']) {
    expect(await kvTls(dir, `issue ${line}`)).toBe('0');
  }
  expect(certificateIn(dir, 'user-app').subjectAltName).toBe('URI:apex-kv://apex/user/app');
  expect(certificateIn(dir, 'node').subjectAltName).toMatch(/^DNS:\*.kv.svc, .*node\/\*$/);
  expect(certificateIn(dir, 'server').subjectAltName).toBe('DNS:kv.example.com');
  expect(certificateIn(dir, 'server').validTo).toBe(certificateIn(dir, 'ca').validTo);
  const { serialNumber } = certificateIn(dir, 'node-1');
  expect(await kvTls(dir, 'issue node 1')).toMatch(/^2 .*Add --force/);
  expect(await kvTls(dir, 'issue node 1 --force')).toBe('0');
  expect(certificateIn(dir, 'node-1').serialNumber).not.toBe(serialNumber);
  expect(await kvTls(dir, 'issue server --host kv:7001')).toContain('is not a host name');
});

test('a renewal keeps the names, and says which ones --host leaves out', async () => {
  const dir = folderOfTest();
  await kvTls(dir, 'init --nodes kv1.example.com');
  expect(await kvTls(dir, 'issue server')).toMatch(/^2 .*Give them with --host/);
  await kvTls(dir, 'issue server --host kv.example.com,*.kv.svc,10.0.0.1,fd00::5');
  await kvTls(dir, 'issue node * --host *.kv.svc');
  for (const [what, name] of Object.entries({
    'node 1': 'node-1',
    'node *': 'node',
    server: 'server',
  })) {
    const { subjectAltName, serialNumber } = certificateIn(dir, name);
    expect(await kvTls(dir, `issue ${what} --force`)).toBe('0');
    expect(await kvTls(dir, `issue ${what} --out ${dir}/next`)).toBe('0');
    expect(certificateIn(dir, name).serialNumber).not.toBe(serialNumber);
    expect(certificateIn(dir, name).subjectAltName).toBe(subjectAltName);
    expect(certificateIn(`${dir}/next`, name).subjectAltName).toBe(subjectAltName);
  }
  const moved = 'issue node 1 --force --host kv9.example.com';
  expect(await kvTls(dir, moved)).toBe('0 note: --host leaves out kv1.example.com');
  writeFileSync(join(dir, 'node-1.crt'), 'damaged');
  expect(await kvTls(dir, 'issue node 1 --force')).toMatch(/^2 .*Give them with --host/);
  expect(await kvTls(dir, moved)).toBe('0');
});

const serveTls = (line: string) => serveFlagsOf(...line.split(' ')).tls;

test.each([
  ['--tls require', 'needs --tls-cert'],
  ['--tls-cert a', 'need --tls allow'],
  ['--tls yes', 'Allowed choices are off, allow, require-peers, require'],
  ['--tls allow --tls-cert a --peers b:7001:2', 'needs --tls-ca'],
  ['--tls allow --tls-cert a --tls-ca b --tls-client-auth require', 'needs --tls require'],
  ['--tls-users common-name', 'needs --tls'],
  ['--tls allow --tls-cert a --tls-users common-name', 'needs --tls-ca'],
  ['--tls allow --tls-cert a --tls-public-key b', 'needs --tls-public-cert'],
])('kv serve %s is refused', (line, message) => {
  expect(() => serveTls(line)).toThrow(message);
});

test("the clients' variables alone leave a node as it was", () => {
  vi.stubEnv('APEX_TLS_CERT', '/both.pem');
  expect(serveTls('--id 1')).toBeNull();
  vi.stubEnv('APEX_TLS', 'allow');
  const node = { cert: '/both.pem', key: '/both.pem' };
  expect(serveTls('--id 1')).toEqual({
    mode: 'allow',
    trustsCommonNames: false,
    requiresClientCertificates: false,
    files: { node, public: null, ca: null },
  });
});
