/**
 * Tests scripts on three real nodes: `node test/system/scripts/main.ts [failover] [runaway] [long]`.
 *
 *   --kills N     failover: how often the leader is killed. Default: 20
 *   --budget N    the cluster's script budget. Default: that of a new cluster
 *   --scripts N   runaway: the length of the pipeline. Default: 1000
 *   --keys N      long: the keys that one script reads and another removes. Default: 200000
 *   --loops N     long: the length of each pipeline of endless loops. Default: 20
 *
 * Exits with 0 on success. Otherwise it exits with 1, and keeps the nodes' logs.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Cluster } from '../harness/cluster.ts';
import { CheckFailed } from '../harness/verdict.ts';
import { failover, traceOf } from './failover.ts';
import { long } from './long.ts';
import { runaway } from './runaway.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    kills: { type: 'string', default: '20' },
    scripts: { type: 'string', default: '1000' },
    keys: { type: 'string', default: '200000' },
    loops: { type: 'string', default: '20' },
    budget: { type: 'string' },
  },
});
const [kills, scripts] = [Number(values.kills), Number(values.scripts)];
const [keys, loops] = [Number(values.keys), Number(values.loops)];

const PARTS = new Map<string, (cluster: Cluster) => Promise<string>>([
  ['failover', (cluster) => failover(cluster, kills)],
  ['runaway', (cluster) => runaway(cluster, scripts)],
  ['long', (cluster) => long(cluster, { keys, loops })],
]);

const names = positionals.length > 0 ? positionals : [...PARTS.keys()];
if (
  !names.every((name) => PARTS.has(name)) ||
  !(kills >= 1 && scripts >= 5 && keys >= 1 && loops >= 4)
) {
  console.error(
    `The parts are ${[...PARTS.keys()].join(', ')}. Use --kills ≥ 1, --scripts ≥ 5, --loops ≥ 4.`,
  );
  process.exit(2);
}

let failed = 0;
for (const name of names) {
  const folder = mkdtempSync(join(tmpdir(), 'apex-kv-scripts-'));
  const argsOf = (flags: readonly string[], id: number): string[] => [
    ...['serve', ...flags, '--wal-dir', folder],
    ...(name === 'failover' ? ['--raft-trace', traceOf(id)] : []),
    ...(values.budget === undefined ? [] : ['--script-budget', values.budget]),
  ];
  const cluster = await Cluster.boot({ name, folder, argsOf }, false);
  try {
    console.log(`ok    ${name}: ${await PARTS.get(name)!(cluster)}`);
    await cluster.close();
    rmSync(folder, { recursive: true });
  } catch (error) {
    await cluster.close();
    if (!(error instanceof CheckFailed)) throw error;
    failed++;
    console.log(`FAIL  ${name}: ${error.message}\nThe nodes' logs are in ${folder}.`);
  }
}
console.log(`${names.length - failed} passed, ${failed} failed`);
process.exitCode = failed === 0 ? 0 : 1;
