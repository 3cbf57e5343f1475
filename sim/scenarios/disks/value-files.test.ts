/** Values leave memory for files, and those files meet crashes, new members, damage and full disks. */
import { expect, test } from 'vitest';
import { concatBytes, equalBytes } from '../../../src/base/bytes.ts';
import { crc32c } from '../../../src/base/crc32c.ts';
import { readHeader } from '../../../src/core/snapshots/file-format.ts';
import { fullFileOf, SNAPSHOT_SIZES } from '../../../src/core/snapshots/state.ts';
import { FAMILY } from '../../check/reference/scripts/family.ts';
import { bulk, ScriptedRedisClient } from '../redis-client.ts';
import type { Scenario } from '../scenario.ts';
import {
  addCold,
  damage,
  diskBytes,
  expectJobs,
  JOBS,
  jobOf,
  useAt,
  withBacklog,
} from './backlog.ts';

const exportsAt = (scenario: Scenario, id: number) =>
  scenario.replica(id)!.files.files.flatMap(({ exported }) => exported ?? []);

test('a snapshot names the value files, and a node starts from both after a power cut', () => {
  const { scenario, redis } = withBacklog(1);
  scenario.takeFirstSnapshot(1);
  expect(scenario.files(1, '.snapshot')[0]!.file.size()).toBeLessThan((JOBS * 600) / 4);
  // The files of these jobs are dead now, but the log's entries need them again.
  redis.ask('LPOP queue 5', 'LTRIM queue 0 -1');
  scenario.pass(500);
  scenario.powerCycle([1]);
  scenario.awaitLeader();
  expectJobs(scenario, 1, 5);
  scenario.finish();
});

test('a dead value file stays while the last snapshot names it', () => {
  const { scenario, redis } = withBacklog(1, { valueFileBytes: 16_384 });
  scenario.takeFirstSnapshot(1);
  scenario.state(1).groups[0]!.saving.retryAt = (scenario.state(1).now + 60_000) as never;
  redis.ask('LPOP queue 150');
  scenario.pass(1_000);
  scenario.powerCycle([1]);
  scenario.awaitLeader();
  expectJobs(scenario, 1, 150);
  scenario.finish();
});

test('an empty node catches up from an export, and writes each value once', () => {
  const { scenario, leader } = withBacklog(3);
  scenario.takeFirstSnapshot(leader);
  const follower = scenario.follower();
  scenario.replaceDisk(follower);
  scenario.until(() => exportsAt(scenario, leader).length > 0);
  let mostBytes = 0;
  scenario.until(() => {
    const sizes = scenario.files(follower, 'snapshot-').map(({ file }) => file.size());
    mostBytes = Math.max(mostBytes, ...sizes);
    return (scenario.replica(follower)?.install.lastIndex ?? 0) > 0;
  });
  expect(mostBytes).toBeLessThan((JOBS * 600) / 4);
  expect(diskBytes(scenario, follower)).toBeLessThan(JOBS * 600 * 1.3);
  scenario.converge();
  scenario.until(() => useAt(scenario, follower).coldValues === JOBS);
  scenario.until(() => exportsAt(scenario, leader).length === 0);
  // It starts from the snapshot and the value files that it has made of the export.
  scenario.powerCycle([follower]);
  scenario.converge();
  scenario.transfer(leader, follower);
  scenario.until(() => scenario.leader() === follower);
  expectJobs(scenario, follower);
  scenario.finish();
});

test.each(['a power cut', 'a full disk'])('an import starts over after %s', (fault) => {
  const snapshotSizes = {
    ...SNAPSHOT_SIZES,
    chunkBytesMax: 2_000,
    windowBytesMax: 2_000,
    writeBytesMax: 8_192,
  };
  const { scenario, leader } = withBacklog(3, { snapshotSizes });
  const follower = scenario.follower();
  scenario.takeFirstSnapshot(leader);
  scenario.replaceDisk(follower);
  scenario.until(() => diskBytes(scenario, follower) > (JOBS * 600) / 2);
  if (fault === 'a power cut') scenario.powerCycle([follower]);
  else {
    scenario.leaveFree(follower, 0);
    scenario.until(() => diskBytes(scenario, follower) === 0);
    expect(scenario.replica(follower)!.install.lastIndex).toBe(0);
    scenario.world.disk(follower as never).occupy(0);
  }
  scenario.converge();
  scenario.until(() => diskBytes(scenario, follower) < JOBS * 600 * 1.6);
  scenario.transfer(leader, follower);
  scenario.until(() => scenario.leader() === follower);
  expectJobs(scenario, follower);
  scenario.finish();
});

