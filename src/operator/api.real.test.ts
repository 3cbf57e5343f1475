import type { OutgoingHttpHeaders } from 'node:http';
import { describe, expect, test } from 'vitest';
import { type Member, until } from '../runtime/testing/cluster.ts';
import { askHttp, beginHttp } from '../runtime/testing/http.ts';
import { stageOfAll } from '../runtime/testing/stage.ts';
import { STREAMS_MAX } from './dashboard/events.ts';
import type { ClusterHistory } from './dashboard/types.ts';
import { REQUESTS_MAX } from './keys/keys.ts';
import type { KeyPage } from './keys/types.ts';
import type { ClusterView } from './status/types.ts';

const stage = stageOfAll(3, { hasUsualPorts: true });

const CHANGE = { 'x-apex-kv': '1' };
/** What a browser sends from the page that a TLS proxy serves. */
const BEHIND_TLS = { origin: 'https://example.test', 'sec-fetch-site': 'same-origin' };

const asked = (): Member => stage.members[1]!;
const ask = (line: string, headers: OutgoingHttpHeaders = {}, body: string | Buffer = '') =>
  askHttp(asked(), line, headers, body);

describe('the cluster', () => {
  test('every node is listed with its role, and none has a problem', async () => {
    await until(async () => {
      const { nodes, groups, problems }: ClusterView = JSON.parse(
        (await ask('GET /api/v1/cluster')).text,
      );
      const leaders = nodes.filter(({ role }) => role === 'leader').map(({ node }) => node);
      const states = nodes.map(({ state, lag }) => `${state} ${lag}`);
      return (
        `${leaders}` === `${groups[0]?.leader}` &&
        `${states}` === 'up 0,up 0,up 0' &&
        problems.length === 0
      );
    });
  });

  test('event streams are bounded, and a closed one frees its place', async () => {
    const streams = Array.from({ length: STREAMS_MAX }, () =>
      beginHttp(asked(), 'GET /api/v1/events'),
    );
    for (const { request } of streams) request.end();
    const [first] = await Promise.all(streams.map(({ response }) => response));
    expect((await ask('GET /api/v1/events')).status).toBe(503);
    expect(first!.headers['x-accel-buffering']).toBe('no');
    let text = '';
    first!.on('data', (chunk) => {
      text += chunk;
    });
    await until(() => text.includes('event: cluster\ndata: {"self":2,'));
    for (const { request } of streams) request.destroy();
    await until(async () => {
      const { request, response } = beginHttp(asked(), 'GET /api/v1/events');
      request.end();
      const { statusCode } = await response;
      request.destroy();
      return statusCode === 200;
    });
  });

  test("every node's history has its steps, and the leader's has its election", async () => {
    await until(async () => {
      const { nodes }: ClusterHistory = JSON.parse((await ask('GET /api/v1/cluster/history')).text);
      if (nodes.length < 3) return false;
      for (const { steps } of nodes) expect(steps.at(-1)).toMatchObject({ ageMs: 0 });
      const won = nodes.filter(({ node, elections }) =>
        elections.some((one) => one.leader === node),
      );
      expect(won).not.toEqual([]);
      return true;
    });
  });

  test('only files of the page are served', async () => {
    for (const path of [
      '/ui/../build.ts',
      '/ui/../index.html',
      '/ui/..%2findex.html',
      '/ui//etc/x.js',
    ]) {
      expect((await ask(`GET ${path}`)).status).toBe(404);
    }
  });
});

