/** `kv export` and `kv import FILE` against a real node that has TLS and users. */
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { ApexClient, type Word } from '../../../clients/js/apex_kv.mjs';
import * as exporting from '../../cli/export.ts';
import * as importing from '../../cli/import.ts';
import { runQuietly } from '../../cli/testing/captured.ts';
import { closedStageOfAll } from '../../cli/testing/closed-stage.ts';
import { clientOptionsOf } from '../../client/access.ts';
import { addressText } from '../../client/address.ts';
import { tlsFileFlags } from '../../runtime/testing/certificates.ts';

const stage = closedStageOfAll(1);
let client: ApexClient;

beforeAll(async () => {
  const access = clientOptionsOf(await stage.access('admin'));
  client = new ApexClient([stage.address(1)], { ...access, timeoutMs: 60_000 });
});
afterAll(() => client.close());
beforeEach(async () => {
  await client.call(['FLUSHALL']);
});

const pathOf = (name: string): string => join(stage.directory, name);
const linesOf = (name: string): string[] =>
  readFileSync(pathOf(name), 'utf8').trimEnd().split('\n');

async function kv(line: string, user = 'admin'): Promise<{ exit: unknown; text: string }> {
  const [command, name, ...flags] = line.split(' ');
  const access = tlsFileFlags(await stage.authority.user(user));
  const cluster = ['--nodes', addressText(stage.address(1)), '--timeout', '1m', ...access];
  const args = [command!, pathOf(name!), ...flags, ...cluster];
  const { exit, said } = await runQuietly([exporting, importing], args);
  return { exit, text: said };
}

const BINARY = Buffer.of(0xff, 0, 13, 10);
const numbers = Array.from({ length: 2500 }, (_, at) => at);

/** Exports, empties the cluster, imports, and expects the same replies as before. */
async function roundTrip(name: string, reads: Word[][], db: number): Promise<void> {
  const before = await client.callAll(reads, { db, raw: true });
  expect(await kv(`export ${name}`)).toMatchObject({ exit: 0 });
  await client.call(['FLUSHALL']);
  expect(await kv(`import ${name}`)).toMatchObject({ exit: 0 });
  expect(await client.callAll(reads, { db, raw: true })).toEqual(before);
}

test.each(['all.jsonl', 'all.csv', 'all.tsv'])('%s keeps every byte of a string', async (name) => {
  const texts = [
    '',
    '=1+1',
    "'007",
    ' a ',
    'a\r\nb',
    'a\nb',
    '";,',
    'a\tb',
    '\ufeff',
    '\u2028',
    'key',
    BINARY,
  ];
  const expiry = (at: number) => ['PXAT', at === 0 ? 2 ** 52 : 4e12 + at];
  await client.callAll(
    texts.map((text, at) => ['SET', text, text, ...expiry(at)]),
    { db: 7 },
  );
  const reads = texts.flatMap((text) => [
    ['GET', text],
    ['PEXPIRETIME', text],
  ]);
  await roundTrip(name, [...reads, ['DBSIZE']], 7);
  expect(statSync(pathOf(name)).mode & 0o777).toBe(0o600);
});

test('a large collection has several lines, and a file that is cut off changes nothing', async () => {
  await client.callAll([
    ['RPUSH', 'l', ...numbers],
    ['PEXPIREAT', 'l', 4e12],
  ]);
  await roundTrip(
    'large.jsonl',
    [
      ['LRANGE', 'l', 0, -1],
      ['PEXPIRETIME', 'l'],
    ],
    0,
  );
  const lines = linesOf('large.jsonl');
  expect(lines.length).toBeGreaterThan(2);
  writeFileSync(pathOf('cut.jsonl'), ['{"key":"new","value":""}', ...lines.slice(0, 2)].join('\n'));
  expect(await kv('import cut.jsonl')).toEqual({
    exit: 1,
    text: expect.stringMatching(/line 3: .*cut off\. Nothing was imported/),
  });
  expect(await client.count()).toBe(1);
});

test('a queue that grows during an export is read at one moment, and is no gap', async () => {
  await client.call(['RPUSH', 'l', ...numbers]);
  let result: unknown = null;
  void kv('export busy.jsonl').then(
    (it) => (result = it),
    (error) => (result = error),
  );
  while (result === null) await client.call(['LPUSH', 'l', 'job']);
  expect(result).toMatchObject({ exit: 0 });
});

