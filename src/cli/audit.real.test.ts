/** Each door into a closed cluster leaves a record with its user and its address. */

import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import https from 'node:https';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ApexClient } from '../../clients/js/apex_kv.mjs';
import { type Access, basicOf, clientOptionsOf, pemsOf } from '../client/access.ts';
import { addressText } from '../client/address.ts';
import { openResp } from '../client/resp-login.ts';
import type { Trail } from '../client/trail-types.ts';
import { VISITS_PER_STEP } from '../operator/audit/deletion.ts';
import type { MatchStep } from '../operator/audit/types.ts';
import {
  closeListeners,
  gossipPortOf,
  httpPortOf,
  openListeners,
} from '../runtime/net/listeners.ts';
import { good } from '../runtime/testing/cluster.ts';
import { freePort, HOST } from '../runtime/testing/ports.ts';
import * as audit from './audit.ts';
import * as config from './config.ts';
import * as memory from './memory.ts';
import { runCaptured } from './testing/captured.ts';
import { closedStageOfAll, PASSWORD } from './testing/closed-stage.ts';
import * as user from './user.ts';

const stage = closedStageOfAll(2);
let admin: Access;
let client: ApexClient;
let follower = 0;

beforeAll(async () => {
  admin = await stage.access('admin');
  follower = stage.members.find(({ daemon }) => !daemon.node.state.groups[0]!.raft.leading)!.id;
  const options = { ...clientOptionsOf(admin), redirects: false, timeoutMs: 60_000 };
  client = new ApexClient([stage.address(follower)], options);
});
afterAll(() => client.close());

/** At the follower: as `admin`, or as a user with PASSWORD. */
async function http(line: string, name = 'admin', body = '') {
  const [method, path] = line.split(' ');
  const login =
    name === 'admin' ? {} : { authorization: basicOf({ user: name, password: PASSWORD }) };
  const { tls } = name === 'admin' ? admin : await stage.access(null);
  const port = httpPortOf(stage.address(follower).port);
  const target = { host: '127.0.0.1', servername: 'localhost', port, method, agent: false };
  const headers = { 'x-apex-kv': '1', ...login };
  const request = https.request({ ...target, path: `/api/v1/${path}`, headers, ...pemsOf(tls!) });
  const [response] = (await once(request.end(body), 'response')) as [IncomingMessage];
  const text = Buffer.concat(await response.toArray()).toString();
  return { status: response.statusCode, body: JSON.parse(text) };
}

const trail = async (query = ''): Promise<Trail> => (await http(`GET audit?${query}`)).body;

function kv(line: string, flag = '--nodes') {
  const { caFile, certFile, keyFile } = admin.tls!;
  const offset = flag === '--nodes' ? 0 : 2000;
  const nodes = [1, 2].map((id) => `127.0.0.1:${stage.address(id).port + offset}`).join(',');
  const access = ['--tls-ca', caFile!, '--tls-cert', certFile!, '--tls-key', keyFile!];
  return runCaptured([audit, config, memory, user], [...line.split(' '), flag, nodes, ...access]);
}

async function resp(...commands: string[][]): Promise<void> {
  const connection = await openResp(stage.address(follower), admin, 60_000);
  await connection.pipeline(commands);
  connection.close();
}

const SCRIPT = "for _ = 1, 3 do redis.call('flush' .. 'db') end";
const LIBRARY =
  "#!lua name=lib\nredis.register_function('wipe', function() redis.call('flushall') end)";

/** The ports of a member that never starts. */
const port = await freePort(new Set());
const others = { gossipPort: gossipPortOf(port), httpPort: httpPortOf(port) };
const idle = good(await openListeners(HOST, { port, peerPort: null, ...others }));
idle.clients.on('connection', (socket) => socket.destroy());
idle.http.on('connection', (socket) => socket.destroy());
afterAll(() => closeListeners(idle));
const LEARNER = `${HOST}:${port}`;

const INDEX = 'FT.CREATE i PREFIX 1 a* SCHEMA t TAG'.split(' ');
const DROP = 'FT.DROPINDEX i DD PREFIX a*';

