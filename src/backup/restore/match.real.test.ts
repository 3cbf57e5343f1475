import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { ApexError } from '../../../clients/js/apex_kv.mjs';
import { newProgram, runProgram } from '../../cli/program.ts';
import * as restoring from '../../cli/restore.ts';
import { dump, EVERY_TYPE, FAR } from '../../cli/testing/every-type.ts';
import { WrittenKeys } from '../../transfer/safety/written-keys.ts';
import { Folder } from '../places/folder.ts';
import { LoneNode, Transcript } from '../testing/backup-stage.ts';
import { type MatchJob, restoreMatching } from './match.ts';
import { Target } from './target.ts';

const NONE = {
  restored: 0,
  overwritten: 0,
  equal: 0,
  conflict: 0,
  expired: 0,
  leased: 0,
  tooLong: 0,
};

async function start(...lines: Parameters<LoneNode['run']>) {
  const node = await LoneNode.boot();
  await node.run(...lines);
  const [plan, before, progress] = [await node.backUp(), await dump(node.client), new Transcript()];
  const job = {
    plan,
    account: progress.account,
    target: node.asTarget(),
    pattern: Buffer.from('*'),
  };
  const choices = { database: null, overwrites: false, isDryRun: false, move: null };
  const restore = (given: Partial<MatchJob> = {}) =>
    restoreMatching({ ...job, ...choices, ...given });
  return { node, before, progress, restore };
}

test('missing keys of every type come back, and count as equal the next time', async () => {
  const { node, before, restore } = await start(...EVERY_TYPE);
  await node.run('FLUSHALL');
  expect(await restore({ pattern: Buffer.from('*set') })).toEqual({ ...NONE, restored: 2 });
  expect(await restore({ database: 15 })).toEqual({ ...NONE, restored: 1 });
  expect(await restore()).toEqual({ ...NONE, restored: 9, equal: 3 });
  expect(await restore()).toEqual({ ...NONE, equal: 12 });
  expect(await dump(node.client)).toEqual(before);
});

test('keys go under another prefix or database, and the present ones stay', async () => {
  const node = await LoneNode.boot({ groupCount: 3 });
  await node.run(`SET é[1]a old PXAT ${FAR}`, 'HSET é[1]b f old', 'SET é1c other');
  const folder = join(node.directory, 'backups');
  await node.backUp(new Folder(folder));
  // A dump shows names as Latin-1.
  const { '0 Ã©[1]a': a, '0 Ã©[1]b': b, '0 Ã©1c': c } = await dump(node.client);
  await node.run('SET é[1]a new', 'DEL é[1]b');
  const present = await dump(node.client);
  const nodes = `--nodes=${node.hostPort}`;
  const quiet = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  for (const flags of [
    '--prefix é[1] --to-prefix old:',
    '--match *c --to-prefix old:',
    '--prefix é[1] --db 0 --to-db 15',
  ]) {
    await runProgram(newProgram([restoring]), ['restore', folder, nodes, ...flags.split(' ')]);
  }
  quiet.mockRestore();
  const copies = { '0 old:a': a, '0 old:b': b, '0 old:Ã©1c': c, '15 Ã©[1]a': a, '15 Ã©[1]b': b };
  expect(a).toContain('old');
  expect(await dump(node.client)).toEqual({ ...present, ...copies });
});

test('fields come back with their expiry, and another expiry is a conflict', async () => {
  const { node, restore } = await start(
    ...['HSET some a 1 b 2', `HPEXPIREAT some ${FAR} FIELDS 1 a`, `PEXPIREAT some ${FAR + 1}`],
    ...[`HSETEX all PXAT ${FAR} FIELDS 1 a 1`, 'HSET none a 1'],
  );
  expect(await restore()).toEqual({ ...NONE, equal: 3 });
  await node.run('HPERSIST some FIELDS 1 a', 'DEL all', 'HEXPIRE none 1000 FIELDS 1 a');
  expect(await restore()).toEqual({ ...NONE, restored: 1, conflict: 2 });
  expect(await restore({ overwrites: true })).toEqual({ ...NONE, overwritten: 2, equal: 1 });
  const times = (key: string) =>
    node.client.callAll([
      ['HPEXPIRETIME', key, 'FIELDS', 2, 'a', 'b'],
      ['PEXPIRETIME', key],
    ]);
  expect(await times('some')).toEqual([[FAR, -1], FAR + 1]);
  expect(await times('all')).toEqual([[FAR, -2], -1]);
  expect(await times('none')).toEqual([[-1, -2], -1]);
});

