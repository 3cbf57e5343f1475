/** Large values arrive together. Each fits alone, but not all of them. */
import { expect, test } from 'vitest';
import { asciiBytes } from '../../../src/base/text.ts';
import { NO_STATUS } from '../../../src/core/protocol/replies.ts';
import { STATUS } from '../../../src/core/types.ts';
import { WAL_SIZES } from '../../../src/core/wal/state.ts';
import { startScenario } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

/** Sends all requests while the node is paused, so that they share one turn. */
function putAtOnce(scenario: Scenario, id: number, values: readonly (readonly [string, string])[]) {
  const clients = values.map(() => scenario.client(id));
  scenario.pause(id);
  clients.forEach((client, at) => {
    client.put(...values[at]!);
  });
  scenario.pass(100);
  scenario.resume(id);
  return clients.map((client) => client.answer());
}

test('the entries of one turn share the capacity of the log queue', () => {
  const settings = { groupCount: 5 };
  const logSizes = { ...WAL_SIZES, queueBytesMax: 300_000 };
  const scenario = startScenario(1, { settings, logSizes, appendBytesMax: 256 }, { clients: 0 });
  scenario.until(() => scenario.leader() !== null);
  scenario.request((client) => client.put('first', ''));
  const { ring } = scenario.state(1);
  const keyOf = (group: number): string =>
    [...'abcdefghijklmnop'].find((key) => ring!.ownerOf(asciiBytes(key), 0, 1) === group)!;
  scenario.converge();
  const values = [1, 2, 3, 4].map((group) => [keyOf(group), 'x'.repeat(140_000)] as const);
  const result = putAtOnce(scenario, 1, values);
  const done = result.filter((answer) => answer?.status === STATUS.OK);
  const refused = result.filter((answer) => answer?.status === NO_STATUS);
  expect([done.length, refused.length]).toEqual([2, 2]);
});

test('the requests forwarded in one turn fit into frames, however large they are', () => {
  const scenario = startScenario(3, { turnWorkMax: 2 ** 28 }, { clients: 0 });
  scenario.request((client) => client.put('first', ''));
  const large = 'x'.repeat(7 * 1024 * 1024);
  const result = putAtOnce(scenario, scenario.follower(), [
    ['a', large],
    ['b', large],
    ['c', large],
  ]);
  expect(result.map((answer) => answer?.status)).toEqual([STATUS.OK, STATUS.OK, STATUS.OK]);
});

test('a leader keeps a bounded amount of replies for a slow follower', () => {
  const forwardKeptBytesMax = 350_000;
  const scenario = startScenario(
    3,
    { forwardKeptBytesMax, followerReadsMax: 0, electionTimeoutMs: 1_000 },
    { clients: 0 },
  );
  scenario.request((client) => client.put('large', 'x'.repeat(100_000)));
  const id = scenario.follower();
  const clients = Array.from({ length: 10 }, () => scenario.client(id));
  const { frames } = scenario.world.config.net.peers;
  frames.delay = { min: 100_000, spread: 0, max: 100_000 };
  // One message each: the first reply is in flight while the last request is sent.
  for (const client of clients) {
    client.get('large');
    scenario.pass(5);
  }
  const result = clients.map((client) => client.answer());
  const values = result.filter((answer) => answer?.value.length === 100_000);
  const refused = result.filter((answer) => answer?.outcome === 'not-applied');
  expect([values.length, refused.length]).toEqual([3, 7]);
  // The next request acknowledges all replies.
  const [next] = clients;
  next!.get('large');
  expect(next!.answer()?.status).toBe(STATUS.VALUE);
});
