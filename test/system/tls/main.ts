/** A released cluster turns TLS on and changes its authority, under load. APEX_NET chooses the net. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CheckFailed, Skipped } from '../harness/verdict.ts';
import { switchOver } from './switch.ts';

const folder = mkdtempSync(join(tmpdir(), 'apex-kv-tls-'));
try {
  console.log(`ok    ${await switchOver(folder)}`);
} catch (error) {
  if (error instanceof CheckFailed) {
    console.log(`FAIL  ${error.message}\n      logs and data: ${folder}`);
    process.exit(1);
  }
  if (!(error instanceof Skipped)) throw error;
  console.log(`skip  ${error.message}`);
}
rmSync(folder, { recursive: true });
