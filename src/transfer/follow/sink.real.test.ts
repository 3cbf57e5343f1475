/** Streams of commands into real groups. test/system/moving has real sources. */
import { expect, onTestFinished, test } from 'vitest';
import { framed } from '../../../sim/check/reference/payloads.ts';
import { LoneNode } from '../../backup/testing/backup-stage.ts';
import { FEATURE_LEVEL_MAX } from '../../core/capabilities.ts';
import { CBOR_ID } from '../../core/features/json/rdb.ts';
import { encodeCommands } from '../../core/protocol/resp/client.ts';
import { ENCODING } from '../../core/rdb/format.ts';
import { restoreWarnings } from '../../operator/standby/own-view.ts';
import { CommandStream } from './command-stream.ts';
import { Fence } from './fence.ts';
import { CommandSink } from './sink.ts';
import type { OnSkipped } from './units.ts';

const START = { source: 's', history: 'h', offset: 0, database: 0 };

const streamOf = (...lines: string[]) => encodeCommands(lines.map((line) => line.split(' ')));

async function start(groupCount: number, featureLevel = FEATURE_LEVEL_MAX) {
  const node = await LoneNode.boot({ groupCount, featureLevel });
  const fence = await Fence.open([node.address()], 30_000, { tls: null, login: null });
  onTestFinished(() => fence.close());
  /** As a new importer that starts at offset 0. */
  const replay = async (stream: Uint8Array, onSkipped: OnSkipped | null = null) => {
    const sink = await CommandSink.begin(fence);
    await new CommandStream(sink, START, undefined, onSkipped).feed(stream);
    await sink.drain();
  };
  const groupOf = (key: string) => fence.ring.ownerOf(Buffer.from(key), 0, key.length);
  /** Tags of groups 1 and 2. */
  const [a, b] = [1, 2].map((group) =>
    Array.from({ length: 50 }, (_, n) => `{${n}}`).find((tag) => groupOf(tag) === group),
  );
  return { node, fence, replay, a, b };
}

test('commands across groups take effect once, after whichever request the importer dies', async () => {
  const { node, fence, replay, a, b } = await start(3);
  const stream = streamOf(
    `MSET ${a}n 1 ${b}n 1`,
    `RPUSH ${a}list x y z`,
    `PEXPIREAT ${a}list 4000000000000`,
    `LMOVE ${a}list ${b}moved LEFT RIGHT`,
    `RENAME ${a}list ${b}list`,
    ...['MULTI', `INCR ${a}n`, `SADD ${a}set 1 2`, `INCR ${b}n`, 'EXEC'],
    `SUNIONSTORE ${b}union ${a}set ${a}none`,
    `SMOVE ${a}set ${b}set 1`,
    `COPY ${a}n ${b}copy DB 1 DB 0`,
  );
  const call = fence.call.bind(fence);
  let left = 0;
  // The importer is dead from this write on. So each run gets one write further than the last.
  fence.call = (bytes) =>
    Buffer.from(bytes).includes('APPLY') && left-- <= 0
      ? Promise.reject(new Error('dead'))
      : call(bytes);
  let deaths = 0;
  for (let isDone = false; !isDone; deaths++) {
    left = 1 + (deaths >> 2);
    isDone = await replay(stream).then(
      () => true,
      (error) => (error.message === 'dead' ? false : Promise.reject(error)),
    );
  }
  expect(deaths).toBeGreaterThan(4);
  const reads = [
    [`MGET ${a}n ${b}n`, ['2', '2']],
    [`LRANGE ${b}moved 0 -1`, ['x']],
    [`LRANGE ${b}list 0 -1`, ['y', 'z']],
    [`PEXPIRETIME ${b}list`, 4_000_000_000_000],
    [`SMEMBERS ${b}union`, new Set(['1', '2'])],
    [`SMEMBERS ${a}set`, new Set(['2'])],
    ['DBSIZE', 8],
  ] as const;
  for (const [line, wanted] of reads) expect(await node.run(line), line).toEqual(wanted);
  const refused = [
    [[`SET ${a}k 1`, `RENAME ${a}k ${b}k`], /changes its source first/],
    [[`RENAME ${a}n ${b}k`, `RENAME ${b}n ${a}k`], /into a group and out of it/],
  ] as const;
  fence.call = call;
  for (const [lines, message] of refused) {
    const more = Buffer.concat([stream, streamOf('MULTI', ...lines, 'EXEC')]);
    await expect(replay(more)).rejects.toThrow(message);
  }
  expect(await node.run('DBSIZE')).toBe(8);
});

