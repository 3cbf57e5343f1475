/** Nodes keep hardly any entry in memory, and read the others from disks that are slow or damaged. */
import { expect, test } from 'vitest';
import { logIndex, nodeId } from '../../../src/base/units.ts';
import type { DiskOperation } from '../../../src/core/disk.ts';
import { ENTRY_HEADER_BYTES } from '../../../src/core/entry.ts';
import { termAt } from '../../../src/core/raft/log.ts';
import { entriesOf } from '../../check/online/whole-log.ts';
import { encodePut } from '../../workloads/entries/raw-commands.ts';
import { type Knobs, startWritten } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

const PUT = encodePut('k', new Uint8Array(1_500).fill(120));

function start(nodes = 3, knobs: Knobs = {}) {
  const scenario = startWritten(
    nodes,
    { entryMemoryBytes: 1_000, segmentBytes: 32_768, ...knobs },
    'k',
    'v',
  );
  return { scenario, leader: scenario.awaitLeader(), follower: scenario.follower() };
}

function write(scenario: Scenario, count: number): void {
  for (let n = 0; n < count; n++) {
    scenario.proposeAtLeader([PUT]);
    scenario.pass(3);
  }
}

/** A follower is down, and lacks 40 entries from `missed` on. */
function withLag(knobs: Knobs = {}) {
  const started = start(3, knobs);
  const missed = started.scenario.log(started.follower).lastIndex + 1;
  started.scenario.kill(started.follower);
  write(started.scenario, 40);
  return { ...started, missed };
}

function takeSnapshot(scenario: Scenario, id: number): void {
  const { lastIndex } = scenario.log(id);
  scenario.snapshot(id);
  scenario.until(() => scenario.snapshotIndex(id) >= lastIndex);
  scenario.pass(20);
}

/** The node's next `count` reads of entries reach its disk only with `release`. */
function delayReads(scenario: Scenario, id: number, count = Number.POSITIVE_INFINITY) {
  const disk = scenario.world.disk(nodeId(id));
  const submit = disk.submit.bind(disk);
  const held: [number, DiskOperation][] = [];
  disk.submit = (ticket, operation) => {
    const isOfEntries =
      operation.kind === 'read' && !operation.fresh && operation.file.startsWith('wal-');
    if (isOfEntries && held.length < count) held.push([ticket, operation]);
    else submit(ticket, operation);
  };
  const release = (): void => {
    disk.submit = submit;
    for (const submission of held) submit(...submission);
  };
  return { held, release };
}

function damage(scenario: Scenario, id: number, index: number): void {
  const { log } = scenario.replica(id)!.raft;
  const { file, at } = scenario.locate(id, entriesOf(log)[index - log.baseIndex - 1]!);
  file.damage(at + ENTRY_HEADER_BYTES + 100, 1, (bytes) => bytes.fill(0));
}

const statsOf = (scenario: Scenario, id: number) => scenario.state(id).wal!.stats;
const gotSnapshot = (scenario: Scenario, id: number) => scenario.replica(id)!.install.lastIndex > 0;

test('a member gets entries that a snapshot covers from files that the log has freed', () => {
  const { scenario, leader, follower } = withLag();
  takeSnapshot(scenario, leader);
  expect(scenario.state(leader).wal!.segments.length).toBeLessThan(3);
  scenario.finish();
  expect(gotSnapshot(scenario, follower)).toBe(false);
  expect(statsOf(scenario, leader).entriesRead).toBeGreaterThan(35);
});

test('a leader gives those files up before its disk is short, and sends the snapshot', () => {
  const { scenario, leader, follower } = withLag();
  takeSnapshot(scenario, leader);
  const { wal, space, config } = scenario.state(leader);
  expect(wal!.pinned.length).toBeGreaterThan(0);
  scenario.world.disk(nodeId(leader)).occupy(space.freeBytes - 2 * config.diskReserveBytes);
  scenario.until(() => wal!.pinned.length === 0);
  expect(space.level).toBe('ample');
  scenario.finish();
  expect(gotSnapshot(scenario, follower)).toBe(true);
  expect(wal!.stats.readFailures).toBe(0);
});

