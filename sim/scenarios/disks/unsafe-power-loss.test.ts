/**
 * A majority of an `unsafe` cluster loses power, and with it committed entries. The third node was
 * isolated and still has them.
 */
import { expect, test } from 'vitest';
import type { NodeId } from '../../../src/base/units.ts';
import { millis, nodeId } from '../../../src/base/units.ts';
import { makeHeader, readHeader } from '../../../src/core/snapshots/file-format.ts';
import { isRenaming } from '../../../src/core/snapshots/state.ts';
import { STATUS } from '../../../src/core/types.ts';
import { startScenario, startWritten } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

const settings = { durability: 'unsafe' } as const;
const LOST_TAIL = { keep: 0, drop: 1, garble: 0, reorder: 0 };

interface Parts {
  readonly scenario: Scenario;
  /** The leader of the nodes that lost entries. */
  readonly newLeader: number;
  readonly other: number;
  /** The node that still has them. */
  readonly third: number;
}

interface Setting {
  /** How far the third node got with its own snapshot of the entries that the others lose. */
  readonly snapshot: 'none' | 'unnamed' | 'marked';
  /** Kept behind a snapshot. */
  readonly trailingEntries?: number;
}

function afterPowerLoss({ snapshot, trailingEntries = 1_024 }: Setting): Parts {
  const scenario = startWritten(3, { settings, idleMarkMs: 60_000, trailingEntries });
  scenario.pass(500);
  const leader = scenario.awaitLeader();
  const [third, second] = scenario.others(leader) as [NodeId, NodeId];
  const client = scenario.client(leader);
  for (let n = 0; n < 12; n++) {
    client.put('k', `lost ${n}`);
    expect(client.answer()?.status).toBe(STATUS.OK);
  }
  scenario.pass(60);
  if (snapshot === 'unnamed') beginNaming(scenario, third);
  if (snapshot === 'marked') {
    scenario.snapshot(third);
    const isDone = () => scenario.state(third).groups[0]!.raft.snapshotIndex > 10;
    scenario.until(isDone);
  }
  scenario.isolate(third);
  loseTails(scenario, [leader, second]);
  const newLeader = scenario.awaitNewLeader(third);
  return { scenario, newLeader, other: newLeader === leader ? second : leader, third };
}

function loseTails(scenario: Scenario, nodes: readonly number[]): void {
  scenario.cluster.allowDataLoss();
  for (const id of nodes) {
    scenario.world.disk(nodeId(id)).options.knobs.crash = LOST_TAIL;
    scenario.powerOff(id);
  }
  for (const id of nodes) scenario.start(id);
}

/** Takes a snapshot whose rename needs some seconds. Other disk operations stay fast. */
function beginNaming(scenario: Scenario, id: number): void {
  const { own } = scenario.state(id).groups[0]!.files;
  const { knobs } = scenario.world.disk(nodeId(id)).options;
  const { latency } = knobs;
  knobs.queueDepth = 4;
  scenario.snapshot(id);
  scenario.until(() => own.tempFile?.stage === 'verify');
  knobs.latency = { min: 6_000_000, spread: 0, max: 6_000_000 };
  scenario.until(() => isRenaming(own));
  knobs.latency = latency;
}

function put(scenario: Scenario, to: number, count: number): void {
  const client = scenario.client(to);
  for (let n = 0; n < count; n++) {
    client.put('new', `kept ${n}`);
    expect(client.answer()?.status).toBe(STATUS.OK);
  }
}

const valuesOf = (scenario: Scenario): string[] =>
  [1, 2, 3].map((id) => {
    const { appliedIndex, chainLow, chainHigh } = scenario.state(id).groups[0]!.store;
    return `${appliedIndex} ${chainLow} ${chainHigh}`;
  });

test('the node with the lost entries acknowledges nothing that it does not hold', () => {
  const { scenario, newLeader, other } = afterPowerLoss({ snapshot: 'none' });
  put(scenario, newLeader, 3);
  scenario.heal();
  scenario.pass(2_000);
  const held = scenario.hold(newLeader, other);
  const client = scenario.client(newLeader);
  client.put('promised', 'yes');
  expect(client.answer()?.status).toBe(STATUS.OK);
  // Only the process dies, so its writes survive.
  scenario.kill(newLeader);
  scenario.release(held);
  scenario.awaitNewLeader(newLeader);
  expect(scenario.request((it) => it.get('promised')).value).toBe('yes');
});

