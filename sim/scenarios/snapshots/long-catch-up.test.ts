/** The limits on a log's entries follow the data, so a catch-up may outlast any fixed number of them. */
import { expect, test } from 'vitest';
import { nodeId } from '../../../src/base/units.ts';
import { isVoter } from '../../../src/core/members.ts';
import { currentConfiguration } from '../../../src/core/raft/state.ts';
import { SNAPSHOT_SIZES } from '../../../src/core/snapshots/state.ts';
import { keptMax } from '../../../src/node/storage/log-limits.ts';
import { encodePut } from '../../workloads/entries/raw-commands.ts';
import { startScenario } from '../directed.ts';

const KIB = 1024;
/** Without data, a snapshot is due after this many entries, and the log is full at four times as many. */
const ENTRIES = 10;
/** The data is so many times the size from which the limits grow. */
const SCALE = 8;
const DATA_KIB = 64;

function startFilled() {
  const knobs = {
    storeMemoryBytesMax: 64 * KIB * KIB,
    snapshotLogEntries: ENTRIES,
    entryScaleBytes: (DATA_KIB * KIB) / SCALE,
    snapshotLogBytes: 16 * KIB,
    trailingEntries: 5,
    // A snapshot takes hundreds of round trips.
    snapshotSizes: { ...SNAPSHOT_SIZES, chunkBytesMax: 256, windowBytesMax: 256 },
  };
  const scenario = startScenario(3, knobs, { clients: 0 });
  scenario.request((client) => client.put('k', 'v'));
  const write = (key: string, bytes: number): void => {
    scenario.propose(scenario.awaitLeader(), encodePut(key, new Uint8Array(bytes)));
    scenario.pass(10);
  };
  for (let n = 0; n < DATA_KIB / 4; n++) write(`large${n}`, 4 * KIB);
  const leader = () => scenario.state(scenario.awaitLeader());
  return { scenario, write, leader };
}

test('a new store is promoted after a catch-up that takes more entries than the log of a small store holds', () => {
  const { scenario, write, leader } = startFilled();
  // The transfer takes about a second, or 100 entries, whose bytes make several snapshots due.
  const { frames } = scenario.world.config.net.peers;
  frames.delay = { min: 2_000, spread: 1, max: 2_000 };
  const id = scenario.follower();
  scenario.cluster.wipe(nodeId(id));
  scenario.start(id);
  const isPromoted = (): boolean => {
    const { self } = scenario.state(id);
    return self !== null && isVoter(currentConfiguration(leader().groups[0]!.raft), self);
  };
  const sentSnapshots = new Set<number>();
  let mostKept = 0;
  for (let written = 0; !isPromoted(); written++) {
    expect(written).toBeLessThan(500);
    write('k', KIB);
    const { raft } = leader().groups[0]!;
    mostKept = Math.max(mostKept, raft.snapshotIndex - raft.log.baseIndex);
    const { self } = scenario.state(id);
    for (const { member, snapshotIndex } of raft.leading!.progress)
      if (member.store === self?.store && snapshotIndex > 0) sentSnapshots.add(snapshotIndex);
    expect(leader().logCredit.isLimiting).toBe(false);
  }
  expect(mostKept).toBeGreaterThan(4 * ENTRIES);
  expect(sentSnapshots.size).toBe(1);
});

test('more data makes snapshots rarer, and the memory bounds the entries that are kept', () => {
  const { scenario, write, leader } = startFilled();
  const indexes = new Set<number>();
  for (let n = 0; n < 200; n++) {
    write('small', 1);
    indexes.add(scenario.snapshotIndex(scenario.awaitLeader()));
  }
  // One is due after about 80 entries.
  expect(indexes.size).toBeGreaterThan(1);
  expect(indexes.size).toBeLessThan(6);
  const node = leader();
  const small = { ...node, config: { ...node.config, storeMemoryBytesMax: 8 * 56 * 50 } };
  expect(keptMax(node, node.groups[0]!).entries).toBeGreaterThan(2 * ENTRIES * SCALE - 1);
  expect(keptMax(small, node.groups[0]!).entries).toBeLessThanOrEqual(50);
});
