/**
 * Twelve groups in three zones go from 3 to 6 nodes, lose one for good, and go back to 4. A node is
 * killed during a move in both directions.
 *
 *   node test/system/groups/main.ts [--short] [--only js,go]
 *
 * All the while programs write, count and scan, also with the libraries of a release that knows only
 * one group. BullMQ works on jobs, and an archive follows.
 * Nothing may be lost, every counter must be exact, every scan complete, and no group may have two
 * voters in one zone. Then a backup of one group is restored into the twelve, and back.
 *
 * --short has four groups on at most five nodes, few keys, one kill, and only the released JavaScript
 * library. It leaves out BullMQ, the archive, the stops of healing, and the other tools. --only chooses
 * the released libraries.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import type { Driver } from '../../../clients/conformance/runner/driver.ts';
import { Skipped } from '../harness/verdict.ts';
import { Backups } from './backups.ts';
import { grow, heal, shrink, stops } from './changes.ts';
import { Lab } from './lab.ts';
import { Load } from './load.ts';
import { withQueue } from './queue.ts';
import { RELEASE, ReleasedProgram, releasedDrivers } from './released.ts';

const { values: flags } = parseArgs({
  options: { short: { type: 'boolean' }, only: { type: 'string' } },
});
const isShort = flags.short === true;
const size = isShort ? { isShort, groups: 4, keys: 2000 } : { isShort, groups: 12, keys: 50_000 };
const most = isShort ? 5 : 6;
const languages = flags.only?.split(',') ?? (isShort ? ['js'] : null);

const folder = mkdtempSync(join(tmpdir(), 'apex-kv-groups-'));
const cleanups: (() => Promise<unknown>)[] = [];
let passed = 0;

async function check(name: string, work: () => Promise<string>): Promise<void> {
  const began = performance.now();
  const result = await work();
  console.log(`ok  ${name}: ${result} (${((performance.now() - began) / 1000).toFixed(1)} s)`);
  passed++;
}

function skipRelease(error: unknown): Driver[] {
  if (!(error instanceof Skipped)) throw error;
  console.log(`skip  the libraries of ${RELEASE.commit}: ${error.message}`);
  return [];
}

async function underLoad(lab: Lab, drivers: readonly Driver[]): Promise<void> {
  const endZones = lab.watchZones();
  const load = new Load(lab);
  cleanups.push(() => load.close());
  await load.start();
  const programs = await Promise.all(drivers.map((it) => ReleasedProgram.start(it, lab)));
  const failure = Promise.all([load.failure, ...programs.map(({ counting }) => counting)]);
  const during = (name: string, work: (lab: Lab) => Promise<string>): Promise<void> =>
    check(name, () => Promise.race([work(lab), failure.then(() => '')]));
  const changes = async (): Promise<void> => {
    await during(`3 to ${most} nodes`, grow);
    if (!isShort) await during('healing stops', stops);
    await during('healing', heal);
    await during(`${most} to 4 nodes`, shrink);
  };
  await (isShort ? changes() : check('BullMQ', () => withQueue(lab, changes)));
  await Promise.all(programs.map((program) => program.stop()));
  await check('the load', () => load.stop());
  await check('zones', async () => `${await endZones()} configurations, none with two in a zone`);
  const keys = await load.count();
  for (const program of programs) await check(RELEASE.commit, () => program.check(load, keys));
}

async function main(): Promise<void> {
  const drivers = await releasedDrivers(folder, languages).catch(skipRelease);
  cleanups.push(() => Promise.all(drivers.map((driver) => driver.stop())));
  const lab = await Lab.boot(folder, size);
  cleanups.push(() => lab.cluster.close());
  const backups = await Backups.boot(lab);
  cleanups.push(() => backups.close());
  if (!isShort) await backups.follow();
  await underLoad(lab, drivers);
  if (!isShort) await check('archive', () => backups.checkArchive());
  await check('backups', () => backups.roundTrip());
  if (!isShort) await check('tools', () => backups.otherTools());
}

const failed = await main().then(
  () => 0,
  (error) => {
    console.log(`FAILED; the logs are in ${folder}\n`, error);
    return 1;
  },
);
for (const cleanup of cleanups.reverse()) await cleanup();
if (failed === 0) rmSync(folder, { recursive: true });
console.log(`${passed} passed, ${failed} failed`);
process.exit(failed);
