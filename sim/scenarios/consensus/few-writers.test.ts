/** With few writers, a commit involves only the followers that a quorum needs. */
import { expect, test } from 'vitest';
import { groupId, nodeId } from '../../../src/base/units.ts';
import { currentConfiguration } from '../../../src/core/raft/state.ts';
import { groupCountFor } from '../../../src/core/router/ring.ts';
import { DEFAULT_SETTINGS } from '../../../src/core/settings.ts';
import { NODE_DEFAULTS } from '../../../src/node/config.ts';
import { FAMILY } from '../../check/reference/scripts/family.ts';
import type { NodeKnobs } from '../../run/config.ts';
import { startSyncingInTurn } from '../directed.ts';
import { type RedisCommand, ScriptedRedisClient } from '../redis-client.ts';

const { calmFlushesMin, electionTimeoutMs, fewWritesMax, heartbeatMs, lateCommitMs, spareMs } =
  NODE_DEFAULTS;
const OK = '+OK\r\n';
const WRITES = 100;

function start(nodes = 3, knobs: Partial<NodeKnobs> = {}, seed = '1') {
  // No flush meets the creation of a segment.
  const own = { electionTimeoutMs, heartbeatMs, segmentBytes: 8 * 1024 * 1024, ...knobs };
  const scenario = startSyncingInTurn(nodes, own, seed);
  const { world } = scenario;
  scenario.awaitLeader();
  scenario.pass(scenario.timeouts(1));
  const leader = scenario.awaitLeader();
  const followers = scenario.others(leader);
  const writer = new ScriptedRedisClient(scenario, leader);
  const counts = new Map(
    world.nodes.map((id) => [id as number, { turns: 0, syncs: 0, inTurn: 0 }]),
  );
  for (const id of world.nodes) {
    const [disk, process, count] = [world.disk(id), world.process(id), counts.get(id)!];
    const [{ onOperation }, { afterTurn }] = [disk, process];
    disk.onOperation = (phase, operation, code) => {
      onOperation?.(phase, operation, code);
      if (phase === 'submitted' && operation.kind === 'write' && operation.sync) count.syncs++;
      if (phase === 'returned') count.inTurn++;
    };
    process.afterTurn = () => {
      afterTurn?.();
      count.turns++;
    };
  }
  /** Sends the commands together, and returns the milliseconds until their replies. */
  const timeOf = (client: ScriptedRedisClient, ...commands: RedisCommand[]): number => {
    const sinceUs = scenario.nowUs();
    client.send(commands);
    for (let left = commands.length; left > 0; left -= client.texts().length)
      scenario.world.scheduler.runUntil(scenario.nowUs() + 20);
    return (scenario.nowUs() - sinceUs) / 1000;
  };
  const write = (): number => timeOf(writer, 'SET k new');
  /** Repeats `act`, and returns what each node did meanwhile. */
  const count = (times = WRITES, act: () => unknown = write) => {
    for (const it of counts.values()) Object.assign(it, { turns: 0, syncs: 0, inTurn: 0 });
    for (let time = 0; time < times; time++) act();
    const of = (id: number) => ({ id, ...counts.get(id)! });
    const all = world.nodes.map(of);
    const total = (name: 'turns' | 'syncs' | 'inTurn') =>
      all.reduce((sum, it) => sum + it[name], 0);
    return { of, total };
  };
  /** The followers, from the one with the longest log on. The last lacks entries. */
  const ranked = (): number[] => {
    const lastOf = (id: number) => scenario.log(id).lastIndex;
    do write();
    while (followers.every((id) => lastOf(id) >= lastOf(leader) - 1));
    return followers.toSorted((one, other) => lastOf(other) - lastOf(one));
  };
  const calmDown = () => count(12 * calmFlushesMin);
  return { scenario, leader, followers, writer, timeOf, write, count, ranked, calmDown };
}

test.each([
  [3, 4, 2.2],
  [5, 6.5, 3.4],
])('on %i voters, a lone write takes at most %d turns and %d syncs', (nodes, turns, syncs) => {
  const { scenario, count, calmDown } = start(nodes);
  calmDown();
  const { total } = count();
  expect(total('turns') / WRITES).toBeLessThanOrEqual(turns);
  expect(total('syncs') / WRITES).toBeLessThanOrEqual(syncs);
  expect(total('syncs') / WRITES).toBeGreaterThan((nodes + 1) / 2);
  scenario.finish();
});

test('a spare follower has the last write one interval later, without another write', () => {
  const { scenario, leader, ranked, calmDown } = start();
  calmDown();
  scenario.awaitHeartbeat(leader);
  const spare = ranked().at(-1)!;
  scenario.pass(spareMs + 1);
  expect(scenario.replica(spare)!.raft.durableIndex).toBe(scenario.log(leader).lastIndex);
});

