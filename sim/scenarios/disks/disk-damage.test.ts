/** Damage in the middle of a log or in a snapshot, on one node or on all. */

import { expect, test } from 'vitest';
import { crc32c } from '../../../src/base/crc32c.ts';
import { asciiBytes } from '../../../src/base/text.ts';
import { ENTRY_HEADER_BYTES } from '../../../src/core/entry.ts';
import { NO_STATUS } from '../../../src/core/protocol/replies.ts';
import { lastIndex } from '../../../src/core/raft/log.ts';
import {
  type FileHeader,
  headerBytesOf,
  makeHeader,
  readHeader,
} from '../../../src/core/snapshots/file-format.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { entriesOf } from '../../check/online/whole-log.ts';
import { startScenario } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

const BLOCK = 4_096;

/** A cluster with a log of some length, all confirmed by later flushes. */
function lived(nodes: number, knobs: Parameters<typeof startScenario>[1] = {}): Scenario {
  const scenario = startScenario(nodes, knobs);
  const isLong = ({ groups }: NodeState): boolean =>
    groups.length > 0 && lastIndex(groups[0]!.raft.log) > 60;
  const hasLived = (): boolean =>
    scenario.leader() !== null && scenario.cluster.running().every(({ state }) => isLong(state));
  scenario.until(hasLived);
  return scenario;
}

function entry(scenario: Scenario, id: number, index: number): Uint8Array {
  const { log } = scenario.state(id).groups[0]!.raft;
  return entriesOf(log)[index - log.baseIndex - 1]!;
}

/** Damages an entry's body. Its header still identifies it. */
function damageBody(scenario: Scenario, id: number, index: number): void {
  const { file, at } = scenario.locate(id, entry(scenario, id, index));
  file.damage(at + ENTRY_HEADER_BYTES, 8, (bytes) => bytes.fill(0xee));
}

/** Destroys a whole flush with its header, so its contents are unknown. */
function loseFlush(scenario: Scenario, id: number, index: number): void {
  const { file, at } = scenario.locate(id, entry(scenario, id, index));
  file.damage(at - (at % BLOCK), BLOCK, (bytes) => bytes.fill(0));
}

function goDown(scenario: Scenario, ids: readonly number[]): void {
  for (const id of ids) scenario.powerOff(id);
}

test('a follower whose log is damaged in the middle gets the entries from its peers', () => {
  const scenario = lived(3);
  const id = scenario.follower();
  const store = scenario.store(id);
  damageBody(scenario, id, 20);
  damageBody(scenario, id, 33);
  goDown(scenario, [id]);
  scenario.start(id);
  scenario.until(() => scenario.state(id).phase === 'repairing');
  const { damage } = scenario.state(id).wal!;
  expect(damage!.missing.map(({ index }) => index)).toEqual([20, 33]);
  scenario.until(() => scenario.state(id).phase === 'serving', { ms: 2_000 });
  expect(scenario.store(id)).toBe(store);
  scenario.settle();
  scenario.powerOff(id);
  scenario.start(id);
  scenario.converge();
  expect(scenario.state(id).recovery!.verdict).not.toBe('damaged');
  scenario.checkHistory();
});

test('stores with different damage repair each other without a leader', () => {
  const scenario = lived(3);
  const stores = [1, 2, 3].map((id) => scenario.store(id));
  for (const id of [1, 2, 3]) damageBody(scenario, id, 20 + id);
  goDown(scenario, [1, 2, 3]);
  for (const id of [1, 2, 3]) scenario.start(id);
  scenario.settle();
  expect([1, 2, 3].map((id) => scenario.store(id))).toEqual(stores);
  scenario.checkHistory();
});

test('a store that lost unknown entries is discarded and replaced', () => {
  const scenario = lived(3);
  const id = scenario.follower();
  const store = scenario.store(id);
  loseFlush(scenario, id, 20);
  goDown(scenario, [id]);
  scenario.start(id);
  scenario.until(() => scenario.state(id).phase === 'repairing');
  expect(scenario.state(id).wal!.damage!.isRepairable).toBe(false);
  scenario.until(() => scenario.state(id).phase === 'serving');
  expect(scenario.store(id)).not.toBe(store);
  scenario.settle();
  const isVoter = (): boolean => {
    const { voters } = scenario.state(scenario.leader()!).groups[0]!.store.configuration!;
    return voters.some((voter) => voter.store === scenario.store(id));
  };
  scenario.until(isVoter);
  scenario.checkHistory();
});

test('a store is not discarded while the quorum needs it', () => {
  const scenario = lived(3);
  const stores = [1, 2, 3].map((id) => scenario.store(id));
  for (const id of [1, 2]) loseFlush(scenario, id, 20);
  goDown(scenario, [1, 2, 3]);
  for (const id of [1, 2, 3]) scenario.start(id);
  scenario.pass(30_000);
  expect([1, 2, 3].map((id) => scenario.store(id))).toEqual(stores);
  expect(scenario.state(1).phase).toBe('repairing');
  scenario.expectsFailures = true;
  scenario.until(() => scenario.failures.length > 0, { ms: 60_000 });
  expect(scenario.failures[0]!.message).toMatch(/WAL_DAMAGED .*no peer could supply or replace it/);
});

