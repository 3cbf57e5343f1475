/**
 * Each client against one node, beside its language's Redis client against redis-server. Both servers
 * sync every write. The two take turns, and a figure is the median of its rounds.
 */
import { type Command, folderOf } from '../../../clients/conformance/runner/languages.ts';
import { tableOf, writeTable } from '../../../clients/conformance/runner/manual.ts';
import { sh } from '../../../clients/conformance/runner/shell.ts';
import { freePort, HOST } from '../../../src/runtime/testing/ports.ts';
import { type Fixture, systemTest } from '../harness/fixture.ts';
import { languages, WRITES_DOCS } from './drivers.ts';

const ROUNDS = 3;
/** Of one measurement. */
const SECONDS = 1;
const LOADS = ['get 1', 'get 128', 'put 1', 'put 128'];
const HEAD = [
  'client',
  'GET, one at a time',
  'GET, pipelined',
  'PUT, one at a time',
  'PUT, pipelined',
];

async function bench(fixture: Fixture): Promise<void> {
  for (const language of languages) await sh(language.buildBenchmarks, folderOf(language));
  const [node, port] = [await fixture.cluster({ size: 1 }), await freePort(new Set())];
  const durable = ['--appendonly', 'yes', '--appendfsync', 'always', '--save', ''];
  const command = ['redis-server', '--bind', HOST, '--port', `${port}`, ...durable];
  await fixture.start(command, { cwd: fixture.folder }).untilSaid(/Ready to accept connections/);
  const servers = [`apex ${node.nodes()}`, `redis ${HOST}:${port}`];
  const rows = [HEAD];
  for (const { benchmarks, redisClient } of languages) {
    for (const [name, command] of Object.entries(benchmarks)) {
      const [ours, theirs] = await measure(command, servers);
      rows.push([`**${name}**`, ...ours!], [redisClient, ...theirs!]);
    }
  }
  console.log(tableOf(rows));
  if (WRITES_DOCS) writeTable('speed', tableOf(rows));
}

/** One row for each server. */
async function measure(command: Command, servers: readonly string[]) {
  const program = command.map((word) => `'${word}'`).join(' ');
  const rates = servers.map(() => LOADS.map((): number[] => []));
  for (let round = 0; round < ROUNDS; round++) {
    for (const [column, load] of LOADS.entries()) {
      for (const [row, server] of servers.entries()) {
        const line = (await sh(`${program} ${server} ${load} ${SECONDS}`))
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

systemTest('bench: requests a second, beside the Redis clients', bench, {
  needs: ['redis-server'],
});
