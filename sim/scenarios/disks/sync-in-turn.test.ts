/** A sole voter waits for quick syncs inside its turn, unless that would delay other work. */
import { expect, test } from 'vitest';
import { nodeId } from '../../../src/base/units.ts';
import { groupCountFor } from '../../../src/core/router/ring.ts';
import { DEFAULT_SETTINGS } from '../../../src/core/settings.ts';
import { NODE_DEFAULTS } from '../../../src/node/config.ts';
import {
  CALM_BYTES_MAX,
  CALM_WRITERS_MAX,
  CALM_WRITES_MAX,
} from '../../../src/node/replication/sync-in-turn.ts';
import type { NodeKnobs } from '../../run/config.ts';
import type { DiskPhase } from '../../world/disk.ts';
import { startSyncingInTurn } from '../directed.ts';
import { LentClient } from '../lent-client.ts';
import { bulk } from '../redis-client.ts';

const CALM = NODE_DEFAULTS.calmFlushesMin;
const OK = '+OK\r\n';

function start(nodes = 1, knobs: Partial<NodeKnobs> = {}) {
  // No flush meets the creation of a segment.
  const scenario = startSyncingInTurn(nodes, { segmentBytes: 4 * 1024 * 1024, ...knobs });
  scenario.request((client) => client.put('k', 'old'));
  scenario.converge();
  const leader = nodeId(scenario.awaitLeader());
  const disk = scenario.world.disk(leader);
  const writer = new LentClient(scenario, leader);
  const seen = { inTurn: 0, hook: (_phase: DiskPhase): void => {} };
  const { onOperation } = disk;
  disk.onOperation = (phase, operation, code) => {
    onOperation?.(phase, operation, code);
    if (phase === 'returned') seen.inTurn++;
    seen.hook(phase);
  };
  const write = (): void => expect(writer.ask('SET k new')).toEqual([OK]);
  /** Repeats `act`, and returns the number of syncs inside turns. */
  const countInTurn = (times: number, act: () => unknown = write): number => {
    const before = seen.inTurn;
    for (let time = 0; time < times; time++) act();
    return seen.inTurn - before;
  };
  const calmDown = (): void => {
    countInTurn(3 * CALM);
    expect(countInTurn(5)).toBe(5);
  };
  return { scenario, leader, disk, writer, seen, write, countInTurn, calmDown };
}

test.each([1, 4])('with %i groups, the turn that takes a lone write also answers it', (groups) => {
  const settings = { ...DEFAULT_SETTINGS, groupCount: groupCountFor(groups) };
  const { scenario, leader, writer, calmDown } = start(1, { settings });
  calmDown();
  const { counters, connections, timings } = scenario.state(leader);
  const process = scenario.world.process(leader);
  const { afterTurn } = process;
  const [puts, syncMicros] = [counters.puts, timings.stages.fsync.sum];
  const { counts } = connections.out.call.activity;
  const { bytesOut } = counts;
  const answered: number[] = [];
  process.afterTurn = () => {
    afterTurn?.();
    if (counters.puts > puts) answered.push(counts.bytesOut - bytesOut);
  };
  expect(writer.ask('SET k last')).toEqual([OK]);
  expect(answered[0]).toBe(OK.length);
  expect(timings.stages.fsync.sum - syncMicros).toBeGreaterThanOrEqual(200);
  scenario.powerCycle([leader]);
  expect(scenario.read('k')).toBe('last');
});

test('a leader with other voters never waits', () => {
  expect(start(3).countInTurn(4 * CALM)).toBe(0);
});

test('a slow sync ends the waiting, and only quick syncs outside the turn start it again', () => {
  const { scenario, countInTurn, calmDown } = start();
  calmDown();
  scenario.slowSyncs(15);
  expect(countInTurn(4 * CALM)).toBe(1);
  scenario.slowSyncs(0.2);
  expect(countInTurn(CALM)).toBe(0);
  calmDown();
});

test('a single sync of a few milliseconds does not end the waiting, but a series does', () => {
  const { scenario, countInTurn, calmDown } = start();
  calmDown();
  scenario.slowSyncs(5);
  expect(countInTurn(1)).toBe(1);
  scenario.slowSyncs(0.2);
  expect(countInTurn(CALM)).toBe(CALM);
  scenario.slowSyncs(5);
  expect(countInTurn(4 * CALM)).toBeLessThanOrEqual(5);
});

