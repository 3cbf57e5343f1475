import { expect, test } from 'vitest';
import { entriesIn } from './entries.ts';
import { translate } from './translate.ts';

function translated(...lines: string[]) {
  const { text, warnings } = translate({ path: 'source', text: lines.join('\n') }).finish();
  const entries = entriesIn({ path: 'result', text });
  const values = Object.fromEntries(entries.map(({ key, value }) => [key, value]));
  return { text, values, warned: warnings.map(({ about }) => about.name) };
}

const CLOSED = { 'admin-password-file': '/etc/apex-kv/admin.password' };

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
  ['user default on nopass ~* &* +@all', '127.0.0.1'],
  ['include local.conf', '127.0.0.1'],
  ['bind 127.0.0.1 10.0.0.5\nrequirepass x', '10.0.0.5'],
  ['bind * -::*\nprotected-mode no', '::'],
  ['requirepass x', '::'],
  ['requirepass x\nrequirepass ""', '127.0.0.1'],
  ['port 0\nrequirepass x', '127.0.0.1'],
])('%j listens on %s', (source, listen) => {
  expect(translated(source).values).toMatchObject({ listen });
});

test.each([
  ['requirepass hunter2', { 'requirepass-file': '/etc/apex-kv/default.password' }],
  ['user default on >hunter2 ~a* +get', CLOSED],
  ['root-password: hunter2', CLOSED],
  ['aclfile users.acl', CLOSED],
  ['include local.conf', CLOSED],
  ['rename-command FLUSHALL hunter2', CLOSED],
  [
    'tls-port 6380\nport 0\ntls-cert-file a',
    { ...CLOSED, tls: 'require', port: '6380', 'tls-cert': 'a' },
  ],
  ['masterauth hunter2', {}],
  ['tls-key-file-pass hunter2', {}],
  ['tls-protocols TLSv1.3', {}],
  ['auth-token: jwt,priv-key=hunter2', {}],
])('%j is neither printed nor dropped in silence', (source, expected) => {
  const { text, values, warned } = translated(source);
  expect(values).toMatchObject(expected);
  expect(warned).toEqual([source.split(/[ :]/)[0]]);
  expect(text).not.toContain('hunter2');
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
