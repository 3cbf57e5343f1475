/** `kv index`, `kv range` and their HTTP routes, in a cluster with TLS and users. */
import { once } from 'node:events';
import https from 'node:https';
import { beforeAll, expect, test } from 'vitest';
import { type Access, basicOf, pemsOf } from '../client/access.ts';
import { addressText } from '../client/address.ts';
import { until } from '../runtime/testing/cluster.ts';
import * as indexes from './indexes.ts';
import * as range from './range.ts';
import { runCaptured } from './testing/captured.ts';
import { closedStageOfAll, PASSWORD } from './testing/closed-stage.ts';

const stage = closedStageOfAll(1);
const NAMES = Array.from({ length: 1_200 }, (_, n) => `app:n/${`${n}`.padStart(4, '0')}`);
let admin: Access;
let nobody: Access;

beforeAll(async () => {
  [admin, nobody] = [await stage.access('admin'), await stage.access(null)];
  await stage.run('MSET', ...NAMES.flatMap((name) => [name, name.slice(-1)]), 'other', '1');
  await stage.run('HSET', 'app:hash', 'f', 'v');
  await stage.run('SET', 'app:\x1b', 'a\nb');
});

async function kv(user: 'admin' | 'app', line: string): Promise<string> {
  const { caFile, certFile, keyFile } = admin.tls!;
  const login =
    user === 'admin'
      ? ['--tls-cert', certFile!, '--tls-key', keyFile!]
      : ['--user', 'app', '--password-file', stage.passwordFile];
  const cluster = [
    '--nodes',
    addressText(stage.address(1)),
    '--timeout',
    '1m',
    '--tls-ca',
    caFile!,
  ];
  const args = [...line.split(' '), ...cluster, ...login];
  const { status, text } = await runCaptured([indexes, range], args);
  return `${status} ${text.replace(/^building .*\n/gm, '')}`;
}

async function http(user: 'admin' | 'app', line: string) {
  const [method, path] = line.split(' ');
  const login = user === 'app' ? { authorization: basicOf({ user, password: PASSWORD }) } : {};
  const port = stage.address(1).port + 2000;
  const target = { host: '127.0.0.1', servername: 'localhost', port, method, path, agent: false };
  const pems = pemsOf((user === 'admin' ? admin : nobody).tls!);
  const request = https.request({ ...target, ...pems, headers: { 'x-apex-kv': '1', ...login } });
  const [response] = await once(request.end(), 'response');
  return [response.statusCode, JSON.parse(Buffer.concat(await response.toArray()).toString())];
}

test('an admin adds an index, and a user reads the own keys in order', async () => {
  expect(await kv('app', 'range app:')).toMatch(/^4 NO_INDEX .*\n.*kv index add/);
  expect(await kv('app', 'index add app:')).toMatch(/^7 FORBIDDEN /);
  expect(await kv('admin', 'index add a')).toBe('0 indexed a: 1202 keys\n');
  expect(await kv('admin', 'index list')).toBe('0 a\t0\tcomplete\t1202\n');
  expect(await kv('app', 'range a')).toMatch(/^7 FORBIDDEN /);
  expect(await kv('app', 'range app:n/ --keys-only')).toBe(`0 ${NAMES.join('\n')}\n`);
  const reversed = NAMES.toReversed().slice(0, 1_100);
  expect(await kv('app', 'range app: --keys-only --reverse --limit 1100 -o raw')).toBe(
    `0 ${reversed.join('\n')}\n`,
  );
  expect(await kv('app', 'range app: --before app:n')).toBe(
    '0 "app:\\u{1b}"\t"a\\nb"\napp:hash\t(hash)\n',
  );
  expect(await kv('app', 'range app: --count --after app:n/0009 --to app:n/0020')).toBe('0 11\n');
  expect(
    JSON.parse((await kv('app', 'range app:n/000 --from app:n/0008 -o json')).slice(2)),
  ).toEqual(
    ['8', '9'].map((value) => {
      return { key: `app:n/000${value}`, value, revision: expect.any(Number), type: 'string' };
    }),
  );
  expect(await kv('app', 'range app:none -o json')).toBe('0 []\n');
  expect(await kv('admin', 'index remove a --db 1')).toMatch(/^3 NOT_FOUND /);
  expect(await kv('admin', 'index remove a')).toBe('0 removed the index of a\n');
});

test('HTTP does the same', async () => {
  const page = 'GET /api/v1/range?prefix=app:&before=app:n/0001&reverse&limit=2&count';
  expect(await http('app', page)).toMatchObject([409, { code: 'NO_INDEX' }]);
  expect(await http('app', 'PUT /api/v1/indexes?prefix=app:')).toMatchObject([403, {}]);
  expect(await http('admin', 'PUT /api/v1/indexes')).toMatchObject([400, { code: 'MALFORMED' }]);
  expect(await http('admin', 'PUT /api/v1/indexes?prefix=app%3A')).toMatchObject([200, {}]);
  const list = async () => (await http('admin', 'GET /api/v1/indexes'))[1].indexes;
  await until(async () => (await list())[0].percent === 100);
  expect(await list()).toEqual([{ prefix: 'app:', database: 0, percent: 100, keys: 1202 }]);
  const keys = [
    { key: 'app:n/0000', value: btoa('0'), type: 'string' },
    { key: 'app:hash', value: null, type: 'hash' },
  ];
  expect(await http('app', page)).toMatchObject([200, { keys, more: true, count: 3 }]);
  expect(await http('app', 'GET /api/v1/branches?prefix=app:')).toEqual([
    200,
    { branches: [{ prefix: 'app:n/', count: 1_200 }], more: false },
  ]);
  expect(await http('app', 'GET /api/v1/range?prefix=app:&limit=x')).toMatchObject([400, {}]);
  expect(await http('app', 'GET /api/v1/range?prefix=')).toMatchObject([403, {}]);
  expect(await http('admin', 'DELETE /api/v1/indexes?prefix=app:')).toEqual([200, {}]);
  expect(await http('admin', 'DELETE /api/v1/indexes?prefix=app:')).toMatchObject([404, {}]);
});
