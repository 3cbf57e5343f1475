/** A node whose disk is put back to an earlier copy is replaced like a lost store, and no other is. */
import { describe, expect, test } from 'vitest';
import { type NodeId, nodeId } from '../../../src/base/units.ts';
import { allMembers, isJoint } from '../../../src/core/members.ts';
import { currentConfiguration } from '../../../src/core/raft/state.ts';
import { groupCountFor } from '../../../src/core/router/ring.ts';
import type { Settings } from '../../../src/core/types.ts';
import type { NodeCopy } from '../../faults/set-backs.ts';
import { type Knobs, startGrowing, startScenario } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';
import type { Scenario } from '../scenario.ts';

const POSITIONS_MS = 50;
const LIMIT = { stepUs: 5_000 };

function start(nodes: number, settings: Partial<Settings> = {}, knobs: Knobs = {}) {
  const all = { positionsMs: POSITIONS_MS, settings };
  const scenario = startScenario(nodes, { ...all, ...knobs }, { clients: 0 });
  write(scenario, 'first');
  return scenario;
}

/** Every node then has the writes, and has told its peers so. */
function write(scenario: Scenario, value: string): void {
  for (const key of 'abcdef') scenario.request((client) => client.put(key, value));
  scenario.converge(LIMIT);
  scenario.pass(3 * POSITIONS_MS);
}

function copyThenWrite(scenario: Scenario, id: number): NodeCopy {
  const copy = scenario.cluster.copy(nodeId(id), 'synced');
  write(scenario, 'later');
  return copy;
}

function putBack(scenario: Scenario, copy: NodeCopy): void {
  scenario.cluster.putBack(copy);
  scenario.start(copy.member.id);
}

const stopsOf = ({ world }: Scenario): number => world.faults.of('stopped-STORE_SET_BACK');

function expectReplaced(scenario: Scenario, { member: { id, store } }: NodeCopy): void {
  const isGone = (): boolean =>
    scenario.groups.every((group) => {
      const leader = scenario.leaderState(group);
      if (leader === null) return false;
      return allMembers(currentConfiguration(leader)).every((it) => it.store !== store);
    });
  scenario.until(isGone, LIMIT);
  scenario.converge(LIMIT);
  expect(scenario.store(id)).not.toBe(store);
  expect([stopsOf(scenario), scenario.state(id).counters.storesSetBack]).toEqual([1, 1]);
  expect(scenario.read('f')).toBe('later');
  scenario.finish();
}

function makeLearner(scenario: Scenario, id: number): void {
  const configuration = () => currentConfiguration(scenario.leaderState()!);
  const { voters } = configuration();
  const others = voters.filter((it) => it.id !== id);
  const learners = voters.filter((it) => it.id === id);
  scenario.reconfigure(scenario.awaitLeader(), others, learners);
  scenario.until(() => configuration().learners.length === 1 && !isJoint(configuration()));
}

/** The frames that the node receives from now on. */
function recordFrames({ world }: Scenario, id: NodeId): Uint8Array[] {
  const frames: Uint8Array[] = [];
  const process = world.process(id);
  const { onInput } = process;
  process.onInput = (event) => {
    if (event.kind === 'peer-frame') frames.push(event.bytes.slice());
    onInput?.(event);
  };
  return frames;
}

/** Makes all nodes forget how far their peers have synced, so that only Raft shows a loss. */
function forgetPositions(scenario: Scenario): void {
  for (const { state } of scenario.cluster.running()) state.setBack.seen.clear();
}

