/**
 * Published bugs of other systems: the track record of etcd's robustness tests, and related issues.
 * Each scenario applies the bug's trigger to our cluster. index.tsv lists the bugs that
 * cannot exist here, and why.
 */

import { describe, expect, test } from 'vitest';
import { asciiBytes } from '../../../src/base/text.ts';
import type { NodeId } from '../../../src/base/units.ts';
import type { DiskOperation } from '../../../src/core/disk.ts';
import { NO_STATUS } from '../../../src/core/protocol/replies.ts';
import { EXPIRY, TX } from '../../../src/core/transaction.ts';
import { STATUS } from '../../../src/core/types.ts';
import { encodeSteps } from '../../workloads/entries/raw-commands.ts';
import { startScenario } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

const SMALL = {
  segmentBytes: 65_536,
  snapshotLogBytes: 20_000,
  trailingEntries: 8,
  trailingBytesMax: 4_000,
};

const NO_CLIENTS = { clients: 0 };

test('etcd#13766: nodes killed under load agree on every revision and on all the data', () => {
  const scenario = startScenario(3, SMALL, { clients: 4, thinkMs: 4, pipeline: 8 });
  scenario.until(() => scenario.hasApplied(40));
  for (let round = 0; round < 9; round++) {
    const id = (round % 3) + 1;
    scenario.kill(id);
    scenario.pass(60);
    scenario.start(id);
    scenario.pass(140);
  }
  scenario.finish();
  const states = [1, 2, 3].map((id) => {
    const { revision, chainHigh, chainLow } = scenario.state(id).groups[0]!.store;
    return `${revision}: ${chainHigh} ${chainLow}`;
  });
  expect(new Set(states).size).toBe(1);
});

test('etcd#14370: a lone node that loses its power has every write that it acknowledged', () => {
  const scenario = startScenario(1, SMALL, NO_CLIENTS);
  for (let n = 0; n < 12; n++) {
    const client = scenario.client(scenario.awaitLeader());
    client.put(`k${n}`, `v${n}`);
    expect(client.answer()?.status).toBe(STATUS.OK);
    // Crash before the next turn, so that pending writes are lost.
    scenario.powerOff(1);
    scenario.start(1);
    expect(scenario.read(`k${n}`)).toBe(`v${n}`);
  }
  scenario.finish();
});

/** The disk operations of taking a snapshot and freeing the log below it. */
const isRewriting = (operation: DiskOperation): boolean =>
  operation.kind === 'rename' || operation.kind === 'remove' || operation.kind === 'sync-directory';

/** Cuts the power at the `nth` of these operations. False: there are fewer. */
function crashAt(scenario: Scenario, nth: number, isOne: (operation: DiskOperation) => boolean) {
  const disk = scenario.world.disk(1 as NodeId);
  let left = nth;
  let hasCrashed = false;
  disk.onOperation = (phase, operation) => {
    if (phase !== 'completed' || !isOne(operation) || --left > 0) return;
    disk.onOperation = null;
    hasCrashed = true;
    scenario.powerOff(1);
  };
  scenario.snapshot(1);
  scenario.pass(300);
  disk.onOperation = null;
  return hasCrashed;
}

describe('a single node that compacts its log', () => {
  const isSnapshot = (operation: DiskOperation): boolean =>
    operation.kind !== 'list' && operation.kind !== 'create' && operation.kind !== 'read';

  test('etcd#14685: keeps all data whenever it loses power', () => {
    const scenario = startScenario(1, SMALL, NO_CLIENTS);
    let value = 0;
    for (let nth = 1; nth <= 12; nth++) {
      const result = scenario.request((client) => client.put('k', `${++value}`));
      crashAt(scenario, nth, isSnapshot);
      scenario.start(1);
      expect(scenario.read('k')).toBe(`${value}`);
      const next = scenario.request((client) => client.put('other', 'x'));
      expect(next.revision).toBe(result.revision + 1);
    }
    scenario.finish();
  });

  test('etcd#17780: never goes back in its revisions, though the last one was a removal', () => {
    const scenario = startScenario(1, SMALL, NO_CLIENTS);
    let highest = 0;
    for (let nth = 1; nth <= 6; nth++) {
      for (let n = 0; n < 40; n++) {
        scenario.request((client) => client.put(`k${n % 5}`, 'x'.repeat(500)));
      }
      scenario.request((client) => client.put('last', 'x'));
      const gone = scenario.request((client) => client.remove('last'));
      expect(gone.revision).toBeGreaterThan(highest);
      crashAt(scenario, nth, isRewriting);
      if (scenario.cluster.running().length > 0) scenario.powerOff(1);
      scenario.start(1);
      expect(scenario.read('last')).toBe(null);
      const next = scenario.request((client) => client.put('next', 'x'));
      expect(next.revision).toBe(gone.revision + 1);
      highest = next.revision;
    }
    scenario.finish();
  });
});

