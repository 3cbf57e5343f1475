/** Readers confirm reads among themselves, and only while that proves them current. */
import { describe, expect, test } from 'vitest';
import { nodeId } from '../../../src/base/units.ts';
import { configurationIndex, currentConfiguration } from '../../../src/core/raft/state.ts';
import { CONFIRM_TYPE, decodeConfirmFrame } from '../../../src/node/direct/frames.ts';
import type { Message } from '../../world/net-peers.ts';
import { type Knobs, startScenario, startWritten } from '../directed.ts';
import { LentClient, MISSING } from '../lent-client.ts';
import { bulk, ScriptedRedisClient } from '../redis-client.ts';
import type { Scenario } from '../scenario.ts';

const OLD = bulk('old');
const NEW = bulk('new');
const PLACES = [
  ['leader', 3],
  ['follower', 3],
  ['leader', 5],
  ['follower', 5],
] as const;
/** A round waits for 100 ms. */
const PATIENT = { electionTimeoutMs: 1_000, heartbeatMs: 200 };

const isReaders = ({ bytes }: Message): boolean => decodeConfirmFrame(bytes) !== null;
const isAnswerTo = (node: number) => (message: Message) =>
  message.target === node && decodeConfirmFrame(message.bytes)?.type === CONFIRM_TYPE.ANSWER;
const quorumAt = (scenario: Scenario, node: number) =>
  scenario.state(node).direct.mandate.published.quorum;

/** Reads until a read needs neither a turn nor a ticket. */
function awaitRounds(scenario: Scenario, node: number, reader = new LentClient(scenario, node)) {
  const { direct } = scenario.state(node);
  const isConfirmed = (): boolean => {
    const before = direct.ticketReads;
    return reader.countDirect(() => reader.ask('GET k')) > 0 && direct.ticketReads === before;
  };
  scenario.until(isConfirmed, { ms: 3_000, stepUs: 5_000 }, 'the readers confirm no read');
  scenario.pass(1);
  return reader;
}

function start(role: 'leader' | 'follower', nodes = 3, knobs: Knobs = {}) {
  const scenario = startWritten(nodes, knobs);
  const leader = scenario.awaitLeader();
  const node = role === 'leader' ? leader : scenario.follower();
  const writer = new ScriptedRedisClient(scenario, leader);
  const reader = awaitRounds(scenario, node);
  return { scenario, net: scenario.world.net, leader, node, writer, reader };
}

describe.each(PLACES)('at a %s of %i', (role, nodes) => {
  test('reads need no core, until the mandates end after 500 ms', () => {
    const { scenario, node, reader } = start(role, nodes);
    for (const id of scenario.world.nodes) scenario.stall(id);
    expect(reader.askDirectly('GET k', 'GET none')).toEqual([OLD, MISSING]);
    scenario.pass(490);
    expect(reader.askWithin('GET k', 20)).toEqual([]);
    scenario.finish();
    awaitRounds(scenario, node);
  });

  test('a read sees the write before it without a ticket or a heartbeat, and is counted once', () => {
    const { scenario, leader, node, writer, reader } = start(role, nodes, PATIENT);
    const { direct } = scenario.state(node);
    const counts = (): number[] => {
      scenario.pass(400);
      const { reads } = scenario.replica(leader)!.counters;
      return [direct.ticketReads, direct.mandate.confirmedReads, reads];
    };
    const before = counts();
    for (const value of ['a', 'b', 'c']) {
      writer.ask(`SET k ${value}`);
      expect(reader.askDirectly('GET k')).toEqual([bulk(value)]);
    }
    expect(counts().map((count, at) => count - before[at]!)).toEqual([0, 3, 3]);
    scenario.finish();
  });

  test('a round does not serve a read that arrived after its question', () => {
    const { scenario, net, leader, node, reader } = start(role, nodes, PATIENT);
    const late = awaitRounds(scenario, node);
    const witness = scenario.client(scenario.others(leader).at(-1)!);
    const answers = net.hold(isAnswerTo(node));
    expect(reader.askWithin('GET k', 2)).toEqual([]);
    scenario.stallDisk(node, 60);
    scenario.client(leader).put('k', 'new');
    scenario.pass(10);
    witness.get('k');
    expect(witness.answer()?.value).toBe('new');
    expect(late.askWithin('GET k', 2)).toEqual([]);
    net.release(answers);
    expect(reader.texts(1)).toEqual([OLD]);
    expect(late.texts(1)).toEqual([NEW]);
    scenario.finish();
  });

  test('tickets take over while the readers’ frames are lost', () => {
    const { scenario, net, node, reader } = start(role, nodes, PATIENT);
    const loss = net.drop(isReaders);
    expect(reader.countDirect(() => expect(reader.ask('GET k')).toEqual([OLD]))).toBe(1);
    // Only the first read waits for a round to fail.
    for (let n = 0; n < 15; n++) expect(reader.askDirectly('GET k')).toEqual([OLD]);
    net.release(loss);
    awaitRounds(scenario, node, reader);
    scenario.finish();
  });

  test('the stamp of a round hides a key whose time is up', () => {
    const { scenario, writer, reader } = start(role, nodes, PATIENT);
    writer.ask('SET brief v PX 200');
    expect(reader.askDirectly('GET brief')).toEqual([bulk('v')]);
    for (const id of scenario.world.nodes) scenario.stall(id);
    scenario.pass(200);
    expect(reader.askDirectly('GET k')).toEqual([OLD]);
    expect(reader.askWithin('GET brief', 10)).toEqual([]);
    scenario.finish();
    expect(reader.texts(1)).toEqual([MISSING]);
  });
});

