import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { afterEach, expect, test, vi } from 'vitest';
import { folderOfAll } from '../../runtime/testing/folders.ts';
import { timeoutOption } from '../options/arguments.ts';
import { addServeFlags, readServeFlags, serveOptions } from '../serve/flags.ts';
import { runCaptured } from '../testing/captured.ts';
import { addFileCommands } from './commands.ts';
import { explainForeignFlags } from './foreign-flags.ts';
import { unknownVariables } from './variables.ts';

const folder = folderOfAll();
const path = join(folder, 'kv.yaml');
afterEach(() => vi.unstubAllEnvs());

const quiet = () => new Command().exitOverride().configureOutput({ writeErr() {} });

function flagsOf(content: string | Buffer, command = quiet()) {
  writeFileSync(path, content);
  return readServeFlags(addServeFlags(command).parse(['--config', path], { from: 'user' }));
}

async function check(content: string, ...words: string[]) {
  writeFileSync(path, content);
  const { status, text } = await runCaptured(
    [{ register: addFileCommands }],
    ['check', path, ...words],
  );
  return { status, text: text.replaceAll(path, 'FILE') };
}

const CLEAN = 'port: 7100\ndebug: true\ndirect-reads: off\npeers: a:1:2,b:1:3\nquota: 512MiB\n';

test.each([
  ['a byte-order mark', `\ufeff${CLEAN}`],
  ['CRLF', CLEAN.replaceAll('\n', '\r\n')],
  ['UTF-16', Buffer.from(`\ufeff${CLEAN}`, 'utf16le')],
  ['yes and no', CLEAN.replace('true', 'yes').replace('off', 'no')],
  ['On and FALSE', CLEAN.replace('true', 'On').replace('off', 'FALSE')],
  ['a quoted number', CLEAN.replace('7100', '"7100"')],
  ['a list', CLEAN.replace('a:1:2,b:1:3', '[a:1:2, b:1:3]')],
  ["Redis' unit", CLEAN.replace('MiB', 'mb')],
])('a file with %s gives the same flags as a clean one', (_, content) => {
  const flags = flagsOf(content);
  expect(flags).toEqual(flagsOf(CLEAN));
  expect(flags).toMatchObject({ port: 7100, debug: true, settings: { quota: 2 ** 29 } });
});

test('texts and the items of lists stay as they were written', () => {
  const { zone, settings } = flagsOf(
    'zone: 010\ncluster-name: no\nmaxmemory-prefixes: ["a b", 1]\nmaxmemory-databases: [1, "2"]\ntag-patterns: ["a:*:"]',
  );
  expect({ zone, ...settings }).toEqual({
    zone: '010',
    clusterName: 'no',
    maxmemoryPrefixes: ['a b', '1'],
    maxmemoryDatabases: [1, 2],
    tagPatterns: 'a:*:',
  });
});

test('flags win over variables, and variables over the file, unless they are empty', async () => {
  const variables = { ID: '2', PORT: '7200', ZONE: '', REQUIREPASS: 'hunter2' };
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(`APEX_${name}`, value);
  const { status, text } = await check(
    'id:\nport: 7100\nzone: a\nquota: 1gb\nrequirepass-file: none',
    '--id',
    '3',
  );
  expect(status).toBe(0);
  expect(text.split('\n')).toEqual(
    expect.arrayContaining([
      'id\t3\tflag',
      'port\t7200\tAPEX_PORT',
      'zone\ta\tFILE:3',
      'quota\t1GiB\tFILE:4',
      'tls\toff\tdefault',
      'requirepass\t(hidden)\tAPEX_REQUIREPASS',
      'warning: the variable APEX_PORT overrides port in FILE:2',
    ]),
  );
  expect(text).not.toContain('hunter2');
});