test('fields keep their expiry, in a small hash and in a large one', async () => {
  const pairs = numbers.flatMap((number) => [number, 'v'.repeat(200)]);
  await client.callAll([
    ['HSET', 'small', 'a', '1', BINARY, '2', 'c', '3'],
    ['HPEXPIREAT', 'small', 4e12, 'FIELDS', 1, BINARY],
    ['HSETEX', 'large', 'PXAT', 4e12, 'FIELDS', numbers.length, ...pairs],
    ['HPEXPIREAT', 'large', 2 ** 52, 'FIELDS', 1, 7],
    ['PEXPIREAT', 'large', 5e12],
  ]);
  const reads = [
    ['HGETALL', 'small'],
    ['HPEXPIRETIME', 'small', 'FIELDS', 3, 'a', BINARY, 'c'],
    ['HPEXPIRETIME', 'large', 'FIELDS', numbers.length, ...numbers],
    ...['HLEN large', 'PEXPIRETIME large', 'PEXPIRETIME small'].map((line) => line.split(' ')),
  ];
  await roundTrip('fields.jsonl', reads, 0);
  expect(linesOf('fields.jsonl').join()).toContain('"2","2096-10-02T07:06:40.000Z"],["c","3"]');
});

test('an import drops expired fields, even if they are the whole start of a large hash', async () => {
  const old = numbers.map((number) => [number, 'v'.repeat(200), '2001-01-01T00:00:00Z']);
  const lines = [
    { key: 'gone', value: old.slice(0, 2) },
    { key: 'large', value: old, more: true },
    { key: 'large', value: [['kept', 'v']] },
  ].map((line) => JSON.stringify({ type: 'hash', ...line }));
  writeFileSync(pathOf('old.jsonl'), lines.join('\n'));
  expect((await kv('import old.jsonl')).text).toContain('imported 1 key, and left out 1 that');
  expect(
    await client.callAll([
      ['KEYS', '*'],
      ['HKEYS', 'large'],
    ]),
  ).toEqual([['large'], ['kept']]);
});

test('CSV names the collections that it leaves out', async () => {
  await client.callAll([
    ['SET', 'a', '007'],
    ['SADD', 'tags', 'x'],
  ]);
  expect(await kv('export some.csv --delimiter semicolon')).toEqual({
    exit: 1,
    text: expect.stringMatching(/skipped the set tags.*jsonl.*exported 1 key\n.*keys \(1\)/s),
  });
  expect(linesOf('some.csv')[1]).toBe("0;a;'007;;");
});

test('an export has only the keys that match, and that its user may read', async () => {
  await stage.run(
    'ACL',
    'SETUSER',
    'narrow',
    'on',
    '~a*',
    '~ab*',
    '%R~one',
    '%W~w*',
    '+@all',
    '-@admin',
  );
  await client.call([
    'MSET',
    ...['a1', 'ab2', 'one', 'one2', 'w1', 'x*'].flatMap((key) => [key, '']),
  ]);
  const keysOf = async (flags: string, user: string) => {
    expect(await kv(`export some.jsonl ${flags}`.trim(), user)).toMatchObject({ exit: 0 });
    return linesOf('some.jsonl')
      .map((line) => JSON.parse(line).key)
      .sort();
  };
  const whole = await keysOf('', 'admin');
  expect(await kv('export some.jsonl', 'narrow')).toEqual({
    exit: 1,
    text: expect.stringMatching(/not read all .* database 0.*stays as it was.*missing keys\n$/s),
  });
  expect(linesOf('some.jsonl')).toHaveLength(whole.length);
  expect(await keysOf('--prefix a', 'narrow')).toEqual(['a1', 'ab2']);
  expect(await keysOf('--allow-missing keys', 'narrow')).toEqual(['a1', 'ab2', 'one']);
  expect(await keysOf('--match *2 --allow-missing keys', 'narrow')).toEqual(['ab2']);
  expect(await keysOf('--prefix x*', 'admin')).toEqual(['x*']);
  expect(await kv('export none.jsonl --prefix w', 'narrow')).toMatchObject({ exit: 7 });
  expect(readdirSync(stage.directory).filter((name) => name.startsWith('none'))).toEqual([]);
  expect(await kv('import some.jsonl', 'narrow')).toMatchObject({ exit: 7 });
});