test('the end of a sync marker takes a turn, because no acknowledgement follows it', () => {
  const { scenario, leader, calmDown } = start();
  calmDown();
  const { wal } = scenario.state(leader);
  scenario.until(() => wal!.flushes[0]?.records.length === 0, { stepUs: 100 });
  scenario.pass(1);
  expect(wal!.flushes).toEqual([]);
});

test('a follower that alone has lost the leader, and lacks entries, deposes nobody', () => {
  const { scenario, leader, write, ranked, calmDown } = start();
  calmDown();
  const { currentTerm } = scenario.leaderState()!;
  const [quick, spare] = ranked();
  scenario.cut(leader, spare!);
  for (let time = 0; time < 20; time++) {
    write();
    scenario.pass(electionTimeoutMs / 4);
    expect(scenario.replica(quick!)!.raft.hurriesUntil).toBe(0);
  }
  expect(scenario.replica(spare!)!.raft.leaderMember).toBeNull();
  expect([scenario.leader(), scenario.leaderState()!.currentTerm]).toEqual([leader, currentTerm]);
});

test('an acknowledged write outlasts a power loss of all nodes, and the loss of the leader', () => {
  const { scenario, leader, followers, writer, ranked, calmDown } = start();
  calmDown();
  ranked();
  expect(writer.ask('SET k last')).toEqual([OK]);
  scenario.powerOff(leader);
  scenario.powerCycle(followers);
  expect(scenario.read('k')).toBe('last');
});

test('a busy leader sends each entry to all followers, and nobody syncs inside a turn', () => {
  const { followers, writer, count, calmDown } = start();
  calmDown();
  const pipeline = Array<string>(fewWritesMax + 1).fill('SET k new');
  const { of, total } = count(20, () => writer.ask(...pipeline));
  expect(total('inTurn')).toBe(0);
  for (const id of followers) expect(of(id).syncs).toBeGreaterThanOrEqual(20);
});

test('a learner is spare, and never counts as a quick follower', () => {
  const { scenario, leader, followers, write, count, calmDown } = start(4);
  const { voters } = currentConfiguration(scenario.leaderState()!);
  const learner = followers[0]!;
  scenario.world.process(nodeId(leader)).accept({
    kind: 'admin',
    request: {
      kind: 'reconfigure',
      group: groupId(0),
      voters: voters.filter(({ id }) => id !== learner),
      learners: voters.filter(({ id }) => id === learner),
    },
  });
  calmDown();
  expect(currentConfiguration(scenario.leaderState()!).learners).toHaveLength(1);
  const { of, total } = count(WRITES, () => expect(write()).toBeLessThan(1));
  expect(of(learner).syncs / WRITES).toBeLessThan(0.2);
  expect(total('syncs') / WRITES).toBeLessThan(2.4);
});

test('with several groups a follower is spare too, but nobody syncs inside a turn', () => {
  const settings = { ...DEFAULT_SETTINGS, groupCount: groupCountFor(3) };
  const { scenario, timeOf, count } = start(3, { settings });
  scenario.pass(scenario.timeouts(8));
  const writer = new ScriptedRedisClient(scenario, scenario.leader(scenario.groupOf('k'))!);
  const write = () => timeOf(writer, 'SET k new');
  count(WRITES, write);
  const { total } = count(WRITES, write);
  expect(total('syncs') / WRITES).toBeLessThan(2.3);
  expect(total('inTurn')).toBe(0);
});

test.each(['stallDisk', 'pause', 'kill'] as const)(
  'after "%s" of the quick follower, one write waits, and not for the spare one\'s interval',
  (fault) => {
    const { scenario, write, count, ranked, calmDown } = start();
    calmDown();
    scenario[fault](ranked()[0]!, 1_000);
    const times: number[] = [];
    count(WRITES, () => times.push(write()));
    expect(Math.max(...times)).toBeLessThan(lateCommitMs + 1);
    expect(times.filter((ms) => ms > 1).length).toBeLessThanOrEqual(1);
  },
);

test('a quick follower whose disk has become slow stays spare', () => {
  const { scenario, write, count, ranked, calmDown } = start();
  calmDown();
  const { knobs } = scenario.world.disk(nodeId(ranked()[0]!)).options;
  knobs.syncLatency = { min: 3_000, spread: 0, max: 3_000 };
  count(5);
  count(WRITES, () => expect(write()).toBeLessThan(1));
});