test('batches apply in order if one is overtaken, repeated, or too large', async () => {
  const { node, fence, replay } = await start(1);
  const call = fence.call.bind(fence);
  let overtaken: (() => void) | null = null;
  fence.call = async (bytes) => {
    if (!Buffer.from(bytes).includes('RPUSH')) return await call(bytes);
    if (overtaken === null) {
      await new Promise<void>((resolve) => {
        overtaken = resolve;
      });
      await call(bytes);
    }
    return await call(bytes).finally(overtaken!);
  };
  const numbers = Array.from({ length: 2500 }, (_, n) => `${n}`);
  // Together these exceed the work of one transaction.
  const growing = Array.from({ length: 20 }, () => `SETRANGE large ${8 * 1024 * 1024 - 1} x`);
  await replay(streamOf(...numbers.map((n) => `RPUSH list ${n}`), ...growing, 'RPUSH list end'));
  expect(await node.run('LRANGE list 0 -1')).toEqual([...numbers, 'end']);
});

test('a transaction that exceeds one request arrives in parts, and has no position until the last', async () => {
  const { node, fence, replay } = await start(1);
  const growing = Array.from({ length: 20 }, (_, n) => `SETRANGE k${n} ${8 * 1024 * 1024 - 1} x`);
  const [call, marks] = [fence.call.bind(fence), [] as number[]];
  fence.call = async (bytes) => {
    const result = await call(bytes);
    if (Buffer.from(bytes).includes('APPLY')) marks.push((await fence.status(0)).marks.size);
    return result;
  };
  await replay(streamOf('SET a 1', 'MULTI', ...growing, 'EXEC'));
  expect([await node.run('DBSIZE'), marks]).toEqual([21, [1, 0, 1]]);
});

test.each([4, 7])('a cluster at feature level %i cannot follow', async (level) => {
  await expect(start(1, level)).rejects.toThrow(/--raise-level/);
});

test('a new importer locks out the one before', async () => {
  const { node, fence, replay } = await start(1);
  const old = await CommandSink.begin(fence);
  expect(restoreWarnings(node.members[0]!.daemon.node.state).join()).toMatch(/^READ_ONLY/);
  await replay(streamOf('SET a 1'));
  await new CommandStream(old, START).feed(streamOf('SET a 2'));
  await expect(old.drain()).rejects.toThrow(/another importer has taken over/);
});

test.each(['MOVE k 1', 'SWAPDB 0 1', 'SWAPDB 1 0'])(
  'without the data of modules, a RENAME finds its key after %s in the same transaction',
  async (line) => {
    const { node, replay } = await start(1);
    const renaming = (to: string) => ['MULTI', line, 'SELECT 1', `RENAME k ${to}`, 'EXEC'];
    const ofModule = ['SELECT 0', 'BF.ADD k x', ...renaming('filter')];
    const intoFirst = line === 'MOVE k 1' ? ['MOVE kept 0'] : [];
    await replay(streamOf('SET k v', ...renaming('kept'), ...ofModule, ...intoFirst), () => {});
    expect(await node.run('KEYS *')).toEqual(['kept']);
  },
);

test("a RESTORE of a JSON document in Redis 8.8's form is followed, unless it is damaged", async () => {
  const { node, replay } = await start(1);
  const restoring = (cbor: string) => {
    const payload = framed(14, (output) => {
      output.byte(ENCODING.MODULE);
      output.u64(CBOR_ID);
      output.bytes(Buffer.from([5, cbor.length / 2, ...Buffer.from(cbor, 'hex'), 0]));
    });
    return encodeCommands([['RESTORE', 'j', '4000000000000', payload, 'REPLACE', 'ABSTTL']]);
  };
  await expect(replay(restoring('a161'))).rejects.toThrow(/RESTORE j is refused: .* no valid CBOR/);
  await replay(restoring('a16176d85544cdcccc3d'));
  expect(await node.run('JSON.GET j')).toBe('{"v":[0.1]}');
  expect(await node.run('PEXPIRETIME j')).toBe(4_000_000_000_000);
});

test('a restarted importer does not pass over a JSON.SET with FPHA', async () => {
  const { replay } = await start(1);
  const stream = streamOf('JSON.SET j $ [1]', 'JSON.SET j $ [0.1] FPHA FP16', 'SET a 1');
  await expect(replay(stream)).rejects.toThrow(/JSON.SET j.* FPHA/);
  await expect(replay(stream)).rejects.toThrow(/JSON.SET j.* FPHA/);
});