test('a lease and its keys do not come back, and are a gap once they are gone', async () => {
  const node = await LoneNode.boot();
  await node.lease('lease', 'attached');
  await node.run('SET plain 1');
  const job = {
    plan: await node.backUp(),
    account: new Transcript().account,
    pattern: Buffer.from('*'),
  };
  const choices = { database: null, overwrites: true, isDryRun: false, move: null };
  const restore = () => restoreMatching({ ...job, ...choices, target: node.asTarget() });
  expect(await restore()).toEqual({ ...NONE, equal: 3 });
  await node.run('FLUSHALL');
  expect(await restore()).toEqual({ ...NONE, restored: 1, leased: 2 });
  expect(job.account.verdict()).toContain('leased keys (2)');
  expect(await node.run('KEYS *')).toEqual(['plain']);
});

test('a missing index of ranges is one gap, if it covers a restored key in any group', async () => {
  const node = await LoneNode.boot({ groupCount: 3 });
  const keys = Array.from({ length: 8 }, (_, n) => `SET a:${n} 1`);
  await node.run('INDEX ADD a:', 'INDEX ADD b:', 'INDEX ADD c:', 'SET c:1 1', ...keys);
  const job = {
    plan: await node.backUp(),
    account: new Transcript().account,
    pattern: Buffer.from('*'),
  };
  await node.run('INDEX REMOVE a:', 'INDEX REMOVE b:');
  const choices = { database: null, overwrites: false, isDryRun: false, move: null };
  await restoreMatching({ ...job, ...choices, target: node.asTarget() });
  expect(job.account.progress.lines.join()).toContain('lacks the index of a: in database 0');
  expect(job.account.verdict()).toContain('changed: indexes (1).');
});

test('a key that exceeds a limit of one request is a gap, and the others come back', async () => {
  const { node, progress, restore } = await start('HSET heavy f v', 'SET light 1');
  await node.run('FLUSHALL');
  const callAll = node.client.callAll.bind(node.client);
  // Only seconds of indexing would reach the real limit.
  const fields = { code: 'TRANSACTION_TOO_LARGE', detail: 'too much work' };
  const refusal = Object.assign(Object.create(ApexError.prototype), fields);
  vi.spyOn(node.client, 'callAll').mockImplementation(async (commands, options) => {
    if (commands.some(([name]) => name === 'HSET')) throw refusal;
    return await callAll(commands, options);
  });
  expect(await restore()).toEqual({ ...NONE, restored: 1, tooLong: 1 });
  expect(progress.lines.join()).toMatch(/the key heavy in database 0: .*TRANSACTION_TOO_LARGE/);
  expect(progress.account.verdict()).toContain('keys (1)');
});

test('a changed key is a conflict, until it is overwritten', async () => {
  const { node, before, progress, restore } = await start(...EVERY_TYPE);
  await node.run('PERSIST expiring', 'HSET hash a 9', 'LSET list 1 z', 'SET set text');
  await node.run('ZINCRBY zset 1 b', 'XACK stream workers 3-0', 'SET new key');
  const changed = await dump(node.client);
  expect(await restore({ allowsJobLoss: true })).toEqual({ ...NONE, conflict: 6, equal: 6 });
  expect(progress.lines).toContain('conflict\t0\thash');
  expect(await restore({ overwrites: true, isDryRun: true })).toMatchObject({ overwritten: 6 });
  expect(await dump(node.client)).toEqual(changed);
  await restore({ overwrites: true, allowsJobLoss: true });
  expect(await dump(node.client)).toEqual({ ...before, '0 new': changed['0 new'] });
});

test.each([1, 2000])(
  'a list of %d loses to a client that creates its key first',
  async (length) => {
    const { node, before, restore } = await start([
      'RPUSH',
      'list',
      ...Array(length).fill('x'.repeat(300)),
    ]);
    class Raced extends Target {
      override upload(...args: Parameters<Target['upload']>) {
        // The client keeps the order of its calls.
        void node.run('SET list first');
        return super.upload(...args);
      }
    }
    await node.run('DEL list');
    expect(await restore({ target: new Raced(node.client, node.long) })).toEqual({
      ...NONE,
      conflict: 1,
    });
    expect(await dump(node.client)).toEqual({ '0 list': ['string', '-1', 'first'] });
    await restore({ overwrites: true, allowsJobLoss: true });
    expect(await dump(node.client)).toEqual(before);
  },
);