test('a stalled disk holds up a read only during the first sync', () => {
  const { scenario, leader, writer, calmDown } = start();
  const reader = new LentClient(scenario, leader);
  calmDown();
  scenario.stallDisk(leader, 50);
  writer.ask('SET k first');
  expect(reader.askWithin('GET k', 20)).toEqual([]);
  expect(reader.texts(1)).toEqual([bulk('first')]);
  scenario.stallDisk(leader, 50);
  expect(writer.askWithin('SET k second', 5)).toEqual([]);
  expect(reader.askWithin('GET k', 5)).toEqual([bulk('first')]);
});

test.each([
  ['the reader answers', 'GET k', 2 * CALM],
  ['take a turn', 'STRLEN k', 0],
])('no turn waits beside reads that %s', (_, read, directReads) => {
  const { scenario, leader, write, countInTurn, calmDown } = start();
  const reader = new LentClient(scenario, leader);
  reader.awaitLoan();
  calmDown();
  const direct = reader.countDirect(() => {
    expect(countInTurn(2 * CALM, () => [reader.ask(read), write()])).toBe(0);
  });
  expect(direct).toBe(directReads);
  calmDown();
});

test.each([
  ['a long pipeline', Array<string>(CALM_WRITES_MAX + 1).fill('SET k new')],
  ['a large value', [`SET k ${'v'.repeat(CALM_BYTES_MAX)}`]],
])('no turn waits for %s, or soon after it', (_, commands) => {
  const { writer, countInTurn, calmDown } = start();
  calmDown();
  expect(countInTurn(1, () => writer.ask(...commands))).toBe(0);
  expect(countInTurn(CALM - 1)).toBe(0);
});

test.each([
  [CALM_WRITERS_MAX, 0, 1],
  [CALM_WRITERS_MAX + 1, 0, 0],
  [CALM_WRITERS_MAX + 1, 1, 1],
])(
  'the writes of %i connections beside %i workers make a turn wait %i times',
  (count, workers, waits) => {
    const { scenario, leader, countInTurn, calmDown } = start();
    const writers = Array.from({ length: count }, () => new LentClient(scenario, leader));
    if (workers > 0) new LentClient(scenario, leader).send(['BRPOP q 0']);
    scenario.pass(5);
    calmDown();
    const writeTogether = (): void => {
      scenario.pause(leader);
      for (const writer of writers) writer.send(['SET k new', 'SET k newer']);
      scenario.pass(1);
      scenario.resume(leader);
      for (const writer of writers) expect(writer.texts(2)).toEqual([OK, OK]);
    };
    expect(countInTurn(1, writeTogether)).toBe(waits);
  },
);

test('a node that rarely writes never waits', () => {
  const { scenario, write, countInTurn } = start(1, { idleMarkMs: 1000 });
  expect(countInTurn(3 * CALM, () => [write(), scenario.pass(150)])).toBe(0);
});

test.each(['submitted', 'before-effect', 'completed'] as const)(
  'a power loss in the phase "%s" of the sync leaves the write unanswered',
  (phase) => {
    const { scenario, leader, writer, seen, calmDown } = start();
    calmDown();
    seen.hook = (now) => {
      if (now !== phase) return;
      seen.hook = () => {};
      scenario.powerOff(leader);
    };
    expect(writer.askWithin('SET k last', 10)).toEqual([]);
    scenario.start(leader);
    expect(phase === 'completed' ? ['last'] : ['new', 'last']).toContain(scenario.read('k'));
  },
);

test('a failed sync stops the node before it answers', () => {
  const { scenario, leader, disk, writer, countInTurn, calmDown } = start();
  calmDown();
  const node = scenario.state(leader);
  scenario.expectsFailures = true;
  disk.options.knobs.syncErrorPpm = 1_000_000;
  expect(countInTurn(1, () => expect(writer.askWithin('SET k last', 5)).toEqual([]))).toBe(1);
  expect(node.failure?.code).toBe('DISK_FAILED');
});

test('one turn may propose a write, refuse the next as too much, and commit the first', () => {
  const settings = { ...DEFAULT_SETTINGS, durability: 'strict' } as const;
  const knobs = { settings, uncommittedBytesMax: 2_048 };
  const { scenario, leader, writer, countInTurn, calmDown } = start(1, knobs);
  calmDown();
  const large = `SET k ${'v'.repeat(1_100)}`;
  expect(countInTurn(1, () => expect(writer.ask(large, large)[0]).toBe(OK))).toBe(1);
  expect(scenario.state(leader).counters.proposalsFailed.overloaded).toBe(1);
});
