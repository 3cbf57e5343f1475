/** `kv export` and `kv import` with RDB files. test/system/redis/rdb-files.ts has real servers. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { LoneNode } from '../../backup/testing/backup-stage.ts';
import { dump, EVERY_TYPE } from '../../cli/testing/every-type.ts';
import { kv } from '../../cli/testing/file-commands.ts';
import { moduleIdOf } from '../../core/rdb/modules.ts';

const LEFT_OUT = 'note: the file leaves out users, settings and loaded scripts\n';
const LIBRARY = "#!lua name=numbers\nredis.register_function('one', function() return 1 end)";

const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex');

/** A checksum of zeros is not checked. */
const fileOf = (header: string, ...records: (string | Buffer)[]): Buffer =>
  Buffer.concat([
    Buffer.from(header),
    ...[...records, 'ff 0000000000000000'].map((it) => (typeof it === 'string' ? hex(it) : it)),
  ]);

const store = (node: LoneNode, bytes: Buffer): void =>
  writeFileSync(join(node.directory, 'a.rdb'), bytes);

test('every type goes out of three groups and comes back, also gzipped', async () => {
  const node = await LoneNode.boot({ groupCount: 3 });
  const numbers = Array.from({ length: 2500 }, (_, at) => at + 1);
  await node.run(...EVERY_TYPE, ['RPUSH', 'long', ...numbers]);
  await node.client.callAll(numbers.map((at) => ['XADD', 'log', at, 'n', at]));
  await node.run('XGROUP CREATE log g 0', 'XREADGROUP GROUP g c STREAMS log >');
  await node.run('XDEL log 1000 1001 1002 2500');
  // These have blobs, and their order depends on the cluster's seed.
  const long = numbers.slice(0, 600).flatMap((at) => [at, `${at}`.repeat(at)]);
  await node.run(['HSET', 'wide', ...long], ['ZADD', 'ranks', ...long], ['SADD', 'many', ...long]);
  await node.run(['FUNCTION', 'LOAD', LIBRARY]);
  const before = await dump(node.client);
  const count = Object.keys(before).length;
  await node.lease('{l}ease', '{l}eased');
  await node.run('INDEX ADD user:');
  expect(await kv(node, 'export a.rdb')).toEqual({
    exit: 1,
    listed: 'user:\tindex\tleft out of database 0\n',
    said: expect.stringMatching(/leased key {l}eased.*leased keys \(1\)/s),
  });
  expect((await kv(node, 'export a.rdb')).said).toContain('a.rdb stays as it was');
  expect(await kv(node, 'export a.rdb --allow-missing leased-keys,indexes')).toMatchObject({
    exit: 0,
    said: expect.stringContaining(`${LEFT_OUT}exported ${count} keys\n`),
  });
  expect((await kv(node, 'export b.rdb --db 0 --prefix l')).said).toBe('exported 3 keys\n');
  store(node, gzipSync(readFileSync(join(node.directory, 'a.rdb'))));
  await node.run('FLUSHALL', 'FUNCTION FLUSH');
  expect(await kv(node, 'import a.rdb')).toMatchObject({
    exit: 0,
    said: `loaded 1 library of functions\nimported ${count} keys\n`,
  });
  expect(await dump(node.client)).toEqual(before);
  expect(await node.run('FCALL one 1 k')).toBe(1);
});

