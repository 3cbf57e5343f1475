/**
 * A bug in one command stops a cluster, and the manual's commands get the data out.
 *
 *   node test/system/poison/main.ts [CHECK…]
 *
 *   runbook   three nodes stop under writes; their log line and the manual fill a new cluster
 *   groups    the same with three groups of keys
 *   tools     only the tools have the bug: they name an entry that throws or exhausts their heap
 */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { followRunbook } from './runbook.ts';
import { failInTools } from './tools.ts';

const CHECKS: Readonly<Record<string, (folder: string) => Promise<string>>> = {
  runbook: (folder) => followRunbook(folder, []),
  groups: (folder) => followRunbook(folder, ['--groups', '3']),
  tools: failInTools,
};

const asked = process.argv.slice(2);
for (const name of asked) assert(name in CHECKS, `there is no check ${name}`);

const folder = mkdtempSync(join(tmpdir(), 'apex-kv-poison-'));
let [passed, failed] = [0, 0];
for (const name of asked.length > 0 ? asked : Object.keys(CHECKS)) {
  const start = performance.now();
  try {
    const result = await CHECKS[name]!(join(folder, name));
    console.log(`ok  ${name}: ${result} (${((performance.now() - start) / 1000).toFixed(1)} s)`);
    passed++;
  } catch (error) {
    console.log(`FAILED  ${name}; the logs are in ${folder}`);
    console.log(error);
    failed++;
  }
}
if (failed === 0) rmSync(folder, { recursive: true });
console.log(`${passed} passed, ${failed} failed`);
process.exit(failed);