test('one element of a large collection is a conflict', async () => {
  const node = await LoneNode.boot();
  const pairs = Array.from({ length: 2400 }, (_, at) => at);
  await node.run(['HSET', 'hash', ...pairs], ['ZADD', 'zset', ...pairs], 'HSET small a 1');
  const job = {
    plan: await node.backUp(),
    account: new Transcript().account,
    pattern: Buffer.from('*'),
  };
  const choices = { database: null, overwrites: false, isDryRun: false, move: null };
  const target = node.asTarget();
  const restore = () => restoreMatching({ ...job, ...choices, target, allowsJobLoss: true });
  expect(await restore()).toEqual({ ...NONE, equal: 3 });
  await node.run('HSET hash 2000 other', 'ZINCRBY zset 0.5 2001');
  expect(await restore()).toEqual({ ...NONE, equal: 1, conflict: 2 });
});

test.each([
  ['RPUSH jobs old', 'RPUSH jobs new'],
  ['ZADD jobs 1 old', 'ZADD jobs 2 new'],
  ['XADD jobs 1-0 job old', 'XADD jobs 2-0 job new'],
])('nothing is written if a queue has a new job after %s', async (old, recent) => {
  const { node, restore } = await start('SET other 1', old);
  await node.run('FLUSHALL', recent);
  const present = await dump(node.client);
  for (const overwrites of [false, true]) {
    await expect(restore({ overwrites })).rejects.toThrow(/RESTORE_QUEUES_IN_USE/);
  }
  expect(await dump(node.client)).toEqual(present);
  const confirmed = await restore({ confirm: async () => true });
  expect(confirmed).toEqual({ ...NONE, restored: 1, conflict: 1 });
});

test.each([1, 3])(
  'with %d groups, a queue that was empty at the moment keeps its new numbered jobs',
  async (groupCount) => {
    const node = await LoneNode.boot({ groupCount });
    await node.run(
      'SET bull:q:id 1',
      'HSET bull:q:1 data done',
      'SET user:7 old',
      'RPUSH user:all 7',
    );
    const job = { plan: await node.backUp(), account: new Transcript().account };
    const choices = { database: null, overwrites: true, isDryRun: false, move: null };
    const target = node.asTarget();
    const restore = (pattern: string) =>
      restoreMatching({ ...job, ...choices, target, pattern: Buffer.from(pattern) });
    await node.run('HSET bull:q:1 data new', 'LPUSH bull:q:wait 1', 'SET user:7 new');
    await expect(restore('*')).rejects.toThrow(/RESTORE_QUEUES_IN_USE/);
    expect(await node.run('HGET bull:q:1 data')).toBe('new');
    expect(await restore('user:*')).toEqual({ ...NONE, overwritten: 1, equal: 1 });
  },
);

test('--overwrite spares a queue that a producer creates during the restore', async () => {
  const { node, restore } = await start('RPUSH jobs old', 'SET text old');
  class Raced extends Target {
    override upload(...args: Parameters<Target['upload']>) {
      void node.run('RPUSH jobs new');
      return super.upload(...args);
    }
  }
  await node.run('FLUSHALL', 'RPUSH text new');
  const report = await restore({ target: new Raced(node.client, node.long), overwrites: true });
  expect(report).toEqual({ ...NONE, conflict: 2 });
  for (const key of ['jobs', 'text']) expect(await node.run(`LRANGE ${key} 0 -1`)).toEqual(['new']);
});

test.each([1, 3])(
  'with %d groups, an undo writes queues last, and lists last of all',
  async (groupCount) => {
    const [node, { account }] = [await LoneNode.boot({ groupCount }), new Transcript()];
    for (let at = 0; at < 8; at++)
      await node.run(
        `HSET job${at} f v`,
        `RPUSH {q}list${at} 1`,
        `ZADD {q}set${at} 1 a`,
        `XADD {q}log${at} * a b`,
      );
    const job = { plan: await node.backUp(), account, target: node.asTarget() };
    const choices = { database: null, overwrites: false, isDryRun: false, move: null };
    await node.run('FLUSHALL');
    const [written, order] = [new WrittenKeys(), [] as string[]];
    vi.spyOn(written, 'add').mockImplementation(async (_, key) => {
      order.push(`${Buffer.from(key)}`.slice(0, -1));
    });
    await restoreMatching({ ...job, ...choices, written, pattern: Buffer.from('*') });
    expect(order).toEqual(
      ['job', '{q}log', '{q}set', '{q}list'].flatMap((it) => Array(8).fill(it)),
    );
  },
);