describe('keys', () => {
  test('a revision is the ETag, and a condition on it decides a change', async () => {
    const created = await ask(
      'PUT /api/v1/kv/a/b?ttlMs=900000',
      { ...CHANGE, 'if-none-match': '*' },
      '<p>',
    );
    const read = await ask('GET /api/v1/kv/a%2Fb');
    expect(read).toMatchObject({
      text: '<p>',
      headers: { etag: created.headers.etag, 'content-type': 'application/octet-stream' },
    });
    expect(Number(read.headers['x-apex-ttl-ms'])).toBeLessThanOrEqual(900_000);
    const seen = { ...CHANGE, 'if-match': read.headers.etag };
    expect((await ask('PUT /api/v1/kv/a/b', { ...CHANGE, 'if-none-match': '*' })).status).toBe(412);
    expect((await ask('PUT /api/v1/kv/a/b', seen, 'two')).status).toBe(200);
    expect((await ask('PUT /api/v1/kv/a/b', seen, 'three')).status).toBe(412);
    expect((await ask('DELETE /api/v1/kv/a/b', seen)).status).toBe(412);
    const kept = await ask('GET /api/v1/kv/a/b');
    expect([kept.text, kept.headers['x-apex-ttl-ms']]).toEqual(['two', undefined]);
    expect((await ask('DELETE /api/v1/kv/a/b', CHANGE)).status).toBe(200);
    expect((await ask('DELETE /api/v1/kv/a/b', CHANGE)).status).toBe(404);
    expect(await ask('GET /api/v1/kv/a/b?quiet')).toMatchObject({
      status: 200,
      headers: { 'x-apex-status': '404' },
    });
  });

  test('a listing pages through every key with the prefix, in a spelling that reads it', async () => {
    const keys = ['p%FF', 'p%FF%00', 'p%FF%20%2B', 'p%FF/../x'];
    for (const key of [...keys, 'other']) await ask(`PUT /api/v1/kv/${key}`, CHANGE, key);
    const found: string[] = [];
    for (let cursor: string | null = '0'; cursor !== null;) {
      const page: KeyPage = JSON.parse(
        (await ask(`GET /api/v1/keys?prefix=p%ff&count=2&cursor=${cursor}`)).text,
      );
      found.push(...page.keys);
      cursor = page.cursor;
    }
    expect(found.sort()).toEqual(keys);
    for (const key of found) expect((await ask(`GET /api/v1/kv/?key=${key}`)).text).toBe(key);
  });

  test.each([
    ['PUT /api/v1/kv/bad?ttlMs=0', {}, 400],
    ['PUT /api/v1/kv/bad?ttlMs=5s', {}, 400],
    ['PUT /api/v1/kv/bad', { 'if-match': 'W/"1"' }, 400],
    ['PUT /api/v1/kv/bad', { 'if-none-match': '"1"' }, 400],
    ['PUT /api/v1/kv/', {}, 400],
    ['GET /api/v1/keys?cursor=x', {}, 400],
    ['GET /api/v1/keys?cursor=99999999999999999999', {}, 400],
    ['GET /api/v1/keys?count=many', {}, 400],
    ['POST /api/v1/kv/bad', {}, 405],
  ])('%s with %j is refused', async (line, headers, status) => {
    expect((await ask(line, { ...CHANGE, ...headers })).status).toBe(status);
    expect((await ask('GET /api/v1/kv/bad')).status).toBe(404);
  });

  test('a key or value beyond its limit is refused with its code', async () => {
    expect((await ask(`PUT /api/v1/kv/${'%FF'.repeat(65_537)}`, CHANGE)).text).toContain(
      'KEY_TOO_LARGE',
    );
    const value = Buffer.alloc(8 * 1024 * 1024 + 1);
    const chunked = { ...CHANGE, 'transfer-encoding': 'chunked' };
    expect((await ask('PUT /api/v1/kv/bad', chunked, value)).text).toContain('VALUE_TOO_LARGE');
    const declared = { ...CHANGE, 'content-length': 512 * 1024 * 1024 + 1 };
    expect((await ask('PUT /api/v1/kv/bad', declared)).text).toContain('512 MiB');
  });

  test('requests in progress are bounded, and an aborted upload stores nothing', async () => {
    const headers = { ...CHANGE, 'content-length': 10, expect: '100-continue' };
    const uploads = Array.from({ length: REQUESTS_MAX }, () =>
      beginHttp(asked(), 'PUT /api/v1/kv/half', headers),
    );
    for (const { response } of uploads) response.catch(() => {});
    await Promise.all(
      uploads.map(({ request }) => new Promise((resolve) => request.on('continue', resolve))),
    );
    expect((await ask('GET /api/v1/kv/half')).status).toBe(503);
    for (const { request } of uploads) request.write('half', () => request.destroy());
    await until(async () => (await ask('GET /api/v1/kv/half')).status === 404);
  });
});

