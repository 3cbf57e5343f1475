import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { ApexClient } from '../../../clients/js/apex_kv.mjs';
import { stageOfAll } from '../../runtime/testing/stage.ts';
import type { Element, ElementPage } from './types.ts';

const stage = stageOfAll(1);
let client: ApexClient;

beforeEach(async () => {
  const own = new ApexClient(stage.hostPort, { timeoutMs: 60_000 });
  onTestFinished(() => own.close());
  client = own;
  await client.call(['FLUSHALL']);
});

async function ask(path: string, change: unknown = null, login = '') {
  const headers = { 'x-apex-kv': '1', ...(login && { authorization: `Basic ${btoa(login)}` }) };
  const post = change === null ? {} : { method: 'POST', body: JSON.stringify(change) };
  const url = stage.url(`/api/v1/${path}`);
  const response = await fetch(url, { headers, ...post });
  return { status: response.status, body: (await response.json()) as ElementPage };
}

async function walk(query: string): Promise<Element[]> {
  const all: Element[] = [];
  for (let from: string | null = ''; from !== null;) {
    const { body } = await ask(`elements?${query}${from && `&from=${from}`}`);
    expect(body.elements.length).toBeLessThanOrEqual(128);
    all.push(...body.elements);
    from = body.next;
  }
  return all;
}

/** More than a small hash has, which comes in one page as from Redis' HSCAN. */
const numbers = Array.from({ length: 600 }, (_, at) => `${at}`);
const twice = numbers.flatMap((number) => [number, number]);
const namesOf = (all: Element[]): string[] => all.map(({ words }) => atob(words[0]!.base64));

test.each([
  ['hash', [['HSET', 'k', ...twice]]],
  ['list', [['RPUSH', 'k', ...numbers]]],
  ['set', [['SADD', 'k', ...numbers]]],
  ['zset', [['ZADD', 'k', ...twice]]],
  ['stream', numbers.map((number) => ['XADD', 'k', '*', number, 'v'])],
])('the pages of a %s have each element once, and one can be removed', async (type, commands) => {
  await client.callAll(commands, { db: 3 });
  const all = await walk('key=k&db=3');
  expect(namesOf(all).sort()).toEqual(numbers.toSorted());
  expect((await ask('elements?key=k&db=3', { op: 'remove', ...all[70] })).status).toBe(200);
  expect((await ask('elements?key=k&db=3', { op: 'remove', ...all[70] })).status).toBe(412);
  expect(namesOf(await walk('key=k&db=3'))).toEqual(namesOf(all.toSpliced(70, 1)));
  const { body } = await ask('describe?db=3', { keys: ['k', 'other'] });
  expect(body).toMatchObject({ keys: [{ type, size: 599, ttlMs: null }, null] });
  expect((await ask('kv/k?db=3')).status).toBe(409);
});

test('a pattern finds members with their scores', async () => {
  await client.call(['ZADD', 'k', ...twice, '-inf', '1x9']);
  const scores = (await walk('key=k&match=1?9')).map(({ score }) => score);
  expect(scores.sort()).toEqual(['-inf', ...numbers.filter((each) => /1.9/.test(each))]);
});

test('a page shows when a field expires, and an edit keeps that time', async () => {
  await client.callAll([
    ['HSETEX', 'k', 'PXAT', 4e12, 'FIELDS', 1, 'a', '1'],
    ['HSET', 'k', 'b', '2'],
  ]);
  const [a, b] = await walk('key=k');
  expect([a!.ttlMs! > 1e12, b!.ttlMs]).toEqual([true, undefined]);
  const change = { ...a, op: 'replace', words: [btoa('c'), btoa('3')] };
  expect((await ask('elements?key=k', change)).status).toBe(200);
  expect(await client.call(['HPEXPIRETIME', 'k', 'FIELDS', 3, 'a', 'b', 'c'])).toEqual([
    -2, -1, 4e12,
  ]);
});

