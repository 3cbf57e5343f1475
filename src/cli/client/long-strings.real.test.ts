/** Long strings by HTTP, `kv` and the JavaScript client, at a follower of three real nodes. */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import type { OutgoingHttpHeaders } from 'node:http';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { ApexClient, type ClientOptions } from '../../../clients/js/apex_kv.mjs';
import { RespConnection } from '../../client/resp-connection.ts';
import { logicalBytes } from '../../core/engine/totals.ts';
import { type Member, until } from '../../runtime/testing/cluster.ts';
import { askHttp, beginHttp } from '../../runtime/testing/http.ts';
import { MAIN } from '../../runtime/testing/main-file.ts';
import { stageOfAll } from '../../runtime/testing/stage.ts';
import { Console } from './console.ts';

const stage = stageOfAll(3, { knobs: { electionTimeoutMs: 3_000, requestTimeoutMs: 60_000 } });
const CHANGE = { 'x-apex-kv': '1' };
const VALUE = randomBytes(40_000_000);
/** It is just too long for a record. */
const LONG = VALUE.subarray(0, 8 * 1024 * 1024 + 1);

const groupOf = ({ daemon }: Member) => daemon.node.state.groups[0]!;
const follower = () => stage.members.find((it) => groupOf(it).raft.role !== 'leader')!;
const address = () => `127.0.0.1:${follower().listeners.ports.port}`;
const usedBytes = () => logicalBytes(groupOf(follower()).store);

const put = (path: string, headers: OutgoingHttpHeaders, body: Buffer) =>
  askHttp(follower(), `PUT /api/v1/kv/${path}`, { ...CHANGE, ...headers }, body);

function open(options: ClientOptions = {}): ApexClient {
  const patience = { timeoutMs: 90_000, stallTimeoutMs: 90_000, connectTimeoutMs: 90_000 };
  const client = new ApexClient(address(), { ...patience, redirects: false, ...options });
  onTestFinished(() => client.close());
  return client;
}

async function shownBy(line: string): Promise<string> {
  const connector = { client: open(), openResp: async () => stage.connect() };
  return (await new Console(connector).run(line)).text;
}

test('HTTP puts and gets 40 MB, with its conditions, its expiry and its database', async () => {
  const stored = await put('http?db=2&ttlMs=3600000', { 'if-none-match': '*' }, VALUE);
  expect(stored.status).toBe(200);
  expect((await put('http?db=2', { 'if-none-match': '*' }, LONG)).status).toBe(412);
  const { request, response } = beginHttp(follower(), 'GET /api/v1/kv/http?db=2');
  request.end();
  const answer = await response;
  expect(answer.headers.etag).toBe(stored.headers.etag);
  expect(Number(answer.headers['x-apex-ttl-ms'])).toBeGreaterThan(0);
  // The body is that of the revision in its ETag, also after another write.
  const replaced = await put('http?db=2', { 'if-match': stored.headers.etag }, LONG);
  expect(replaced.status).toBe(200);
  expect((await buffer(answer)).equals(VALUE)).toBe(true);
  expect((await open({ db: 2 }).getBytes('http'))!.equals(LONG)).toBe(true);
});

test('kv sets 40 MB from a file and prints them, and the console shows their start', async () => {
  const file = join(stage.directory, 'value');
  writeFileSync(file, VALUE);
  const kv = async (...words: string[]) => {
    const child = spawn(process.execPath, [MAIN, 'client', address(), '--timeout=90s', ...words]);
    const [output, [exit]] = await Promise.all([buffer(child.stdout), once(child, 'close')]);
    expect(exit).toBe(0);
    return output;
  };
  await kv('--files', 'SET', 'file', `@${file}`, 'EX', '3600');
  expect((await kv('-o', 'raw', 'GET', 'file')).equals(VALUE)).toBe(true);
  expect(await shownBy('GET file')).toContain('of 40000000 bytes');
  const head = await askHttp(follower(), 'HEAD /api/v1/kv/file');
  expect(head.headers['content-length']).toBe('40000000');
});

test('an aborted upload and a failed condition leave no pieces', async () => {
  const client = open();
  await client.put('kept', 'old');
  await until(async () => (await client.get('kept', { stale: true })) === 'old');
  const before = usedBytes();
  const headers = { ...CHANGE, 'content-length': VALUE.length };
  const { request, response } = beginHttp(follower(), 'PUT /api/v1/kv/kept', headers);
  response.catch(() => {});
  request.write(LONG);
  await until(() => usedBytes() > before + LONG.length / 2);
  request.destroy();
  expect(await client.putIf('kept', LONG, { is: 'absent' })).toBe(null);
  await until(() => usedBytes() === before);
  expect(await client.get('kept')).toBe('old');
});

test('a transaction puts two long strings, also after a redirect', async () => {
  const client = open({ redirects: true });
  const puts = ['a', 'b'].map(
    (key, at) => ({ op: 'put', key, value: VALUE.subarray(at, 9e6) }) as const,
  );
  const { revision } = await client.transaction([], puts);
  for (const { key, value } of puts) {
    const entry = (await client.getEntry(key))!;
    expect([entry.revision, entry.value.equals(value)]).toEqual([revision, true]);
  }
  expect(await client.send({ op: 'put', key: 'a', value: LONG })).toMatchObject({ status: 'OK' });
});

test('a long field is listed and opened by its start', async () => {
  const resp = new RespConnection(stage.address(), { timeoutMs: 90_000 });
  onTestFinished(() => resp.close());
  await resp.call('HSET', 'hash', 'field', VALUE.subarray(0, 16e6));
  const ask = async (query: string) =>
    JSON.parse((await askHttp(follower(), `GET /api/v1/elements?key=hash${query}`)).text);
  const [{ ref, digest }] = (await ask('')).elements;
  const [, word] = (await ask(`&ref=${ref}&digest=${digest}`)).words;
  expect(word).toEqual({ bytes: 16e6, base64: VALUE.toString('base64', 0, 8192) });
  expect(await shownBy('HGETALL hash')).toContain('cut here');
});

test('each refusal names its limit or its right, and the connection goes on', async () => {
  const client = open();
  await expect(client.call(['LPUSH', 'list', LONG])).rejects.toThrow(/may exceed 8388608 bytes/);
  await client.call(['ACL', 'SETUSER', 'app', 'on', '>secret', '~app:*', '+@all']);
  const app = open({ user: 'app', password: 'secret' });
  await expect(app.put('other', LONG)).rejects.toThrow(/FORBIDDEN/);
  expect(await app.call(['SET', 'app:key', LONG, 'NX'])).toBe('OK');
  const authorization = `Basic ${btoa('app:secret')}`;
  expect((await put('other', { authorization }, LONG)).status).toBe(403);
  const resp = new RespConnection(stage.address(), { timeoutMs: 90_000 });
  onTestFinished(() => resp.close());
  await resp.call('CONFIG', 'SET', 'proto-max-bulk-len', '10000000');
  await client.put('after', 'the setting');
  await until(async () => (await client.get('after', { stale: true })) !== null);
  const limit = /proto-max-bulk-len is 10000000 bytes, and the value has 40000000/;
  await expect(client.put('key', VALUE)).rejects.toThrow(limit);
  expect(await put('key', {}, VALUE)).toMatchObject({
    status: 413,
    text: expect.stringMatching(limit),
  });
});
