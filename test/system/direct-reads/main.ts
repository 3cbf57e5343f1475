/**
 * Tests the native reader on real nodes: `node test/system/direct-reads/main.ts [PART …]`.
 * Each part also shows by the metrics that the reader has answered.
 *
 *   --net-thread on|off  Default: one after the other
 *   --seed N             seeds the requests
 *   --short              compares 75,000 requests instead of 3 million, fills the table once instead
 *                        of ten times, starts no five nodes, and does not wait until a slow reader is closed
 *   --sanitized          uses the addon with ASan and UBSan, and fails on any memory error or leak
 *
 * Exits with 0 on success. Otherwise it exits with 1, and keeps the nodes' logs.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { loadAddonWithTls } from '../../../src/runtime/native/load.ts';
import { secondsSince } from '../handshakes/crowd.ts';
import { CheckFailed } from '../harness/verdict.ts';
import { endClean, useSanitizedAddon } from '../storms/sanitizer.ts';
import { churn } from './churn.ts';
import { counts } from './counts.ts';
import { equal, equalWithTickets } from './equal.ts';
import { expiry } from './expiry.ts';
import { Lab, type LabPlan } from './lab.ts';
import { flood, largeValues, slowReader } from './limits.ts';
import { rights } from './rights.ts';
import { pausedLeader, rounds } from './rounds.ts';
import { uses } from './uses.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    'net-thread': { type: 'string' },
    seed: { type: 'string', default: '1' },
    short: { type: 'boolean', default: false },
    sanitized: { type: 'boolean', default: false },
  },
});
const isShort = values.short;

/** The first two need unused nodes. */
const PARTS = new Map<string, (lab: Lab) => Promise<string>>([
  ['equal', equal],
  ['equal-tickets', equalWithTickets],
  ['counts', counts],
  ['uses', uses],
  ['rights', rights],
  ['expiry', expiry],
  ['churn', (lab) => churn(lab, isShort ? 1 : 10)],
  ['slow-reader', slowReader],
  ['large-values', largeValues],
  ['flood', flood],
  ['rounds', rounds],
  ['paused-leader', pausedLeader],
]);

if (!positionals.every((name) => PARTS.has(name))) {
  console.error(`The parts are ${[...PARTS.keys()].join(', ')}.`);
  process.exit(2);
}

/** A busy machine causes elections of its own. A load that stalls the leader causes one each time. */
const ATTEMPTS = 3;

async function runParts(plan: LabPlan): Promise<void> {
  console.log(`--net-thread ${plan.netThread}`);
  const names = [...PARTS.keys()].filter(
    (it) => positionals.length === 0 || positionals.includes(it),
  );
  let lab = new Lab(plan);
  try {
    for (const name of names) {
      for (let attempt = 1; !(await runPart(lab, name, attempt)); attempt++) {
        await lab.close();
        lab = new Lab(plan);
      }
    }
    if (values.sanitized) await endClean(await lab.booted(), plan.folder);
  } finally {
    await lab.close();
  }
}

/** False: it should run again, on new nodes. */
async function runPart(lab: Lab, name: string, attempt: number): Promise<boolean> {
  const since = performance.now();
  lab.beginPart();
  try {
    const figures = await PARTS.get(name)!(lab);
    console.log(`ok    ${name} (${secondsSince(since)} s): ${figures}`);
    return true;
  } catch (error) {
    const mayRepeat = error instanceof CheckFailed && attempt < ATTEMPTS;
    if (!mayRepeat || !(await lab.hasHadElection())) throw error;
    console.log(`again ${name}, after an election: ${error.message}`);
    return false;
  }
}

const { reason } = loadAddonWithTls();
if (reason !== null) {
  console.log(`skipped: ${reason}`);
  process.exit(0);
}
const folder = mkdtempSync(join(tmpdir(), 'apex-kv-direct-reads-'));
if (values.sanitized) useSanitizedAddon(folder);
try {
  for (const [at, netThread] of (values['net-thread']?.split(',') ?? ['off', 'on']).entries()) {
    await runParts({ folder, netThread, isShort, seed: Number(values.seed) + at });
  }
} catch (error) {
  if (!(error instanceof CheckFailed)) throw error;
  console.log(`FAIL  ${error.message}\nThe nodes' logs are in ${folder}.`);
  process.exit(1);
}
rmSync(folder, { recursive: true });
