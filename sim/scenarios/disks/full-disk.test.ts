/** Nodes with full disks refuse writes early, keep running, and recover when space is freed. */

import { expect, test } from 'vitest';
import { asciiBytes } from '../../../src/base/text.ts';
import { nodeId } from '../../../src/base/units.ts';
import { heldBytes } from '../../../src/core/raft/testing/inspect.ts';
import { NOT_FOUND, OK } from '../../check/linearizable/store.ts';
import { putUntil } from '../../workloads/entries/raw-commands.ts';
import { startScenario, startWorking, startWritten } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

const RESERVE_BYTES = 1_048_576;

function working(nodes: number): Scenario {
  return startWorking(nodes, {
    diskReserveBytes: RESERVE_BYTES,
    snapshotLogBytes: 50_000,
  });
}

const empty = (scenario: Scenario, id: number): void => scenario.world.disk(nodeId(id)).occupy(0);

const level = (scenario: Scenario, id: number): string => scenario.state(id).space.level;

/** The clients' results during `forMs`, by operation. */
function resultsIn(scenario: Scenario, forMs: number) {
  const { history } = scenario;
  const from = history.operations.length;
  const refused = history.refused;
  scenario.pass(forMs);
  const news = history.operations.slice(from).filter(({ isDone, isVoid }) => isDone && !isVoid);
  const count = (name: string, results: readonly (string | null)[]): number =>
    news.filter(({ call, result }) => call.name === name && results.includes(result)).length;
  return {
    puts: count('put', [OK]),
    deletes: count('delete', [OK, NOT_FOUND]),
    gets: news.filter(({ call }) => call.name === 'get').length,
    refused: history.refused - refused,
  };
}

test('nearly full disks refuse puts and serve deletes and reads until space is freed', () => {
  const scenario = working(3);
  for (const id of [1, 2, 3]) scenario.leaveFree(id, RESERVE_BYTES - 10_000);
  scenario.until(() => [1, 2, 3].every((id) => level(scenario, id) === 'short'));
  scenario.pass(100);
  const result = resultsIn(scenario, 1_000);
  expect(result.puts).toBe(0);
  expect(result.refused).toBeGreaterThan(10);
  expect(result.deletes).toBeGreaterThan(3);
  expect(result.gets).toBeGreaterThan(10);
  for (const id of [1, 2, 3]) empty(scenario, id);
  scenario.until(() => [1, 2, 3].every((id) => level(scenario, id) === 'ample'));
  scenario.pass(2_500);
  expect(resultsIn(scenario, 1_000).puts).toBeGreaterThan(10);
  scenario.settle();
  scenario.checkHistory();
});

test('a node low on space takes a snapshot to free its log while it can', () => {
  const scenario = startScenario(3, { diskReserveBytes: RESERVE_BYTES, trailingEntries: 0 });
  const hasLogged = (): boolean => {
    const group = scenario.state(1).groups[0];
    return group !== undefined && heldBytes(group.raft.log) > 100_000;
  };
  scenario.until(hasLogged, { ms: 60_000 });
  expect(scenario.snapshotIndex(1)).toBe(0);
  scenario.leaveFree(1, RESERVE_BYTES - 10_000);
  scenario.until(() => scenario.snapshotIndex(1) > 0, { ms: 3_000 });
  scenario.finish();
});

test('the leader tolerates one full follower, and refuses writes with two', () => {
  const scenario = working(3);
  const followers = [1, 2, 3].filter((id) => id !== scenario.leader());
  scenario.leaveFree(followers[0]!, 500_000);
  scenario.pass(1_500);
  expect(resultsIn(scenario, 500).puts).toBeGreaterThan(5);
  scenario.leaveFree(followers[1]!, 500_000);
  scenario.pass(1_500);
  expect(level(scenario, scenario.leader()!)).toBe('ample');
  expect(resultsIn(scenario, 500).puts).toBe(0);
  for (const id of followers) empty(scenario, id);
  scenario.pass(3_500);
  expect(resultsIn(scenario, 500).puts).toBeGreaterThan(5);
  scenario.settle();
});

test('no node stops on a completely full disk, and all continue when space is freed', () => {
  const scenario = working(3);
  for (const id of [1, 2, 3]) scenario.leaveFree(id, 0);
  scenario.pass(5_000);
  expect(scenario.cluster.running().length).toBe(3);
  for (const id of [1, 2, 3]) empty(scenario, id);
  scenario.pass(3_500);
  expect(resultsIn(scenario, 1_000).puts).toBeGreaterThan(10);
  scenario.settle();
  scenario.checkHistory();
});

test('a disk write that still runs out of space stops the node and loses nothing', () => {
  const scenario = working(3);
  const id = scenario.leader()!;
  const { knobs } = scenario.world.disk(nodeId(id)).options;
  const { faults } = scenario.world;
  knobs.noSpacePpm = 1_000_000;
  scenario.until(() => faults.of('stopped-DISK_FAILED') > 0);
  knobs.noSpacePpm = 0;
  scenario.settle();
  scenario.checkHistory();
});

test('a leader without space for its last entry transfers leadership, and reads continue', () => {
  const scenario = startWritten(3, { diskReserveBytes: RESERVE_BYTES });
  const leader = scenario.awaitLeader();
  const { store } = scenario.state(leader).groups[0]!;
  // Each expiring key adds a log entry, even while clients are refused.
  for (let n = 0; n < 300; n++) {
    const deadline = store.logTime + 3_000 + n * 50;
    scenario.propose(leader, putUntil(asciiBytes(`k${n}`), asciiBytes('v'), deadline));
  }
  scenario.pass(1_000);
  scenario.leaveFree(leader, 0);
  scenario.until(() => scenario.leaders().some((id) => id !== leader), { ms: 40_000 });
  expect(scenario.request((client) => client.get('k')).value).toBe('old');
});
