/**
 * Forwarded requests and their replies are sent once unless they are lost, however slow the link.
 */
import { expect, test } from 'vitest';
import { startScenario } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

const VALUE = 'x'.repeat(500_000);
const FAR_US = 400_000;

/** A slow link between leader and follower. Counts the values sent in each direction. */
function begin() {
  const knobs = { electionTimeoutMs: 2_000, heartbeatMs: 100, followerReadsMax: 0 };
  const scenario = startScenario(3, knobs, { clients: 0 });
  scenario.request((client) => client.put('k', VALUE));
  scenario.pass(1_000);
  const leader = scenario.leader()!;
  const near = scenario.others(leader)[0]!;
  const { net, config } = scenario.world;
  config.net.peers.frames.delay = { min: FAR_US, spread: 0, max: FAR_US };
  const values = { there: 0, back: 0 };
  const watch = net.peers.observe;
  net.peers.observe = (fate, message) => {
    const { source, target, bytes } = message;
    const count = fate === 'sent' ? Math.floor(bytes.length / VALUE.length) : 0;
    if (source === near && target === leader) values.there += count;
    if (source === leader && target === near) values.back += count;
    watch?.(fate, message);
  };
  return { scenario, leader, near, values, client: scenario.client(near) };
}

/** Drops the first frame in this direction that holds a value. */
function loseFirst(scenario: Scenario, source: number, target: number): void {
  let lost = 0;
  scenario.world.net.hold((it) => {
    const isOnWay = it.source === source && it.target === target;
    return isOnWay && it.bytes.length > VALUE.length && lost++ === 0;
  });
}

test('a request in flight is not sent again', () => {
  const { scenario, values, client } = begin();
  client.put('l', VALUE);
  expect(client.answer()?.outcome).toBe(null);
  expect(values.there).toBe(1);
  scenario.finish();
});

test('a reply in flight is not sent again', () => {
  const { scenario, values, client } = begin();
  client.get('k');
  expect(client.answer()).toMatchObject({ value: VALUE });
  expect(values.back).toBe(1);
  scenario.finish();
});

test('a lost request and those after it are sent again once', () => {
  const { scenario, leader, near, values, client } = begin();
  loseFirst(scenario, near, leader);
  client.put('a', VALUE);
  scenario.pass(10);
  client.put('b', VALUE);
  client.answer();
  expect(client.replies.map(({ outcome }) => outcome)).toEqual([null, null]);
  expect(values.there).toBe(4);
  scenario.finish();
});

test('a lost reply is sent again once', () => {
  const { scenario, leader, near, values, client } = begin();
  loseFirst(scenario, leader, near);
  client.get('k');
  expect(client.answer()).toMatchObject({ value: VALUE });
  expect(values.back).toBe(2);
  scenario.finish();
});
