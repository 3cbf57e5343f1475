/** A follower answers linearizable reads from its own state, and forwards them when it cannot. */
import { expect, test } from 'vitest';
import { STATUS } from '../../../src/core/types.ts';
import { type Knobs, startWritten } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

function start(knobs: Knobs = {}) {
  const scenario = startWritten(3, knobs);
  const leader = scenario.awaitLeader();
  const follower = scenario.follower();
  const { counters } = scenario.state(follower);
  return { scenario, leader, follower, counters, reader: scenario.client(follower) };
}

test('a follower answers a read itself', () => {
  const { scenario, counters, reader } = start();
  scenario.request((client) => client.put('k', 'new'));
  reader.get('k');
  expect(reader.answer({ ms: 10 })?.value).toBe('new');
  expect(counters.followerReads).toBe(1);
  scenario.finish();
});

test('a follower with a stalled disk forwards its reads, and answers them again later', () => {
  const { scenario, follower, counters, reader } = start();
  scenario.stallDisk(follower, 1_000);
  scenario.request((client) => client.put('k', 'new'));
  reader.get('k');
  expect(reader.answer({ ms: 100 })?.value).toBe('new');
  reader.get('k');
  expect(reader.answer({ ms: 10 })?.value).toBe('new');
  expect(counters.followerReads).toBe(0);
  scenario.pass(1_200);
  reader.get('k');
  expect(reader.answer()?.value).toBe('new');
  expect(counters.followerReads).toBe(1);
  scenario.finish();
});

test('reads at a follower keep their place among the writes of their pipeline', () => {
  const { scenario, follower, reader } = start();
  scenario.pause(follower);
  reader.get('k');
  reader.put('k', 'new');
  reader.get('k');
  scenario.pass(10);
  scenario.resume(follower);
  reader.answer();
  expect(reader.replies.map(({ value }) => value)).toEqual(['old', '', 'new']);
  scenario.finish();
});

test('a follower returns no key whose time is up, before the log has removed it', () => {
  const { scenario, leader, follower, reader } = start();
  expect(new ScriptedRedisClient(scenario, leader).ask('SET k brief PX 100')).toEqual(['+OK\r\n']);
  scenario.pass(50);
  for (const id of [leader, follower]) scenario.stallDisk(id, 120);
  scenario.pass(60);
  reader.get('k');
  expect(reader.answer()?.status).toBe(STATUS.NOT_FOUND);
  scenario.finish();
});

test('a Redis client’s read at a follower outlasts the leader', () => {
  const { scenario, leader, follower } = start();
  const client = new ScriptedRedisClient(scenario, follower);
  scenario.powerOff(leader);
  expect(client.ask('GET k')).toEqual(['$3\r\nold\r\n']);
  scenario.finish();
});

test('with three voters a follower’s question needs no read round', () => {
  const { scenario, leader, reader } = start({ hashMs: 60_000 });
  scenario.awaitHeartbeat(leader);
  const { round } = scenario.leaderState()!.leading!;
  reader.get('k');
  expect(reader.answer()?.value).toBe('old');
  expect(scenario.leaderState()!.leading!.round).toBe(round);
  scenario.finish();
});

test('a deposed leader of five and one follower serve no read together', () => {
  const scenario = startWritten(5, { electionTimeoutMs: 2_000 });
  const leader = scenario.awaitLeader();
  const [near, target, ...rest] = scenario.others(leader);
  const reader = scenario.client(near!);
  scenario.pause(target!);
  scenario.transfer(leader, target!);
  scenario.pass(50);
  for (const far of [target!, ...rest]) for (const id of [leader, near!]) scenario.cut(id, far);
  scenario.resume(target!);
  scenario.writeAtNewLeader(leader);
  reader.get('k');
  expect(reader.answer()?.outcome).toBe('not-applied');
  scenario.finish();
});