test('a single node refuses a damaged log and says what to do', () => {
  const scenario = lived(1);
  damageBody(scenario, 1, 20);
  goDown(scenario, [1]);
  scenario.start(1);
  scenario.expectsFailures = true;
  scenario.until(() => scenario.failures.length > 0);
  expect(scenario.failures[0]!.message).toMatch(/WAL_DAMAGED lost: 1 entries; there is no peer; /);
});

/** A cluster in which every node has a snapshot and no log before it. */
function livedWithSnapshot(nodes: number): Scenario {
  const scenario = lived(nodes, { snapshotLogBytes: 4_000, trailingEntries: 0 });
  const hasFile = (id: number): boolean =>
    scenario.files(id, '.snapshot').length > 0 &&
    scenario.state(id).groups[0]!.raft.snapshotIndex > 0;
  const ids = scenario.world.nodes;
  scenario.until(() => ids.every(hasFile));
  scenario.pass(200);
  return scenario;
}

function rotSnapshots(scenario: Scenario, id: number, part = '.snapshot'): void {
  for (const { file } of scenario.files(id, part)) {
    file.damage(file.size() - 9, 1, (bytes) => bytes.fill(bytes[0]! ^ 1));
  }
}

test('the leader replaces an unreadable snapshot, and the store keeps its vote', () => {
  const scenario = livedWithSnapshot(3);
  const id = scenario.follower();
  const store = scenario.store(id);
  scenario.powerOff(id);
  rotSnapshots(scenario, id);
  scenario.start(id);
  scenario.until(() => scenario.state(id).phase === 'serving');
  expect(scenario.state(id).groups[0]!.rebuild).toMatchObject({ code: 'SNAPSHOT_DAMAGED' });
  scenario.until(() => scenario.state(id).groups[0]!.rebuild === null);
  expect(scenario.store(id)).toBe(store);
  scenario.settle();
  scenario.powerOff(id);
  scenario.start(id);
  scenario.converge();
  scenario.checkHistory();
});

test('a node that lost the state of a group serves no reads from it, even stale ones', () => {
  const settings = { groupCount: 2 };
  const scenario = startScenario(3, { settings, snapshotLogBytes: 4_000, trailingEntries: 0 });
  const hasFile = (id: number): boolean => scenario.files(id, 'snapshot-1-').length > 0;
  scenario.until(() => [1, 2, 3].every(hasFile), { ms: 60_000 });
  const id = scenario.follower();
  const { ring } = scenario.state(id);
  const ownerOf = (key: string): number => ring!.ownerOf(asciiBytes(key), 0, key.length);
  const key = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'].find((name) => ownerOf(name) === 1)!;
  scenario.request((client) => client.put(key, 'here'));
  scenario.pass(500);
  scenario.powerOff(id);
  rotSnapshots(scenario, id, 'snapshot-1-');
  scenario.start(id);
  scenario.until(() => scenario.state(id).phase === 'serving');
  const client = scenario.client(id);
  client.getStale(key);
  expect(client.answer()).toMatchObject({ status: NO_STATUS });
  expect(scenario.state(id).groups[1]!.rebuild).toMatchObject({ code: 'SNAPSHOT_DAMAGED' });
  scenario.until(() => scenario.state(id).groups[1]!.rebuild === null);
  client.getStale(key);
  expect(client.answer()).toMatchObject({ value: 'here' });
});

test('two of three without their snapshots elect the third, and get its state', () => {
  const scenario = livedWithSnapshot(3);
  goDown(scenario, [1, 2, 3]);
  for (const id of [1, 2]) rotSnapshots(scenario, id);
  for (const id of [1, 2, 3]) scenario.start(id);
  scenario.until(() => scenario.leader() !== null);
  expect(scenario.leader()).toBe(3);
  scenario.settle();
  scenario.checkHistory();
});

test('a node does not blame its disk for an intact snapshot that does not load', () => {
  const scenario = livedWithSnapshot(1);
  scenario.powerOff(1);
  rotSnapshots(scenario, 1);
  for (const { file } of scenario.files(1, '.snapshot')) {
    file.damage(0, file.size(), (bytes) => {
      const { meta } = readHeader(bytes) as FileHeader;
      const at = headerBytesOf(meta);
      const content = { bytes: bytes.length - at, crc: crc32c(bytes, at, bytes.length) };
      bytes.set(makeHeader(meta, content).bytes);
    });
  }
  scenario.start(1);
  scenario.expectsFailures = true;
  scenario.until(() => scenario.failures.length > 0);
  expect(scenario.failures[0]!.message).toMatch(/SNAPSHOT_DAMAGED.*is on disk as it was written/);
});

test('a single node refuses a damaged snapshot', () => {
  const scenario = livedWithSnapshot(1);
  scenario.powerOff(1);
  rotSnapshots(scenario, 1);
  scenario.start(1);
  scenario.expectsFailures = true;
  scenario.until(() => scenario.failures.length > 0);
  expect(scenario.failures[0]!.message).toMatch(/SNAPSHOT_DAMAGED/);
});
