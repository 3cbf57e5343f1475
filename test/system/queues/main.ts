/**
 * Tests blocking commands on three real nodes:
 * `node test/system/queues/main.ts [replies] [idle] [quota] [moves] [jobs] [cache]`.
 *
 *   --short   2 kills of the leader instead of 20, a fiftieth of the work, and 2 idle seconds of 60
 *
 * Exits with 0 on success. Otherwise it exits with 1, and keeps the nodes' logs.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Cluster } from '../harness/cluster.ts';
import { CheckFailed } from '../harness/verdict.ts';
import { cache } from './cache.ts';
import { idle } from './idle.ts';
import { jobs } from './jobs.ts';
import { moves } from './moves.ts';
import { quota } from './quota.ts';
import { replies } from './replies.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { short: { type: 'boolean', default: false } },
});
const [kills, share, seconds] = values.short ? [2, 50, 2] : [20, 1, 60];

const CACHE_PLAN = values.short
  ? { quotaMib: 4, jobs: 200, kills: 1 }
  : { quotaMib: 64, jobs: 5_000, kills: 5 };

const PARTS = new Map<string, (cluster: Cluster) => Promise<string>>([
  ['replies', replies],
  ['idle', (cluster) => idle(cluster, seconds)],
  ['quota', quota],
  ['moves', (cluster) => moves(cluster, 100_000 / share, kills)],
  ['jobs', (cluster) => jobs(cluster, 20_000 / share, kills)],
  ['cache', (cluster) => cache(cluster, CACHE_PLAN)],
]);

const names = positionals.length > 0 ? positionals : [...PARTS.keys()];
if (!names.every((name) => PARTS.has(name))) {
  console.error(`The parts are ${[...PARTS.keys()].join(', ')}.`);
  process.exit(2);
}

const folder = mkdtempSync(join(tmpdir(), 'apex-kv-queues-'));
const argsOf = (flags: readonly string[]): string[] => ['serve', ...flags, '--wal-dir', folder];
const cluster = await Cluster.boot({ name: 'queues', folder, argsOf }, false);
try {
  for (const name of names) console.log(`ok    ${name}: ${await PARTS.get(name)!(cluster)}`);
} catch (error) {
  if (!(error instanceof CheckFailed)) throw error;
  console.log(`FAIL  ${error.message}\nThe nodes' logs are in ${folder}.`);
  process.exitCode = 1;
} finally {
  await cluster.close();
}
if (process.exitCode !== 1) rmSync(folder, { recursive: true });