test('a leader exports nothing for a member that is down', () => {
  const { scenario, leader, redis } = withBacklog(3);
  scenario.powerOff(scenario.follower());
  scenario.pass(1_000);
  redis.ask('SET a 1', 'SET b 2');
  scenario.takeFirstSnapshot(leader);
  expect(scenario.wait(() => exportsAt(scenario, leader).length > 0, { ms: 8_000 })).toBe(false);
  scenario.finish();
});

test('one old job in each file pins none of them, and a drained queue leaves no file', () => {
  const { scenario, redis } = withBacklog(1);
  scenario.takeFirstSnapshot(1);
  const full = diskBytes(scenario, 1);
  for (let n = 0; n < JOBS; n++) if (n % 25 !== 0) redis.ask(['LREM', 'queue', '1', jobOf(n)]);
  scenario.until(() => diskBytes(scenario, 1) < full / 4);
  expect(redis.ask('LINDEX queue 1', 'DEL queue')[0]).toBe(bulk(jobOf(25)));
  scenario.until(() => diskBytes(scenario, 1) === 0);
  scenario.finish();
});

test('an export outlasts a slow transfer, also if slices are rarer than its time to stay', () => {
  const snapshotSizes = { ...SNAPSHOT_SIZES, chunkBytesMax: 200, windowBytesMax: 200 };
  const { scenario, leader } = withBacklog(3, { reclaimMs: 300, snapshotSizes });
  const follower = scenario.follower();
  scenario.takeFirstSnapshot(leader);
  scenario.replaceDisk(follower);
  scenario.until(() => (scenario.replica(follower)?.files.receiving?.acceptedBytes ?? 0) > 0);
  const [first] = exportsAt(scenario, leader);
  scenario.stallDisk(follower, 1_500);
  scenario.until(() => scenario.replica(follower)!.install.lastIndex > 0);
  expect(exportsAt(scenario, leader)[0]).toBe(first);
  scenario.finish();
});

test('an export goes while the member that needs it is down', () => {
  // The export must stay for longer than the pause between two attempts to send it.
  const { scenario, leader } = withBacklog(3, { valueSettleMs: 1_000 });
  const follower = scenario.follower();
  scenario.takeFirstSnapshot(leader);
  scenario.replaceDisk(follower);
  scenario.until(() => exportsAt(scenario, leader).length === 1);
  scenario.powerOff(follower);
  scenario.until(() => exportsAt(scenario, leader).length === 0);
  scenario.start(follower);
  scenario.until(() => (scenario.replica(follower)?.install.lastIndex ?? 0) > 0);
  scenario.finish();
});

test('an export keeps the value files for a backup, which reads it after the queue has drained', () => {
  const { scenario, redis } = withBacklog(1);
  scenario.takeFirstSnapshot(1);
  const replica = scenario.replica(1)!;
  const file = replica.files.files[0]!;
  const request = { group: replica.id, index: file.index };
  const node = scenario.world.nodes[0]!;
  scenario.cluster.admin(node, { kind: 'export', ...request });
  scenario.until(() => fullFileOf(file) !== null);
  scenario.cluster.admin(node, { kind: 'pin', ...request, isPinned: true });
  redis.ask('DEL queue');
  scenario.snapshot(1);
  scenario.pass(2_000);
  const full = fullFileOf(file)!;
  const bytesFrom = (offset: number): Uint8Array => {
    const parts: Uint8Array[] = [];
    for (let at = offset; at < full.header.fileBytes; at += parts.at(-1)!.length) {
      const { source, make } = full.pieceAt(at, 1);
      const stored = scenario.files(1, source.file)[0]!.file.durableBytes();
      parts.push(make(stored.subarray(source.offset, source.offset + source.length))!);
    }
    return concatBytes(parts);
  };
  const whole = bytesFrom(0);
  expect(whole.length).toBeGreaterThan(JOBS * 600);
  expect(readHeader(whole)).toMatchObject({
    hasStubs: false,
    fileBytes: whole.length,
    contentCrc: crc32c(whole, full.header.bytes.length, whole.length),
  });
  for (const offset of [7, 5_001])
    expect(equalBytes(bytesFrom(offset), whole.subarray(offset))).toBe(true);
  scenario.cluster.admin(node, { kind: 'pin', ...request, isPinned: false });
  scenario.until(() => diskBytes(scenario, 1) === 0);
  scenario.finish();
});