test.each([
  ['id: 1\n\ntsl: require', 'FILE:3: the key tsl is unknown. Did you mean tls?'],
  ['', 'the file is empty'],
  ['walDir: /data', 'Did you mean wal-dir?'],
  ['tls:\n  cert: a', 'FILE:2: the key tls.cert is unknown. Did you mean tls-cert?'],
  ['config: other.yaml', 'the key config is unknown'],
  ['requirepass: hunter2', 'Use --requirepass-file'],
  ['requirepass: !hunter2', 'FILE:1: YAML does not read'],
  ['requirepass: *hunter2', 'FILE:1: YAML does not read'],
  ['requirepass hunter2\nport 6379', 'kv config translate'],
  ['id: 1\nid: 2', 'FILE:2: an earlier line has the same key'],
  ['listen: ::', 'needs quotes'],
  ['port: 0', 'FILE:1: port is invalid. Expected an integer'],
  ['listen: [a, b]', 'Expected one value'],
  ['listen: 0.0.0.0:7001', 'without a port'],
  ['advertise: http://kv1', 'without a port'],
  ['wal-dir: ~/data', 'does not expand'],
  ['wal-dir: $HOME/data', 'does not expand'],
  ['listen: ""', 'It has no value'],
  ['admin-password-file: ""', 'It has no value'],
  ['requirepass:hunter2: x', 'Use --requirepass-file'],
  ['tls:', 'It has no value'],
  ['tls: {}', 'FILE:1: YAML does not read'],
  ['tls: yes', 'Allowed choices'],
  ['tls-cert: a.crt', 'the TLS files need --tls'],
  ['tls: require\ntls-cert: missing.crt', 'BAD_CERTIFICATE'],
  ['admin-password-file: missing', '--admin-password-file: '],
  ['quota: 1025GiB', 'more than 1TiB'],
])('the check refuses %j', async (content, cause) => {
  const result = await check(content);
  expect(result).toEqual({ status: 2, text: expect.stringContaining(cause) });
  expect(result.text).not.toContain('hunter2');
});

test("the file's timeout does not replace that of a command with its own", () => {
  const command = quiet().addOption(timeoutOption(20_000));
  flagsOf('timeout: 0', command);
  expect(command.getOptionValue('timeout')).toBe(20_000);
});

const FLAGS = serveOptions().map((option) => option.name());

test('an unknown variable gets a warning, unless Kubernetes has set it', () => {
  const environment = {
    APEX_TSL: 'require',
    APEX_BIND: '::',
    APEX_KV_PORT: 'tcp://10.0.0.1:7001',
    APEX_KV_PORT_7001_TCP_ADDR: '10.0.0.1',
    APEX_KV_SERVICE_PORT_HTTP: '9001',
    APEX_SERVICE_HOST: '10.0.0.1',
  };
  expect(unknownVariables(FLAGS, environment)).toEqual([
    expect.stringMatching(/APEX_BIND is unknown.*--listen/),
    'the variable APEX_TSL is unknown, and has no effect. Did you mean APEX_TLS?',
  ]);
});

test('every variable that the product or its deployment files name is known', () => {
  const search = [
    '-rIohwE',
    '--exclude=*.test.ts',
    'APEX_[A-Z0-9_]*[A-Z]',
    'src',
    'deploy',
    'clients/js/src',
  ];
  const names = execFileSync('grep', search, { encoding: 'utf8' }).split('\n');
  expect(names).toContain('APEX_NODES');
  expect(unknownVariables(FLAGS, Object.fromEntries(names.map((name) => [name, ''])))).toEqual([]);
});

test.each([
  ['--bind ::', /'--bind'. It is an option of Redis. Use --listen/],
  ['--requirepass=hunter2', /'--requirepass'. .* --requirepass-file/],
  ['--name a --data-dir b', /etcd.*--id.\n.*--wal-dir/],
  ['redis.conf', /kv config translate/],
  ['--cluster-nmae a', /Did you mean --cluster-name/],
])('kv serve %s names our equivalent', (line, message) => {
  const command = explainForeignFlags(addServeFlags(quiet()));
  expect(() => command.parse(line.split(' '), { from: 'user' })).toThrow(message);
});
