import { expect, test } from 'vitest';
import { headersOf } from '../client/http.ts';
import { PAIR_BYTES_MAX } from '../core/commands/pairs.ts';
import { VALUE_BYTES_MAX } from '../core/types.ts';
import { CollectionCommands } from '../transfer/commands.ts';
import { restoreMatching } from './restore/match.ts';
import { LoneNode, Transcript } from './testing/backup-stage.ts';
import { start } from './testing/standby-stage.ts';

const FIRST = Buffer.alloc(VALUE_BYTES_MAX, 'a');
/** With FIRST, these words are at the limit, just above it, and nearly a whole request. */
const AT_LIMIT = FIRST.subarray(0, PAIR_BYTES_MAX - FIRST.length);
const ABOVE = FIRST.subarray(0, AT_LIMIT.length + 1);
const FILLING = FIRST.subarray(200);
const LONG_KEY = 'k'.repeat(999);

const notesIn = ({ lines }: Transcript) => lines.filter((it) => it.includes('more than 15 MiB'));

test('level 6 refuses a pair above the limit in every command that stores one', async () => {
  const node = await LoneNode.boot();
  await node.run(['XGROUP', 'CREATE', 'x', FIRST, 0, 'MKSTREAM']);
  for (const words of [
    ['HSET', 'h', 'f', 'v', FIRST, ABOVE],
    ['HSETNX', 'h', FIRST, ABOVE],
    ['HSETEX', 'h', 'FIELDS', 1, FIRST, ABOVE],
    ['XGROUP', 'CREATECONSUMER', 'x', FIRST, ABOVE],
    ['XREADGROUP', 'GROUP', FIRST, ABOVE, 'STREAMS', 'x', '>'],
    ['XCLAIM', 'x', FIRST, ABOVE, 0, 1],
    ['XAUTOCLAIM', 'x', FIRST, ABOVE, 0, 0],
  ]) {
    await expect(node.run(words)).rejects.toThrow('15 MiB together');
  }
  expect(await node.run(['HSET', 'h', FIRST, AT_LIMIT], 'HLEN h')).toBe(1);
});

test('a restore brings an older pair back if it fits a request, and else names its key', {
  timeout: 600_000,
}, async () => {
  const source = await LoneNode.boot({ featureLevel: 5 });
  await source.run(['HSET', 'fits', FIRST, ABOVE], 'SET kept 1');
  await source.run(['HSET', 'h', FIRST, FILLING], ['RENAME', 'h', LONG_KEY]);
  await source.run('XADD x 1 f v', ['XGROUP', 'CREATE', 'x', FIRST, 0]);
  await source.run(['XREADGROUP', 'GROUP', FIRST, FILLING, 'STREAMS', 'x', '>']);
  const [plan, node, progress] = [await source.backUp(), await LoneNode.boot(), new Transcript()];
  expect(await node.restore(plan, { account: progress.account })).toMatchObject({ incomplete: 2 });
  expect(notesIn(progress)).toHaveLength(2);
  expect(await node.run(['HSTRLEN', 'fits', FIRST])).toBe(ABOVE.length);
  expect(await node.run('XLEN x')).toBe(1);
  expect(await node.run('DEL kept')).toBe(1);

  const choices = { database: null, overwrites: false, move: null, isDryRun: false };
  const job = {
    plan,
    account: progress.account,
    target: node.asTarget(),
    pattern: Buffer.from('k*'),
  };
  expect(await restoreMatching({ ...job, ...choices })).toMatchObject({ restored: 1, tooLong: 1 });
  expect(notesIn(progress)).toHaveLength(3);
});

test('a standby names such a key, and gets its other fields', async () => {
  const source = await LoneNode.boot({ featureLevel: 5 });
  await source.run(['HSET', 'h', FIRST, FILLING], 'HSET h f v', ['RENAME', 'h', LONG_KEY]);
  const raise = { method: 'POST', headers: headersOf('config'), body: '{"featureLevel":8}' };
  expect((await fetch(source.url('/api/v1/config'), raise)).status).toBe(200);
  const { target, progress, follow, differences } = await start(source, 1);
  await follow();
  await progress.untilSaid(/more than 15 MiB/);
  await source.run(['HDEL', LONG_KEY, FIRST]);
  expect(await differences()).toEqual([]);
  expect(await target.run(['HLEN', LONG_KEY])).toBe(1);
});

test('entries that were delivered together share one command, because its names may be large', () => {
  const [group, consumer] = [Buffer.from('g'), Buffer.from('c')];
  const entries = ['1-0', '2-0', '3-0'].map((id) => ({ id, fields: [group, consumer] }));
  const delivery = { group, consumer, deliveredAt: 5, isByCluster: true };
  const pending = entries.map(({ id }, at) => ({ id, ...delivery, deliveries: `${1 + (at % 2)}` }));
  const commands = [
    ...new CollectionCommands().of({ type: 'stream', head: null, entries, pending }),
  ];
  expect(commands.slice(entries.length).map((words) => words.slice(2).join(' '))).toEqual([
    'g c 0 1-0 3-0 TIME 5 RETRYCOUNT 1 FORCE JUSTID',
    'g c 0 2-0 TIME 5 RETRYCOUNT 2 FORCE JUSTID',
  ]);
});

test('a count of deliveries that has overflowed is restored as the highest one', async () => {
  const [source, node] = [await LoneNode.boot(), await LoneNode.boot()];
  await source.run('XADD x 1 f v', 'XGROUP CREATE x g 0');
  await source.run(`XCLAIM x g c 0 1 FORCE RETRYCOUNT ${2n ** 63n - 1n}`, 'XCLAIM x g c 0 1');
  await node.restore(await source.backUp());
  expect(`${await node.run('XPENDING x g - + 1')}`).toContain(`,${2n ** 63n - 1n}`);
});