// biome-ignore format: a table
const DOORS: readonly (readonly [door: string, change: string, act: () => Promise<unknown>])[] = [
  ["Redis' protocol", 'FLUSHALL', () => resp(['FLUSHALL', 'ASYNC'])],
  ['MULTI', 'FLUSHDB', () => resp(['MULTI'], ['FLUSHDB'], ['SET', 'b', 'secret'], ['EXEC'])],
  ['a script', 'FLUSHDB', () => resp(['EVAL', SCRIPT, '0'])],
  ['a script in MULTI', 'FLUSHDB', () => resp(['MULTI'], ['EVAL', SCRIPT, '0'], ['EXEC'])],
  ['CONFIG SET', 'NOTIFICATIONS SET gK', () => resp(['CONFIG', 'SET', 'notify-keyspace-events', 'Kg'])],
  ['CONFIG SET for eviction', 'EVICTION SET maxmemory 1048576', () => resp(['CONFIG', 'SET', 'maxmemory', '1mb'])],
  ["a library's call", 'FUNCTION LOAD lib', () => client.call(['function', 'load', LIBRARY])],
  ["a library's function", 'FLUSHALL', () => client.call(['FCALL', 'wipe', 0])],
  ["a library's transaction", 'FLUSHDB', () => client.transaction([], [{ op: 'flush' }])],
  ["a library's password", 'ACL SETUSER bob #(redacted)', () => client.call(['ACL', 'SETUSER', 'bob', '>secret'])],
  ['the console', 'FLUSHALL', () => http('POST console', 'admin', 'FLUSHALL')],
  ['delete by pattern', 'DELETE "a *"', () => http('POST delete-matching?pattern=a%20*')],
  ['FT.DROPINDEX', DROP, () => resp(INDEX, ['FT.DROPINDEX', 'i', 'DD'])],
  ['FT.DROPINDEX in a script', DROP, () => resp(INDEX, ['EVAL', "return redis.call('FT.DROPINDEX', 'i', 'DD')", '0'])],
  ['kv user', 'ACL DELUSER bob', () => kv('user remove bob')],
  ['kv config', 'SET quota 1073741824', () => kv('config set quota 1GiB', '--http')],
  ['MEMBER', `MEMBER ADD 9 ${LEARNER} LEARNER`, () => client.call(['MEMBER', 'ADD', 9, LEARNER, 'LEARNER'])],
  ["the members' route", 'MEMBER REMOVE 9', () => http('POST members', 'admin', '{"remove":[9]}')],
];

test.each(DOORS)('%s leaves one record', async (_, change, act) => {
  await client.put('a key', 'secret');
  const before = await trail();
  const result = await act();
  const [entry, ...rest] = (await trail()).entries;
  expect(entry, JSON.stringify(result)).toMatchObject({ user: 'admin', change });
  expect(entry!.address).toMatch(/^127\.0\.0\.1(:\d+)?$/);
  expect(rest.map(({ revisions }) => revisions)).toEqual(before.entries.map((it) => it.revisions));
  expect(JSON.stringify(entry)).not.toContain('secret');
  await stage.settle();
  const lines = stage.logs.map(({ recent }) =>
    recent.after(0).findLast(({ event }) => event === 'access.change-applied'),
  );
  const message = `user admin at ${entry!.address} has run: ${change}`;
  expect(lines).toMatchObject([{ message }, { message }]);
});