describe('a store that was set back is replaced', () => {
  test('by the word of its leader alone', () => {
    const scenario = start(3);
    const leader = scenario.awaitLeader();
    const copy = copyThenWrite(scenario, scenario.follower());
    forgetPositions(scenario);
    putBack(scenario, copy);
    expectReplaced(scenario, copy);
    expect(scenario.state(leader).setBack.finding).toContain(`node ${copy.member.id} has lost`);
  });

  test('although the first word of its leader is lost', () => {
    const scenario = start(3);
    const { counters } = scenario.state(scenario.awaitLeader());
    const copy = copyThenWrite(scenario, scenario.follower());
    forgetPositions(scenario);
    putBack(scenario, copy);
    scenario.until(() => counters.storesSetBack > 0, { stepUs: 5 });
    scenario.powerCycle([copy.member.id]);
    expectReplaced(scenario, copy);
  });

  test('if it was the leader', () => {
    const scenario = start(3);
    const copy = copyThenWrite(scenario, scenario.awaitLeader());
    putBack(scenario, copy);
    expectReplaced(scenario, copy);
  });

  test('if only another follower remembers it, because the leader has restarted', () => {
    const scenario = start(3);
    const leader = scenario.awaitLeader();
    const copy = copyThenWrite(scenario, scenario.follower());
    scenario.cluster.putBack(copy);
    scenario.powerCycle([leader]);
    scenario.awaitLeader();
    scenario.start(copy.member.id);
    expectReplaced(scenario, copy);
  });

  test('if it writes past what it has lost before it hears of that', () => {
    const scenario = start(3);
    const leader = scenario.awaitLeader();
    const [id, witness] = scenario.others(leader) as [NodeId, NodeId];
    const copy = copyThenWrite(scenario, id);
    scenario.cluster.putBack(copy);
    scenario.powerCycle([leader]);
    scenario.until(() => scenario.leader() !== null);
    scenario.transfer(witness, leader);
    scenario.until(() => scenario.leader() === leader);
    const held = scenario.hold(witness, id);
    scenario.start(id);
    for (let count = 0; count < 30; count++) scenario.request((client) => client.put('f', 'later'));
    scenario.pass(3 * POSITIONS_MS);
    const { seen } = scenario.state(witness).setBack;
    expect(seen.get(nodeId(id))!.nonce).not.toBe(scenario.state(id).nonce);
    scenario.release(held);
    expectReplaced(scenario, copy);
  });

  test('if it has become a learner, and the copy is older than the snapshots', () => {
    const scenario = start(4, {}, { trailingEntries: 0 });
    const id = scenario.follower();
    const copy = copyThenWrite(scenario, id);
    makeLearner(scenario, id);
    scenario.powerOff(id);
    scenario.request((client) => client.put('f', 'later'));
    for (const other of scenario.others(id)) scenario.snapshot(other);
    scenario.until(() => scenario.others(id).every((other) => scenario.log(other).baseIndex > 0));
    putBack(scenario, copy);
    expectReplaced(scenario, copy);
    expect(currentConfiguration(scenario.leaderState()!).learners).toEqual([
      scenario.state(id).self,
    ]);
  });

  test('in every group', () => {
    const scenario = start(4, { groupCount: groupCountFor(4) });
    const copy = copyThenWrite(scenario, scenario.follower());
    putBack(scenario, copy);
    expectReplaced(scenario, copy);
  });

  test('if the copy is from a time when it knew no peer', () => {
    const scenario = startGrowing(1, 3, { positionsMs: POSITIONS_MS });
    for (const client of scenario.workload) client.isStopped = true;
    const votersOf = (id: number) => currentConfiguration(scenario.replica(id)!.raft).voters;
    scenario.awaitLeader();
    scenario.pass(200);
    const copy = scenario.cluster.copy(nodeId(1), 'synced');
    new ScriptedRedisClient(scenario, 1, '127.0.0.1:1').ask('MEMBER ADD 2 node:2 3 node:3');
    scenario.until(() => votersOf(1).length === 3, LIMIT);
    write(scenario, 'later');
    scenario.cluster.allowDataLoss();
    scenario.cluster.putBack(copy);
    scenario.awaitNewLeader(1);
    scenario.start(1);
    scenario.until(() => stopsOf(scenario) === 1, { stepUs: 50 });
    // The proof has arrived before the record of members was saved.
    scenario.cluster.sites.putBack(nodeId(1), copy.members);
    expectReplaced(scenario, copy);
  });

  test('only once the others have a quorum, although all nodes restart meanwhile', () => {
    const scenario = start(3);
    const leader = scenario.awaitLeader();
    const [id, absent] = scenario.others(leader) as [NodeId, NodeId];
    const copy = copyThenWrite(scenario, id);
    scenario.powerOff(absent);
    putBack(scenario, copy);
    scenario.until(() => scenario.cluster.node(nodeId(id))?.state.phase === 'repairing');
    scenario.powerCycle([id, leader]);
    scenario.pass(70_000);
    expect([scenario.state(id).phase, scenario.leader()]).toEqual(['repairing', null]);
    expect(scenario.store(id)).toBe(copy.member.store);
    scenario.start(absent);
    expectReplaced(scenario, copy);
  });
});