test('a transfer that meets a damaged value starts over after the repair', () => {
  const snapshotSizes = { ...SNAPSHOT_SIZES, chunkBytesMax: 500, windowBytesMax: 500 };
  const { scenario, leader } = withBacklog(3, { snapshotSizes, valueSettleMs: 5_000 });
  const follower = scenario.follower();
  scenario.takeFirstSnapshot(leader);
  scenario.replaceDisk(follower);
  scenario.until(() => (scenario.replica(follower)?.files.receiving?.acceptedBytes ?? 0) > 0);
  const { file } = scenario.replica(leader)!.files.transfers[0]!;
  damage(scenario, leader, jobOf(JOBS / 2));
  scenario.until(() => file!.status === 'damaged');
  scenario.until(() => scenario.replica(follower)!.install.lastIndex > 0);
  scenario.converge();
  expect(scenario.state(leader).values.repairs).toBe(1);
  // The value files of the first attempt go.
  scenario.until(() => diskBytes(scenario, follower) < JOBS * 600 * 1.3);
  scenario.transfer(leader, follower);
  scenario.until(() => scenario.leader() === follower);
  expectJobs(scenario, follower);
  scenario.finish();
});

test('a request waits for its cold value while others go on, and followers read ahead', () => {
  const { scenario, leader, redis } = withBacklog(3);
  const { nodes } = scenario.world;
  redis.ask(['SET', 'cold', jobOf(1)], ['HSET', 'job', 'data', jobOf(2)]);
  scenario.until(() => nodes.every((id) => useAt(scenario, id).coldValues === JOBS + 2));
  const other = new ScriptedRedisClient(scenario, leader);
  expect(other.ask('GET k')).toEqual([bulk('v')]);
  scenario.stallDisk(leader, 60);
  redis.send(['GET cold']);
  scenario.until(() => scenario.state(leader).values.waits.size === 1);
  expect(other.ask('GET k')).toEqual([bulk('v')]);
  expect(scenario.state(leader).values.waits.size).toBe(1);
  expect(redis.texts(1)).toEqual([bulk(jobOf(1))]);
  expect(redis.ask('HINCRBY job attempts 1')).toEqual([':1\r\n']);
  scenario.converge();
  expect(nodes.map((id) => useAt(scenario, id).coldReads > 0)).toEqual([true, true, true]);
  expect(nodes.map((id) => useAt(scenario, id).blockingReads)).toEqual([0, 0, 0]);
  // A later request of the connection never overtakes one that waits.
  redis.ask(['SET', 'cold', jobOf(3)]);
  scenario.until(() => useAt(scenario, leader).coldValues === JOBS + 2);
  expect(redis.ask('GETDEL cold', 'EXISTS cold')).toEqual([bulk(jobOf(3)), ':0\r\n']);
  scenario.finish();
});

test("a stale read that waits for its value is not overtaken by its connection's next write", () => {
  const backlog = withBacklog(3);
  const { scenario, leader } = backlog;
  addCold(backlog, 1, ['SET', 'cold', jobOf(1)]);
  const client = scenario.connect(leader, 'reader');
  const revisionOf = () => scenario.replica(leader)!.store.revision;
  const before = revisionOf();
  scenario.stallDisk(leader, 60);
  client.getStale('cold');
  client.put('cold', 'new');
  scenario.until(() => scenario.state(leader).values.waits.size === 1);
  scenario.until(() => scenario.state(leader).values.waits.size === 0 || revisionOf() > before);
  expect(revisionOf()).toBe(before);
  scenario.until(() => revisionOf() > before);
  scenario.finish();
});

const upTo = (count: number): number[] => Array.from({ length: count }, (_, n) => n);
const blockingReads = (scenario: Scenario): number[] =>
  scenario.world.nodes.map((id) => useAt(scenario, id).blockingReads);

test('a pipeline keeps its order while its cold values are read, at a leader and at a follower', () => {
  const backlog = withBacklog(3);
  const { scenario, redis } = backlog;
  addCold(backlog, 400, ...upTo(400).map((n) => ['SET', `k${n}`, jobOf(n)]));
  // They are more than may be read at once.
  const reads = upTo(300).map((n) => `GET k${n}`);
  expect(redis.ask('GET k', ...reads, 'SET k299 new', 'GET k299', 'GETSET k300 x')).toEqual([
    ...['v', ...upTo(300).map(jobOf)].map(bulk),
    ...['+OK\r\n', bulk('new'), bulk(jobOf(300))],
  ]);
  const other = new ScriptedRedisClient(scenario, scenario.follower());
  expect(other.ask('GET k301', 'GET k302')).toEqual([bulk(jobOf(301)), bulk(jobOf(302))]);
  expect(other.ask('EXPIRE k303 100', 'APPEND k304 x')).toEqual([':1\r\n', ':601\r\n']);
  scenario.converge();
  expect(blockingReads(scenario)).toEqual([0, 0, 0]);
  scenario.finish();
});