test('a delete by pattern counts, goes in steps with one record, and has the rights of its user', async () => {
  const count = VISITS_PER_STEP + 1;
  const pairs = Array.from({ length: count }, (_, n) => [`app:${n}`, 1]).flat();
  await client.call(['MSET', ...pairs, 'other', 1]);
  await stage.run('ACL', 'SETUSER', 'reader', 'on', `>${PASSWORD}`, '%R~*', '+@all', '-@admin');
  const run = async (query: string) => {
    const steps: MatchStep[] = [];
    for (let cursor: string | null = '0'; cursor !== null; cursor = steps.at(-1)!.cursor) {
      steps.push((await http(`POST delete-matching?${query}&cursor=${cursor}`, 'app')).body);
    }
    const sum = (name: 'matched' | 'deleted') => steps.reduce((all, it) => all + it[name], 0);
    return [steps.length, sum('matched'), sum('deleted')];
  };
  const deletes = async () =>
    (await trail('kind=delete')).entries.map((it) => `${it.user} ${it.change}`);
  const before = await deletes();
  expect(await run('pattern=app:*&count=1')).toEqual([2, count, 0]);
  expect((await http('POST delete-matching?pattern=*', 'app')).status).toBe(403);
  expect((await http('POST delete-matching?pattern=*', 'reader')).status).toBe(403);
  for (const bad of ['', `pattern=${'a'.repeat(257)}`, 'pattern=a&cursor=x', 'pattern=a&db=16']) {
    expect((await http(`POST delete-matching?${bad}`)).status).toBe(400);
  }
  expect(await deletes()).toEqual(before);
  expect(await run('pattern=app:*')).toEqual([2, count, count]);
  expect(await deletes()).toEqual(['app DELETE app:*', ...before]);
  expect(await client.call(['DBSIZE'])).toBeGreaterThan(0);
  // A cursor that the node has not handed out for this deletion needs a record too.
  await http('POST delete-matching?pattern=other&cursor=1');
  expect((await trail('count=1')).entries).toMatchObject([{ change: 'DELETE other' }]);
});

test('a delete by pattern removes indexed documents one by one', async () => {
  const keys = Array.from({ length: 40 }, (_, n) => `manual:${n}`);
  await resp(['FT.CREATE', 'manuals', 'PREFIX', '1', 'manual:', 'SCHEMA', 'body', 'TEXT']);
  await resp(...keys.map((key) => ['HSET', key, 'body', 'text']));
  const { store } = stage.members.find(({ id }) => id === follower)!.daemon.node.state.groups[0]!;
  await client.call(['DBSIZE']);
  const before = store.revision;
  expect((await http('POST delete-matching?pattern=manual:*')).body.deleted).toBe(keys.length);
  await client.call(['DBSIZE']);
  expect(store.revision - before).toBeGreaterThanOrEqual(keys.length);
  await resp(['FT.DROPINDEX', 'manuals']);
});

test('the undo of FT.DROPINDEX DD restores the keys with its prefix, and a drop without DD has no record', async () => {
  await resp(INDEX, ['FT.DROPINDEX', 'i', 'DD'], INDEX.with(1, 'j'), ['FT.DROPINDEX', 'j']);
  const [entry] = (await trail('count=1')).entries;
  expect(entry!.change).toBe(DROP);
  expect(entry!.undo).toContain("--match 'a\\**'");
});

test('only an admin reads the trail or adds a note', async () => {
  expect((await http('GET audit', 'app')).body.code).toBe('FORBIDDEN');
  expect(JSON.stringify(await http('POST console', 'app', 'AUDIT NOTE users x'))).toMatch(/FORBID/);
  for (const bad of ['kind=none', 'count=0'])
    expect((await http(`GET audit?${bad}`)).status).toBe(400);
});

test('kv audit puts the undo command under its row, with the flags that reach the cluster', async () => {
  await resp(['SELECT', '2'], ['SET', 'a', '1'], ['FLUSHDB']);
  const { status, text } = await kv('audit --kind flush --count 1 --output table');
  expect(status).toBe(0);
  const [, revision] = /admin +127\S+ +flush +(\d+) +FLUSHDB in database 2\n/.exec(text)!;
  const undo = `kv restore ARCHIVE --match '*' --db 2 --before ${revision}`;
  expect(text).toContain(`\n  undo: ${undo} --nodes ${addressText(stage.address(1))},`);
  expect(text).toContain(` --tls-ca ${admin.tls!.caFile} --tls-cert `);
  const json = JSON.parse((await kv('audit --count 1 --output jsonl')).text);
  expect(json).toMatchObject({ kind: 'flush', database: 2, node: follower });
});

test('kv memory takes a prefix as its table shows it', async () => {
  await stage.run('SET', 'cart:1', 'x');
  expect((await kv('memory cart:* --output table')).text).toMatch(/ cart:\* .* 100 % +1 /);
});