test('etcd#18055: a follower that is sent two snapshots in a row installs one', () => {
  const scenario = startScenario(3, SMALL, { thinkMs: 4 });
  scenario.until(() => scenario.hasApplied(30));
  const id = scenario.follower();
  const { lastIndex } = scenario.log(id);
  scenario.isolate(id);
  const isPast = (): boolean => scenario.log(scenario.awaitLeader()).baseIndex > lastIndex;
  scenario.until(isPast);
  scenario.heal();
  const files = () => scenario.state(id).groups[0]!.files;
  // The first snapshot has arrived, but a stalled disk delays its installation. Meanwhile the
  // leader fails, and the next one has a newer snapshot.
  scenario.until(() => files().receiving?.phase === 'landed');
  const first = files().receiving!.identity.index;
  scenario.stallDisk(id, 4_000);
  const leader = scenario.awaitLeader();
  scenario.powerOff(leader);
  scenario.pass(100);
  scenario.start(leader);
  const others = scenario.others(id);
  const hasNewer = (): boolean => others.some((it) => scenario.snapshotIndex(it) > first);
  scenario.until(hasNewer, { ms: 3_000 });
  scenario.pass(500);
  scenario.finish();
});

test('etcd#20418: a leader that was paused serves no read from its old state', () => {
  const scenario = startScenario(3, {}, NO_CLIENTS);
  scenario.request((client) => client.put('k', 'old'));
  const paused = scenario.awaitLeader();
  const requester = scenario.client(paused);
  // The replies to its heartbeats are delayed.
  const late = scenario.others(paused).map((id) => ({ id, rule: scenario.hold(id, paused) }));
  scenario.pass(60);
  scenario.pause(paused);
  scenario.isolate(paused);
  const isReplaced = (): boolean => scenario.leaders().some((id) => id !== paused);
  scenario.until(isReplaced);
  const next = scenario.leaders().find((id) => id !== paused)!;
  const writer = scenario.client(next);
  writer.put('k', 'new');
  expect(writer.answer()?.status).toBe(STATUS.OK);
  // The write is acknowledged, so no later read may see the old value.
  requester.get('k');
  for (const { id, rule } of late) if (id !== next) scenario.release(rule);
  scenario.pass(1);
  // The old leader resumes, and gets the delayed replies and a read.
  scenario.resume(paused);
  scenario.pass(2);
  expect(scenario.leaders()).toContain(paused);
  for (const { id, rule } of late) if (id === next) scenario.release(rule);
  scenario.pass(2);
  scenario.heal();
  const result = requester.answer();
  expect(result === null || result.status === NO_STATUS || result.value === 'new').toBe(true);
  expect(scenario.read('k')).toBe('new');
  scenario.finish();
});

test('etcd#15247: a leader whose disk hangs expires no key that is being refreshed', () => {
  const scenario = startScenario(3, {}, NO_CLIENTS);
  const TTL_MS = 1_500;
  const propose = (id: number, operation: number, value: string): void => {
    const time = { expiry: EXPIRY.AT, number: scenario.state(id).wall + TTL_MS };
    const step = { operation, key: asciiBytes('alive'), value: asciiBytes(value), ...time };
    scenario.propose(id, encodeSteps([step]));
  };
  // Log time needs every node's clock, which arrives with the first heartbeats.
  scenario.request((client) => client.put('other', 'x'));
  scenario.pass(100);
  const stuck = scenario.awaitLeader();
  propose(stuck, TX.SET, 'x');
  scenario.pass(100);
  expect(scenario.read('alive')).toBe('x');
  scenario.stallDisk(stuck, 4_000);
  for (let passedMs = 0; passedMs < 6_000; passedMs += 200) {
    // The new leader, or the stalled one while there is no other.
    const leaders = scenario.leaders();
    const id = leaders.find((leader) => leader !== stuck) ?? leaders[0];
    if (id !== undefined) propose(id, TX.EXPIRE, '');
    scenario.pass(200);
  }
  expect(scenario.read('alive')).toBe('x');
  // The key does expire once it is no longer refreshed.
  scenario.pass(TTL_MS + 500);
  expect(scenario.read('alive')).toBe(null);
  scenario.finish();
});
