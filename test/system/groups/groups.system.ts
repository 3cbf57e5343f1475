/**
 * Twelve groups in three zones go from 3 to 6 nodes, lose one for good, and go back to 4. A node is
 * killed during a move in both directions.
 *
 * All the while programs write, count and scan, also with the libraries of a release that knows only
 * one group. BullMQ works on jobs, and an archive follows.
 * Nothing may be lost, every counter must be exact, every scan complete, and no group may have two
 * voters in one zone. Then a backup of one group is restored into the twelve, and back.
 *
 * The short size has four groups on at most five nodes, few keys, one kill, and only the released
 * JavaScript library. It leaves out BullMQ, the archive, the stops of healing, and the other tools.
 */
import type { Driver } from '../../../clients/conformance/runner/driver.ts';
import { systemTest } from '../harness/fixture.ts';
import type { Site } from '../harness/site.ts';
import { IS_SHORT, sized } from '../harness/size.ts';
import { withJobs } from '../queues/jobs.ts';
import { Backups } from './backups.ts';
import { grow, heal, shrink, stops } from './changes.ts';
import { Load } from './load.ts';
import { ReleasedProgram, releasedDrivers } from './released.ts';
import { bootInZones, watchZones } from './zones.ts';

const RELEASE = '199d320';
const JOBS = 2000;
const JOB_EVERY_MS = 100;

/**
 * BullMQ has a tagged prefix. Its connections go to the first three nodes, which lose half of their
 * groups. Jobs are added slowly during `changes`, and the rest after them.
 */
function withQueue({ cluster }: Site, changes: () => Promise<void>): Promise<string> {
  const ports = [1, 2, 3].map((id) => cluster.address(id).port);
  return withJobs({ count: JOBS, ports, prefix: '{bull}' }, async ({ allow }) => {
    let allowed = 0;
    const timer = setInterval(() => allow(Math.min(++allowed, JOBS - 1) / JOBS), JOB_EVERY_MS);
    await changes().finally(() => clearInterval(timer));
    allow(1);
  });
}

async function underLoad(site: Site, drivers: readonly Driver[]): Promise<void> {
  const { fixture } = site;
  const endZones = watchZones(site);
  const load = new Load(site);
  await load.start(sized(2000, 20_000, 50_000));
  const programs = await Promise.all(drivers.map((it) => ReleasedProgram.start(it, site)));
  const failure = Promise.all([load.failure, ...programs.map(({ counting }) => counting)]);
  const during = (name: string, work: (site: Site) => Promise<string>): Promise<void> =>
    fixture.step(name, () => Promise.race([work(site), failure]));
  const changes = async (): Promise<void> => {
    await during('the cluster grows', grow);
    if (!IS_SHORT) await during('healing stops', stops);
    await during('healing', heal);
    await during('the cluster shrinks', shrink);
  };
  await (IS_SHORT ? changes() : fixture.step('BullMQ', () => withQueue(site, changes)));
  await Promise.all(programs.map((program) => program.stop()));
  await fixture.step('the load', () => load.stop());
  await fixture.step('zones', endZones);
  const keys = await load.count();
  for (const program of programs) await fixture.step(RELEASE, () => program.check(load, keys));
}

systemTest('changes: groups move, heal and are backed up, and lose nothing', async (fixture) => {
  const drivers = await releasedDrivers(fixture, RELEASE);
  const site = await bootInZones(fixture);
  const backups = new Backups(site, await fixture.site({ size: 1 }));
  if (!IS_SHORT) await backups.follow();
  await underLoad(site, drivers);
  if (!IS_SHORT) await fixture.step('archive', () => backups.checkArchive());
  await fixture.step('backups', () => backups.roundTrip());
  if (!IS_SHORT) await fixture.step('tools', () => backups.otherTools());
});
