/**
 * M61: all faults at once. Fifteen clients with sessions use seven nodes. The network loses
 * messages and is partitioned repeatedly. All nodes lose power at the end of every round. Small
 * logs cause constant snapshots.
 */
import { expect, test } from 'vitest';
import { heldBytes } from '../../../src/core/raft/testing/inspect.ts';
import { ArmedPoint } from '../crash-points.ts';
import { startScenario } from '../directed.ts';

const THRESHOLD_BYTES = 20_000;
const ELECTION_TIMEOUT_MS = 150;
const ROUNDS = 3;
const PARTITIONS = 3;

const KNOBS = {
  electionTimeoutMs: ELECTION_TIMEOUT_MS,
  snapshotLogBytes: THRESHOLD_BYTES,
  segmentBytes: 131_072,
  trailingEntries: 16,
  trailingBytesMax: 8_000,
};

const CLIENTS = {
  clients: 15,
  keys: 8,
  thinkMs: 80,
  sessionPermille: 1_000,
  // Get, stale get, put, delete, swap, increment, append. The last two reveal duplicates.
  weights: [3, 0, 2, 1, 1, 3, 3],
};

test('M61: fifteen clients, seven nodes, cuts, losses, crashes and snapshots: linearizable', () => {
  const scenario = startScenario(7, KNOBS, CLIENTS);
  const { world } = scenario.cluster;
  const stream = world.streams.stream('everything');
  scenario.until(() => scenario.hasApplied(20));
  scenario.loseFrames(50);
  let largestBytes = 0;
  for (let round = 0; round < ROUNDS; round++) {
    for (let part = 0; part < PARTITIONS; part++) {
      const nodes = stream.shuffle([...world.nodes]);
      const half = stream.between(1, 3);
      scenario.heal();
      world.net.partition([nodes.slice(0, half), nodes.slice(half)]);
      scenario.pass(ELECTION_TIMEOUT_MS + stream.below(200));
      for (const { state } of scenario.cluster.running()) {
        const group = state.groups[0];
        if (group !== undefined) largestBytes = Math.max(largestBytes, heldBytes(group.raft.log));
      }
    }
    // The leader crashes with unsent replies. Then all other nodes crash.
    scenario.heal();
    const leader = scenario.awaitLeader();
    const point = new ArmedPoint(scenario, leader, 'after the state has changed');
    scenario.until(() => point.hasCrashed);
    for (const id of scenario.others(leader)) scenario.powerOff(id);
    for (const id of world.nodes) scenario.start(id);
    scenario.until(() => scenario.leader() !== null);
    scenario.pass(300);
  }
  expect(scenario.history.completed).toBeGreaterThan(500);
  scenario.finish();
  // The nodes took snapshots, and the log that they keep is bounded.
  for (const id of world.nodes) expect(scenario.log(id).baseIndex).toBeGreaterThan(0);
  expect(largestBytes).toBeLessThanOrEqual(8 * THRESHOLD_BYTES);
});
