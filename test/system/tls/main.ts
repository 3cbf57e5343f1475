/**
 * TLS on real processes, on demand.
 *
 *   switch   a released cluster turns TLS on and changes its authority, under load
 *   crowd    1,000 handshakes at once, at the leader
 *
 * Without a name both run. APEX_NET and APEX_NET_THREAD choose the nodes' net.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CheckFailed, Skipped } from '../harness/verdict.ts';
import { crowd } from './crowd.ts';
import { switchOver } from './switch.ts';

const CHECKS = new Map([
  ['switch', switchOver],
  ['crowd', crowd],
]);

const names = process.argv.length > 2 ? process.argv.slice(2) : [...CHECKS.keys()];
for (const name of names) {
  const check = CHECKS.get(name);
  if (check === undefined) {
    console.error(`no check ${name}; there are ${[...CHECKS.keys()].join(', ')}`);
    process.exit(2);
  }
  const folder = mkdtempSync(join(tmpdir(), 'apex-kv-tls-'));
  try {
    console.log(`ok    ${name}: ${await check(folder)}`);
  } catch (error) {
    if (error instanceof CheckFailed) {
      console.log(`FAIL  ${name}: ${error.message}\n      logs and data: ${folder}`);
      process.exit(1);
    }
    if (!(error instanceof Skipped)) throw error;
    console.log(`skip  ${name}: ${error.message}`);
  }
  rmSync(folder, { recursive: true });
}
