/**
 * Backs up a cluster that requires TLS and a login, and restores it.
 *
 *   node test/system/backup/main.ts [--short] [CHECK…]
 *
 *   load      a million keys, backed up under load while the leader is killed
 *   latency   the writers' p99 during a backup and without one, in turns
 *   size      the time and memory of backup and restore, for one and ten million keys
 *   moments   restores to ten random moments, from a folder and from S3 with an outage of a minute
 *   mistake   one prefix comes back after FLUSHALL
 *   damage    `verify` names a flipped bit, a cut file and a missing one
 *   quorum    `recover` from one of three directories
 *
 * --short makes each small, and leaves out `latency` and `size`. Those that kill no node then have
 * a lone one, and run beside the others. `moments` needs rclone.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { damage, lostQuorum, mistake } from './accidents.ts';
import { bySize, latency, underLoad } from './full.ts';
import { type Lab, Site } from './lab.ts';
import { moments } from './moments.ts';

/** `quorum` is the last, because it destroys the cluster. */
const CHECKS: Readonly<Record<string, (lab: Lab) => Promise<string>>> = {
  load: underLoad,
  latency,
  size: bySize,
  moments,
  mistake,
  damage,
  quorum: lostQuorum,
};

const { values, positionals } = parseArgs({
  options: { short: { type: 'boolean' } },
  allowPositionals: true,
});
for (const name of positionals) assert(name in CHECKS, `there is no check ${name}`);
const isShort = values.short === true;
const names = Object.keys(CHECKS).filter((name) =>
  positionals.length > 0 ? positionals.includes(name) : !isShort || !/latency|size/.test(name),
);

const folder = mkdtempSync(join(tmpdir(), 'apex-kv-backup-'));
let [passed, failed] = [0, 0];

/** One after the other, up to the first failure. A lone source is the target too. */
async function runChecks(own: readonly string[], size: number): Promise<void> {
  if (own.length === 0) return;
  const sizes = size === 1 ? [1] : [size, 1];
  const sites = await Promise.all(sizes.map((it) => Site.boot(join(folder, `${size}-${it}`), it)));
  const [source, target] = [sites[0]!, sites.at(-1)!];
  let name = own[0]!;
  try {
    await source.addArchiver();
    for (name of own) {
      await Promise.all([source.flush(), target.flush()]);
      const start = performance.now();
      const result = await CHECKS[name]!({ folder, isShort, source, target });
      console.log(`ok  ${name}: ${result} (${((performance.now() - start) / 1000).toFixed(1)} s)`);
      passed++;
    }
  } catch (error) {
    failed++;
    console.log(`FAILED  ${name}; the logs are in ${folder}`);
    console.log(error);
  }
  await Promise.all(sites.map((site) => site.close()));
}

const onOneNode = names.filter((name) => isShort && /moments|mistake|damage/.test(name));
const onThree = names.filter((name) => !onOneNode.includes(name));
await Promise.all([runChecks(onThree, 3), runChecks(onOneNode, 1)]);
if (failed === 0) rmSync(folder, { recursive: true });
console.log(`${passed} passed, ${failed} failed`);
process.exit(failed);