test('a renamed field keeps the expiry, and replaces no other field', async () => {
  await client.callAll([
    ['HSET', 'k', 'a', '1'],
    ['EXPIRE', 'k', 1000],
  ]);
  const rename = async (name: string) => {
    const change = { ...(await walk('key=k'))[0], op: 'replace', words: [btoa(name), btoa('2')] };
    return (await ask('elements?key=k', change)).status;
  };
  expect(await rename('b')).toBe(200);
  await client.call(['HSET', 'k', 'c', '3']);
  expect(await rename('c')).toBe(412);
  expect(await client.call(['HVALS', 'k'])).toEqual(['2', '3']);
  expect(await client.ttl('k')).toBeLessThanOrEqual(1_000_000);
});

test.each([
  [{ op: 'add', type: 'zset', words: ['YQ=='], score: '1' }, 412],
  [{ op: 'add', type: 'zset', words: ['Yg=='], score: '1', create: { ttlMs: null } }, 412],
  [{ op: 'add', type: 'zset', words: ['Yg=='], score: '1,5' }, 400],
  [{ op: 'add', type: 'zset', words: ['Yg=='], score: '1e999' }, 400],
  [{ op: 'add', type: 'list', words: ['Yg=='] }, 409],
  [{ op: 'add', type: 'hash', words: ['Yg=='] }, 400],
  [{ op: 'expire', ttlMs: 0 }, 400],
  [{ op: 'remove' }, 400],
  [7, 400],
])('%j gets %i and changes nothing', async (change, status) => {
  await client.call(['ZADD', 'k', 5, 'a']);
  expect((await ask('elements?key=k', change)).status).toBe(status);
  expect(await client.call(['ZRANGE', 'k', 0, -1, 'WITHSCORES'])).toEqual([['a', 5]]);
});

test("the user's rights hold", async () => {
  await client.call(['ACL', 'SETUSER', 'reader', 'on', '>secret', '%R~app:*', '+@all', '-@admin']);
  for (const key of ['app:list', 'payroll']) await client.call(['RPUSH', key, 'a']);
  const status = async (path: string, change: unknown = null) =>
    (await ask(path, change, 'reader:secret')).status;
  expect(await status('elements?key=app:list')).toBe(200);
  expect(await status('elements?key=payroll')).toBe(403);
  expect(await status('describe', { keys: ['payroll'] })).toBe(403);
  const [element] = await walk('key=app:list');
  expect(await status('elements?key=app:list', { op: 'remove', ...element })).toBe(403);
  expect(await status('elements?key=app:list', { op: 'expire', ttlMs: 1 })).toBe(403);
  expect(await client.call(['LLEN', 'app:list'])).toBe(1);
});

test('a document is replaced only at its revision, and bad text changes nothing', async () => {
  const url = stage.url('/api/v1/document?key=j');
  const put = async (revision: string, body: string, query = '') => {
    const headers = { 'x-apex-kv': '1', 'if-match': revision };
    return (await fetch(url + query, { method: 'PUT', headers, body })).status;
  };
  expect(await put('0', '{ "a": 2.0 }', '&ttlMs=600000')).toBe(200);
  const response = await fetch(url);
  const revision = response.headers.get('etag')!;
  expect(await response.text()).toBe('{"a":2.0}');
  expect([await put('0', '1'), await put('*', '1'), await put(revision, '{')]).toEqual([
    412, 400, 400,
  ]);
  expect(await client.call(['TTL', 'j'])).toBeGreaterThan(0);
  expect(await put(revision, '1e999', '&ttlMs=1')).toBe(400);
  expect(await put(revision, `[${'1,'.repeat(50_000)}1]`)).toBe(200);
  expect(await client.call(['TTL', 'j'])).toBe(-1);
  // One request has changed both the text and the expiry.
  const later = (await fetch(url)).headers.get('etag')!;
  expect(JSON.parse(later) - JSON.parse(revision)).toBe(1);
});

