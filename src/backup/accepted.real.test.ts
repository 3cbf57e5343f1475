/** What a source has accepted, its restore and its standby accept. */
import { expect, test } from 'vitest';
import { spanOf } from '../core/commands/collection.ts';
import { encodeHeldPop, TICKET_BYTES } from '../core/features/redelivery/held-pop.ts';
import { until } from '../runtime/testing/cluster.ts';
import { restoreMatching } from './restore/match.ts';
import { cutOverFrom } from './standby/switch-over.ts';
import { LoneNode, Transcript } from './testing/backup-stage.ts';
import { numbers, start, TIMEOUT_MS } from './testing/standby-stage.ts';

const SMALL = { quotaBytes: 256 * 1024 };
const CREATE = 'FT.CREATE articles PREFIX 1 a: SCHEMA body TEXT';

const article = (n: number) => [
  'HSET',
  `a:${n}`,
  'body',
  numbers(50)
    .map((word) => `w${50 * n + word}`)
    .join(' '),
];

async function builtShare(node: LoneNode): Promise<number> {
  return Number(
    ((await node.run('FT.INFO articles')) as Map<string, unknown>).get('percent_indexed'),
  );
}

/** Its index waits for room. */
async function stalledSource(): Promise<LoneNode> {
  const source = await LoneNode.boot(SMALL);
  await source.client.callAll(numbers(400).map(article));
  await source.run(CREATE);
  await until(async () => (await builtShare(source)) > 0);
  return source;
}

/** Its index is whole, and it has no byte of its quota left. */
async function fullSource(): Promise<LoneNode> {
  const source = await LoneNode.boot(SMALL);
  await source.run(CREATE);
  const isRefused = (words: string[]) =>
    source.run(words).then(
      () => false,
      () => true,
    );
  for (let n = 0; !(await isRefused(article(n)));) n++;
  for (let bytes = 4096; bytes >= 1; bytes /= 2)
    await isRefused(['APPEND', 'rest', 'x'.repeat(bytes)]);
  return source;
}

const SOURCES = [
  ['an index that waits for room', stalledSource],
  ['a whole index and a full quota', fullSource],
] as const;

test.each(SOURCES)('a restore with an equal quota takes %s', async (_, boot) => {
  const [source, target, progress] = [await boot(), await LoneNode.boot(SMALL), new Transcript()];
  await target.restore(await source.backUp(), { account: progress.account });
  expect(progress.account.verdict()).toBeNull();
  expect(await target.run('DBSIZE')).toBe(await source.run('DBSIZE'));
  expect((await builtShare(target)) === 1).toBe((await builtShare(source)) === 1);
});

test('an index that an undo cannot build stays a gap when the undo is repeated', async () => {
  const [source, target] = [await LoneNode.boot(), await LoneNode.boot(SMALL)];
  await source.run(CREATE);
  await source.client.callAll(numbers(400).map(article));
  const job = { plan: await source.backUp(), target: target.asTarget(), isDryRun: false };
  const choices = { pattern: Buffer.from('*'), database: null, overwrites: false, move: null };
  for (const progress of [new Transcript(), new Transcript()]) {
    await restoreMatching({ ...job, ...choices, account: progress.account });
    expect(progress.account.verdict()).toContain('search indexes (1)');
  }
});

test.each(SOURCES)('a standby with an equal quota takes %s', async (_, boot) => {
  const { source, target, sides, progress, follow, differences } = await start(
    await boot(),
    await LoneNode.boot(SMALL),
  );
  await follow();
  await sides.fence.awaitIndexes(progress);
  // In the source, the same writes meet another part of the index.
  for (const n of numbers(30))
    await source.client.callAll([['DEL', `a:${n}`], article(n)]).catch(() => {});
  expect(await differences()).toEqual([]);
  await cutOverFrom(sides, progress.account, TIMEOUT_MS);
  expect((await builtShare(target)) === 1).toBe((await builtShare(source)) === 1);
});

async function holdPop(node: LoneNode): Promise<void> {
  const [key, job] = [spanOf(Buffer.from('queue')), spanOf(Buffer.from('old job'))];
  const pop = encodeHeldPop({
    revision: 1,
    database: 0,
    end: 'LEFT',
    key,
    words: [job],
    expiresAt: null,
  });
  await node.run(['REDELIVER', 'COPY', Buffer.alloc(TICKET_BYTES, 7), pop]);
  expect(await node.run(['REDELIVER', 'LIST', 0, ''])).toHaveLength(2);
}

test('a restore starts without the pops that its target held', async () => {
  const [source, target] = [await LoneNode.boot(), await LoneNode.boot()];
  await source.run('SET k v');
  const plan = await source.backUp();
  await holdPop(target);
  await target.restore(plan);
  expect(await target.run(['REDELIVER', 'LIST', 0, ''])).toEqual([]);
  expect(await target.run('KEYS *')).toEqual(['k']);
});

test('a standby starts without the pops and the scripts that its cluster held', async () => {
  const { target, sides, progress, follow } = await start(1, 1);
  const sha = (await target.run(['SCRIPT', 'LOAD', 'return 1'])) as string;
  await holdPop(target);
  await follow();
  await cutOverFrom(sides, progress.account, TIMEOUT_MS);
  expect([await target.run('DBSIZE'), await target.run(['SCRIPT', 'EXISTS', sha])]).toEqual([
    0,
    [0],
  ]);
});
