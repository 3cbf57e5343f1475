/** An export of some keys, while clients change what it scans. */
import { afterEach, expect, test, vi } from 'vitest';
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
    if (commands[0]?.[0] === name) await act(++count);
    return send.call(this, commands);
  });
}

test.each([
  ['a flush before the first page', 1, ['FLUSHALL']],
  ['a flush', 2, ['FLUSHDB']],
  ['a swap', 2, ['SWAPDB 0 2']],
])('%s is a gap', async (_, page, commands) => {
  const node = await LoneNode.boot();
  await node.run(['MSET', ...pairsOf('blue')]);
  await node.client.call(['MSET', ...pairsOf('green')], { db: 1 });
  before('STRLEN', (count) => count === page && node.run(...commands));
  const { exit, said } = await kv(node, 'export a.jsonl --db 0');
  expect([exit, said]).toEqual([1, expect.stringContaining('flushed, swapped')]);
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
