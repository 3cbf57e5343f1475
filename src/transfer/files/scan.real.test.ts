/** An export of some keys, while clients change what it scans. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { Source } from '../../backup/source.ts';
import { LoneNode } from '../../backup/testing/backup-stage.ts';
import { kv } from '../../cli/testing/file-commands.ts';
import { ClusterConnection } from '../connection.ts';

afterEach(() => vi.restoreAllMocks());

const pairsOf = (value: string): string[] =>
  Array.from({ length: 3000 }, (_, at) => [`k${at}`, value]).flat();

/** Runs `act` before each command of this name that the export sends, with the number of that command. */
function before(name: string, act: (count: number) => unknown): void {
  const { send } = ClusterConnection.prototype;
  let count = 0;
  vi.spyOn(ClusterConnection.prototype, 'send').mockImplementation(async function (
    this: ClusterConnection,
    commands,
  ) {
    if (commands[0]![0] === name) await act(++count);
    return send.call(this, commands);
  });
}

test.each([
  ['a flush before the first page', 1, ['FLUSHALL']],
  ['a flush', 2, ['FLUSHDB']],
  ['a flush and the same keys again', 2, ['FLUSHALL', ['MSET', ...pairsOf('new')]]],
  ['a swap with the same keys', 2, ['SWAPDB 0 1']],
])('%s is a gap', async (_, page, commands) => {
  const node = await LoneNode.boot();
  await node.run(['MSET', ...pairsOf('blue')]);
  await node.client.call(['MSET', ...pairsOf('green')], { db: 1 });
  before('STRLEN', (count) => count === page && node.run(...commands));
  const { exit, said } = await kv(node, 'export a.jsonl --db 0');
  expect([exit, said]).toEqual([1, expect.stringContaining('flushed, swapped')]);
});

test('a whole export scans nothing', async () => {
  const node = await LoneNode.boot();
  await node.run('XADD x 1-0 f v', 'XGROUP CREATE x g 0', 'XREADGROUP GROUP g c STREAMS x >');
  before('SCAN', () => expect.unreachable());
  expect(await kv(node, 'export a.jsonl')).toMatchObject({ exit: 0 });
  const line = JSON.parse(readFileSync(join(node.directory, 'a.jsonl'), 'utf8'));
  expect(line).toMatchObject({ value: [{ id: '1-0' }], pending: [{ consumer: 'c' }] });
});

test('a whole export scans if the HTTP port leads to another cluster', async () => {
  const [node, stranger] = await Promise.all([LoneNode.boot(), LoneNode.boot()]);
  await node.run('SET own 1');
  await stranger.run('SET foreign 1');
  const { open } = Source;
  vi.spyOn(Source, 'open').mockImplementation((_, ...rest) =>
    open([stranger.address(1, 'httpPort')], ...rest),
  );
  const { exit, said } = await kv(node, 'export a.jsonl');
  expect([exit, said]).toEqual([0, expect.stringContaining('without a snapshot')]);
  const line = JSON.parse(readFileSync(join(node.directory, 'a.jsonl'), 'utf8'));
  expect(line).toMatchObject({ key: 'own' });
});

test('a large key is read again if it changes, and is a gap if it always does', async () => {
  const node = await LoneNode.boot();
  await node.run(['HSET', 'h', ...pairsOf('v')]);
  let changes = 1;
  before('HSCAN', (count) => changes-- > 0 && node.run(`HSET h k1 ${count}`));
  expect(await kv(node, 'export a.jsonl --db 0')).toMatchObject({ exit: 0 });
  await node.run('DEL h');
  await kv(node, 'import a.jsonl');
  expect(await node.run('HLEN h')).toBe(3000);
  changes = Number.POSITIVE_INFINITY;
  const { exit, said } = await kv(node, 'export a.jsonl --db 0');
  expect([exit, said]).toEqual([1, expect.stringMatching(/hash h .* changed.*stays as it was/s)]);
});

test.each(['a.rdb', 'a.csv'])(
  '%s of one database lacks its indexes, and no others',
  async (name) => {
    const node = await LoneNode.boot();
    await node.run('FT.CREATE books SCHEMA t TAG');
    await node.client.call(['INDEX', 'ADD', 'user:'], { db: 1 });
    const where = name.endsWith('csv') ? `a.jsonl --format csv` : name;
    const gapsOf = async (flags: string) =>
      /--allow-missing (.*)/
        .exec((await kv(node, `export ${where} ${flags}`)).said)?.[1]
        ?.split(',')
        .sort();
    expect(await gapsOf('--db 0')).toEqual(['search-indexes']);
    expect(await gapsOf('--db 1')).toEqual(['indexes']);
    expect(await gapsOf('--db 2')).toBeUndefined();
    expect(await gapsOf('--match *')).toEqual(['indexes', 'search-indexes']);
  },
);

test("a flush between two groups' snapshots is a gap, unless it is of another database", async () => {
  const node = await LoneNode.boot({ groupCount: 3 });
  await node.run('FLUSHALL', 'SET a 1', 'SET b 2');
  expect((await kv(node, 'export a.rdb')).exit).toBe(0);
  const { snapshot } = Source.prototype;
  vi.spyOn(Source.prototype, 'snapshot').mockImplementation(async function (this: Source, ...args) {
    if (args[0].group === 1) await node.run('SET a 1', 'SET b 2', 'FLUSHDB');
    return snapshot.apply(this, args);
  });
  const { exit, said } = await kv(node, 'export a.rdb');
  expect([exit, said]).toEqual([1, expect.stringMatching(/were flushed.*stays as it was/s)]);
  expect((await kv(node, 'export b.rdb --db 1')).exit).toBe(0);
});
