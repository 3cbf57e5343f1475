/** Redis' own programs: redis-cli and redis-benchmark. */
import assert from 'node:assert/strict';
import { asciiBytes } from '../../src/base/text.ts';
import type { Address } from '../../src/client/address.ts';
import { encodeCommands, textOf } from '../../src/core/protocol/resp/client.ts';
import { until } from '../integration/cluster.ts';
import { connect, PATIENCE_MS } from './redis-server.ts';
import { output, run } from './run.ts';

/** The key that redis-benchmark increments. */
const COUNTER = 'counter:__rand_int__';
const PIPED_KEYS = 2000;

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
 * Increments at a follower while `kill` ends the leader. redis-benchmark stops at the first error
 * reply from any server, and that must be the unknown outcome. No increment that was seen is lost.
 */
export async function benchmarkUntilError(node: Address, kill: () => Promise<void>): Promise<void> {
  const connection = connect(node);
  const count = async (): Promise<number> => Number(textOf(await connection.call('GET', COUNTER)));
  try {
    const start = await count();
    const running = run(benchmark(node.port, '-t incr -n 100000000'));
    let seen = start;
    await until('redis-benchmark counts', PATIENCE_MS, async () => {
      seen = await count();
      return seen > start;
    });
    await kill();
    assert.match((await running).stderr, /Error from server: UNCERTAIN/);
    await until('the counter is served', PATIENCE_MS, async () => !Number.isNaN(await count()));
    assert.ok((await count()) >= seen, 'increments were lost');
  } finally {
    connection.close();
  }
}
