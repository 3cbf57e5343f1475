/**
 * Tag patterns: BullMQ keeps its default keys on twelve groups.
 *
 *   node test/system/groups/tags.ts [--short] [--only js,go]
 *
 * `kv group check` first tries the pattern on one group. On twelve, BullMQ then works while a node is
 * killed and another joins without the flag. Meanwhile the libraries of a release that computes the ring
 * without patterns count on matching keys.
 *
 * --short leaves out the check, the kill and the new node, and has only the released JavaScript library.
 */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { ApexClient } from '../../../clients/js/apex_kv.mjs';
import { Cluster } from '../harness/cluster.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import { run } from '../harness/run.ts';
import { Skipped } from '../harness/verdict.ts';
import { releaseOf } from '../integration/released.ts';
import { withJobs } from '../queues/jobs.ts';
import { killLeaders } from '../queues/shared.ts';
import { PATIENCE_MS } from './placement.ts';
import { ReleasedProgram, releasedDrivers } from './released.ts';

const PATTERN = ['--tag-patterns', 'bull:*:'];
const RELEASE = releaseOf('9fba6f63');
const JOBS = 200;

const { values: flags } = parseArgs({
  options: { short: { type: 'boolean' }, only: { type: 'string' } },
});
const isShort = flags.short === true;
const root = mkdtempSync(join(tmpdir(), 'apex-kv-tags-'));
const cleanups: (() => Promise<unknown>)[] = [];
let passed = 0;

function ok(text: string): void {
  console.log(`ok  ${text}`);
  passed++;
}

async function boot(name: string, ...forming: string[]) {
  const folder = join(root, name);
  mkdirSync(folder);
  const argsOf = (given: readonly string[], id: number) => [
    ...['serve', ...given, '--wal-dir', folder],
    ...(id <= 3 ? ['--quota', '32MiB', ...forming] : []),
  ];
  const cluster = await Cluster.boot({ name, folder, argsOf }, false);
  cleanups.push(() => cluster.close());
  const ports = cluster.ids.map((id) => cluster.address(id).port);
  const addresses = ports.map((port) => `127.0.0.1:${port}`);
  const kv = (...words: string[]) =>
    run(LAUNCHER, words, { env: { ...process.env, APEX_NODES: addresses.join() } });
  return { cluster, ports, addresses, kv };
}

async function checkOneGroup(): Promise<void> {
  const { cluster, ports, kv } = await boot('one');
  const count = 3 * JOBS;
  await withJobs({ count, ports }, async ({ allow }) => {
    let allowed = 0;
    const timer = setInterval(() => allow(Math.min(++allowed, count - 1) / count), 100);
    const check = (...words: string[]) => kv('group', 'check', '--for', '3s', ...words);
    const [plain, tagged] = [await check(), await check(...PATTERN)];
    clearInterval(timer);
    allow(1);
    assert.match(plain.out, /^\d+\teval(sha)?\tbull:jobs:.*\tbull:jobs:/, plain.complaints);
    assert.match(tagged.complaints, /would refuse 0 of [1-9]\d+ requests/, tagged.out);
    assert.deepEqual([plain.status, tagged.status], [1, 0]);
    for (const { complaints } of [plain, tagged]) ok(complaints.trim().split('\n').at(-1)!);
  });
  await cluster.stop();
}

async function drivers() {
  const languages = flags.only?.split(',') ?? (isShort ? ['js'] : null);
  const all = await releasedDrivers(root, languages, RELEASE).catch((error) => {
    if (!(error instanceof Skipped)) throw error;
    console.log(`skip  the libraries of ${RELEASE.commit}: ${error.message}`);
    return [];
  });
  cleanups.push(() => Promise.all(all.map((driver) => driver.stop())));
  return all;
}

async function workOnTwelve(): Promise<void> {
  const released = await drivers();
  const { cluster, ports, addresses, kv } = await boot('twelve', '--groups', '12', ...PATTERN);
  const programs = await Promise.all(
    released.map((driver) => ReleasedProgram.start(driver, { addresses }, 'bull:counters:')),
  );
  ok(
    `BullMQ: ${await withJobs({ count: JOBS, ports }, (work) => killLeaders(cluster, isShort ? 0 : 1, work))}`,
  );
  await Promise.all(programs.map((program) => program.stop()));
  if (!isShort) {
    const id = await cluster.addNode(1);
    const address = `127.0.0.1:${cluster.address(id).port}`;
    cluster.start(id);
    const added = await kv('member', 'add', `${id}`, address, '--timeout', '10m');
    assert.equal(added.status, 0, added.complaints);
    addresses.splice(0, Number.POSITIVE_INFINITY, address);
  }
  const client = new ApexClient(addresses, { timeoutMs: PATIENCE_MS });
  cleanups.push(() => client.close());
  const jobs = Array.from({ length: JOBS }, (_, at) => ['EXISTS', `bull:jobs:n${at + 1}`]);
  assert.deepEqual(await client.callAll(jobs), Array(JOBS).fill(1));
  ok(`one transaction at ${isShort ? 'a' : 'the new'} node finds all jobs`);
  // BullMQ leaves keys that expire within seconds. They would change the count during the scans.
  const names = (await client.call(['KEYS', 'bull:jobs:*'])) as string[];
  await client.callAll(names.map((name) => ['PERSIST', name]));
  const keys = (await client.call(['DBSIZE'])) as number;
  for (const program of programs) ok(await program.check({ written: 0 }, keys));
}

async function main(): Promise<void> {
  if (!isShort) await checkOneGroup();
  await workOnTwelve();
}

const failed = await main().then(
  () => 0,
  (error) => {
    console.log(`FAILED; the logs are in ${root}\n`, error);
    return 1;
  },
);
for (const cleanup of cleanups.reverse()) await cleanup();
if (failed === 0) rmSync(root, { recursive: true });
console.log(`${passed} passed, ${failed} failed`);
process.exit(failed);