test('the named fields of a large hash are read ahead, and the names of keys need no read', () => {
  const backlog = withBacklog(3);
  const { scenario, leader, redis } = backlog;
  const fields = upTo(150).flatMap((n) => [`f${n}`, jobOf(n)]);
  const large = 'x'.repeat(20_000);
  addCold(
    backlog,
    152,
    ['HSET', 'h', ...fields],
    ['HSET', 'job', 'data', large],
    ['SET', 's', large],
  );
  redis.ask('EXISTS s h', 'TYPE s', 'TTL s', 'SCAN 0 TYPE string', 'KEYS *', 'DEL s');
  expect(scenario.state(leader).values.prefetchedBytes + useAt(scenario, leader).coldReads).toBe(0);
  expect(redis.ask(...upTo(140).map((n) => `HGET h f${n}`))).toEqual(
    upTo(140).map(jobOf).map(bulk),
  );
  expect(redis.ask('HDEL h f148 f149', 'HVALS job')).toEqual([':2\r\n', `*1\r\n${bulk(large)}`]);
  scenario.converge();
  expect(blockingReads(scenario)).toEqual([0, 0, 0]);
  scenario.finish();
});

test('the elements that a command takes from a list or a stream are read ahead', () => {
  const backlog = withBacklog(3);
  const { scenario, redis } = backlog;
  const entries = upTo(60).map((n) => ['XADD', 'events', `${n + 1}-0`, 'f', jobOf(n)]);
  addCold(backlog, 60, ...entries);
  redis.ask('XGROUP CREATE events workers 20');
  const expectJobs = (command: string, ...jobs: number[]): void => {
    const [text] = redis.ask(command);
    for (const job of jobs) expect(text, command).toContain(jobOf(job));
    scenario.converge();
    expect(blockingReads(scenario), command).toEqual([0, 0, 0]);
  };
  expectJobs('LINDEX queue 30', 30);
  expectJobs('LRANGE queue 20 22', 20, 21, 22);
  expectJobs('LPOP queue 2', 0, 1);
  expectJobs('RPOP queue', JOBS - 1);
  expectJobs('BLPOP nothing queue 1', 2);
  expectJobs('LMPOP 1 queue RIGHT COUNT 2', JOBS - 2, JOBS - 3);
  expectJobs('LMOVE queue active LEFT RIGHT', 3);
  expectJobs('XRANGE events 5 + COUNT 2', 4, 5);
  expectJobs('XREVRANGE events 50 - COUNT 2', 49, 48);
  expectJobs('XREAD COUNT 2 STREAMS events 10-0', 10, 11);
  expectJobs('XREADGROUP GROUP workers me COUNT 3 STREAMS events >', 20, 21, 22);
  const invalid = ['LINDEX queue x', 'LPOP queue -1', 'LMPOP 1 queue UP', 'LMOVE queue a UP DOWN'];
  invalid.push('XRANGE events x y', 'XREAD STREAMS events x', 'XRANGE queue - +', 'LPOP events');
  for (const text of redis.ask(...invalid)) expect(text).toMatch(/^-/);
  scenario.finish();
});

test("a follower reads ahead for the keys in a script's effects, which the script did not name", () => {
  const backlog = withBacklog(3);
  const { scenario, leader, redis } = backlog;
  addCold(backlog, 1, ['HSET', 'job', 'data', jobOf(1)]);
  scenario.pass(2_000);
  const script = ['EVAL', FAMILY.call.source, '0', 'HINCRBY', 'job', 'attempts', '1'];
  expect(redis.ask(script)).toEqual([':1\r\n']);
  scenario.converge();
  const { nodes } = scenario.world;
  expect(nodes.map((id) => useAt(scenario, id).coldReads)).toEqual([1, 1, 1]);
  expect(blockingReads(scenario)).toEqual(nodes.map((id) => Number(id === leader)));
  scenario.finish();
});

test('a full disk refuses growth, and the queue still drains and frees its files', () => {
  const { scenario, redis } = withBacklog(1, { diskReserveBytes: 2_000_000 });
  scenario.takeFirstSnapshot(1);
  scenario.leaveFree(1, 1_950_000);
  scenario.until(() => scenario.state(1).space.level === 'short');
  expect(redis.ask(['RPUSH', 'queue', jobOf(0)])[0]).toMatch(/^-.*DISK_FULL/);
  for (let n = 0; n < JOBS; n++) expect(redis.ask('LPOP queue')).toEqual([bulk(jobOf(n))]);
  scenario.until(() => diskBytes(scenario, 1) === 0);
  scenario.world.disk(scenario.world.nodes[0]!).occupy(0);
  scenario.until(() => scenario.state(1).space.level === 'ample');
  expect(redis.ask(['RPUSH', 'queue', jobOf(0)])).toEqual([':1\r\n']);
  scenario.finish();
});
