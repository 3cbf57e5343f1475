/** `kv import` with append-only files. test/system/redis/rdb-files.ts has those of real servers. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { LoneNode } from '../../backup/testing/backup-stage.ts';
import { dump, EVERY_TYPE } from '../../cli/testing/every-type.ts';
import { kv } from '../../cli/testing/file-commands.ts';
import { USUAL_NAMED } from '../../core/named-settings.ts';
import { encodeCommands } from '../../core/protocol/resp/client.ts';

const commands = (...lines: string[]): Buffer =>
  Buffer.from(encodeCommands(lines.map((line) => line.split(' '))));

function store(node: LoneNode, files: Record<string, string | Buffer>): void {
  mkdirSync(join(node.directory, 'redis/appendonlydir'), { recursive: true });
  for (const [name, bytes] of Object.entries(files))
    writeFileSync(join(node.directory, name), bytes);
}

/** `gone` is overdue while later commands use it. */
const FIRST = ['SELECT 15', 'SET gone 1 PXAT 5', 'INCR gone', 'SET kept 1 PXAT 5', 'PERSIST kept'];
const SECOND = [
  'MULTI',
  'RPUSH q:a:1 x y',
  'LMOVE q:a:1 q:a:2 LEFT LEFT',
  'SET b 1',
  'EXEC',
  'RENAME b d',
];

test('a folder, a file with a preamble and its gzipped form give the data of their commands', async () => {
  const node = await LoneNode.boot({
    groupCount: 3,
    named: { ...USUAL_NAMED, tagPatterns: 'q:*:' },
  });
  await node.run(...EVERY_TYPE);
  await kv(node, 'export base.rdb');
  await node.run('RPUSH q:a:1 y', 'RPUSH q:a:2 x', 'SET d 1');
  await node.client.call(['SET', 'kept', 1], { db: 15 });
  const wanted = await dump(node.client);
  const base = readFileSync(join(node.directory, 'base.rdb'));
  const whole = Buffer.concat([base, commands(...FIRST, 'SELECT 0', ...SECOND)]);
  store(node, {
    'redis/appendonlydir/a b.manifest':
      '\ufeff# saved on Windows\r\nfile old seq 1 type h\r\nfile "a b.2.incr.aof" seq 2 type i startoffset 7\r\n' +
      'file a.3.incr.aof seq 3 type i\r\nfile a.4.incr.aof seq 4 type i\r\nseq 2 file a.2.base.rdb type b',
    'redis/appendonlydir/a.2.base.rdb': base,
    'redis/appendonlydir/a b.2.incr.aof': Buffer.concat([
      Buffer.from('#TS:1\r\n'),
      commands(...FIRST),
    ]),
    'redis/appendonlydir/a.3.incr.aof': commands(...SECOND),
    'redis/appendonlydir/a.4.incr.aof': '',
    'whole.aof': whole,
    nameless: gzipSync(whole),
  });
  expect((await kv(node, 'import redis')).said).toContain('holds keys already');
  for (const name of ['redis', 'whole.aof', 'nameless']) {
    await node.run('FLUSHALL');
    const said = 'replayed 12 keys and 8 commands\n';
    expect(await kv(node, `import ${name}`)).toEqual({ exit: 0, listed: '', said });
    expect(await dump(node.client)).toEqual(wanted);
  }
});

test('a fault is named with its place before anything is written, and a cut tail can be skipped', async () => {
  const node = await LoneNode.boot();
  const good = commands('SET a 1');
  const open = Buffer.concat([good, commands('MULTI', 'SET b 1')]);
  const cut = 'it ends inside a command or a transaction';
  const advice = `${cut}. --skip-cut-tail leaves that out, as Redis does`;
  const faults: [string, string | Buffer, string][] = [
    ['a.aof', open.subarray(0, 30), `a.aof, byte 27: ${advice}`],
    ['open', open, `open, byte 27: ${advice}`],
    [
      'a.aof',
      Buffer.concat([good, Buffer.alloc(9)]),
      "a.aof, byte 27: this is no command in Redis' protocol",
    ],
    [
      'a.aof',
      commands('SET a 1', 'TS.ADD b 1 1'),
      'a.aof, byte 27: a cluster cannot carry out the command TS.ADD b',
    ],
    ['a.aof', 'REDIS0011\x00\x01', 'a.aof, byte 11: it ends too early'],
    ['A.MANIFEST', 'file open seq 1 type b\nfile a.aof seq 1 type i', `open, byte 27: ${cut}`],
    [
      'a.manifest',
      'file open seq 1 type i\nfile open seq 1 type i',
      'a.manifest, line 2: its files are out of order',
    ],
    [
      'a.manifest',
      'file ../open seq 1 type b',
      'a.manifest, line 1: it is not like "file NAME seq NUMBER type b"',
    ],
  ];
  for (const [name, bytes, fault] of faults) {
    store(node, { [name]: bytes });
    const said = `error: ${fault}. Nothing was imported.\n`;
    expect(await kv(node, `import ${name}`)).toEqual({ exit: 1, listed: '', said });
  }
  store(node, { 'a.manifest': 'file lost seq 1 type b', 'a.1.incr.aof': good });
  expect((await kv(node, 'import a.manifest')).said).toMatch(/^error: cannot read lost: ENOENT/);
  expect((await kv(node, 'import a.1.incr.aof')).said).toContain('has only a part of the data');
  const zipped = ['b.1.incr.aof.gz', 'b.1.base.aof.gz', 'b.manifest.gz'];
  store(node, Object.fromEntries(zipped.map((name) => [`redis/${name}`, gzipSync(good)])));
  for (const name of ['', ...zipped]) {
    expect((await kv(node, `import redis/${name}`)).said).toContain('gunzip -r');
  }
  expect(await node.run('DBSIZE')).toBe(0);

  expect(await kv(node, 'import open --skip-cut-tail')).toEqual({
    exit: 0,
    listed: 'open\tcut tail\t42 bytes from byte 27 on\n',
    said: 'replayed 0 keys and 1 command; skipped a cut tail\n',
  });
  expect(await node.run('KEYS *')).toEqual(['a']);
});

test('a replay that fails leaves the cluster empty and open, and one that follows Redis is left alone', async () => {
  const node = await LoneNode.boot();
  store(node, { 'a.aof': commands('SET a 1', 'LPUSH a 1') });
  const { exit, said } = await kv(node, 'import a.aof');
  expect([exit, said]).toEqual([
    1,
    expect.stringMatching(/^the cluster is empty again in Redis' API\nerror: .*WRONGTYPE/),
  ]);
  expect(await node.run('SET b 1', 'KEYS *')).toEqual(['b']);
  await node.run('DEL b', 'FOLLOW BEGIN 0 other_1');
  expect((await kv(node, 'import a.aof')).said).toContain('the cluster follows a source');
});
