/**
 * Floods of small keys, which cannot leave memory, and of the largest values against `--memory-limit`. The peak of each node's
 * resident set must stay within the limit. The short size has one node with the least limit.
 */
import assert from 'node:assert/strict';
import { encodeCommands, type Word } from '../../../src/core/protocol/resp/client.ts';
import { VALUE_BYTES_MAX } from '../../../src/core/types.ts';
import { fullBytesOf } from '../../../src/runtime/memory/rule.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import { type Fixture, systemTest } from '../harness/fixture.ts';
import { sized } from '../harness/size.ts';
import { demand } from '../harness/verdict.ts';
import { exchange } from '../heavy/exchange.ts';
import { residentBytesMax } from '../storms/figures.ts';
import { inMib, MIB, pidOf, showPurposes } from './nodes.ts';

const LIMIT_BYTES = sized(512, 512, 2048) * MIB;
const NODES = sized(1, 3, 3);
const VALUE = 'v'.repeat(sized(200, 16, 16));
const BATCH_KEYS = 20_000;
/** By their names and values alone, this many batches are more than the stores may hold. */
const BATCHES = Math.ceil((1.25 * fullBytesOf(LIMIT_BYTES)) / BATCH_KEYS / (VALUE.length + 32));

const keysOf = (batch: number): string[] =>
  Array.from({ length: BATCH_KEYS }, (_, at) => `key:${batch}:${at}`);

const boot = (fixture: Fixture, ...flags: string[]): Promise<Cluster> =>
  fixture.cluster({ size: NODES, flags: ['--memory-limit', `${LIMIT_BYTES}`, ...flags] });

/** Sends a pipeline to the last node, which usually follows. Returns its first error, or null. */
async function send(cluster: Cluster, commands: Word[][]): Promise<string | null> {
  const { error, lost } = await exchange(cluster.address(NODES), [encodeCommands(commands)]);
  demand(lost === null, `${lost}`);
  return error;
}

async function flood(cluster: Cluster): Promise<string | null> {
  for (let batch = 0; batch < BATCHES; batch++) {
    const error = await send(
      cluster,
      keysOf(batch).map((key) => ['SET', key, VALUE]),
    );
    if (error === null) continue;
    console.log(`  the first error came after about ${batch * BATCH_KEYS} keys`);
    return error;
  }
  return null;
}

async function judgePeaks(cluster: Cluster): Promise<void> {
  await showPurposes(cluster);
  const peaks = cluster.ids.map((id) => residentBytesMax(pidOf(cluster, id)));
  console.log(
    `  peaks of ${peaks.map(inMib).join(', ')} MiB, with a limit of ${inMib(LIMIT_BYTES)}`,
  );
  demand(Math.max(...peaks) <= LIMIT_BYTES, 'a node has exceeded its limit');
}

systemTest('refusal: a flood ends in MEMORY_FULL, and reads and deletes go on', async (fixture) => {
  const cluster = await boot(fixture);
  assert.equal(await send(cluster, [['RPUSH', 'queue', 'a', 'b']]), null);
  assert.match(`${await flood(cluster)}`, /^OOM MEMORY_FULL /);
  assert.match(`${await cluster.get(NODES, '/metrics')}`, /refus\w+\{reason="memory"\} 1/);
  const check =
    "assert(redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('LPOP', KEYS[2]) == 'a')";
  const reads = [
    ['GET', 'key:0:0'],
    ['EVAL', check, '2', 'key:0:0', 'queue', VALUE],
  ];
  assert.equal(await send(cluster, reads), null);

  const million = "for i = 1, 1e6 do redis.call('PFADD', 'visitors:' .. i, 'v') end";
  assert.match(`${await send(cluster, [['EVAL', million, '0']])}`, /TRANSACTION_TOO_LARGE/);

  let batch = 0;
  await until('deletes make room for a write', 120_000, async () => {
    assert.equal(await send(cluster, [['DEL', ...keysOf(batch++)]]), null);
    return (await send(cluster, [['SET', 'new', VALUE]])) === null;
  });
  await judgePeaks(cluster);
});

systemTest('eviction: under allkeys-lru the same flood gets no error', async (fixture) => {
  const cluster = await boot(fixture, '--maxmemory-policy', 'allkeys-lru');
  assert.equal(await flood(cluster), null);
  await judgePeaks(cluster);
});

systemTest('large values: a queue of the largest values is taken and drained', async (fixture) => {
  const cluster = await boot(fixture);
  const job = new Uint8Array(VALUE_BYTES_MAX).fill(1);
  const repeat = async (command: Word[]): Promise<void> => {
    for (let bytes = 0; bytes < LIMIT_BYTES / 2; bytes += job.length) {
      await until('the cluster takes the command', 60_000, async () => {
        const error = await send(cluster, [command]);
        assert.match(error ?? 'OVERLOADED', /OVERLOADED/);
        return error === null;
      });
    }
  };
  await Promise.all([1, 2].map((queue) => repeat(['RPUSH', `queue${queue}`, job])));
  await Promise.all([1, 2].map((queue) => repeat(['LPOP', `queue${queue}`])));
  await judgePeaks(cluster);
});

systemTest('short writes: a pipeline changes more cold values than fit', async (fixture) => {
  const cluster = await boot(fixture);
  const keys = keysOf(0).slice(0, LIMIT_BYTES / MIB);
  for (const key of keys)
    assert.equal(await send(cluster, [['SETRANGE', key, `${MIB}`, 'v']]), null);
  const expiries = keys.map((key) => ['EXPIRE', key, '9999']);
  assert.equal(await send(cluster, [...expiries, ['SET', 'new', 'v']]), null);
  await judgePeaks(cluster);
});
