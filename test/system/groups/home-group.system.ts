/**
 * The home group: with `--spread-prefixes cache:`, BullMQ keeps its default keys on four groups.
 *
 * Meanwhile the libraries of a release that knows no home group count on spread keys. The short size
 * leaves out the kill of a node, and has only the released JavaScript library.
 */
import assert from 'node:assert/strict';
import type { GroupsView } from '../../../src/operator/groups/types.ts';
import { type Fixture, systemTest } from '../harness/fixture.ts';
import { sized } from '../harness/size.ts';
import { withJobs } from '../queues/jobs.ts';
import { killLeaders } from '../queues/shared.ts';
import { untilView } from './placement.ts';
import { ReleasedProgram, releasedDrivers } from './released.ts';

const FLAGS = ['--quota', '32MiB', '--groups', '4', '--spread-prefixes', 'cache:'];
const RELEASE = '2a6426e5';
const JOBS = 50;
const CACHED = 60;

async function workOnFour(fixture: Fixture): Promise<void> {
  const released = await releasedDrivers(fixture, RELEASE);
  const site = await fixture.site({ flags: FLAGS });
  const { cluster } = site;
  const ports = cluster.members.map(({ port }) => port);
  const programs = await Promise.all(
    released.map((driver) => ReleasedProgram.start(driver, site, 'cache:counters:')),
  );
  await fixture.step('BullMQ', () =>
    withJobs({ count: JOBS, ports }, (work) => killLeaders(cluster, sized(0, 1), work)),
  );
  await Promise.all(programs.map((program) => program.stop()));

  const client = site.connect();
  await Promise.all(Array.from({ length: CACHED }, (_, at) => client.put(`cache:${at}`, 'v')));
  await assert.rejects(client.getMany(['bull:jobs:n1', 'cache:1']), /start with cache: are spread/);
  // BullMQ leaves keys that expire within seconds. They would change the counts below.
  const names = (await client.call(['KEYS', 'bull:*'])) as string[];
  await client.callAll(names.map((name) => ['PERSIST', name]));
  const keys = (await client.call(['DBSIZE'])) as number;
  for (const program of programs)
    await fixture.step(RELEASE, () => program.check({ written: 0 }, keys));

  const isSpread = ({ homeGroup, groups }: GroupsView): boolean =>
    homeGroup === 1 && groups.every((group) => group.keys > 0);
  await untilView(cluster, [1, 2, 3], 'the cache is in three groups', isSpread);
}

systemTest("four: BullMQ's default keys stay together, and a cache is spread", workOnFour);
