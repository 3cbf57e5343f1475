/** HTTP in a closed cluster: who may use which route, and what a revocation ends. */
import { once } from 'node:events';
import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import https from 'node:https';
import { createInterface } from 'node:readline';
import { beforeAll, describe, expect, test } from 'vitest';
import { type Access, basicOf, pemsOf } from '../client/access.ts';
import type { ClusterLogs } from '../operator/dashboard/types.ts';
import { type ClusterView, TOKEN_HEADER } from '../operator/status/types.ts';
import { until } from '../runtime/testing/cluster.ts';
import { closedStageOfAll, PASSWORD } from './testing/closed-stage.ts';

const stage = closedStageOfAll(2);
const CHANGE = { 'x-apex-kv': '1' };
const APP = { authorization: basicOf({ user: 'app', password: PASSWORD }) };
let admin: Access;
let nobody: Access;

beforeAll(async () => {
  [admin, nobody] = [await stage.access('admin'), await stage.access(null)];
});

interface Options {
  readonly as?: Access;
  readonly node?: number;
  readonly body?: string;
}

async function begin(line: string, headers: OutgoingHttpHeaders, options: Options = {}) {
  const { as = nobody, node = 1, body = '' } = options;
  const [method, path] = line.split(' ');
  const port = stage.address(node).port + 2000;
  const target = { host: '127.0.0.1', servername: 'localhost', port, method, path, headers };
  const request = https.request({ ...target, ...pemsOf(as.tls!), agent: false }).end(body);
  const [response] = await once(request, 'response');
  return response as IncomingMessage;
}

/** Repeats what an election has refused. */
async function ask(line: string, headers: OutgoingHttpHeaders = {}, options: Options = {}) {
  let response!: IncomingMessage;
  let text = '';
  await until(async () => {
    response = await begin(line, headers, options);
    text = Buffer.concat(await response.toArray()).toString();
    return response.statusCode !== 503;
  });
  return { status: response.statusCode, headers: response.headers, text };
}

const statusOf = async (...args: Parameters<typeof ask>) => (await ask(...args)).status;

async function logIn(user: string, password: string): Promise<OutgoingHttpHeaders> {
  const body = JSON.stringify({ user, password });
  const { token } = JSON.parse((await ask('POST /api/v1/login', CHANGE, { body })).text);
  return { ...CHANGE, [TOKEN_HEADER]: token };
}

const FIGURES = ['status', 'cluster', 'history', 'cluster/history', 'config']
  .map((name) => `GET /api/v1/${name}`)
  .concat('GET /metrics');

describe('without a login', () => {
  test('only the health routes answer', async () => {
    const others = ['events', 'kv/app:a', 'keys', 'databases', 'console', 'logs', 'cluster/logs'];
    others.push('users', 'users/commands', 'refusals', 'cluster/refusals');
    const lines = [...FIGURES, ...others.map((name) => `GET /api/v1/${name}`)];
    for (const line of [...lines, 'POST /api/v1/config', 'PUT /api/v1/kv/app:a']) {
      expect([line, await statusOf(line, CHANGE)]).toEqual([line, 401]);
    }
    for (const path of ['/livez', '/readyz', '/health']) {
      expect(await statusOf(`GET ${path}`)).toBe(200);
    }
  });

  test('a program gets a challenge, and a browser none', async () => {
    expect((await ask('GET /metrics')).headers['www-authenticate']).toMatch(/^Basic /);
    const { headers } = await ask('GET /metrics', { 'user-agent': 'Mozilla/5.0' });
    expect(headers).not.toHaveProperty('www-authenticate');
  });

  test('a made-up token or secret of a node opens nothing', async () => {
    expect(await statusOf('GET /metrics', { [TOKEN_HEADER]: 'made-up' })).toBe(401);
    const peer = { 'x-apex-node': '2.made-up' };
    expect(await statusOf('GET /api/v1/logs', peer)).toBe(401);
    expect(await statusOf('PUT /api/v1/peer/logins/x', peer, { as: admin, body: '{}' })).toBe(403);
  });

  test("a certificate cannot name the data directory's admin", async () => {
    expect(await statusOf('GET /api/v1/logs', {}, { as: await stage.access('(local)') })).toBe(401);
  });
});

