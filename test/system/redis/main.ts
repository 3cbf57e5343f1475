/**
 * Tests Redis' protocol on a cluster of three real nodes. Ends with 0 if everything held.
 *
 *   node scripts/redis/main.ts [differential] [import] [import-setups] [programs] [haproxy]
 *                              [exporter] [--seed N] [--commands N]
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Cluster } from '../harness/cluster.ts';
import { differential } from './differential.ts';
import { exporter } from './exporter.ts';
import { behindHaproxy } from './haproxy.ts';
import { importFromRedis } from './import.ts';
import { importFromSetups } from './import-setups.ts';
import { programs } from './programs.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seed: { type: 'string', default: '1' },
    commands: { type: 'string', default: '100000' },
  },
});

const PARTS = new Map<string, (cluster: Cluster) => Promise<string>>([
  [
    'differential',
    (cluster) => differential(cluster, Number(values.seed), Number(values.commands)),
  ],
  ['import', importFromRedis],
  ['import-setups', importFromSetups],
  ['programs', programs],
  ['haproxy', behindHaproxy],
  ['exporter', exporter],
]);

const names = positionals.length > 0 ? positionals : [...PARTS.keys()];
if (!names.every((name) => PARTS.has(name))) {
  console.error(`The parts are: ${[...PARTS.keys()].join(', ')}.`);
  process.exit(2);
}
if (spawnSync('redis-server', ['--version']).status !== 0) {
  console.error('redis-server is missing. Install the packages redis-server and redis-tools.');
  process.exit(1);
}

const folder = mkdtempSync(join(tmpdir(), 'apex-kv-redis-'));
const cluster = await Cluster.boot({ name: 'redis', folder }, false);
let failed = 0;
for (const name of names) {
  try {
    console.log(`ok    ${name}: ${await PARTS.get(name)!(cluster)}`);
  } catch (error) {
    failed++;
    console.log(`FAIL  ${name}: ${(error as Error).stack}`);
  }
}
await cluster.close();
if (failed === 0) rmSync(folder, { recursive: true });
else console.log(`The nodes' logs are in ${folder}.`);
console.log(`${names.length - failed} passed, ${failed} failed`);
process.exitCode = failed === 0 ? 0 : 1;
