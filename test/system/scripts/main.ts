/**
 * Tests scripts on three real nodes: `node test/system/scripts/main.ts [failover] [runaway]`.
 *
 *   --kills N     failover: how often the leader is killed. Default: 20
 *   --budget N    runaway: the cluster's script budget. Default: that of a new cluster
 *   --scripts N   runaway: the length of the pipeline. Default: 1000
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
import { runaway } from './runaway.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    kills: { type: 'string', default: '20' },
    scripts: { type: 'string', default: '1000' },
    budget: { type: 'string' },
  },
});
const [kills, scripts] = [Number(values.kills), Number(values.scripts)];

const PARTS = new Map<string, (cluster: Cluster) => Promise<string>>([
  ['failover', (cluster) => failover(cluster, kills)],
  ['runaway', (cluster) => runaway(cluster, scripts)],
]);

const names = positionals.length > 0 ? positionals : [...PARTS.keys()];
if (!names.every((name) => PARTS.has(name)) || !(kills >= 1 && scripts >= 5)) {
  console.error(`The parts are ${[...PARTS.keys()].join(', ')}. Use --kills ≥ 1, --scripts ≥ 5.`);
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
