/** A node stops if the cluster uses a feature level that its version does not know. */
import { expect, test } from 'vitest';
import { FEATURE_LEVEL_MAX } from '../../../src/core/capabilities.ts';
import { encodeCommand } from '../../../src/core/command.ts';
import { encodeCommandList } from '../../../src/core/commands/payload.ts';
import { ENTRY_HEADER_BYTES, ENTRY_KIND } from '../../../src/core/entry.ts';
import { OPERATION } from '../../../src/core/types.ts';
import { stepRaft } from '../../../src/node/replication/step-raft.ts';
import { encodeSetting } from '../../workloads/entries/raw-commands.ts';
import { startScenario } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

const RISE = encodeSetting({ name: 'featureLevel', value: FEATURE_LEVEL_MAX + 1 });

const isTooNew = (scenario: Scenario, id: number): boolean =>
  scenario.failures.some(({ message }) => message.includes(`node ${id}: DATA_DIR_TOO_NEW`));

/** Raises the state to the next level, as on a leader of a later version. */
function raise(scenario: Scenario, id: number): void {
  const { store } = scenario.state(id).groups[0]!;
  store.settings = { ...store.settings!, featureLevel: FEATURE_LEVEL_MAX + 1 };
}

test('a change to an unknown level is not applied, even after restarts', () => {
  const scenario = startScenario(1, {}, { clients: 0 });
  scenario.request((client) => client.put('k', 'v'));
  const node = scenario.state(1);
  const group = node.groups[0]!;
  const before = group.store.appliedIndex;
  const bytes = new Uint8Array(ENTRY_HEADER_BYTES + RISE.length);
  bytes.set(RISE, ENTRY_HEADER_BYTES);
  const entryKind = ENTRY_KIND.COMMANDS;
  scenario.expectsFailures = true;
  stepRaft(node, group, { kind: 'propose', entryKind, count: 1, bytes, wall: node.wall });
  scenario.client(1).put('k', 'w');
  for (let start = 0; start < 3; start++) {
    scenario.until(() => isTooNew(scenario, 1));
    expect(scenario.failures).toHaveLength(1);
    scenario.failures.length = 0;
    scenario.start(1);
  }
  expect(group.store.appliedIndex).toBe(before);
});

test('a leader proposes no level that it does not know', () => {
  const scenario = startScenario(1, {}, { clients: 0 });
  scenario.request((client) => client.put('k', 'v'));
  scenario.propose(1, RISE);
  scenario.request((client) => client.put('k', 'w'));
  expect(scenario.state(1).groups[0]!.store.settings!.featureLevel).toBe(FEATURE_LEVEL_MAX);
  scenario.finish();
});

test('a snapshot of an unknown level is loaded neither from a leader nor at startup', () => {
  const scenario = startScenario(3, { trailingEntries: 0 }, { clients: 0 });
  scenario.request((client) => client.put('k', 'v'));
  const leader = scenario.awaitLeader();
  const follower = scenario.follower();
  scenario.kill(follower);
  scenario.request((client) => client.put('k', 'w'));
  scenario.pass(500);
  for (const id of scenario.others(follower)) raise(scenario, id);
  scenario.snapshot(leader);
  scenario.until(() => scenario.log(leader).baseIndex > 3);
  scenario.start(follower);
  scenario.expectsFailures = true;
  scenario.until(() => isTooNew(scenario, follower));
  scenario.kill(leader);
  scenario.start(leader);
  scenario.until(() => isTooNew(scenario, leader));
});

test('a command of a later version, which a newer follower may forward, stops no node', () => {
  const scenario = startScenario(3, {}, { clients: 0 });
  scenario.request((client) => client.put('k', 'v'));
  const value = encodeCommandList([{ words: ['GAUGE.SET', 'gauge', '1'] }]);
  scenario.proposeAtLeader([encodeCommand({ operation: OPERATION.COMMANDS, value })]);
  scenario.request((client) => client.put('k', 'w'));
  scenario.finish();
});
