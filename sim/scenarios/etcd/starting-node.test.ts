/** A node that is starting attracts no client, in any phase of its start. */
import { expect, test } from 'vitest';
import { concatBytes } from '../../../src/base/bytes.ts';
import { NOBODY, type NodeId } from '../../../src/base/units.ts';
import { latin1 } from '../../../src/core/commands/arguments.ts';
import { USUAL_NAMED } from '../../../src/core/named-settings.ts';
import { ENUMERATIONS } from '../../../src/core/protocol/grpc/messages.ts';
import { FRAME, PREFACE } from '../../../src/core/protocol/http/frames.ts';
import { startScenario } from '../directed.ts';
import { bytes, ScriptedEtcdClient } from '../etcd-client.ts';
import type { Scenario } from '../scenario.ts';

const EMPTY_SETTINGS = Uint8Array.of(0, 0, 0, FRAME.SETTINGS, 0, 0, 0, 0, 0);
const PING = Uint8Array.of(0, 0, 8, FRAME.PING, 0, 0, 0, 0, 0, ...new Uint8Array(8));

/** Connects, sends the request, and returns what collects the answer. */
function send(scenario: Scenario, id: number, request: Uint8Array): { text: string } {
  const answer = { text: '' };
  const connection = scenario.world.net.connect(id as NodeId, 'probe', {
    connected: () => connection.send(request),
    received: (received) => {
      answer.text += latin1(received);
    },
  });
  return answer;
}

function ask(scenario: Scenario, id: number, request: string): string {
  const answer = send(scenario, id, bytes(request));
  scenario.until(() => answer.text !== '');
  return answer.text;
}

/** As gRPC's clients do, it sends its preface, and waits for the server's. */
const dial = (scenario: Scenario, id: number, ...frames: Uint8Array[]) =>
  send(scenario, id, concatBytes([bytes(PREFACE), EMPTY_SETTINGS, ...frames]));

function signsOf(scenario: Scenario, id: number) {
  const { status } = new ScriptedEtcdClient(scenario, id).ask('HealthCheck', {});
  return {
    serving: ask(scenario, id, 'GET /serving HTTP/1.0\r\n\r\n').split(' ')[1],
    role: /role:(\w+)/.exec(ask(scenario, id, 'INFO replication\r\n'))?.[1],
    health: ENUMERATIONS.ServingStatus[status],
  };
}

const STARTING = { serving: '503', role: 'slave', health: 'NOT_SERVING' };
const STARTED = { serving: '200', role: 'master', health: 'SERVING' };

test('a node sends clients away while it reads its log, lacks a leader and catches up', () => {
  const scenario = startScenario(3, { appendEntriesMax: 1 }, { clients: 0 });
  scenario.converge();
  const [leader, id] = [scenario.awaitLeader(), scenario.follower()];
  scenario.powerOff(id);
  for (let n = 0; n < 100; n++) scenario.request((client) => client.put(`${n}`, 'v'));
  const cutOff = scenario.hold(leader, id);
  scenario.start(id);
  scenario.stallDisk(id, 1000);
  scenario.until(() => scenario.cluster.node(id as NodeId) !== null);
  const dialled = dial(scenario, id);
  expect(signsOf(scenario, id)).toEqual(STARTING);
  expect(scenario.state(id).phase).not.toBe('serving');

  scenario.until(() => scenario.state(id).phase === 'serving');
  expect(signsOf(scenario, id)).toEqual(STARTING);

  scenario.release(cutOff);
  scenario.until(() => scenario.replica(id)!.raft.leader !== NOBODY, { stepUs: 50 });
  const behind = scenario.hold(leader, id);
  expect(signsOf(scenario, id)).toEqual(STARTING);
  expect(scenario.state(id).leaderContactAt).not.toBeNull();
  expect(dialled.text).toBe('');

  scenario.release(behind);
  scenario.until(() => dialled.text !== '');
  expect(dialled.text.charCodeAt(3)).toBe(FRAME.SETTINGS);
  expect(scenario.replica(id)!.store.appliedIndex).toBeGreaterThan(100);
  expect(signsOf(scenario, id)).toEqual(STARTED);
  scenario.finish();
});

test('a node that catches up is no linked replica, and does not stand in for a dead master', () => {
  const settings = { named: { ...USUAL_NAMED, followerRole: 'replica' } } as const;
  const scenario = startScenario(3, { appendEntriesMax: 1, settings }, { clients: 0 });
  scenario.converge();
  const id = scenario.follower();
  scenario.takeFirstSnapshot(id);
  scenario.powerOff(id);
  for (let n = 0; n < 100; n++) scenario.request((client) => client.put(`${n}`, 'v'));
  scenario.start(id);
  scenario.until(() => (scenario.replica(id)?.raft.leader ?? NOBODY) !== NOBODY, { stepUs: 50 });
  const held = scenario.others(id).map((other) => scenario.hold(other, id));
  expect.soft(ask(scenario, id, 'INFO replication\r\n')).toContain('master_link_status:down');

  scenario.until(() => scenario.replica(id)!.raft.leader === NOBODY);
  const master = ask(scenario, id, 'SENTINEL GET-MASTER-ADDR-BY-NAME shop\r\n');
  expect.soft(master).not.toMatch(/^\*2/);
  expect(signsOf(scenario, id)).toEqual(STARTING);
  for (const hold of held) scenario.release(hold);
  scenario.finish();
});

test('a starting node keeps no more than a few answers to pings', () => {
  const scenario = startScenario(3, {}, { clients: 0 });
  scenario.converge();
  for (const id of [2, 3]) scenario.powerOff(id);
  scenario.powerCycle([1]);
  scenario.until(() => scenario.replica(1) !== null);
  const [few, many] = [3, 80].map((count) => dial(scenario, 1, ...Array(count).fill(PING)));
  scenario.pass(scenario.timeouts(20));
  expect([few!.text, many!.text.charCodeAt(3)]).toEqual(['', FRAME.SETTINGS]);
});

test('a group without a quorum does not keep a restarted node from starting', () => {
  const scenario = startScenario(5, { settings: { groupCount: 4 } }, { clients: 0 });
  scenario.converge();
  const { homes } = scenario.state(1).placement.record!;
  const [id, ...dead] = homes[1]!;
  for (const other of dead) scenario.powerOff(other);
  scenario.powerCycle([id!]);
  scenario.until(() => scenario.replica(id!)?.raft.leader !== undefined);
  scenario.until(() => !scenario.state(id!).connections.outage.isStarting);
  expect(scenario.state(id!).routes[1]!.replica!.raft.leader).toBe(NOBODY);
  expect(signsOf(scenario, id!)).toEqual(STARTED);
});