describe('a restricted user', () => {
  test('runs only its commands, and sees only its own rights', async () => {
    const asAdmin = (body: string) => ask('POST /api/v1/console', CHANGE, { as: admin, body });
    await asAdmin('ACL SETUSER few on >pw ~* &* +get +set');
    const few = { ...CHANGE, authorization: basicOf({ user: 'few', password: 'pw' }) };
    const lines = ['PUT kv/few', 'GET kv/few', 'DELETE kv/few', 'GET keys', 'GET refusals'];
    lines.push('GET users/commands', 'GET users/commands?user=app');
    const statuses = [];
    for (const line of lines) statuses.push(await statusOf(line.replace(' ', ' /api/v1/'), few));
    expect(statuses).toEqual([200, 200, 403, 403, 403, 200, 403]);
    const { users } = JSON.parse((await ask('GET /api/v1/users', few)).text);
    expect(users).toMatchObject([{ name: 'few', commands: ['-@all', '+get', '+set'] }]);
    expect((await ask('GET /api/v1/users', {}, { as: admin })).text).not.toContain('scrypt');
    await until(async () => {
      const { text } = await ask('GET /api/v1/cluster/refusals', {}, { as: admin, node: 2 });
      return /"node":1,[^}]*"object":"del","user":"few"/.test(text);
    });
    await asAdmin('ACL SETUSER few +@all -config|set');
    expect(await statusOf('POST /api/v1/config', few, { body: '{}' })).toBe(403);
    await asAdmin('ACL DELUSER few');
  });

  test('reads figures, but no logs, and changes no setting', async () => {
    for (const line of FIGURES) expect([line, await statusOf(line, APP)]).toEqual([line, 200]);
    for (const line of ['GET /api/v1/logs', 'GET /api/v1/cluster/logs', 'POST /api/v1/config']) {
      const { status, text } = await ask(line, { ...APP, ...CHANGE });
      expect([status, JSON.parse(text).code]).toEqual([403, 'FORBIDDEN']);
    }
  });

  test('reaches only its own keys, also by listing and in the console', async () => {
    const headers = { ...APP, ...CHANGE };
    expect(await statusOf('PUT /api/v1/kv/hidden', CHANGE, { as: admin })).toBe(200);
    expect(await statusOf('PUT /api/v1/kv/app:a', headers, { body: 'mine' })).toBe(200);
    expect((await ask('GET /api/v1/kv/app:a', APP)).text).toBe('mine');
    const { keys } = JSON.parse((await ask('GET /api/v1/keys?prefix=app:', APP)).text);
    expect(keys).toEqual(['app:a']);
    const listed = async (filter: string) =>
      JSON.parse((await ask(`GET /api/v1/keys?prefix=app:&${filter}`, APP)).text).keys;
    expect(await listed('type=string&pattern=*a')).toEqual(['app:a']);
    expect(await listed('type=string&pattern=*b')).toEqual([]);
    expect(await listed('type=hash')).toEqual([]);
    expect(await statusOf('GET /api/v1/keys?type=string', APP)).toBe(403);
    for (const line of ['GET /api/v1/kv/hidden', 'DELETE /api/v1/kv/hidden', 'GET /api/v1/keys']) {
      expect([line, await statusOf(line, headers)]).toEqual([line, 403]);
    }
    const run = async (body: string) =>
      JSON.parse((await ask('POST /api/v1/console', headers, { body })).text).text;
    expect(await run('ACL WHOAMI')).toBe('app');
    for (const line of ['GET hidden', 'KEYS *', 'RANDOMKEY', 'ACL SETUSER app ~*']) {
      expect(await run(line)).toMatch(/^(FORBIDDEN|NOPERM) /);
    }
    expect(await run('AUTH admin x')).toMatch(/^MALFORMED /);
  });

  test('is answered through a proxy, but not for a page of another origin', async () => {
    const proxied = { host: 'example.test', 'x-forwarded-for': '192.0.2.1' };
    expect(await statusOf('GET /api/v1/kv/app:a', { ...APP, ...proxied })).toBe(200);
    for (const page of [{ origin: 'https://example.test' }, { 'sec-fetch-site': 'cross-site' }]) {
      expect(await statusOf('GET /api/v1/kv/app:a', { ...APP, ...page })).toBe(403);
      expect(await statusOf('GET /api/v1/keys', page, { as: admin })).toBe(403);
    }
    expect(await statusOf('PUT /api/v1/kv/x', {}, { as: admin })).toBe(403);
  });

  test("cannot use another caller's console", async () => {
    const opened = await ask('POST /api/v1/console', CHANGE, { as: admin, body: 'PING' });
    const line = `POST /api/v1/console?session=${JSON.parse(opened.text).session}`;
    expect(await statusOf(line, { ...APP, ...CHANGE }, { body: 'PING' })).toBe(409);
    expect(await statusOf(line, CHANGE, { as: admin, body: 'PING' })).toBe(200);
  });
});

test('a user without a password is under the rules of an anonymous caller', async () => {
  await stage.run('ACL', 'SETUSER', 'guest', 'on', 'nopass', '~*', '+@read');
  const basic = { authorization: basicOf({ user: 'guest', password: 'any' }) };
  for (const headers of [basic, await logIn('guest', 'any')]) {
    expect(await statusOf('GET /api/v1/keys', headers)).toBe(200);
    expect(await statusOf('GET /api/v1/keys', { ...headers, host: 'example.test' })).toBe(403);
  }
});

