/** Values above the size of an entry, on three real nodes with their default limits. */
import { randomBytes } from 'node:crypto';
import { expect, onTestFinished, test } from 'vitest';
import { RespConnection } from '../client/resp-connection.ts';
import { textOf } from '../core/protocol/resp/client.ts';
import { stageOfTest } from '../runtime/testing/stage.ts';

const stage = stageOfTest();

test('a follower takes long words, and any node returns them', async () => {
  await stage.boot(3, { knobs: { electionTimeoutMs: 3_000, requestTimeoutMs: 60_000 } });
  await stage.settle();
  const clients = [1, 2, 3].map(
    (id) => new RespConnection(stage.address(id), { timeoutMs: 90_000 }),
  );
  onTestFinished(() => {
    for (const client of clients) client.close();
  });
  const isFollower = stage.members.map(
    ({ daemon }) => daemon.node.state.groups[0]!.raft.role !== 'leader',
  );
  const writer = clients[isFollower.indexOf(true)]!;
  const value = randomBytes(17_000_000);
  const parts = [0, 1, 2].map((n) => value.subarray(n, n + 6_000_000));
  const replies = await writer.pipeline([
    ['SET', 'string', value],
    ['HSET', 'hash', 'field', value],
    ['MSET', ...parts.flatMap((part, n) => [`part${n}`, part])],
    ['SADD', 'set', value],
    ['DBSIZE'],
  ]);
  expect(replies.map(textOf)).toEqual([
    'OK',
    '1',
    'OK',
    expect.stringContaining('8388608 bytes'),
    '5',
  ]);
  const [first, second, third] = clients;
  expect(value.equals((await first!.call('GET', 'string')).value!)).toBe(true);
  expect(value.equals((await second!.call('HGET', 'hash', 'field')).value!)).toBe(true);
  expect(parts[2]!.equals((await third!.call('GET', 'part2')).value!)).toBe(true);
});
