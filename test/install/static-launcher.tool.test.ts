/**
 * The launcher, around a bare Node. The check `executable` tests the real one
 * (docs/internals/releasing.md).
 */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { addLauncher } from '../../scripts/package/launcher.ts';
import { hostLibraries } from '../../scripts/package/libraries.ts';
import { carriedParts } from '../../scripts/package/parts.ts';
import { isInstalled, run, temporaryFolder } from '../../scripts/package/run.ts';
import { platformName } from '../../src/runtime/native/platform.ts';
import { emptyRoot } from '../system/package/empty-root.ts';

const libraries = isInstalled('c++') ? hostLibraries() : null;
const canMount = spawnSync('unshare', ['--mount', 'true']).status === 0;
const IS_CARRIED = "fs.readFileSync('/proc/self/maps', 'utf8').includes('memfd:libc.so')";

describe.skipIf(libraries === null)('a program with the launcher', () => {
  const folder = temporaryFolder();
  const program = join(folder.path, 'node');
  const print = (code: string, env: NodeJS.ProcessEnv) =>
    run(program, ['-p', code], { env }).trim();

  beforeAll(() => {
    cpSync(process.execPath, program);
    addLauncher(program, platformName(), libraries!);
  });
  afterAll(() => folder.remove());

  test.skipIf(!canMount)('runs in an empty root, and resolves names there', () => {
    const [root, cwd] = [join(folder.path, 'root'), join(folder.path, 'data')];
    const [first, ...rest] = emptyRoot(program, root, cwd);
    mkdirSync(join(root, 'etc'));
    writeFileSync(join(root, 'etc/hosts'), '127.0.0.7 kv7\n');
    writeFileSync(join(root, 'etc/nsswitch.conf'), 'hosts: files\n');
    const code = "dns.lookup('kv7', (_, ip) => console.log(ip, process.execPath))";
    expect(run(first, [...rest, '-e', code], { cwd })).toBe('127.0.0.7 /kv\n');
  });

  test("prefers the system's libraries", () => {
    expect(print(IS_CARRIED, {})).toBe('false');
    expect(print(IS_CARRIED, { APEX_LIBRARIES: 'carried' })).toBe('true');
  });

  test('gives a child no variable and no file of its own', () => {
    const child = (words: string) => `String(child_process.execFileSync(${words}))`;
    const env = { APEX_LIBRARIES: 'carried' };
    expect(print(child("'/usr/bin/env'"), env)).toBe('APEX_LIBRARIES=carried');
    expect(print(child("'/bin/ls', ['-l', '/proc/self/fd']"), env)).not.toContain('memfd');
  });

  test('refuses an unknown choice of libraries', () => {
    expect(() => print('1', { APEX_LIBRARIES: 'own' })).toThrow(/must be "system" or "carried"/);
  });

  test('has the licences of what it carries, and says how to replace it', () => {
    const [glibc, gcc] = carriedParts(libraries!);
    expect([glibc!.licence, gcc!.licence].join()).toMatch(/^LGPL-2.1.*GCC-exception/);
    expect(glibc!.text).toMatch(/APEX_LIBRARIES=system.*library-sources/s);
  });
});
