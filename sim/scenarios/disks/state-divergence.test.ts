/** One replica's state differs from the others, although all logs are correct. */
import { expect, test } from 'vitest';
import { nodeId } from '../../../src/base/units.ts';
import { isRenaming } from '../../../src/core/snapshots/state.ts';
import { type Knobs, startScenario, startWorking } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

function working(nodes: number, knobs: Knobs = {}): Scenario {
  return startWorking(nodes, { hashMs: 50, ...knobs });
}

/** Changes the node's hash chain, as a flipped bit in memory would. */
function corrupt(scenario: Scenario, id: number): void {
  scenario.cluster.corrupted.add(nodeId(id));
  const { store } = scenario.state(id).groups[0]!;
  store.chainLow = (store.chainLow ^ 1) >>> 0;
}

const mismatches = (scenario: Scenario, id: number): number =>
  scenario.state(id).counters.stateHashMismatches;

test("a follower in the minority is quarantined, and gets the majority's state", () => {
  const scenario = working(3);
  const id = scenario.follower();
  corrupt(scenario, id);
  const group = scenario.state(id).groups[0]!;
  scenario.until(() => group.rebuild !== null);
  expect(group.rebuild).toMatchObject({ code: 'STATE_DIVERGED' });
  expect(group.rebuild!.detail).toMatch(/^at index \d+ most voters have another state$/);
  expect(mismatches(scenario, id)).toBe(1);
  scenario.until(() => group.rebuild === null);
  scenario.cluster.corrupted.clear();
  scenario.settle();
  scenario.checkHistory();
});

test('a follower whose state has diverged serves no reads from it, even stale ones', () => {
  const scenario = working(3);
  const id = scenario.follower();
  const client = scenario.client(id);
  corrupt(scenario, id);
  scenario.until(() => scenario.state(id).groups[0]!.rebuild !== null);
  for (const other of [1, 2, 3]) if (other !== id) scenario.cut(id, other);
  client.getStale('k');
  expect(client.answer()).toMatchObject({ code: 'STATE_DIVERGED' });
});

test('a leader in the minority steps down, and the next leader repairs it', () => {
  const scenario = working(3);
  const id = scenario.leader()!;
  corrupt(scenario, id);
  const group = scenario.state(id).groups[0]!;
  scenario.until(() => group.rebuild !== null);
  scenario.until(() => group.rebuild === null);
  expect(group.raft.role).toBe('follower');
  scenario.cluster.corrupted.clear();
  scenario.settle();
});

test('in a tie the leader refuses requests, and no state is rebuilt', () => {
  const scenario = working(2);
  corrupt(scenario, scenario.follower());
  const group = scenario.state(scenario.leader()!).groups[0]!;
  scenario.until(() => group.hashes.tiedIndex > 0);
  scenario.pass(100);
  const { refused, completed } = scenario.history;
  scenario.pass(500);
  expect(scenario.history.completed).toBe(completed);
  expect(scenario.history.refused).toBeGreaterThan(refused);
  expect(scenario.cluster.running().every(({ state }) => state.groups[0]!.rebuild === null)).toBe(
    true,
  );
});

test('periodic hash checks have no effect on replicas that agree', () => {
  const scenario = working(3);
  scenario.pass(1_000);
  for (const id of [1, 2, 3]) expect(mismatches(scenario, id)).toBe(0);
  const { hashCheck } = scenario.state(scenario.leader()!).groups[0]!.hashes;
  expect(hashCheck!.responses.length).toBe(3);
});

test('a wrong snapshot being renamed compacts the log, and the leader takes one that closes the gap', () => {
  // With slow renames the log would stall if it needed a new segment.
  const scenario = working(3, { segmentBytes: 8 * 2 ** 20 });
  const leader = scenario.leader()!;
  const id = scenario.follower();
  for (const node of [leader, id]) scenario.snapshot(node);
  const isTaken = (node: number): boolean => scenario.snapshotIndex(node) > 0;
  scenario.until(() => isTaken(leader) && isTaken(id));
  scenario.pass(200);
  const group = scenario.state(id).groups[0]!;
  const before = scenario.snapshotIndex(id);
  // Syncs are fast, renames are slow, and neither waits for the other.
  const { knobs } = scenario.world.disk(nodeId(id)).options;
  knobs.queueDepth = 4;
  knobs.latency = { min: 500_000, spread: 0, max: 500_000 };
  scenario.snapshot(id);
  scenario.until(() => isRenaming(group.files.own));
  corrupt(scenario, id);
  scenario.until(() => group.rebuild !== null, { ms: 400 });
  expect(scenario.snapshotIndex(id)).toBe(before);
  scenario.until(() => scenario.snapshotIndex(id) > before);
  // The next request names the new index. It does not wait until the old snapshot has arrived.
  scenario.until(() => scenario.snapshotIndex(leader) >= scenario.snapshotIndex(id), { ms: 1_000 });
  scenario.until(() => group.rebuild === null);
  scenario.cluster.corrupted.clear();
  scenario.settle();
});

/** A leader whose state is wrong takes a snapshot while the third one lags. */
function misled(): {
  readonly scenario: Scenario;
  readonly wrong: number;
  readonly lagging: number;
} {
  const scenario = startScenario(3, { hashMs: 200, trailingEntries: 0 });
  scenario.until(() => scenario.hasApplied(30));
  const wrong = scenario.leader()!;
  const lagging = scenario.follower();
  scenario.isolate(lagging);
  scenario.pass(50);
  corrupt(scenario, wrong);
  scenario.snapshot(wrong);
  return { scenario, wrong, lagging };
}

/** Only the diverged node is rebuilt, and all nodes end with the correct state. */
function expectHealed({ scenario, wrong, lagging }: ReturnType<typeof misled>): void {
  const group = scenario.state(wrong).groups[0]!;
  scenario.until(() => group.rebuild !== null);
  scenario.until(() => group.rebuild === null);
  expect(scenario.state(lagging).groups[0]!.install.lastIndex).toBe(0);
  scenario.cluster.corrupted.clear();
  scenario.settle();
  scenario.checkHistory();
}

test('a lagging node gets entries instead of a wrong state, and completes the majority', () => {
  const misleading = misled();
  const { scenario } = misleading;
  scenario.pass(100);
  scenario.heal();
  expectHealed(misleading);
});

test('a snapshot with a disputed hash waits for a majority, however long that takes', () => {
  const misleading = misled();
  const { scenario, wrong } = misleading;
  scenario.pass(5_000);
  expect(scenario.snapshotIndex(wrong)).toBe(0);
  scenario.heal();
  expectHealed(misleading);
});

test('an undisputed snapshot proceeds without a majority after a while', () => {
  const scenario = working(3);
  const leader = scenario.leader()!;
  scenario.pass(200);
  // The others follow, but give no hash responses.
  for (const id of scenario.others(leader))
    scenario.state(id).groups[0]!.install.lastIndex = 1e9 as never;
  scenario.pass(50);
  scenario.snapshot(leader);
  scenario.pass(200);
  expect(scenario.snapshotIndex(leader)).toBe(0);
  scenario.until(() => scenario.snapshotIndex(leader) > 0, { ms: 200 });
});
