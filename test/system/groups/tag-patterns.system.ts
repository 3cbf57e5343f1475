/**
 * Tag patterns: BullMQ keeps its default keys on twelve groups.
 *
 * On twelve groups, BullMQ works while a node is killed and another joins without the flag. Meanwhile
 * the libraries of a release that computes the ring without patterns count on matching keys.
 *
 * The short size leaves out the kill and the new node, and has only the released JavaScript library.
 */
import assert from 'node:assert/strict';
import { type Fixture, systemTest } from '../harness/fixture.ts';
import { IS_SHORT, sized } from '../harness/size.ts';
import { withJobs } from '../queues/jobs.ts';
import { killLeaders } from '../queues/shared.ts';
import { ReleasedProgram, releasedDrivers } from './released.ts';

const PATTERN = ['--tag-patterns', 'bull:*:'];
const RELEASE = '9fba6f63';
const JOBS = 200;

async function boot(fixture: Fixture, ...forming: string[]) {
  const site = await fixture.site({
    flags: (id) => (id <= 3 ? ['--quota', '32MiB', ...forming] : []),
  });
  return { site, ports: site.cluster.members.map(({ port }) => port) };
}

async function checkOneGroup(fixture: Fixture): Promise<void> {
  const { site, ports } = await boot(fixture);
  const count = 3 * JOBS;
  await withJobs({ count, ports }, async ({ allow }) => {
    let allowed = 0;
    const timer = setInterval(() => allow(Math.min(++allowed, count - 1) / count), 100);
    const check = (...words: string[]) => site.attempt(['group', 'check', '--for', '3s', ...words]);
    const [plain, tagged] = [await check(), await check(...PATTERN)];
    clearInterval(timer);
    allow(1);
    assert.match(plain.stdout, /^\d+\teval(sha)?\tbull:jobs:.*\tbull:jobs:/, plain.stderr);
    assert.match(tagged.stderr, /would refuse 0 of [1-9]\d+ requests/, tagged.stdout);
    assert.deepEqual([plain.status, tagged.status], [1, 0]);
  });
}

async function workOnTwelve(fixture: Fixture): Promise<void> {
  const released = await releasedDrivers(fixture, RELEASE);
  const { site, ports } = await boot(fixture, '--groups', '12', ...PATTERN);
  const { cluster } = site;
  const programs = await Promise.all(
    released.map((driver) => ReleasedProgram.start(driver, site, 'bull:counters:')),
  );
  await fixture.step('BullMQ', () =>
    withJobs({ count: JOBS, ports }, (work) => killLeaders(cluster, sized(0, 1), work)),
  );
  await Promise.all(programs.map((program) => program.stop()));
  if (!IS_SHORT) {
    const id = await cluster.addNode(1);
    cluster.start(id);
    await site.kv(['member', 'add', `${id}`, cluster.nodes([id]), '--timeout', '10m']);
    site.ids = [id];
  }
  const client = site.connect();
  const jobs = Array.from({ length: JOBS }, (_, at) => ['EXISTS', `bull:jobs:n${at + 1}`]);
  assert.deepEqual(await client.callAll(jobs), Array(JOBS).fill(1));
  // BullMQ leaves keys that expire within seconds. They would change the count during the scans.
  const names = (await client.call(['KEYS', 'bull:jobs:*'])) as string[];
  await client.callAll(names.map((name) => ['PERSIST', name]));
  const keys = (await client.call(['DBSIZE'])) as number;
  for (const program of programs)
    await fixture.step(RELEASE, () => program.check({ written: 0 }, keys));
}

systemTest('check: kv group check tries a pattern on one group', checkOneGroup, { from: 'full' });
systemTest("twelve: one transaction finds all of BullMQ's default keys", workOnTwelve);
