import { createHash } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { folderOfTest } from '../../runtime/testing/folders.ts';
import { entriesIn, type TextFile } from './entries.ts';
import { translate } from './translate.ts';

const translated = (...lines: string[]) => resultOf({ path: 'source', text: lines.join('\n') });

function resultOf(file: TextFile) {
  const { text, warnings, cautions } = translate(file).finish();
  const entries = entriesIn({ path: 'result', text });
  const values = Object.fromEntries(entries.map(({ key, value }) => [key, value]));
  return { text, values, cautions, warned: warnings.map(({ about }) => about.name) };
}

const CLOSED = { 'admin-password-file': '/etc/apex-kv/admin.password' };
const PASSWORD = { 'requirepass-file': '/etc/apex-kv/default.password' };

test("Redis' values keep their meaning, and every other line has a note", () => {
  const { text, values, warned } = translated(
    'port 1',
    'PORT "6380"',
    'maxmemory 2GB',
    'dir "/srv/my data"',
    'timeout 300',
    'save ""',
    'notify-keyspace-events ""',
    'cluster-enabled yes',
    'maxclients 99999999',
    'novelty 1',
  );
  expect(values).toEqual({
    port: '6380',
    listen: '127.0.0.1',
    maxmemory: '2GiB',
    quota: '2GiB',
    'wal-dir': '/srv/my data',
    timeout: '300',
    'notify-keyspace-events': '',
    'cluster-mode': 'yes',
  });
  expect(text.match(/(?<=# {3}line )\d+/g)).toEqual(['9', '10', '1', '6']);
  expect(warned).toEqual(['maxclients', 'novelty']);
});

test.each([
  ['bind 127.0.0.1 -::1\nrequirepass x', '127.0.0.1'],
  ['bind 0.0.0.0', '127.0.0.1'],
  ['bind 127.0.0.1 # not 10.0.0.5\nrequirepass x', '127.0.0.1'],
  ['user default on nopass ~* &* +@all', '127.0.0.1'],
  ['include local.conf', '127.0.0.1'],
  ['bind 127.0.0.1 10.0.0.5\nrequirepass x', '10.0.0.5'],
  ['bind * -::*\nprotected-mode no', '::'],
  ['requirepass x', '::'],
  ['requirepass x\nrequirepass ""', '127.0.0.1'],
  ['port 0\nrequirepass x', '127.0.0.1'],
  ['bind ""\nrequirepass x', '127.0.0.1'],
  ['bind 10.0.0.5 *\nrequirepass x', '0.0.0.0'],
  // Redis' IPv6 wildcard admits no IPv4, but a node's does.
  ['bind ::*\nrequirepass x', '::1'],
  ['bind 127.0.0.1 ::0\nrequirepass x', '127.0.0.1'],
  // Only a login of the user default lifts protected mode.
  ['user app on >x ~* +@all', '127.0.0.1'],
  ['user default on nopass ~* &* +@all -flushall', '127.0.0.1'],
  ['user default off nopass', '127.0.0.1'],
  ['user default off\nuser app on >x ~* +@all', '::'],
  ['requirepass x\nuser default on nopass ~* &* +@all', '127.0.0.1'],
  ['requirepass x\naclfile missing.acl', '127.0.0.1'],
  ['requirepass x\nbind *\ninclude missing.conf', '127.0.0.1'],
])('%j listens on %s', (source, listen) => {
  expect(translated(source).values).toMatchObject({ listen });
});

test.each([
  ['requirepass hunter2', PASSWORD],
  ['user default on >hunter2 ~a* +get', CLOSED],
  ['user default on >hunter2 allkeys allchannels allcommands', PASSWORD],
  ['user default on >hunter2 >other ~* &* +@all', CLOSED],
  ['user default on nopass ~* resetchannels +@all', CLOSED],
  ['user default on nopass ~* &* db=0 +@all', CLOSED],
  ['user app on hunter2 (~a >hunter2', CLOSED],
  ['root-password: hunter2', CLOSED],
  ['replicaof 10.0.0.1 6379', {}],
  ['databases 32', {}],
  ['port 26379', {}],
  ['loadmodule /opt/ldap.so hunter2', {}],
  ['maxmemory-policy allkeys-lrm', {}],
  ['dir /srv/\ufffd', {}],
  ['proxy: readonly', {}],
  ['enable-grpc-gateway: false', {}],
  ['aclfile users.acl', CLOSED],
  ['include local.conf', CLOSED],
  ['rename-command FLUSHALL hunter2', CLOSED],
  [
    'tls-port 6380\nport 0\ntls-cert-file a',
    { ...CLOSED, tls: 'require', port: '6380', 'tls-cert': 'a', 'tls-client-auth': 'require' },
  ],
  ['masterauth hunter2', {}],
  ['tls-key-file-pass hunter2', {}],
  ['tls-protocols TLSv1.3', {}],
  ['auth-token: jwt,priv-key=hunter2', CLOSED],
])('%j is neither printed nor dropped in silence', (source, expected) => {
  const { text, values, warned } = translated(source);
  expect(values).toMatchObject(expected);
  expect(warned).toEqual([source.split(/[ :]/)[0]]);
  expect(text).not.toContain('hunter2');
});

const HASH = `#${createHash('sha256').update('hunter2').digest('hex')}`;

test.each([
  ['6.2', '~* &* +@all'],
  ['7 and 8', 'sanitize-payload ~* &* +@all'],
  ['Valkey 9.1', 'sanitize-payload ~* &* alldbs +@all'],
])('the user default that CONFIG REWRITE of %s adds changes nothing', (_, rights) => {
  for (const [before, login] of [
    ['port 6379', 'nopass'],
    ['requirepass "hunter2"', HASH],
    ['requirepass hunter2\nrename-command KEYS ""', HASH],
  ] as const) {
    const { values, warned } = translated(before);
    const rewritten = translated(before, `user default on ${login} ${rights}`);
    expect([rewritten.values, rewritten.warned]).toEqual([values, warned]);
  }
});

test('options that only tune the server, or are empty, need no action', () => {
  const lines = ['array-slice-size 4096', 'lookahead 16', 'masterauth ""', 'aclfile ""'];
  const { warned, text } = translated(...lines, 'loadmodule ./rejson.so', 'replicaof no one');
  expect([warned, text.match(/# {3}line/g)?.length]).toEqual([[], 6]);
});

test("a Sentinel's file is refused, and the message has its masters' names", () => {
  expect(() => translated('protected-mode no', 'SENTINEL monitor shop 10.0.0.1 6379 2')).toThrow(
    /source:2: .* Sentinel.*sentinel-names: \[shop\]/,
  );
});

/** Translates the first of these files. DIR stands for their folder. */
function translatedAmong(files: Readonly<Record<string, string>>) {
  const folder = folderOfTest();
  const written = Object.entries(files).map(([name, content]) => {
    const file = { path: join(folder, name), text: content.replaceAll('DIR', folder) };
    mkdirSync(dirname(file.path), { recursive: true });
    writeFileSync(file.path, file.text);
    return file;
  });
  return resultOf(written[0]!);
}

test('included files count in their place, and a note names the file of its line', () => {
  const { values, warned, text } = translatedAmong({
    'redis.conf': 'bind *\nprotected-mode no\ninclude DIR/more/*.conf\nport 3\ninclude empty.conf',
    'more/b.conf': 'bind 10.0.0.5\nport 2\ndir DIR/more\ninclude secret',
    'more/a.conf': 'bind 10.0.0.4',
    'more/secret': 'requirepass hunter2',
    'more/empty.conf': '',
  });
  expect(values).toMatchObject({ ...PASSWORD, listen: '10.0.0.5', port: '3' });
  expect(warned).toEqual(['requirepass']);
  expect(text).toMatch(/line 1 of \S*more\/secret: requirepass/);
  expect(() => translatedAmong({ 'a.conf': 'include a.conf' })).toThrow('include each other');
});

test.each([
  ['user default on nopass ~* &* alldbs +@all', { listen: '127.0.0.1' }],
  ['user default on >it"s ~* &* +@all', { ...PASSWORD, listen: '::' }],
  ['user app on >x ~* +@all', { ...CLOSED, listen: '127.0.0.1' }],
  ['user default off\nuser app on >x ~* +@all', { ...CLOSED, listen: '::' }],
])('the ACL file %j decides who gets in', (users, expected) => {
  const { values } = translatedAmong({ 'redis.conf': 'aclfile users.acl', 'users.acl': users });
  expect(values).toEqual({ ...expected, port: '6379' });
});

test("a user's note names the rules that ACL SETUSER will refuse", () => {
  const { text } = translated('user app on >x ~*:cache +get');
  expect(text.replaceAll('\n#', '')).toContain('refuses the rule ~*:cache');
});

test.each([
  ['bind *\nprotected-mode no', /^Anyone who reaches/],
  ['bind *\nrequirepass x', /^A node also listens/],
  ['listen-client-urls: http://10.0.0.2:2379', /etcdctl user list/],
])('%j gets a caution about the network', (source, caution) => {
  expect(translated(source).cautions[0]).toMatch(caution);
});

test.each([
  ['0.0.0.0', '10.0.0.2', '10.0.0.2'],
  ['10.0.0.2', '0.0.0.0', '10.0.0.2'],
  ['192.0.2.2', '10.0.0.2', null],
])("with clients at %s and peers at %s, the peers' port listens on %s", (client, peer, listen) => {
  const { values, warned } = translated(
    `listen-client-urls: http://${client}:2379`,
    `listen-peer-urls: http://${peer}:2380`,
    'name: a\ninitial-cluster: a=http://10.0.0.2:2380,b=http://10.0.0.3:2380',
  );
  expect({ values, warned }).toMatchObject({ values: { listen }, warned: ['listen-peer-urls'] });
});

test.each([
  ['ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379\nETCD_LISTEN_CLIENT_URLS=', {}],
  ['ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379\nETCD_CONFIG_FILE=etcd.yaml', CLOSED],
  ['ETCD_LISTEN_CLIENT_URLS=unix:///run/etcd.sock', CLOSED],
])('%j does not listen on the network', (source, expected) => {
  expect(translated(source).values).toEqual({ ...expected, listen: '127.0.0.1', port: '2379' });
});

test("etcd's YAML, variables and flags give the same member", () => {
  const options = Object.entries({
    name: 'b',
    'listen-client-urls': 'https://127.0.0.1:2379,https://10.0.0.2:2379',
    'listen-peer-urls': 'https://10.0.0.2:2380',
    'initial-cluster': 'b=https://10.0.0.2:2380,a=https://[fd00::1]:2380',
    'quota-backend-bytes': '8589934592',
    'cert-file': 'b.crt',
    'client-cert-auth': 'true',
  });
  const yaml = options.map(([name, value]) => `${name}: ${value}`);
  for (const lines of [
    [...yaml.slice(0, -2), `client-transport-security: {${yaml.slice(-2)}}`],
    options.map(([name, value]) => `ETCD_${name.toUpperCase().replaceAll('-', '_')}="${value}"`),
    [`DAEMON_ARGS="${options.map(([name, value]) => `--${name} ${value}`).join(' \\\n')}"`],
  ]) {
    expect(translated(...lines).values).toMatchObject({
      ...CLOSED,
      id: '2',
      listen: '10.0.0.2',
      port: '2379',
      'peer-port': '2380',
      peers: ['[fd00::1]:2379/2380:1', '10.0.0.2:2379/2380:2'],
      quota: '8GiB',
      tls: 'require',
      'tls-public-cert': 'b.crt',
      'tls-client-auth': 'require',
      'tls-users': 'common-name',
    });
  }
});

test.each([
  ['auto-compaction-retention: 8', { 'etcd-history-age': '8h' }, []],
  [
    'auto-compaction-mode: periodic\nauto-compaction-retention: 1h30m',
    { 'etcd-history-age': '1h30m' },
    [],
  ],
  [
    'auto-compaction-mode: revision\nauto-compaction-retention: 8',
    { 'etcd-history-revisions': '8' },
    [],
  ],
  ['election-timeout: 2500', { 'election-timeout': '2500ms' }, []],
  ['election-timeout: 10000', { 'election-timeout': '5s' }, ['election-timeout']],
  ['election-timeout: 200', { 'election-timeout': '500ms' }, ['election-timeout']],
  ['election-timeout: soon', {}, ['election-timeout']],
  ['max-txn-ops: 1024', { 'etcd-max-txn-ops': '1024' }, []],
  ['max-request-bytes: 33554432', { 'etcd-max-request': '7MiB' }, ['max-request-bytes']],
])('%j becomes a setting', (source, values, warned) => {
  expect(translated(source)).toMatchObject({ values, warned });
});

test('a member whose place is unknown gets no id, so that it cannot start', () => {
  for (const line of ['ETCD_INITIAL_CLUSTER=a=http://a:2380,b=http://b:2380', 'discovery-srv: a']) {
    expect(translated(line).values).toMatchObject({ id: null });
  }
});

test("a file with only comments gives its product's defaults", () => {
  expect(translated('# Options of etcd').values).toEqual({ listen: '127.0.0.1', port: '2379' });
});

test.each([
  'port 1\nrequirepass "a',
  'ETCD_NAME=a\nwords',
  '\nETCD_NAME=$HOST',
  'apiVersion: v1\nkind: Pod',
])('%j is refused with its line', (source) =>
  expect(() => translated(source)).toThrow('source:2: '),
);

test('an option is not called unknown because a later line has a value that does not fit', () => {
  const { text, warned } = translated('maxclients 500', 'maxclients 99999999');
  expect(warned).toEqual(['maxclients']);
  expect(text).toContain('It is replaced by line 2.');
});

test('protected mode stays on, unless Redis was open to the network without it', () => {
  const modeOf = (source: string) => translated(source).values['protected-mode'];
  const sources = ['bind *', 'bind *\nrequirepass x', 'bind 127.0.0.1'];
  expect(sources.map((it) => modeOf(`${it}\nprotected-mode no`))).toEqual([
    'off',
    undefined,
    undefined,
  ]);
});