describe('pages of other origins', () => {
  test('they change nothing and read nothing private', async () => {
    const strangers = [
      { origin: 'http://example.test' },
      { origin: 'null' },
      { 'sec-fetch-site': 'cross-site' },
      { host: 'example.test', origin: 'http://example.test' },
      { origin: 'https://example.test' },
      { origin: 'https://example.test', 'sec-fetch-site': 'cross-site' },
      { origin: 'https://example.test', 'sec-fetch-site': 'same-site' },
      { origin: 'http://example.test', 'sec-fetch-site': 'same-origin' },
      { origin: 'null', 'sec-fetch-site': 'same-origin' },
      { ...BEHIND_TLS, host: 'example.test' },
      { ...BEHIND_TLS, forwarded: 'for=192.0.2.1' },
      { 'x-forwarded-for': '192.0.2.1' },
      { 'x-forwarded-proto': 'https' },
      { 'x-forwarded-host': 'example.test' },
      { 'x-real-ip': '192.0.2.1' },
      { via: '1.1 proxy' },
    ];
    for (const headers of strangers) {
      for (const line of [
        'PUT /api/v1/kv/x',
        'GET /api/v1/kv/x',
        'GET /api/v1/keys',
        'GET /api/v1/logs',
        'GET /api/v1/cluster/logs',
      ]) {
        expect((await ask(line, { ...CHANGE, ...headers })).status).toBe(403);
      }
      expect((await ask('GET /api/v1/status', headers)).headers).not.toHaveProperty(
        'access-control-allow-origin',
      );
    }
    expect((await ask('PUT /api/v1/kv/x')).status).toBe(403);
    expect((await ask('GET /api/v1/kv/x')).status).toBe(404);
  });

  test("the node's own page behind a TLS proxy is not one of them", async () => {
    expect((await ask('PUT /api/v1/kv/tls', { ...CHANGE, ...BEHIND_TLS })).status).toBe(200);
    expect((await ask('PUT /api/v1/kv/tls', BEHIND_TLS)).status).toBe(403);
  });

  test("another node's dashboard reads the logs, but no key", async () => {
    const origin = `http://localhost:${stage.ports.httpPort}`;
    expect(await ask('GET /api/v1/cluster/logs', { origin })).toMatchObject({
      status: 200,
      headers: { 'access-control-allow-origin': origin },
    });
    expect((await ask('GET /api/v1/keys', { origin })).status).toBe(403);
    expect((await ask('PUT /api/v1/kv/x', { ...CHANGE, origin })).status).toBe(403);
  });
});

test('each database has its own keys, and its count', async () => {
  expect((await ask('PUT /api/v1/kv/apart?db=15', CHANGE, 'v')).status).toBe(200);
  expect((await ask('GET /api/v1/kv/apart?db=15')).text).toBe('v');
  expect((await ask('GET /api/v1/kv/apart')).status).toBe(404);
  expect(JSON.parse((await ask('GET /api/v1/keys?db=15')).text).keys).toEqual(['apart']);
  expect(JSON.parse((await ask('GET /api/v1/databases')).text).keys.slice(14)).toEqual([0, 1]);
  for (const db of ['16', '-1', '', 'x']) {
    expect((await ask(`DELETE /api/v1/kv/apart?db=${db}`, CHANGE)).status).toBe(400);
  }
  expect((await ask('DELETE /api/v1/kv/apart?db=15', CHANGE)).status).toBe(200);
});
