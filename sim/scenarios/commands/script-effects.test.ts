/** Followers replay the effects of scripts, wait for them only unnoticed, and check a sample. */
import { describe, expect, test } from 'vitest';
import { awaitsRecord } from '../../../src/node/script-effects/follower.ts';
import { FAMILY } from '../../check/reference/scripts/family.ts';
import type { NodeKnobs } from '../../run/config.ts';
import { startThree } from '../directed.ts';
import type { RedisCommand } from '../redis-client.ts';

const INCR = ['EVAL', FAMILY.call.source, '1', 'n', 'INCR', 'n'];
const NEVER_SAMPLED = 2 ** 30;
/** A follower then waits for 20 ms. */
const SLOW = { electionTimeoutMs: 500, heartbeatMs: 100 };

function start(knobs: Partial<NodeKnobs> = {}) {
  const three = startThree({ ...SLOW, scriptSampleEvery: NEVER_SAMPLED, ...knobs });
  const { scenario, leader, connect } = three;
  const client = connect(leader);
  scenario.pass(scenario.timeouts(3));
  const run = (times: number): void => {
    for (let n = 0; n < times; n++) client.ask(INCR);
    scenario.converge();
  };
  const countsOf = (id: number) => scenario.state(id).effects.entry.counts;
  return { ...three, client, run, countsOf };
}

/** The followers learn that a script is committed while the leader's disk still holds it back. */
function startLate(leaderDiskMs: number, prepare = (_: ReturnType<typeof start>): void => {}) {
  const started = start();
  const { scenario, leader, one, client, countsOf } = started;
  prepare(started);
  scenario.awaitHeartbeat(leader);
  client.ask(INCR);
  scenario.stallDisk(leader, leaderDiskMs);
  const index = scenario.log(leader).lastIndex + 1;
  client.send([INCR]);
  scenario.until(() => scenario.replica(leader)!.raft.commitIndex === index, { stepUs: 20 });
  client.send(['SET next 1']);
  const replica = scenario.replica(one)!;
  scenario.until(() => replica.applyThrough >= index, { stepUs: 20 });
  expect(scenario.replica(leader)!.store.appliedIndex).toBeLessThan(index);
  const isApplied = (): boolean => replica.store.appliedIndex >= index;
  return { ...started, replica, isApplied, counts: countsOf(one) };
}

test('followers replay all scripts but a sample, which is the same on both', () => {
  const { scenario, leader, one, other, run, countsOf } = start({ scriptSampleEvery: 4 });
  run(40);
  const { replayed, compared } = countsOf(one);
  expect(replayed + compared).toBe(40);
  expect(compared).toBeGreaterThan(2);
  expect(compared).toBeLessThan(20);
  expect(countsOf(other)).toEqual(countsOf(one));
  expect(countsOf(leader)).toEqual({ all: 40, replayed: 0, compared: 0 });
  expect(scenario.state(one).effects.mismatches).toBe(0);
  expect(scenario.replica(one)!.effects.bytes).toBe(0);
});

test('records cause no frames', () => {
  const [withRecords, without] = [INCR, 'INCR plain'].map((command) => {
    const { scenario, leader, one, client, countsOf } = start();
    const peers = scenario.state(leader).peers!;
    client.ask(command);
    scenario.pass(scenario.timeouts(3));
    scenario.awaitHeartbeat(leader);
    const before = peers.framesSent;
    for (let n = 0; n < 5; n++) client.ask(command);
    const frames = peers.framesSent - before;
    scenario.converge();
    return { frames, replayed: countsOf(one).replayed };
  });
  expect(withRecords).toEqual({ frames: without!.frames, replayed: 6 });
  expect(without!.replayed).toBe(0);
});

test('a follower that restarts, or has no room for records, runs Lua', () => {
  const { scenario, one, run, countsOf } = start();
  run(5);
  scenario.powerCycle([one]);
  scenario.converge();
  expect(countsOf(one)).toEqual({ all: 5, replayed: 0, compared: 0 });
  const full = start({ effectsBytesMax: 10 });
  full.run(5);
  expect(full.countsOf(full.one)).toEqual({ all: 5, replayed: 0, compared: 0 });
});

describe('when the leader applies a script after its followers could', () => {
  test('an idle follower waits for the record', () => {
    const { scenario, client, isApplied, counts } = startLate(10);
    expect(isApplied()).toBe(false);
    client.read(2);
    client.ask('SET next 2');
    scenario.until(isApplied);
    expect(counts).toEqual({ all: 2, replayed: 2, compared: 0 });
  });

  test('it runs Lua after a fifth of a heartbeat', () => {
    const { scenario, isApplied, counts } = startLate(90);
    scenario.pass(18);
    expect(isApplied()).toBe(false);
    scenario.pass(3);
    expect(isApplied()).toBe(true);
    expect(counts).toEqual({ all: 2, replayed: 1, compared: 0 });
  });

  test.each<RedisCommand>([
    'GET n',
    'SET other 1',
    'BLPOP list 0',
    'SUBSCRIBE channel',
    'CLIENT TRACKING ON BCAST',
  ])('a follower whose client has sent %s does not wait', (command) => {
    const { isApplied } = startLate(90, ({ scenario, one, connect }) => {
      const client = connect(one);
      client.send(['HELLO 3', command]);
      scenario.pass(/^[GS]ET/.test(`${command}`) ? 50 : scenario.timeouts(5));
    });
    expect(isApplied()).toBe(true);
  });

  test.each(['request', 'stop', 'election'])('a %s ends the wait', (cause) => {
    const { scenario, leader, one, connect, replica, isApplied } = startLate(90);
    expect(awaitsRecord(scenario.state(one), replica)).toBe(true);
    if (cause === 'request') connect(one).send(['GET n']);
    else if (cause === 'stop') scenario.shutDown(one);
    else scenario.exit(leader);
    scenario.until(isApplied, { ms: 10 });
  });
});

describe('a record that is wrong', () => {
  /** Returns once the follower holds the record of an entry that its disk holds back. */
  function startHolding(knobs: Partial<NodeKnobs>) {
    const started = start(knobs);
    const { scenario, one, client } = started;
    scenario.stallDisk(one, 50);
    client.ask(INCR);
    client.ask('SET next 1');
    const { records } = scenario.replica(one)!.effects;
    scenario.until(() => records.length === 1, { stepUs: 20 });
    return { ...started, records };
  }

  test.each(['term', 'headerCrc', 'chainLow', 'chainHigh'] as const)(
    'in its %s is not used',
    (field) => {
      const { scenario, one, records, countsOf } = startHolding({});
      records[0] = { ...records[0]!, [field]: records[0]![field] + 1 };
      scenario.converge();
      expect(countsOf(one)).toEqual({ all: 1, replayed: 0, compared: 0 });
    },
  );

  test('in its effects is reported by the sample, and no further one of that leader is used', () => {
    const { scenario, one, records, run, countsOf } = startHolding({ scriptSampleEvery: 1 });
    const { effects, index } = records[0]!;
    effects[effects.length - 3]! ^= 1;
    run(3);
    expect(scenario.state(one).effects).toMatchObject({
      mismatches: 1,
      lastMismatch: `entry ${index} of group 0`,
    });
    expect(countsOf(one)).toEqual({ all: 4, replayed: 0, compared: 1 });
    expect(scenario.replica(one)!.hashes.confirmed!.index).toBeGreaterThanOrEqual(index);
  });
});
