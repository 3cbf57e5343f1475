/** A cold list of several times `request-memory` is read whole at a follower, while it is being changed (ADR 0133). */
import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { crc32 } from 'node:zlib';
import { encodeCommands, type Word } from '../../../src/core/protocol/resp/client.ts';
import { requestBytesOf } from '../../../src/runtime/memory/rule.ts';
import { until } from '../harness/cluster.ts';
import { coldCountsOf } from '../harness/cold-values.ts';
import { systemTest } from '../harness/fixture.ts';
import { ask } from '../harness/redis-server.ts';
import { sized } from '../harness/size.ts';
import { exchange } from '../heavy/exchange.ts';
import { residentBytesMax } from '../storms/figures.ts';
import { inMib, MIB, pidOf } from './nodes.ts';

const LIMIT_BYTES = sized(512, 1024) * MIB;
const LIST_BYTES = sized(4, 16) * requestBytesOf(LIMIT_BYTES);
const BATCH = 512;
const JOB_BYTES = 8192;
const BATCHES = (2 * LIST_BYTES) / (BATCH * JOB_BYTES);
const FLAGS = [
  ...['--store-memory', '16MiB', '--memory-limit', `${LIMIT_BYTES}`],
  ...['--quota', `${2 * LIST_BYTES}`, '--election-timeout', '5s'],
];

/** Half of each batch is short, and so lies in the leaves. */
const jobsOf = (batch: number): string[] =>
  Array.from({ length: BATCH }, (_, n) =>
    `${batch}.${n}`.padEnd(2 * n < BATCH ? JOB_BYTES : 0, 'j'),
  );

systemTest('a follower sends a cold list whole, as it was, within its memory', async (fixture) => {
  const cluster = await fixture.cluster({ size: 3, flags: FLAGS });
  const leader = await cluster.untilLeader();
  const follower = cluster.others(leader)[0]!;
  const write = (...commands: Word[][]): Promise<void> =>
    until('the cluster takes the write', 120_000, async () => {
      const { error } = await exchange(cluster.address(leader), [encodeCommands(commands)]);
      assert.match(error ?? 'OVERLOADED', /OVERLOADED/);
      return error === null;
    });
  const expected = { bytes: 0, crc: 0 };
  const add = (sum: typeof expected, bytes: string | Buffer): void => {
    sum.bytes += bytes.length;
    sum.crc = crc32(bytes, sum.crc);
  };
  add(expected, `*${BATCHES * BATCH}\r\n`);
  for (let batch = 0; batch < BATCHES; batch++) {
    const jobs = jobsOf(batch);
    await write(['RPUSH', 'list', ...jobs]);
    add(expected, jobs.map((job) => `$${job.length}\r\n${job}\r\n`).join(''));
  }
  const isCold = async () =>
    (await coldCountsOf(cluster, follower)).coldValues * JOB_BYTES > 0.9 * LIST_BYTES;
  await until("the follower's list is in files", 120_000, isCold);

  const { host, port } = cluster.address(follower);
  const socket = connect(port, host);
  socket.write(encodeCommands([['LRANGE', 'list', '0', '-1']]));
  const got = { bytes: 0, crc: 0 };
  let changes = 0;
  for await (const bytes of socket) {
    add(got, bytes);
    if (got.bytes >= expected.bytes) break;
    if (got.bytes < (changes * expected.bytes) / 16) continue;
    // The client reads nothing meanwhile, and the follower goes on serving.
    if (++changes >= 12) await write(['DEL', 'list']);
    else
      await write(
        ['RPOP', 'list', '300'],
        ['LSET', 'list', '-1000', 'new'],
        ['LPUSH', 'list', 'new'],
      );
    assert.match(await ask(cluster.address(follower), 'LLEN', 'list'), /\d/);
  }
  assert.deepEqual(got, expected);
  assert.ok(changes >= 12);

  // A follower that lags for a moment lets the leader run the read, and pulls its pieces.
  const infos = await Promise.all(
    cluster.ids.map((id) => ask(cluster.address(id), 'INFO', 'memory', 'stats')),
  );
  const sumOf = (name: string): number =>
    infos
      .join('\n')
      .matchAll(new RegExp(`^apex_${name}:(\\d+)`, 'gm'))
      .reduce((sum, [, count]) => sum + Number(count), 0);
  const [reads, blocking] = [sumOf('cold_reads'), sumOf('cold_blocking_reads')];
  const peak = Math.max(...cluster.ids.map((id) => residentBytesMax(pidOf(cluster, id))));
  console.log(
    `  ${inMib(got.bytes)} MiB with a peak of ${inMib(peak)} MiB; ${blocking} of ${reads} cold reads have blocked`,
  );
  assert.ok(peak <= LIMIT_BYTES);
  assert.ok(2 * reads * JOB_BYTES > LIST_BYTES && 4 * blocking < reads);
  // Inside MULTI the reply is built in one piece.
  await write(['RPUSH', 'short', ...jobsOf(0)]);
  const reading = (count: number) => [
    ['MULTI'],
    ...Array(count).fill(['LRANGE', 'short', '0', '-1']),
    ['EXEC'],
  ];
  const [fits, exceeds] = [10, 40].map((count) => encodeCommands(reading(count)));
  assert.equal((await exchange(cluster.address(follower), [fits!])).error, null);
  const { error } = await exchange(cluster.address(follower), [exceeds!]);
  assert.match(`${error}`, /may have \d+ bytes, which is a third of request-memory/);
});