test.each([0, lateCommitMs + 1])(
  'disks of all followers that stall %i ms apart cause no election, and hold up no read',
  (apartMs) => {
    const { scenario, leader, timeOf, writer, count, ranked, calmDown } = start();
    const reader = new ScriptedRedisClient(scenario, leader);
    calmDown();
    const { currentTerm } = scenario.leaderState()!;
    const [quick, spare] = ranked();
    scenario.stallDisk(quick!, 3 * electionTimeoutMs);
    const { of } = count(1, () => {
      const untilUs = scenario.nowUs() + 1000 * apartMs;
      while (scenario.nowUs() < untilUs) timeOf(writer, 'SET k new');
      scenario.stallDisk(spare!, 3 * electionTimeoutMs);
      writer.send(['SET k last']);
      scenario.pass(2.5 * electionTimeoutMs);
    });
    expect([of(quick!).inTurn, of(spare!).inTurn]).toEqual([1, 0]);
    expect(timeOf(reader, 'STRLEN other')).toBeLessThan(1);
    expect(writer.texts(1)).toEqual([OK]);
    scenario.pass(scenario.timeouts(2));
    expect([scenario.leader(), scenario.leaderState()!.currentTerm]).toEqual([leader, currentTerm]);
  },
);

test.each(['SET own 1', 'GET k', 'STRLEN k', 'BLPOP queue 0', 'SUBSCRIBE news'])(
  'a follower whose client sends %s gets each entry at once, and never syncs inside a turn',
  (command) => {
    const { scenario, leader, write, count, ranked, calmDown } = start();
    calmDown();
    const spare = ranked().at(-1)!;
    const client = new ScriptedRedisClient(scenario, spare);
    for (let time = 0; time < 3; time++) {
      client.send([command]);
      count(10);
    }
    const { of } = count(WRITES, () => {
      write();
      expect(scenario.log(spare).lastIndex).toBe(scenario.log(leader).lastIndex);
    });
    expect(of(spare).inTurn).toBe(0);
  },
);

test('a follower with an idle connection does not sync inside a turn', () => {
  const { scenario, followers, count, calmDown } = start();
  for (const id of followers) new ScriptedRedisClient(scenario, id).ask('PING');
  calmDown();
  expect(count().total('inTurn')).toBe(0);
});

test.each(['GET k', 'STRLEN k'])('beside %s at the leader, nobody syncs inside a turn', (read) => {
  const { scenario, leader, timeOf, write, count, calmDown } = start();
  const reader = new ScriptedRedisClient(scenario, leader);
  const act = () => [expect(timeOf(reader, read)).toBeLessThan(1), write()];
  calmDown();
  count(20, act);
  expect(count(WRITES, act).total('inTurn')).toBe(0);
  calmDown();
  expect(count().total('inTurn')).toBeGreaterThan(0.8 * WRITES);
});

test('both followers replay the effects of all scripts of overlapping writers', () => {
  const { scenario, leader, followers, calmDown } = start(3, { scriptSampleEvery: 2 ** 30 });
  const clients = [0, 1, 2].map(() => new ScriptedRedisClient(scenario, leader));
  const { scheduler } = scenario.world;
  calmDown();
  // The gaps vary, so some turns take both a new script and the acknowledgement of an earlier one.
  for (let n = 0; n < 300; n++) {
    clients[n % 3]!.send([['EVAL', FAMILY.call.source, '1', 'n', 'INCR', 'n']]);
    scheduler.runUntil(scenario.nowUs() + 150 + n);
  }
  scenario.converge();
  expect(scenario.state(leader).fewWriters.isOn).toBe(true);
  for (const id of followers) expect(scenario.state(id).effects.entry.counts.replayed).toBe(300);
});

/** Either follower can be the spare one, and either is the first in the order of a failover. */
function failoverMs(fault: 'exit' | 'powerOff', spareAt: number, seed = '1'): number {
  const { scenario, leader, followers, ranked, calmDown } = start(3, {}, seed);
  scenario.world.disk(followers[spareAt]!).options.knobs.syncLatency = {
    min: 300,
    spread: 0,
    max: 300,
  };
  scenario.stallDisk(followers[spareAt]!, 30);
  calmDown();
  expect(ranked().at(-1)).toBe(followers[spareAt]);
  const deadlines = followers.map(
    (id) => scenario.replica(id)!.raft.electionDeadline - scenario.state(id).now,
  );
  const sinceUs = scenario.nowUs();
  scenario[fault](leader);
  scenario.awaitNewLeader(leader);
  return (scenario.nowUs() - sinceUs) / 1000 - (fault === 'exit' ? 0 : Math.min(...deadlines));
}

test.each([0, 1])('a killed leader is replaced at once, although follower %i is spare', (at) => {
  expect(failoverMs('exit', at)).toBeLessThan(heartbeatMs / 10);
});

test.each(['1', '2', '3', '4'])(
  'a silent leader is replaced when the first timer expires, even that of the spare follower (seed %s)',
  (seed) => {
    expect(failoverMs('powerOff', 0, seed)).toBeLessThan(heartbeatMs / 10);
  },
);
