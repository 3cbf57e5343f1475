/** The log files are deleted, but the identity and the snapshots remain. */
import { expect, test } from 'vitest';
import type { NodeId } from '../../../src/base/units.ts';
import { nodeId } from '../../../src/base/units.ts';
import { decodeIdentity, encodeIdentity } from '../../../src/core/identity/format.ts';
import type { Identity } from '../../../src/core/identity/state.ts';
import { startScenario, startWritten } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

/** The node must be down. Durability checks no longer apply afterwards. */
function removeLog(scenario: Scenario, id: number): void {
  scenario.cluster.allowDataLoss();
  scenario.world.disk(nodeId(id)).lose('wal-');
  expect(scenario.files(id, 'wal-')).toEqual([]);
}

function identityOf(scenario: Scenario, id: number): Identity {
  const reading = decodeIdentity(scenario.files(id, 'identity')[0]!.file.durableBytes());
  if (reading.kind !== 'identity') throw new RangeError(reading.kind);
  return reading.identity;
}

/** Rewrites a stopped node's identity in the older format, which does not record a log. */
function ageIdentity(scenario: Scenario, id: number): void {
  const old = encodeIdentity({ ...identityOf(scenario, id), hasLog: false });
  scenario.files(id, 'identity')[0]!.file.damage(0, old.length, (bytes) => bytes.set(old));
}

function lonely(): Scenario {
  const scenario = startScenario(1, {}, { clients: 0 });
  scenario.request((client) => client.put('k', 'v'));
  scenario.takeFirstSnapshot(1);
  scenario.pass(500);
  scenario.powerOff(1);
  return scenario;
}

test('a single node without its log stops, and keeps its snapshot', () => {
  const scenario = lonely();
  const kept = scenario.files(1, 'snapshot-').map(({ name }) => name);
  expect(kept).toHaveLength(1);
  removeLog(scenario, 1);
  scenario.start(1);
  scenario.expectsFailures = true;
  scenario.pass(5_000);
  expect(scenario.failures.map(({ message }) => message)).toEqual([
    expect.stringContaining(
      'node 1: WAL_DAMAGED lost: an unknown amount of data; there is no peer',
    ),
  ]);
  expect(scenario.files(1, 'snapshot-').map(({ name }) => name)).toEqual(kept);
});

test('a node of an earlier version also stops, if it has started once since the upgrade', () => {
  const scenario = lonely();
  ageIdentity(scenario, 1);
  scenario.start(1);
  scenario.until(() => scenario.leader() !== null);
  expect(scenario.read('k')).toBe('v');
  scenario.powerOff(1);
  expect(identityOf(scenario, 1).hasLog).toBe(true);
});

test('an initial member of an earlier version that crashed before its first flush bootstraps', () => {
  const scenario = lonely();
  ageIdentity(scenario, 1);
  removeLog(scenario, 1);
  const { clusterId } = identityOf(scenario, 1);
  scenario.start(1);
  scenario.until(() => scenario.leader() !== null);
  expect(scenario.state(1).cluster).toBe(clusterId);
  scenario.pass(100);
  expect(identityOf(scenario, 1)).toMatchObject({ clusterId, hasLog: true });
});

test('a voter without its log casts no vote that loses acknowledged entries, and is replaced', () => {
  const scenario = startWritten(3);
  const leader = scenario.awaitLeader();
  const [loser, late] = scenario.others(leader) as [NodeId, NodeId];
  const lost = scenario.store(loser);
  scenario.isolate(late);
  scenario.request((client) => client.put('k', 'new'));
  scenario.pass(200);
  scenario.powerOff(loser);
  removeLog(scenario, loser);
  scenario.powerOff(leader);
  scenario.heal();
  scenario.start(loser);
  expect(scenario.wait(() => scenario.leader() !== null)).toBe(false);
  scenario.start(leader);
  scenario.until(() => scenario.leader() !== null && scenario.hasConverged(), { ms: 60_000 });
  expect(scenario.store(loser)).not.toBe(lost);
  expect(scenario.read('k')).toBe('new');
});