test('a segment keeps its file until its read has ended', () => {
  const { scenario, leader, follower } = withLag({ trailingEntries: 0 });
  const { held, release } = delayReads(scenario, leader, 1);
  scenario.start(follower);
  scenario.until(() => held.length > 0);
  takeSnapshot(scenario, leader);
  write(scenario, 20);
  const { pinned } = scenario.state(leader).wal!;
  expect(pinned).toHaveLength(1);
  release();
  scenario.finish();
  expect([pinned.length, statsOf(scenario, leader).readRetries]).toEqual([0, 0]);
});

test('an entry that was truncated during its read is not sent', () => {
  const { scenario, leader, follower } = start(5, { entryMemoryBytes: 0, electionTimeoutMs: 400 });
  const { raft } = scenario.replica(leader)!;
  const index = logIndex(scenario.log(leader).lastIndex + 1);
  const oldTerm = raft.currentTerm;
  // Nobody gets the entry. Then one follower reports that it lacks it, and the leader reads it.
  scenario.loseFrames(1_000);
  write(scenario, 1);
  scenario.until(() => raft.log.unloadedIndex === index);
  const { held, release } = delayReads(scenario, leader, 1);
  const others = scenario.others(leader).filter((id) => id !== follower);
  scenario.loseFrames(0);
  for (const id of others) {
    scenario.cut(id, leader);
    scenario.cut(id, follower);
  }
  scenario.until(() => held.length > 0);
  // Another leader replaces the entry. The follower hears nothing of it.
  const second = scenario.awaitNewLeader(leader);
  scenario.heal();
  for (const id of others) scenario.cut(id, follower);
  scenario.until(() => termAt(raft.log, index)! > oldTerm);
  // The first leader returns, and the follower needs the same index as before.
  scenario.transfer(second, leader);
  const progress = () => raft.leading?.progress.find(({ member }) => member.id === follower);
  scenario.until(() => progress()?.nextIndex === index);
  release();
  scenario.finish();
  expect(termAt(scenario.replica(follower)!.raft.log, index)).toBeGreaterThan(oldTerm);
});

test('a leader replaces a damaged entry with a snapshot, and goes on leading', () => {
  const { scenario, leader, follower } = start();
  const missed = scenario.log(follower).lastIndex + 1;
  expect(scenario.cluster.atlas.claim(nodeId(leader))).toBeGreaterThan(0);
  scenario.kill(follower);
  write(scenario, 40);
  const { raft } = scenario.replica(leader)!;
  const { currentTerm } = raft;
  damage(scenario, leader, missed + 10);
  scenario.finish();
  expect(gotSnapshot(scenario, follower)).toBe(true);
  expect(scenario.state(leader).entries.lastFault).toContain(`entry ${missed + 10} of group 0`);
  expect([raft.role, raft.currentTerm]).toEqual(['leader', currentTerm]);
  scenario.powerCycle([leader]);
  scenario.finish();
});

test('a follower that cannot apply keeps its backlog on disk', () => {
  const { scenario, follower } = withLag();
  const { release } = delayReads(scenario, follower);
  scenario.start(follower);
  write(scenario, 100);
  scenario.pass(200);
  const { raft, store } = scenario.replica(follower)!;
  expect(raft.commitIndex - store.appliedIndex).toBeGreaterThan(100);
  expect(raft.log.loadedBytes).toBeLessThan(8_000);
  release();
  scenario.finish();
});

test('a node that cannot read an unapplied entry stops, and its peers repair it from disk', () => {
  const { scenario, follower, missed } = withLag();
  const { release } = delayReads(scenario, follower);
  scenario.start(follower);
  write(scenario, 100);
  const store = scenario.store(follower);
  expect(scenario.cluster.atlas.claim(nodeId(follower))).toBeGreaterThan(0);
  damage(scenario, follower, missed + 10);
  release();
  scenario.until(() => scenario.world.faults.of('stopped-DISK_FAILED') > 0);
  scenario.finish();
  expect([scenario.store(follower), gotSnapshot(scenario, follower)]).toEqual([store, false]);
});