test('its state is replaced by one from the surviving history', () => {
  const { scenario, newLeader } = afterPowerLoss({ snapshot: 'none' });
  put(scenario, newLeader, 3);
  scenario.heal();
  scenario.converge();
  expect(new Set(valuesOf(scenario)).size).toBe(1);
});

test('its state is replaced even if its own snapshot covers the lost entries', () => {
  const { scenario, newLeader } = afterPowerLoss({ snapshot: 'marked' });
  put(scenario, newLeader, 3);
  scenario.heal();
  put(scenario, newLeader, 30);
  scenario.converge();
  expect(new Set(valuesOf(scenario)).size).toBe(1);
});

test.each([1, 30])('it discards its snapshot that is being renamed; %i new entries', (count) => {
  const { scenario, newLeader, third } = afterPowerLoss({ snapshot: 'unnamed' });
  put(scenario, newLeader, count);
  const { raft, files } = scenario.state(third).groups[0]!;
  scenario.heal();
  scenario.until(() => raft.isQuarantined);
  // Before it gets another state.
  scenario.isolate(third);
  expect(isRenaming(files.own)).toBe(true);
  scenario.until(() => files.own.tempFile === null);
  scenario.pass(100);
  expect([raft.snapshotIndex, files.files, scenario.failures]).toEqual([0, [], []]);
  scenario.kill(third);
  scenario.heal();
  scenario.start(third);
  scenario.converge();
  expect(new Set(valuesOf(scenario)).size).toBe(1);
});

test('a node does not start from a snapshot whose history differs from its mark', () => {
  const scenario = startScenario(3, {}, { clients: 0 });
  scenario.request((client) => client.put('k', 'v'));
  const id = scenario.follower();
  scenario.takeFirstSnapshot(id);
  scenario.pass(100);
  scenario.powerOff(id);
  const { file } = scenario.files(id, '.snapshot')[0]!;
  const header = readHeader(file.durableBytes());
  if (typeof header === 'string') throw new RangeError(header);
  const { meta, fileBytes, contentCrc: crc, bytes } = header;
  const content = { bytes: fileBytes - bytes.length, crc };
  const other = makeHeader({ ...meta, term: (meta.term + 1) as typeof meta.term }, content);
  file.damage(0, bytes.length, (old) => old.set(other.bytes));
  scenario.start(id);
  const isRebuilding = () => scenario.state(id).groups[0]?.rebuild?.code === 'SNAPSHOT_DAMAGED';
  scenario.until(isRebuilding);
  scenario.converge();
  expect(new Set(valuesOf(scenario)).size).toBe(1);
});

test('it acknowledges nothing that it can no longer compare', () => {
  const { scenario, newLeader, other } = afterPowerLoss({ snapshot: 'marked', trailingEntries: 1 });
  put(scenario, newLeader, 3);
  scenario.heal();
  scenario.pass(2_000);
  scenario.cut(newLeader, other);
  const client = scenario.client(newLeader);
  client.put('promised', 'yes');
  expect(client.answer()?.outcome).toBe('unknown');
});

test('its state is replaced even if the others take a snapshot at the same index as its own', () => {
  const { scenario, newLeader } = afterPowerLoss({ snapshot: 'marked' });
  put(scenario, newLeader, 3);
  scenario.heal();
  for (let n = 0; n < 20; n++) {
    put(scenario, newLeader, 1);
    scenario.pass(600);
  }
  scenario.converge();
  expect(new Set(valuesOf(scenario)).size).toBe(1);
});

test('its state is replaced even if a rebuild was already running', () => {
  const scenario = startWritten(3, { settings, idleMarkMs: 60_000, hashMs: 50 });
  scenario.pass(500);
  const leader = scenario.awaitLeader();
  const [third, second] = scenario.others(leader) as [NodeId, NodeId];
  const group = scenario.state(third).groups[0]!;
  scenario.cluster.corrupted.add(nodeId(third));
  group.store.chainLow = (group.store.chainLow ^ 1) >>> 0;
  put(scenario, leader, 1);
  scenario.until(() => group.rebuild !== null);
  // As if its first request was lost.
  group.rebuild!.requestAt = millis(scenario.state(third).now + 500);
  put(scenario, leader, 12);
  scenario.pass(60);
  expect(group.rebuild).not.toBe(null);
  loseTails(scenario, [leader, second]);
  put(scenario, scenario.awaitNewLeader(third), 1);
  scenario.until(() => group.rebuild === null);
  scenario.pass(1_000);
  scenario.converge();
});