test('voters of a later term confirm nothing for a stalled leader', () => {
  const { scenario, leader, reader } = start('leader');
  scenario.stall(leader);
  scenario.writeAtNewLeader(leader);
  const { end } = scenario.state(leader).direct.mandate.published;
  expect(reader.askWithin('GET k', 20)).toEqual([]);
  expect(scenario.world.clock(nodeId(leader)).monotonicMs()).toBeLessThan(end);
  scenario.finish();
  expect(reader.texts(1)[0]).not.toBe(OLD);
});

test('a leader and one follower of five are no quorum', () => {
  const { scenario, leader, node, reader } = start('follower', 5);
  for (const id of [leader, node]) scenario.stall(id);
  scenario.writeAtNewLeader(leader);
  expect(reader.askWithin('GET k', 20)).toEqual([]);
  scenario.finish();
});

test('a follower’s question does not join a round that the leader has begun before', () => {
  const { scenario, net, leader, node, writer, reader } = start('follower', 5, PATIENT);
  const early = awaitRounds(scenario, leader);
  const answers = net.hold(isAnswerTo(leader));
  early.askWithin('GET k', 2);
  scenario.stallDisk(node, 60);
  writer.ask('SET k new');
  expect(reader.askWithin('GET k', 2)).toEqual([]);
  net.release(answers);
  expect(reader.texts(1)).toEqual([NEW]);
  scenario.finish();
});

test('a commit is in the mandate before a follower can apply it ahead of the leader', () => {
  const { scenario, leader, writer, reader } = start('leader', 3, PATIENT);
  // A follower with a subscriber hears of a commit from the very turn that makes it.
  const follower = scenario.follower();
  new ScriptedRedisClient(scenario, follower).ask('SUBSCRIBE news');
  scenario.pass(10);
  const { store } = scenario.replica(follower)!;
  scenario.stallDisk(leader, 60);
  writer.send(['SET k new']);
  scenario.until(() => store.appliedIndex > scenario.replica(leader)!.store.appliedIndex, {
    ms: 20,
  });
  expect(reader.askWithin('GET k', 5)).toEqual([]);
  expect(reader.texts(1)).toEqual([NEW]);
  scenario.finish();
});

test('a new leader has no mandate before its no-op is committed', () => {
  const { scenario, net, leader } = start('leader');
  scenario.kill(leader);
  const leads = (id: number): boolean => scenario.replica(id)!.raft.leading !== null;
  scenario.until(() => scenario.others(leader).some(leads), { stepUs: 5 });
  const next = scenario.others(leader).find(leads)!;
  const replies = net.hold(({ target }) => target === next);
  scenario.pass(60);
  expect(quorumAt(scenario, next)).toBeNull();
  net.release(replies);
  awaitRounds(scenario, next);
  scenario.finish();
});