test('what a file cannot hold is a gap, also for a user who may not list it', async () => {
  await stage.run('ACL', 'SETUSER', 'reader', 'on', '~*', '+@read');
  await client.call(['XADD', 'x', 'IDMP', 'producer', 'message', '*', 'f', 'v']);
  expect((await kv('export gaps.jsonl')).text).toMatch(/key x in database 0 lacks the messages/);
  await client.call(['FLUSHALL']);
  expect((await kv('export gaps.jsonl', 'reader')).exit).toBe(0);
  await client.call(['INDEX', 'ADD', 'user:']);
  await client.call(['FT.CREATE', 'books', 'SCHEMA', 't', 'TAG']);
  for (const [name, parts] of [
    ['gaps.jsonl', 'indexes'],
    ['gaps.csv', 'indexes,search-indexes'],
  ]) {
    for (const user of ['admin', 'reader']) {
      const { exit, text } = await kv(`export ${name}`, user);
      expect([exit, /--allow-missing (.*)/.exec(text)?.[1]]).toEqual([1, parts]);
      expect((await kv(`export ${name} --allow-missing ${parts}`, user)).exit).toBe(0);
    }
  }
  await client.call(['INDEX', 'REMOVE', 'user:']);
});

test('the keys of a lease are a gap of an export, and a lock is none', async () => {
  const token = (await client.call(['LEASE', 'GRANT', 'web/lease', 600_000])) as number;
  await client.callAll([
    ['LEASE', 'ATTACH', 'web/lease', token, 3, 'web/up', 'web/left', 'secret'],
    ['MSET', 'web/up', '', 'web/left', '', 'secret', ''],
  ]);
  await client.call(['LEASE', 'GRANT', 'web/lock', 600_000]);
  await client.put('web/left', 'without the lease');
  await stage.run('ACL', 'SETUSER', 'web', 'on', '~web/*', '+@read');
  for (const [flags, user, count] of [
    ['', 'admin', 2],
    [' --prefix web/', 'web', 1],
    [' --match web/???t', 'admin', 0],
    [' --match web/*[pt]', 'admin', 1],
  ] as const) {
    const { exit, text } = await kv(`export web.jsonl${flags}`, user);
    expect([exit, text.split('skipped the leased key').length - 1]).toEqual([
      Math.sign(count),
      count,
    ]);
    const accepted = await kv(`export web.jsonl${flags} --allow-missing leased-keys`, user);
    expect(accepted.exit).toBe(0);
    expect(linesOf('web.jsonl').map((line) => JSON.parse(line).key)).toEqual(['web/left']);
  }
  const web = new ApexClient([stage.address(1)], clientOptionsOf(await stage.access('web')));
  const all = web.call(['LEASE', 'KEYS', 'web/lease', '']).finally(() => web.close());
  await expect(all).rejects.toMatchObject({ code: 'FORBIDDEN' });
});

test('an import takes a database and a pattern, the last of equal keys, and no expired one', async () => {
  const rows = ['key,value,expires_at', 'a,1', 'a,2', 'ab,old,2001-01-01T00:00Z', 'b,3'];
  writeFileSync(pathOf('rows.csv'), rows.join('\n'));
  expect(await kv('import rows.csv --dry-run')).toMatchObject({ exit: 0 });
  expect(await client.count()).toBe(0);
  expect((await kv('import rows.csv --db 2 --match a*')).text).toContain('1 that had expired');
  expect(await client.getMany(['a', 'ab', 'b'], { db: 2 })).toEqual(['2', null, null]);
});

test('Bloom filters keep their bits, whether empty, small or of many chunks', async () => {
  await client.callAll([
    ['BF.RESERVE', 'empty', 0.1, 5, 'NONSCALING'],
    ['BF.MADD', 'small', ...numbers],
    ['BF.INSERT', 'large', 'CAPACITY', 1e8, 'ERROR', 1e-9, 'ITEMS', ...numbers],
    ['PEXPIREAT', 'small', 4e12],
  ]);
  const dumps = ['empty', 'small', 'large'].map((key) => ['DUMP', key]);
  await roundTrip('filters.jsonl', [...dumps, ['PEXPIRETIME', 'small']], 0);
});
