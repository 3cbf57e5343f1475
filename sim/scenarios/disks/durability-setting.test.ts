/** The cluster's durability setting survives restarts, whatever the nodes' flags say. */
import { expect, test } from 'vitest';
import { nodeId } from '../../../src/base/units.ts';
import { DURABILITIES } from '../../../src/core/settings.ts';
import type { Durability } from '../../../src/core/types.ts';
import { encodeSetting } from '../../workloads/entries/raw-commands.ts';
import { startScenario } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

const IDS = [1, 2, 3];

const toBe = (durability: Durability): Uint8Array =>
  encodeSetting({ name: 'durability', value: DURABILITIES.indexOf(durability) });

/** Three nodes that are always started as `first`; the cluster's setting is `later`, in a snapshot. */
function changed(first: Durability, later: Durability): Scenario {
  const settings = { durability: first };
  const scenario = startScenario(3, { settings, trailingEntries: 0 }, { clients: 0 });
  scenario.request((client) => client.put('k', 'old'));
  scenario.propose(scenario.awaitLeader(), toBe(later));
  const hasApplied = (id: number): boolean =>
    scenario.state(id).groups[0]?.raft.durability === later;
  scenario.until(() => IDS.every(hasApplied) && scenario.hasConverged());
  for (const id of IDS) scenario.snapshot(id);
  scenario.until(() => IDS.every((id) => scenario.log(id).baseIndex > 0));
  return scenario;
}

function restart(scenario: Scenario, crash: 'kill' | 'powerOff'): void {
  for (const id of IDS) scenario[crash](id);
  for (const id of IDS) scenario.start(id);
  scenario.until(() => scenario.cluster.running().length === IDS.length);
}

test('a cluster that was made durable keeps what it acknowledges, though its nodes start as unsafe', () => {
  const scenario = changed('unsafe', 'durable');
  restart(scenario, 'kill');
  scenario.request((client) => client.put('k', 'new'));
  restart(scenario, 'powerOff');
  expect(scenario.read('k')).toBe('new');
  scenario.finish();
});

test('the first write after a restart is durable, though the snapshot is older than the setting', () => {
  const settings = { durability: 'unsafe' } as const;
  const scenario = startScenario(1, { settings, trailingEntries: 0 }, { clients: 0 });
  const lostTail = { keep: 0, drop: 1, garble: 0, reorder: 0 };
  scenario.world.disk(nodeId(1)).options.knobs.crash = lostTail;
  scenario.request((client) => client.put('k', 'old'));
  scenario.snapshot(1);
  scenario.until(() => scenario.log(1).baseIndex > 0);
  scenario.propose(1, toBe('durable'));
  scenario.until(() => scenario.state(1).groups[0]?.raft.durability === 'durable');
  scenario.request((client) => client.put('k', 'middle'));
  scenario.pass(5_000);
  scenario.powerOff(1);
  scenario.start(1);
  const isServing = (): boolean => scenario.cluster.node(nodeId(1))?.state.phase === 'serving';
  scenario.until(isServing, { stepUs: 20 });
  // The write waits until the node leads, and is appended with the leader's first entry.
  const client = scenario.client(1);
  client.put('k', 'new');
  scenario.until(() => client.replies.length > 0, { stepUs: 50 });
  scenario.powerOff(1);
  scenario.start(1);
  expect(scenario.read('k')).toBe('new');
  scenario.finish();
});
