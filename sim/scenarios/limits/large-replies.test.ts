/** Pipelines whose replies are far larger than the node has estimated. */
import { expect, test } from 'vitest';
import { NODE_DEFAULTS } from '../../../src/node/config.ts';
import { startScenario } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

const PLACES = 8_000;
const nameOf = (place: number): string => `${place}`.padStart(200, '0');
const NAMES = Array.from({ length: PLACES }, (_, place) => nameOf(place));
/** GEORADIUS goes through the log, so the entries show how many searches ran together. */
const FIND_ALL = 'GEORADIUS places 1 1 1 km';
const FIND_NONE = 'GEORADIUS places 2 2 1 km';

function start() {
  const scenario = startScenario(1, {}, { clients: 0 });
  scenario.request((client) => client.put('first', ''));
  const client = new ScriptedRedisClient(scenario, 1);
  client.ask(['GEOADD', 'places', ...NAMES.flatMap((name) => ['1', '1', name])]);
  scenario.pass(3_000);
  return { scenario, client };
}

test('large searches share fewer entries after the first batch, and small ones recover', () => {
  const { scenario, client } = start();
  const { counters } = scenario.state(1);
  const entriesFor = (command: string): number => {
    const before = counters.proposals;
    client.ask(...Array(6).fill(command));
    return counters.proposals - before;
  };
  const usual = entriesFor(FIND_NONE);
  client.ask(FIND_ALL);
  expect(entriesFor(FIND_ALL)).toBeGreaterThan(usual);
  entriesFor(FIND_NONE);
  expect(entriesFor(FIND_NONE)).toBe(usual);
});

test.each(['BITOP AND target one other', 'COPY one target REPLACE'])(
  'the estimate of %s does not grow with each repetition',
  (command) => {
    const scenario = startScenario(1, {}, { clients: 0 });
    scenario.request((client) => client.put('first', ''));
    const client = new ScriptedRedisClient(scenario, 1);
    client.ask('SETRANGE one 20000 x', 'SETRANGE other 20000 x');
    const { counters } = scenario.state(1);
    const before = counters.proposals;
    client.ask(...Array(100).fill(command));
    expect(counters.proposals - before).toBeLessThan(15);
  },
);

test('with BCAST, an invalidation does not overtake the postponed reply to a read', () => {
  // The whole pipeline runs in one turn, as it would after a low estimate.
  const limits = { ...NODE_DEFAULTS.limits, openWorkMax: 2 ** 25 };
  const scenario = startScenario(1, { turnWorkMax: 2 ** 25, limits }, { clients: 0 });
  scenario.request((client) => client.put('k', 'old'));
  const client = new ScriptedRedisClient(scenario, 1);
  client.ask('HELLO 3', 'SETRANGE large 4500000 x');
  client.ask('CLIENT TRACKING ON BCAST');
  // A port may count a turn's bytes only after that turn.
  scenario.state(1).ports.net.unsentBytes = () => 0;
  client.send([...Array(3).fill('GET large'), 'GET k', 'SET k new']);
  expect(client.texts(6).slice(3)).toEqual([
    '$3\r\nold\r\n',
    '+OK\r\n',
    '>2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nk\r\n',
  ]);
});