test('an export lists what a server cannot hold or read', async () => {
  const node = await LoneNode.boot();
  const fields = Array.from({ length: 600 }, (_, at) => [`f${at}`, at]).flat();
  await node.run(['HSETEX', 'h', 'EX', 9999, 'FIELDS', 600, ...fields]);
  await node.client.call(['XADD', 'x', '1-1', 'f', 'v'.repeat(16_378)], { db: 2 });
  await node.client.call(['BF.ADD', 'seen', 'x'], { db: 3 });
  const ofValkey = LIBRARY.replace('redis.', 'server.');
  const ofBoth = ofValkey.replace('numbers\n', 'both\nlocal server = redis ').replace('one', 'two');
  await node.run(['FUNCTION', 'LOAD', ofValkey], ['FUNCTION', 'LOAD', ofBoth]);
  expect(await kv(node, 'export a.rdb')).toEqual({
    exit: 1,
    listed: [
      'numbers\tlibrary\tit says server for redis, so only Valkey may start on this file',
      'h\thash\tits fields no longer expire',
      'x\tstream\tValkey 9.1 and Redis 8.8 cannot read it\tdatabase 2',
      'seen\tBloom filter\tleft out, because the Bloom filters of Redis have another hash function\tdatabase 3\n',
    ].join('\n'),
    said: expect.stringMatching(/exported 2 keys\n.*: functions \(1\), keys \(3\)/),
  });
  expect((await kv(node, 'import a.rdb')).exit).toBe(0);
  expect(await node.run('HTTL h FIELDS 1 f7')).toEqual([-1]);
  expect(await node.run('HLEN h')).toBe(600);
});

test('released entries and producers come back from a file for Redis 8, and in part from others', async () => {
  const node = await LoneNode.boot();
  await node.run(...[1, 2, 3].map((id) => `XADD x ${id} f v`), 'XGROUP CREATE x g 0');
  await node.run('XNACK x g FATAL IDS 3 3 1 2 FORCE', 'XCFGSET x IDMP-DURATION 9999');
  await node.run(`XDEL x 2 ${await node.run('XADD x IDMP p m * f v')}`);
  const payload = () => node.client.call(['DUMP', 'x'], { raw: true });
  const [before, pending] = [await payload(), await node.run('XPENDING x g - + 9')];
  expect(await kv(node, 'export old.rdb')).toMatchObject({
    exit: 1,
    listed: 'x\tstream\twhat XNACK and idempotent XADD have stored needs --redis-8\n',
  });
  await node.run('HSETEX h PXAT 4000000000000 FIELDS 1 f v');
  for (const file of ['new.rdb --redis-8', 'a.jsonl --allow-missing keys'])
    expect((await kv(node, `export ${file}`)).exit).toBe(0);
  const load = async (file: string): Promise<void> => {
    await node.run('FLUSHALL');
    expect((await kv(node, `import ${file}`)).exit).toBe(0);
  };
  await load('new.rdb');
  expect(await payload()).toEqual(before);
  expect(await node.run('HPEXPIRETIME h FIELDS 1 f')).toEqual([4_000_000_000_000]);
  await load('a.jsonl');
  expect(await node.run('XPENDING x g - + 9')).toEqual(pending);
  expect(JSON.stringify(await dump(node.client))).toContain('"idmp-duration":"9999"');
  await load('old.rdb');
  expect(await node.run('XPENDING x g')).toEqual([3, '1-0', '3-0', [['', '3']]]);
});

