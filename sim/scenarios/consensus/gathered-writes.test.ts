/** A leader with many writers puts the writes that arrive during one round trip into one entry. */
import { expect, test } from 'vitest';
import { CREDIT_NONCE } from '../../../src/core/forward/codec.ts';
import { receiveCredit } from '../../../src/node/proposals/back-pressure.ts';
import { PIPELINE_MAX } from '../../../src/node/proposals/gathering.ts';
import type { Knobs } from '../directed.ts';
import { LentClient, startLent } from '../lent-client.ts';
import { bulk } from '../redis-client.ts';

const WRITERS = 4;
const OK = '+OK\r\n';

/** Each client has sent a SET in a turn of its own, and the followers' answers are held back. */
function start(knobs: Knobs = {}) {
  const quick = { gatheredWritersMin: 2, quickCommitMs: 20, ...knobs };
  const { scenario, leader, writer } = startLent('leader', quick);
  const clients = Array.from({ length: WRITERS }, () => new LentClient(scenario, leader));
  const worker = new LentClient(scenario, leader);
  worker.send(['BRPOP q 0']);
  for (const client of clients) client.ask('SET k old');
  const { counters } = scenario.state(leader);
  const before = counters.proposals;
  const rules = scenario.others(leader).map((id) => scenario.hold(id, leader));
  for (const [at, client] of clients.entries()) {
    client.send([`SET k${at} v${at}`]);
    scenario.pass(3);
  }
  const release = (): void => {
    for (const rule of rules) scenario.release(rule);
  };
  const finish = (): void => {
    release();
    for (const [at, client] of clients.entries()) {
      expect(client.texts(1)[0]).toBe(OK);
      expect(writer.ask(`GET k${at}`)).toEqual([bulk(`v${at}`)]);
    }
    scenario.finish();
  };
  const entries = () => counters.proposals - before;
  return { scenario, leader, clients, worker, release, finish, entries };
}

test('the writes behind an entry in flight share the next one', () => {
  const { finish, entries } = start();
  expect(entries()).toBe(1);
  finish();
  expect(entries()).toBe(2);
});

test.each([
  ['few writers', { gatheredWritersMin: WRITERS + 1 }],
  ['slow commits', { quickCommitMs: 0 }],
])('no write waits with %s', (_, knobs) => {
  const { finish, entries } = start(knobs);
  expect(entries()).toBe(WRITERS);
  finish();
});

test('gathered writes do not wait for an entry that is stuck', () => {
  const { scenario, finish, entries } = start();
  scenario.pass(70);
  expect(entries()).toBe(2);
  finish();
});

test.each(['GET k1', 'SET other 1'])('a pipelined %s ends the wait', (command) => {
  const { scenario, clients, finish, entries } = start();
  clients[1]!.send([command]);
  scenario.pass(3);
  expect(entries()).toBe(2);
  finish();
});

test.each([
  [PIPELINE_MAX, 1],
  [PIPELINE_MAX + 1, 2],
])('after a new pipeline of %i writes, there are %i entries', (writes, expected) => {
  const { scenario, leader, finish, entries } = start();
  new LentClient(scenario, leader).send(Array(writes).fill('SET other 1'));
  scenario.pass(3);
  expect(entries()).toBe(expected);
  finish();
});

test('a write does not wait if an earlier request of its connection is in flight', () => {
  const { scenario, clients, finish, entries } = start();
  clients[0]!.send(['SET other 1', 'SET other 2']);
  scenario.pass(3);
  expect(entries()).toBe(2);
  finish();
});

test("a waiter's pop is gathered with its push", () => {
  const { scenario, leader, worker, finish, entries } = start();
  new LentClient(scenario, leader).send(['SADD queues q', 'LPUSH q a']);
  scenario.pass(3);
  expect(entries()).toBe(1);
  finish();
  expect(worker.texts(1)).toEqual([`*2\r\n${bulk('q')}${bulk('a')}`]);
});

test('gathered writes succeed through a transfer of leadership', () => {
  const { scenario, leader, finish } = start();
  scenario.transfer(leader, scenario.follower());
  finish();
});

test('a leader that throttles gathers nothing, so each writer pays for its own bytes', () => {
  const { scenario, leader, finish, entries } = start();
  const [node, group] = [scenario.state(leader), scenario.replica(leader)!];
  const term = group.raft.currentTerm;
  const credit = { nonce: CREDIT_NONCE, term, sequence: 1e6, lowestUnanswered: 0, count: 1000 };
  for (const { member } of group.raft.leading!.progress) receiveCredit(node, group, member, credit);
  const late = new LentClient(scenario, leader);
  late.ask('PING');
  expect(node.throttle.isOn).toBe(true);
  late.askWithin('SET late 1', 3);
  expect(group.batch.writes.rows.count).toBe(0);
  expect(entries()).toBeGreaterThan(1);
  finish();
});

test('the first write under strict durability does not join gathered ones', () => {
  const { scenario, leader, clients, finish } = start();
  const { raft, proposals } = scenario.replica(leader)!;
  // A change of the setting takes effect after its turn has left the batch open.
  clients[1]!.send(['SET late 1']);
  scenario.until(
    () => {
      raft.durability = 'strict';
      return proposals.waiting.length > 1;
    },
    { stepUs: 1 },
  );
  raft.durability = 'durable';
  expect(proposals.waiting.map(({ writes }) => writes.count)).toEqual([1, WRITERS - 1, 1]);
  finish();
});

test('gathered writes succeed through a clean stop', () => {
  const { scenario, leader, clients, release } = start();
  scenario.shutDown(leader);
  scenario.pass(3);
  release();
  for (const client of clients) expect(client.texts(1)).toEqual([OK]);
});

test('a leader that steps down refuses its gathered writes, and never applies them', () => {
  const { scenario, leader, clients, release, entries } = start({ quickCommitMs: 2000 });
  scenario.until(() => scenario.replica(leader)!.raft.leading === null);
  expect(entries()).toBe(1);
  release();
  scenario.converge();
  for (let at = 1; at < WRITERS; at++) {
    expect(clients[at]!.texts(1)[0]).toMatch(/^-(TRYAGAIN|CLUSTERDOWN)/);
    expect(scenario.read(`k${at}`)).toBeNull();
  }
  scenario.finish();
});
