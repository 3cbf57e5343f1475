/**
 * Each client against one node, beside its language's Redis client against redis-server. Both servers
 * sync every write. The two take turns, and a figure is the median of its rounds.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { type Command, folderOf } from '../../../clients/conformance/runner/languages.ts';
import { tableOf, writeTable } from '../../../clients/conformance/runner/manual.ts';
import { isInstalled, sh } from '../../../clients/conformance/runner/shell.ts';
import { freePort, HOST } from '../../../src/runtime/testing/ports.ts';
import { until } from '../harness/cluster.ts';
import { NodeProcess } from '../harness/node-process.ts';
import type { Run } from './run.ts';

const ROUNDS = 3;
const SECONDS = 1;
const LOADS = ['get 1', 'get 128', 'put 1', 'put 128'];
const HEAD = [
  'client',
  'GET, one at a time',
  'GET, pipelined',
  'PUT, one at a time',
  'PUT, pipelined',
];

export async function bench(run: Run): Promise<void> {
  const { languages, seconds, writesDocs } = run.options;
  assert(isInstalled('redis-server'), 'the benchmark needs redis-server and redis-cli');
  for (const language of languages) await sh(language.buildBenchmarks, folderOf(language));
  const taken = new Set<number>();
  const [apexPort, redisPort] = [await freePort(taken), await freePort(taken)];
  const folder = run.emptyFolder();
  const logFile = join(folder, 'node.log');
  const node = new NodeProcess(1, ['serve', '--id', '1', '--port', `${apexPort}`], {
    folder,
    logFile,
  });
  const durable = ['--appendonly', 'yes', '--appendfsync', 'always', '--save', ''];
  const flags = ['--bind', HOST, '--port', `${redisPort}`, ...durable];
  const redis = spawn('redis-server', flags, { cwd: folder, stdio: 'ignore' });
  try {
    const probe = `"$ROOT/build/kv" healthcheck ${HOST}:${apexPort}; redis-cli -p ${redisPort} ping`;
    await until('both servers', 60_000, () => sh(probe).then(Boolean, () => false));
    const servers = [`apex ${HOST}:${apexPort}`, `redis ${HOST}:${redisPort}`];
    const rows = [HEAD];
    for (const { benchmarks, redisClient } of languages) {
      for (const [name, command] of Object.entries(benchmarks)) {
        const [ours, theirs] = await measure(command, servers, seconds ?? SECONDS);
        rows.push([`**${name}**`, ...ours!], [redisClient, ...theirs!]);
      }
    }
    console.log(tableOf(rows));
    if (writesDocs) writeTable('speed', tableOf(rows));
    run.passed++;
  } finally {
    redis.kill('SIGKILL');
    await node.end('SIGKILL');
  }
}

/** One row for each server. */
async function measure(command: Command, servers: readonly string[], seconds: number) {
  const program = command.map((word) => `'${word}'`).join(' ');
  const rates = servers.map(() => LOADS.map((): number[] => []));
  for (let round = 0; round < ROUNDS; round++) {
    for (const [column, load] of LOADS.entries()) {
      for (const [row, server] of servers.entries()) {
        const line = (await sh(`${program} ${server} ${load} ${seconds}`))
          .trim()
          .split('\n')
          .at(-1)!;
        rates[row]![column]!.push(JSON.parse(line).opsPerSecond);
      }
    }
  }
  return rates.map((row) => row.map(medianText));
}

function medianText(rates: number[]): string {
  const median = rates.sort((left, right) => left - right)[rates.length >> 1]!;
  return median.toLocaleString('en-US', { maximumSignificantDigits: 2 });
}
