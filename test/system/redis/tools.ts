/** Redis' own programs: redis-cli and redis-benchmark. */
import assert from 'node:assert/strict';
import { asciiBytes } from '../../../src/base/text.ts';
import { encodeCommands, textOf } from '../../../src/core/protocol/resp/client.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { output, run } from '../harness/programs.ts';
import { connect, PATIENCE_MS } from '../harness/redis-server.ts';

/** The key that redis-benchmark increments. */
const COUNTER = 'counter:__rand_int__';
const PIPED_KEYS = 2000;
/** A run must last long after the kill. A round trip with a long pipeline is much slower. */
const roundTripsOf = (pipeline: number): number => (pipeline === 1 ? 4000 : 1500);
/** More requests than a run will make. redis-benchmark counts in 32 bits. */
const ENDLESS = 2_000_000_000;

export async function checkCli(port: number): Promise<void> {
  const cli = (args: string, input: Uint8Array = new Uint8Array(0)): Promise<string> =>
    output(['redis-cli', '-p', `${port}`, ...args.split(' ')], { input });
  assert.equal(await cli('FLUSHALL'), 'OK\n');
  const sets = Array.from({ length: PIPED_KEYS }, (_, n) => ['SET', `piped:${n}`, 'v'.repeat(n)]);
  assert.match(await cli('--pipe', encodeCommands(sets)), /errors: 0, replies: 2000/);
  assert.equal((await cli('--scan --pattern piped:1?')).trimEnd().split('\n').length, 10);
  assert.match(await cli('--bigkeys'), /Biggest string found '"piped:1999"' has 1999 bytes/);
  assert.match(await cli('--memkeys'), /2000 strings with \d+ bytes/);
  const script = asciiBytes('MULTI\nSET a "x y"\nGET a\nGET none\nEXEC\n');
  assert.match(await cli('-3 --no-raw', script), /1\) OK\n2\) "x y"\n3\) \(nil\)\n$/);
  assert.equal(await cli('FLUSHALL'), 'OK\n');
}

const benchmark = (port: number, args: string) =>
  ['redis-benchmark', '-p', `${port}`, '-q', '-c', '10', ...args.split(' ')] as const;

export async function checkBenchmark(port: number): Promise<void> {
  for (const args of ['-P 1 -n 500', '-P 64 -n 6400']) {
    const { status, stdout, stderr } = await run(
      benchmark(port, `-t ping,set,get,incr,mset ${args}`),
    );
    assert.deepEqual([status, stderr], [0, '']);
    assert.equal(stdout.match(/requests per second/g)?.length, 6, stdout);
  }
}

/**
 * Runs each test at a follower while the leader is killed. redis-benchmark stops at the first error
 * reply, so there must be none. Every increment must count once.
 */
export async function benchmarkThroughKill(
  fixture: Fixture,
  cluster: Cluster,
  pipeline: number,
): Promise<void> {
  await cluster.untilReady();
  const leader = await cluster.untilLeader();
  const node = cluster.address(cluster.others(leader)[0]!);
  const connection = connect(node);
  const count = async (): Promise<number> => Number(textOf(await connection.call('GET', COUNTER)));
  fixture.defer(() => connection.close());
  const start = (test: string, requests: number) =>
    fixture.start(benchmark(node.port, `-t ${test} -P ${pipeline} -n ${requests}`));
  await connection.call('SET', COUNTER, '0');
  const endless = ['ping', 'set', 'get', 'mset'].map((test) => start(test, ENDLESS));
  const increments = roundTripsOf(pipeline) * pipeline;
  const counting = start('incr', increments);
  let seen = 0;
  await until('redis-benchmark counts', PATIENCE_MS, async () => {
    seen = await count();
    return seen > 0;
  });
  await cluster.end(leader, 'SIGKILL');
  assert.ok(seen * 2 < increments, 'the benchmark ended too early for the kill');
  assert.deepEqual([await counting.ended, counting.stderr, await count()], [0, '', increments]);
  for (const program of endless) {
    assert.deepEqual([await program.end('SIGKILL'), program.stderr], [null, '']);
  }
  await cluster.bringBack(leader);
}