test('a faulty file is named with its place, and nothing is written', async () => {
  const node = await LoneNode.boot();
  await node.run('SET k value');
  await kv(node, 'export a.rdb');
  await node.run('FLUSHALL');
  const good = readFileSync(join(node.directory, 'a.rdb'));
  const faults: [Buffer, string][] = [
    [good.subarray(0, 17), 'byte 15: it ends too early, in the key k'],
    [good.subarray(0, -9), 'byte 20: it ends too early'],
    [Buffer.from(good).fill('V', 15, 16), 'byte 29: its checksum is wrong'],
    [gzipSync(good).subarray(0, -4), 'byte 29: gzip reports: unexpected end of file'],
    [Buffer.concat([good, Buffer.from('more')]), 'byte 33: bytes follow its end'],
    [fileOf('REDIS0016'), 'byte 9: it has version 16, which is newer than those known here'],
    [
      fileOf('REDIS0011', '00 016b 0176', '40 016b'),
      'byte 17: a value has the unknown encoding 64',
    ],
    [Buffer.from('key,value\n'), 'byte 0: it does not start as an RDB file does'],
  ];
  for (const [bytes, fault] of faults) {
    store(node, bytes);
    const said = `error: a.rdb, ${fault}. Nothing was imported.\n`;
    expect(await kv(node, 'import a.rdb')).toEqual({ exit: 1, listed: '', said });
  }
  const tar = Buffer.concat([
    Buffer.alloc(257).fill('dump.rdb', 0, 8),
    Buffer.from('ustar\0'),
    good,
  ]);
  const packed: [string, Buffer, string][] = [
    ['a.rdb.gz', Buffer.alloc(0), 'it does not start as an RDB file does'],
    ['a.rdb.gz', gzipSync(''), 'it does not start as an RDB file does'],
    ['a.rdb.zst', hex('28b52ffd 0458'), 'Unpack it first'],
    ['a.tar', tar, 'Unpack it first'],
  ];
  for (const [name, bytes, fault] of packed) {
    writeFileSync(join(node.directory, name), bytes);
    expect((await kv(node, `import ${name}`)).said).toContain(fault);
  }
  expect(await node.run('DBSIZE')).toBe(0);
});

test('what a cluster cannot hold is listed, and the rest is imported', async () => {
  const node = await LoneNode.boot();
  const module = '81 45e25238df912c00 02 07 05 0161 04 0000000000000000 00';
  const large = Buffer.concat([hex('80 00800001'), Buffer.alloc(0x80_0001)]);
  const file = fileOf(
    'REDIS0014',
    ...['fa 0161 0162', 'f4 01 02 03', 'fb 02 00', `f7 ${module}`],
    // An unused module stores only a count of 0.
    'f7 81 b1c76dca97b4d001 02 02 02 00 00',
    ...['f8 05', 'f9 07', '00 0161 0176', `07 016d ${module}`, '1c 0172 01 00 05 03 0178'],
    ...['fc 0100000000000000', `07 0165 ${module}`, 'fd 01000000 00 0165 0176', '02 0130 00'],
    `07 0166 81 ${moduleIdOf('MBbloom--', 4).toString(16)} 02 01 00`,
    // Its first page is under way when the large member comes.
    ...['02 016c 43ea', '0178'.repeat(1001), large],
    ...['fe 10', '00 0162 0176'],
  );
  store(node, Buffer.concat([file, Buffer.from('0f'.repeat(20))]));
  const listed = [
    'ReJSON-RL\tmodule\tdata outside its keys',
    'm\tJSON document\tanother format of the JSON module',
    'r\tarray\ttype of Redis 8.8',
    'f\tBloom filter\ta Bloom filter with another hash function; add its items again',
    'l\tset\tmember or field name over 8 MiB',
    'b\tstring\tdatabase over 15\tdatabase 16\n',
  ].join('\n');
  expect(await kv(node, 'import a.rdb --dry-run')).toMatchObject({ exit: 1, listed });
  expect(await kv(node, 'import a.rdb')).toEqual({
    exit: 1,
    listed,
    said: expect.stringMatching(/had expired; skipped 6\n.*module data \(3\), keys \(3\)/),
  });
  expect(Object.keys(await dump(node.client))).toEqual(['0 a']);
  expect(await kv(node, 'import a.rdb --match a')).toMatchObject({ exit: 0, listed: '' });
});

test("a JSON document in Redis 8.8's form is imported", async () => {
  const node = await LoneNode.boot();
  const id = moduleIdOf('ReJSON-RL', 4).toString(16);
  store(node, fileOf('REDIS0014', `07 016a 81 ${id} 05 0a a1 6176 d855 44 cdcccc3d 00`));
  expect(await kv(node, 'import a.rdb')).toMatchObject({ exit: 0, listed: '' });
  expect(await node.run('JSON.GET j')).toBe('{"v":[0.1]}');
});
