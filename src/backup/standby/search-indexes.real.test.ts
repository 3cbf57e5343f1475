import { expect, test } from 'vitest';
import { DOCUMENT_MAX } from '../../core/features/search/index/collector.ts';
import { LoneNode } from '../testing/backup-stage.ts';
import { start, TIMEOUT_MS } from '../testing/standby-stage.ts';
import { cutOverFrom } from './switch-over.ts';

const create = (name: string) => `FT.CREATE {${name}}i PREFIX 1 {${name}}: SCHEMA t TAG`;

test.each([
  [1, 3],
  [3, 1],
])('a standby follows the search indexes from %d groups to %d', async (from, to) => {
  const { source, target, progress, sides, follow, differences, miss, ended } = await start(
    from,
    to,
  );
  const expectSame = async (...names: string[]): Promise<void> => {
    expect(await differences()).toEqual([]);
    const held = await sides.fence.searchIndexes();
    expect(held.map(([, name]) => name).sort()).toEqual(names);
  };
  await target.run(create('own'));
  await source.run(create('a'), create('b'), 'FT.ALIASADD {a}x {a}i', 'HSET {a}:1 t red n 1');
  await follow();
  await expectSame('{a}i', '{a}x', '{b}i');
  await source.run('FT.ALTER {a}i SCHEMA ADD n NUMERIC', 'FT.DROPINDEX {b}i DD', create('c'));
  await expectSame('{a}i', '{a}x', '{c}i');
  await miss(() => source.run('FT.DROPINDEX {c}i', 'FT.ALIASDEL {a}x', create('d')));
  await follow();
  await expectSame('{a}i', '{d}i');
  const again = [create('a'), 'FT.ALIASADD {a}y {a}i', 'HSET {a}:2 t blue'];
  // One transaction is one round, in which the index is the same before and after the flush.
  if (from === 1)
    await source.client.callAll(['FLUSHALL', create('d'), ...again].map((it) => it.split(' ')));
  else await source.run('FLUSHALL', create('d'), ...again);
  await expectSame('{a}i', '{a}y', '{d}i');
  await cutOverFrom(sides, progress.account, TIMEOUT_MS);
  await ended();
  const search = 'FT.SEARCH {a}y @t:{blue} NOCONTENT';
  expect(await target.run(search)).toEqual(await source.run(search));
  await target.run('FT.DROPINDEX {d}i');
  expect(await differences()).toEqual([expect.stringMatching(/^{d}i\tmissing.*search indexes$/)]);
});

test('a standby follows synonyms that grow, and those of an index that was declared again', async () => {
  const { source, target, follow, differences, miss } = await start(1, 3);
  await source.run(create('a'), 'FT.SYNUPDATE {a}i g car auto');
  await follow();
  await source.run('FT.SYNUPDATE {a}i g wagon', 'FT.SYNUPDATE {a}i h hat');
  expect(await differences()).toEqual([]);
  expect(await target.run('FT.SYNDUMP {a}i')).toHaveLength(4);
  await miss(() => source.run('FT.DROPINDEX {a}i', create('a'), 'FT.SYNUPDATE {a}i g car'));
  await follow();
  expect(await differences()).toEqual([]);
  expect(await target.run('FT.SYNDUMP {a}i')).toEqual(new Map([['car', ['g']]]));
});

test('a standby stops at an index that would span its groups, and names it', async () => {
  const { source, target, follow } = await start(await LoneNode.boot(), 3);
  await source.run('FT.CREATE books PREFIX 1 book: SCHEMA t TAG');
  await expect(follow()).rejects.toThrow(/cannot hold the search index books .* several groups/);
  expect(await target.run('SET k v')).toBe('OK');
});

test('a standby takes a document that its source holds in part, and refuses one after the cut-over', async () => {
  const { source, target, progress, sides, follow, differences, ended } = await start(1, 3);
  const long = 'x'.repeat(DOCUMENT_MAX.WORD_BYTES + 1);
  await source.run(`HSET {a}:1 t red body ${long}`, `${create('a')} body TEXT`);
  await follow();
  await source.run('HSET {a}:1 t blue');
  expect(await differences()).toEqual([]);
  await cutOverFrom(sides, progress.account, TIMEOUT_MS);
  await ended();
  expect(await target.run('FT.TAGVALS {a}i t')).toEqual(await source.run('FT.TAGVALS {a}i t'));
  await expect(target.run('COPY {a}:1 {a}:2')).rejects.toThrow('DOCUMENT_TOO_LARGE');
});
