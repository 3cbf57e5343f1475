/** A leader with many writers puts the writes that arrive during one round trip into one entry. */
import { expect, test } from 'vitest';
import type { NodeKnobs } from '../run/config.ts';
import { bulk, LentClient, startLent } from './lent-client.ts';

const WRITERS = 4;
const OK = '+OK\r\n';

/** Each client has sent a SET in a turn of its own, and the followers' answers are held back. */
function start(knobs: Partial<NodeKnobs> = {}) {
  const quick = { gatheredWritersMin: 2, quickCommitMs: 20, ...knobs };
  const { scenario, leader, writer } = startLent('leader', quick);
  const clients = Array.from({ length: WRITERS }, () => new LentClient(scenario, leader));
  for (const client of clients) client.ask('SET k old');
  const { counters } = scenario.state(leader);
  const before = counters.proposals;
  const rules = scenario.others(leader).map((id) => scenario.hold(id, leader));
  for (const [at, client] of clients.entries()) {
    client.send([`SET k${at} v${at}`]);
    scenario.pass(3);
  }
  const finish = (): void => {
    for (const rule of rules) scenario.release(rule);
    for (const [at, client] of clients.entries()) {
      expect(client.texts(1)[0]).toBe(OK);
      expect(writer.ask(`GET k${at}`)).toEqual([bulk(`v${at}`)]);
    }
    scenario.finish();
  };
  return { scenario, leader, clients, finish, entries: () => counters.proposals - before };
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

test('gathered writes succeed through a transfer of leadership', () => {
  const { scenario, leader, finish } = start();
  scenario.transfer(leader, scenario.follower());
  finish();
});