test('a copy of a store that has since been replaced joins again', () => {
  const scenario = start(3);
  const copy = copyThenWrite(scenario, scenario.follower());
  putBack(scenario, copy);
  expectReplaced(scenario, copy);
  putBack(scenario, copy);
  const isVoting = (): boolean =>
    scenario.leaderState() !== null &&
    currentConfiguration(scenario.leaderState()!).voters.some(
      ({ store }) => store === copy.member.store,
    );
  scenario.until(isVoting, LIMIT);
  scenario.finish();
});

test.each(['leader', 'follower'])('the %s of two voters keeps its store and catches up', (role) => {
  const scenario = start(2);
  const id = role === 'leader' ? scenario.awaitLeader() : scenario.follower();
  const copy = copyThenWrite(scenario, id);
  putBack(scenario, copy);
  scenario.converge(LIMIT);
  expect(scenario.read('f')).toBe('later');
  expect(scenario.store(id)).toBe(copy.member.store);
  expect(scenario.state(id).setBack.finding).toContain('one of two voters');
  scenario.pass(3 * POSITIONS_MS);
  scenario.powerCycle([id]);
  write(scenario, 'last');
  expect(scenario.state(id).counters.storesSetBack).toBe(0);
});

describe('no store is set back', () => {
  const findingsOf = ({ cluster }: Scenario): string[] =>
    cluster.running().flatMap(({ state }) => state.setBack.finding || []);

  test('by a rejection or a report that arrives late, or twice', () => {
    const scenario = start(3);
    const frames = scenario.world.nodes.map((id) => recordFrames(scenario, id));
    const id = scenario.follower();
    const leader = scenario.awaitLeader();
    // The followers miss an append, and so reject the next heartbeat.
    scenario.loseFrames(1_000);
    scenario.appendEntry('missed');
    scenario.pass(30);
    scenario.loseFrames(0);
    write(scenario, 'later');
    scenario.powerCycle([id]);
    write(scenario, 'last');
    expect(scenario.leader()).toBe(leader);
    for (const [at, node] of scenario.world.nodes.entries()) {
      const process = scenario.world.process(node);
      for (const bytes of frames[at]!.splice(0).reverse()) {
        process.accept({ kind: 'peer-frame', bytes });
        scenario.pass(0.2);
      }
    }
    write(scenario, 'very last');
    expect([stopsOf(scenario), findingsOf(scenario)]).toEqual([0, []]);
  });

  test('by the power failure of an unsafe node, which loses what it had acknowledged', () => {
    const scenario = start(3, { durability: 'unsafe' }, { idleMarkMs: 60_000 });
    scenario.cluster.allowDataLoss();
    const id = nodeId(scenario.follower());
    write(scenario, 'later');
    const { lastIndex } = scenario.log(id);
    const copy = scenario.world.disk(id).copy('synced');
    scenario.isolate(id);
    scenario.world.process(id).putBack(copy);
    scenario.start(id);
    scenario.until(() => scenario.replica(id) !== null);
    expect(scenario.log(id).lastIndex).toBeLessThan(lastIndex);
    scenario.heal();
    write(scenario, 'last');
    expect([stopsOf(scenario), findingsOf(scenario)]).toEqual([0, []]);
  });

  test('if all nodes are put back while all are down, even to copies of different moments', () => {
    const scenario = start(3);
    const copies = scenario.world.nodes.map((id) => copyThenWrite(scenario, id));
    scenario.cluster.allowDataLoss();
    for (const copy of copies) scenario.cluster.putBack(copy);
    scenario.world.startAll();
    write(scenario, 'last');
    expect([stopsOf(scenario), findingsOf(scenario)]).toEqual([0, []]);
  });
});
