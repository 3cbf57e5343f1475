/**
 * Floods of small keys, which cannot leave memory, and of the largest values against `--memory-limit`. The peak of each node's
 * resident set must stay within the limit. The short size has one node with the least limit.
 */

import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';
import { encodeCommands, textOf, type Word } from '../../../src/core/protocol/resp/client.ts';
import { VALUE_BYTES_MAX } from '../../../src/core/types.ts';
import { fullBytesOf } from '../../../src/runtime/memory/rule.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import { type Fixture, systemTest } from '../harness/fixture.ts';
import { sized } from '../harness/size.ts';
import { demand } from '../harness/verdict.ts';
import { ask, exchange } from '../heavy/exchange.ts';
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

const CLIENTS = 100;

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

async function judgePeaks(cluster: Cluster, limitBytes = LIMIT_BYTES): Promise<void> {
  await showPurposes(cluster);
  const peaks = cluster.ids.map((id) => residentBytesMax(pidOf(cluster, id)));
  console.log(
    `  peaks of ${peaks.map(inMib).join(', ')} MiB, with a limit of ${inMib(limitBytes)}`,
  );
  demand(Math.max(...peaks) <= limitBytes, 'a node has exceeded its limit');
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

systemTest(
  'eviction: under allkeys-lru the same flood gets no error',
  async (fixture) => {
    const cluster = await boot(fixture, '--maxmemory-policy', 'allkeys-lru');
    assert.equal(await flood(cluster), null);
    await judgePeaks(cluster);
  },
  { from: 'full' },
);

systemTest(
  'large values: a queue of the largest values is taken and drained',
  async (fixture) => {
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
  },
  { from: 'full' },
);

systemTest(
  'short writes: a pipeline changes more cold values than fit',
  async (fixture) => {
    const cluster = await boot(fixture);
    const keys = keysOf(0).slice(0, LIMIT_BYTES / MIB);
    for (const key of keys)
      assert.equal(await send(cluster, [['SETRANGE', key, `${MIB}`, 'v']]), null);
    const expiries = keys.map((key) => ['EXPIRE', key, '9999']);
    assert.equal(await send(cluster, [...expiries, ['SET', 'new', 'v']]), null);
    await judgePeaks(cluster);
  },
  { from: 'full' },
);

/** Sends each command on a connection of its own, to the nodes in turn. They all arrive together. Returns the number of keys afterwards. */
async function burst(
  cluster: Cluster,
  name: string,
  commandOf: (client: number) => Word[],
): Promise<number> {
  for (const id of cluster.ids) cluster.signal(id, 'SIGSTOP');
  const sent = Array.from({ length: CLIENTS }, (_, client) =>
    exchange(cluster.address(1 + (client % cluster.ids.length)), [
      encodeCommands([commandOf(client)]),
    ]),
  );
  await setTimeout(200);
  for (const id of cluster.ids) cluster.signal(id, 'SIGCONT');
  const errors = (await Promise.all(sent)).flatMap(({ error, lost }) => error ?? lost ?? []);
  // The requests of a long entry may time out. The entry is applied all the same.
  for (const error of errors)
    assert.match(error, /^(OOM MEMORY_FULL|UNCERTAIN|TRYAGAIN|LOADING|REFUSED) /);
  await awaitApplied(cluster);
  const keys = await countKeys(cluster);
  console.log(`  ${name}: ${errors.length} of ${CLIENTS} got an error, and there are ${keys} keys`);
  return keys;
}

const countKeys = async (cluster: Cluster): Promise<number> =>
  Number(textOf((await ask(cluster.address(1), [['DBSIZE']]))[0]!));

/** A write that each node answers follows all earlier entries. */
async function awaitApplied(cluster: Cluster): Promise<void> {
  for (const id of cluster.ids) {
    await until(`node ${id} has applied the burst`, 600_000, async () => {
      const commands = encodeCommands([
        ['DEL', 'nothing'],
        ['EXISTS', 'nothing'],
      ]);
      const { error, lost } = await exchange(cluster.address(id), [commands]);
      return error === null && lost === null && (await cluster.health(id))?.status === 'ready';
    });
  }
}

systemTest(
  'bursts: copies, scripts, unions and records fit, and so does their replay',
  async (fixture) => {
    const flags = ['--memory-limit', '512MiB', '--election-timeout', '5s'];
    const cluster = await fixture.cluster({ size: NODES, flags });
    const setUp = async (commands: Word[][]): Promise<void> => {
      for (const command of commands)
        assert.equal((await exchange(cluster.address(1), [encodeCommands([command])])).error, null);
    };
    const elements = (first: number, count: number): string[] =>
      Array.from({ length: count }, (_, at) => `${first + at}`.padEnd(200, 'e'));
    const job = JSON.stringify({ id: '6f1c2a7e-93b4-4d58-a0c1-5e7f8b9d2c34' });
    const parts = Array.from({ length: 4 }, (_, part) => elements(5000 * part, 5000));
    await setUp([
      ...parts.map((part) => ['RPUSH', 'list', ...part]),
      ...parts.slice(0, 2).map((part) => ['SADD', 'set', ...part]),
      ['RPUSH', 'celery', job],
      ['BLPOP', 'celery', '1'],
    ]);
    const written = Array.from({ length: CLIENTS }, (_, client) => `burst:${client}`);
    const script = "redis.call('DEL', KEYS[1]) return redis.call('COPY', 'list', KEYS[1])";
    const fields = elements(0, 4000).flatMap((value, field) => [`${field}`, value]);
    const bursts: [string, (client: number) => Word[]][] = [
      ['scripts', (client) => ['EVAL', script, '1', written[client]!]],
      ['SUNIONSTORE', (client) => ['SUNIONSTORE', written[client]!, 'set']],
      ['COPY', (client) => ['COPY', 'list', written[client]!]],
    ];
    for (const [name, commandOf] of bursts) {
      await setUp([['DEL', ...written]]);
      await until('the memory is free again', 120_000, async () => {
        const texts = await Promise.all(cluster.ids.map((id) => cluster.get(id, '/metrics')));
        return texts.every(
          (text) =>
            Number(/^apex_limit_used_ratio\{limit="memory"\} (.*)/m.exec(`${text}`)?.[1]) < 0.2,
        );
      });
      const keys = await burst(cluster, name, commandOf);
      demand(keys > 5 && keys < CLIENTS, 'the burst has not met the limit');
    }
    const before = await burst(cluster, 'more of COPY', (client) => [
      'COPY',
      'set',
      `more:${client}`,
    ]);
    const after = await burst(cluster, 'records', (client) => [
      'HSET',
      `unacked:${client}`,
      'job',
      job,
      ...fields,
    ]);
    demand(after > before + 3, 'the records have got no reserve');
    await judgePeaks(cluster, 512 * MIB);

    await Promise.all(cluster.ids.map((id) => cluster.end(id, 'SIGKILL')));
    for (const id of cluster.ids) cluster.start(id);
    await awaitApplied(cluster);
    assert.equal(await countKeys(cluster), after);
    await judgePeaks(cluster, 512 * MIB);
  },
);