test('answers to earlier rounds and to an earlier boot count for nothing', () => {
  const { scenario, net, leader, node, writer, reader } = start('follower', 3, PATIENT);
  const saved: Uint8Array[] = [];
  const recording = net.hold((message) => {
    if (isAnswerTo(node)(message)) saved.push(message.bytes.slice());
    return false;
  });
  for (let n = 0; n < 10; n++) reader.askDirectly('GET k');
  scenario.kill(node);
  scenario.start(node);
  scenario.converge();
  const again = awaitRounds(scenario, node);
  for (let n = 0; n < 3; n++) again.askDirectly('GET k');
  net.release(recording);
  scenario.stallDisk(node, 60);
  writer.ask('SET k new');
  const questions = net.hold((message) => message.source === node && isReaders(message));
  again.askWithin('GET k', 2);
  const roundOf = (bytes: Uint8Array): number => decodeConfirmFrame(bytes)!.round;
  expect(saved.map(roundOf)).toContain(roundOf(questions.held[0]!.bytes));
  for (const bytes of saved) net.peers.send('frame', nodeId(leader), nodeId(node), bytes);
  scenario.pass(5);
  net.release(questions);
  expect(again.texts(1)).toEqual([NEW]);
  scenario.finish();
});

test.each(['leader', 'follower'] as const)('the rounds of a %s are no contact for Raft', (role) => {
  const { scenario, net, leader, reader } = start(role);
  const loss = net.drop((message) => !isReaders(message));
  expect(reader.askDirectly('GET k')).toEqual([OLD]);
  for (let ms = 0; ms < scenario.timeouts(3); ms += 10) reader.askWithin('GET k', 10);
  for (const { raft } of scenario.replicas()) expect(raft.leader).not.toBe(leader);
  net.release(loss);
  scenario.finish();
});

test('a round does not overtake a forwarded write of unknown outcome', () => {
  const { scenario, leader, node, reader } = start('follower', 3, { requestTimeoutMs: 600 });
  // The leader gives up first, so the follower keeps its stream.
  const { requestTimeout } = scenario.state(leader);
  requestTimeout.patienceMs = () => 100;
  for (const id of scenario.world.nodes) scenario.stallDisk(id, 250);
  expect(reader.ask('SET k new')[0]).toMatch(/^-UNCERTAIN/);
  expect(reader.ask('GET k')[0]).not.toBe(OLD);
  awaitRounds(scenario, node, reader);
  scenario.finish();
});

test('there is no mandate while the members change, and then one with the new quorum', () => {
  const { scenario, leader, reader } = start('leader', 4);
  const operator = new ScriptedRedisClient(scenario, leader, '127.0.0.1:1');
  scenario.pass(200);
  const { raft } = scenario.replica(leader)!;
  expect(quorumAt(scenario, leader)?.needed).toBe(2);
  const before = configurationIndex(raft);
  operator.send([`MEMBER REMOVE ${scenario.follower()}`]);
  scenario.until(() => configurationIndex(raft) > before, { ms: 2_000, stepUs: 20 });
  expect(quorumAt(scenario, leader)).toBeNull();
  scenario.until(() => quorumAt(scenario, leader)?.peers.length === 2);
  expect(currentConfiguration(raft).outgoing).toEqual([]);
  expect(quorumAt(scenario, leader)?.needed).toBe(1);
  awaitRounds(scenario, leader, reader);
  scenario.checkHistory();
});

// The invariant `direct-reads` compares each of these reads with what any node had applied.
test.each([3, 5])('reads at all of %i nodes stay current through writes and faults', (nodes) => {
  const scenario = startScenario(nodes, {}, { clients: 1 });
  scenario.awaitLeader();
  const readers = scenario.world.nodes.map((id) => new LentClient(scenario, id));
  for (const reader of readers) reader.send(['GET k']);
  const readFor = (ms: number): void => {
    for (let left = ms; left > 0; left -= 8) {
      for (const reader of readers) if (reader.texts().length > 0) reader.send(['GET k']);
      scenario.pass(8);
    }
  };
  const faults: ((leader: number) => void)[] = [
    (leader) => scenario.stallDisk(leader, 40),
    (leader) => scenario.transfer(leader, scenario.follower()),
    (leader) => scenario.stall(leader),
    (leader) => scenario.isolate(leader),
    () => scenario.loseFrames(100),
  ];
  for (const fault of faults) {
    readFor(250);
    const leader = scenario.awaitLeader();
    fault(leader);
    readFor(400);
    scenario.resume(leader);
    scenario.heal();
  }
  scenario.finish();
  const probes = scenario.cluster.probes.summary({});
  for (const name of [
    'direct-read-leader-round',
    'direct-read-follower-round',
    'reader-round-failed',
    'reader-commit-wanted',
  ] as const) {
    expect(probes[name], name).toBeGreaterThan(0);
  }
});