test('members of a document change only if all that is expected is there', async () => {
  await client.call(['JSON.SET', 'j', '$', '{"a":"é","b":[1]}']);
  const post = async (expected: unknown, changes: unknown) =>
    (await ask('document?key=j&ttlMs=keep', { expected, changes })).status;
  const [a, c] = [
    { path: '$.a', text: '"é"' },
    { path: '$["c"]', text: null },
  ];
  const changes = [
    { ...a, text: null },
    { ...c, text: '{ }' },
  ];
  expect(await post([{ ...a, text: '"e"' }], changes)).toBe(412);
  expect(await post([], [changes[0], { ...c, text: '1e999' }])).toBe(400);
  for (const bad of [7, [], [null], [{ path: '$', text: '1' }]])
    expect(await post([], bad)).toBe(400);
  expect(await post([], [{ path: '$.no.place', text: '1' }])).toBe(412);
  expect(await post([a, c], changes)).toBe(200);
  expect(await client.call(['JSON.GET', 'j'])).toBe('{"b":[1],"c":{}}');
});

test.each(['+eval', '-eval'])(
  'a refused change removes nothing, for a user with %s',
  async (right) => {
    await client.call([
      'ACL',
      'SETUSER',
      'editor',
      'reset',
      'on',
      'nopass',
      '~j',
      '~h',
      '+@all',
      right,
    ]);
    onTestFinished(async () => void (await client.call(['ACL', 'DELUSER', 'editor'])));
    const post = (path: string, change: unknown) => ask(path, change, 'editor:x');
    await client.call(['JSON.SET', 'j', '$', '{"old":1,"n":0}']);
    const expected = [{ path: '$.old', text: '1' }];
    const renaming = (text: string) => ({
      expected,
      changes: [
        { path: '$.old', text: null },
        { path: '$.n', text: '7' },
        { path: '$.new', text },
      ],
    });
    const tooDeep = renaming('['.repeat(128) + ']'.repeat(128));
    expect((await post('document?key=j&ttlMs=90000', tooDeep)).status).toBe(400);
    expect(
      await client.callAll([
        ['JSON.GET', 'j'],
        ['TTL', 'j'],
      ]),
    ).toEqual(['{"old":1,"n":0}', -1]);
    expect((await post('document?key=j', renaming('1'))).status).toBe(200);
    expect(await client.call(['JSON.GET', 'j'])).toBe('{"n":7,"new":1}');
    expect((await post('document?key=other', renaming('1'))).body).toMatchObject({
      detail: 'the user editor may not write the key other in database 0',
    });

    await client.call('FT.CREATE texts PREFIX 1 h SCHEMA new TEXT'.split(' '));
    await client.call(['HSET', 'h', 'old', 'x']);
    const [element] = await walk('key=h');
    const rename = (value: string) =>
      post('elements?key=h', { ...element, op: 'replace', words: [btoa('new'), btoa(value)] });
    const tooLong = Array.from({ length: 200_000 }, (_, at) => `w${at}`).join(' ');
    expect(JSON.stringify((await rename(tooLong)).body)).toContain('DOCUMENT_TOO_LARGE');
    expect(await client.call(['HKEYS', 'h'])).toEqual(['old']);
    expect((await rename('y')).status).toBe(200);
    expect(await client.call(['HKEYS', 'h'])).toEqual(['new']);
  },
);

test.each([
  [
    ['HSET', 'k', 'a', 'x'],
    ['HINCRBY', 'k', 'z', 1],
    ['b', 'y'],
  ],
  [['RPUSH', 'k', 'a'], ['RPUSH', 'k', 'z'], ['b']],
  [['SADD', 'k', 'a'], ['EXPIRE', 'k', 1000], ['b']],
  [['ZADD', 'k', '1e21', 'a'], ['ZINCRBY', 'k', 1, 'z'], ['b']],
])('after %j, the element is edited while %j never pauses', async (first, busy, words) => {
  await client.call(first);
  const [element] = await walk('key=k');
  let isWanted = true;
  const writers = [1, 2, 3, 4].map(async () => {
    while (isWanted) await client.call(busy);
  });
  const change = { ...element, op: 'replace', words: words.map((word) => btoa(word)) };
  const { status } = await ask('elements?key=k', change);
  isWanted = false;
  await Promise.all(writers);
  expect(status).toBe(200);
  expect(namesOf(await walk('key=k')).filter((name) => name !== 'z')).toEqual(['b']);
});
