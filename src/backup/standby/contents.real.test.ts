/** A switch-over compares the contents of both clusters. */
import { expect, test } from 'vitest';
import { CommandSink } from '../../transfer/follow/sink.ts';
import { start, TIMEOUT_MS } from '../testing/standby-stage.ts';
import { cutOverFrom } from './switch-over.ts';

test('other contents with equal counts stop a switch-over before it seals the source', async () => {
  const { source, progress, sides, follow, caughtUp, miss } = await start(1, 1);
  for (const line of ['SET text 1', 'BF.ADD filter a', 'JSON.SET json $ [1]'])
    await source.run(line);
  await follow();
  await miss(async () => {});
  const sink = await CommandSink.begin(sides.fence);
  for (const line of ['PEXPIREAT text 9000000000000', 'BF.ADD filter b', 'JSON.SET json $[0] 2'])
    sink.write(0, line.split(' '), 0);
  await sink.drain();
  await follow();
  await caughtUp();
  await expect(cutOverFrom(sides, progress.account, TIMEOUT_MS)).rejects.toThrow('keys (3)');
  expect(progress.lines.filter((line) => line.includes('\t')).sort()).toEqual([
    'filter\tanother value',
    'json\tanother value',
    'text\tanother expiry',
  ]);
  expect(progress.lines.join()).not.toContain('refuses writes');
  await miss(async () => {});
});
