/** One node with two groups of keys. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ApexClient } from '../../../clients/js/apex_kv.mjs';
import { DEFAULT_SETTINGS } from '../../core/settings.ts';
import { Stage } from '../../runtime/testing/stage.ts';

const stage = new Stage();
const db = 2;
let client: ApexClient;
/** A name in the other group than that of `{a}`. */
let far = '';

async function post(op: string, key: string, to: string): Promise<number> {
  const query = new URLSearchParams({ key, to, db: `${db}` });
  const url = stage.url(`/api/v1/${op}?${query}`);
  return (await fetch(url, { method: 'POST', headers: { 'x-apex-kv': '1' } })).status;
}

beforeAll(async () => {
  await stage.open();
  const settings = { ...DEFAULT_SETTINGS, groupCount: 3, quotaBytes: 2 ** 20 };
  await stage.boot(1, { knobs: { settings, replicas: 1 } });
  client = new ApexClient(stage.hostPort, { timeoutMs: 60_000 });
  await client.put('{a}', '');
  for (let tag = 0; far === ''; tag++) {
    const error = await client.call(['COPY', '{a}', `{${tag}}`]).catch(({ code }) => code);
    if (error === 'CROSSSLOT') far = `{${tag}}`;
  }
});
afterAll(async () => {
  await client.close();
  await stage.close();
});

test.each(['its group', 'another group'])(
  'a key is copied and renamed to %s with its expiry, and replaces nothing',
  async (place) => {
    const [key, tag] = [`{a} ${place}`, place === 'its group' ? '{a}' : far];
    await client.callAll(
      [
        ['HSET', key, 'f', 'v'],
        ['EXPIRE', key, 3600],
      ],
      { db },
    );
    expect(await post('copy', key, `${tag}copy`)).toBe(200);
    expect(await post('rename', key, `${tag}copy`)).toBe(412);
    expect(await post('rename', key, `${tag}new`)).toBe(200);
    expect(await post('copy', key, `${tag}late`)).toBe(404);
    for (const name of [`${tag}copy`, `${tag}new`]) {
      expect(await client.call(['HGET', name, 'f'], { db })).toBe('v');
      expect(await client.ttl(name, { db })).toBeGreaterThan(0);
    }
  },
);

test('a key without expiry gets none in another group', async () => {
  await client.put('{a}lasting', 'v', { db });
  expect(await post('rename', '{a}lasting', `${far}lasting`)).toBe(200);
  expect(Number(await client.call(['TTL', `${far}lasting`], { db }))).toBe(-1);
});