test("an admin sees the peer's status and logs, and a change names its author", async () => {
  await until(async () => {
    const view: ClusterView = JSON.parse(
      (await ask('GET /api/v1/cluster', {}, { as: admin })).text,
    );
    expect(view.nodes[1]!.url).toMatch(/^https:/);
    const logs: ClusterLogs = JSON.parse(
      (await ask('GET /api/v1/cluster/logs', {}, { as: admin })).text,
    );
    return view.nodes[1]!.state === 'up' && 'lines' in logs.nodes[1]!;
  });
  let node = 0;
  await until(async () => {
    const options = { as: admin, node: 1 + (node++ % 2), body: '{"quota":9000000}' };
    return (await begin('POST /api/v1/config', CHANGE, options)).resume().statusCode === 200;
  });
  const lines = stage.logs.flatMap(({ recent }) => recent.after(0).map(({ message }) => message));
  expect(lines.join('\n')).toMatch(/^admin at 127\.0\.0\.1:\d+ sets \{"quota":9000000\}$/m);
  expect(lines.join('\n')).not.toContain(PASSWORD);
});

describe('a login', () => {
  test('needs the right password and our header', async () => {
    const body = JSON.stringify({ user: 'app', password: 'wrong' });
    expect(await statusOf('POST /api/v1/login', {}, { body })).toBe(403);
    expect(await ask('POST /api/v1/login', CHANGE, { body })).toMatchObject({
      status: 401,
      text: expect.stringContaining('AUTH_FAILED'),
    });
    expect(await statusOf('POST /api/v1/login', CHANGE, { body: '{"user":' })).toBe(400);
  });

  test('holds at every node, and ends there at logout, with its stream', async () => {
    const headers = await logIn('app', PASSWORD);
    expect(JSON.parse((await ask('GET /api/v1/login', headers, { node: 2 })).text)).toMatchObject({
      user: 'app',
      isAdmin: false,
      readable: [{ name: 'app:', isPrefix: true, db: null }],
    });
    const events = (await begin('GET /api/v1/events', headers)).resume();
    const closed = new Promise((resolve) => events.on('error', () => {}).on('close', resolve));
    expect(await statusOf('DELETE /api/v1/login', headers, { node: 2 })).toBe(200);
    expect(await statusOf('GET /api/v1/status', headers, { node: 2 })).toBe(401);
    await until(async () => (await statusOf('GET /api/v1/status', headers)) === 401);
    await closed;
  });

  test('a console subscribes to its own channels, until the logout', async () => {
    const headers = await logIn('app', PASSWORD);
    const refused = await ask('POST /api/v1/console', headers, { body: 'SUBSCRIBE other' });
    expect(JSON.parse(refused.text).text).toMatch(/^FORBIDDEN /);
    const response = await begin('POST /api/v1/console', headers, { body: 'SUBSCRIBE app:news' });
    const texts: string[] = [];
    const lines = createInterface(response).on(
      'line',
      (line) => line && texts.push(JSON.parse(line).text),
    );
    const closed = once(lines, 'close');
    await stage.run('PUBLISH', 'app:news', 'one');
    await until(() => texts.length >= 2);
    await ask('DELETE /api/v1/login', headers);
    await closed;
    expect(texts.slice(0, 2)).toEqual(['subscribed to app:news', 'app:news\tone']);
    expect(texts.at(-1)).toMatch(/^AUTH_REQUIRED /);
  });

  test('a console that hangs up ends its wait, and takes no element', async () => {
    const headers = await logIn('app', PASSWORD);
    const response = await begin('POST /api/v1/console', headers, { body: 'BLPOP app:list 0' });
    const ended = once(response.resume(), 'end');
    response.socket.end();
    await ended;
    await stage.run('RPUSH', 'app:list', 'one');
    const length = await ask('POST /api/v1/console', headers, { body: 'LLEN app:list' });
    expect(JSON.parse(length.text).text).toMatch(/\b1$/);
  });

  test('follows the rights of its user, and ends with the password', async () => {
    const headers = await logIn('app', PASSWORD);
    expect(await statusOf('GET /api/v1/kv/app:a', headers)).toBe(200);
    await stage.run('ACL', 'SETUSER', 'app', 'resetkeys');
    expect(await statusOf('GET /api/v1/kv/app:a', headers)).toBe(403);
    await stage.run('ACL', 'SETUSER', 'app', 'resetpass');
    expect(await statusOf('GET /api/v1/status', headers)).toBe(401);
  });
});
