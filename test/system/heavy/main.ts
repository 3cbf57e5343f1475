/**
 * Checks on three real nodes that no client can stall them: `node test/system/heavy/main.ts TEST`.
 *
 *   commands     every row of the table, with its largest inputs and in long pipelines
 *   neighbour    measures a second client's longest wait beside heavy input, and beside `kv bench`
 *   fan-out      publishes to 10,000 subscribers, the largest messages, and past many or slow patterns
 *   coordination full leases, indexes, and crowds of watchers, tracking clients and notified subscribers
 *   huge         collections of ten million elements: linear commands, a snapshot under writes, DEL
 *   appends      measures the nodes' CPU time for N and for 10 N APPENDs to one key
 *
 *   --only A,B   commands such as `mset`, `config|get` or `native`; or cases of another test
 *   --role R     commands: sends them only to the `leader`, or only to a `follower`
 *   --short      commands: a share of the rows, shorter pipelines, smaller collections, only the leader
 *   --seed N     chooses that share. Default: the number of the day
 *   --rounds N   of a measurement. Default: 5
 *   --scale S    a share of the full sizes. Default: 1
 *
 * Exits with 0 on success. Otherwise it exits with 1, and keeps the nodes' logs.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Cluster } from '../harness/cluster.ts';
import { CheckFailed, demand } from '../harness/verdict.ts';
import { runAppends } from './appends.ts';
import { runCommands } from './commands.ts';
import { runCoordination } from './coordination.ts';
import { runFanOut } from './fan-out.ts';
import { runHuge } from './huge.ts';
import { runNeighbour } from './neighbour.ts';
import { readOptions } from './options.ts';

const TESTS = new Map([
  ['commands', runCommands],
  ['neighbour', runNeighbour],
  ['fan-out', runFanOut],
  ['coordination', runCoordination],
  ['huge', runHuge],
  ['appends', runAppends],
]);

async function main(): Promise<boolean> {
  const options = readOptions();
  const test = TESTS.get(options.test);
  demand(test !== undefined, `name one of: ${[...TESTS.keys()].join(', ')}`);
  const folder = mkdtempSync(join(tmpdir(), 'apex-kv-heavy-'));
  const cluster = await Cluster.boot({ name: 'heavy', folder }, false);
  let hasPassed = false;
  try {
    hasPassed = await test(cluster, options);
    return hasPassed;
  } finally {
    await cluster.close();
    for (const id of cluster.ids) cluster.wipe(id);
    if (hasPassed) rmSync(folder, { recursive: true });
    else console.error(`the nodes' logs are in ${folder}`);
  }
}

try {
  if (!(await main())) process.exitCode = 1;
} catch (error) {
  if (!(error instanceof CheckFailed)) throw error;
  console.error(`broken: ${error.message}`);
  process.exitCode = 1;
}
