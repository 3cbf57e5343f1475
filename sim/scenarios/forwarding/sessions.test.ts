/** Clients keep their sessions across events that they do not notice. */
import { expect, test, vi } from 'vitest';
import type { NodeId } from '../../../src/base/units.ts';
import { nodeId } from '../../../src/base/units.ts';
import { startScenario } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

const NO_CLIENTS = { clients: 0 };
const LOST_TAIL = { keep: 0, drop: 1, garble: 0, reorder: 0 };

const open = (scenario: Scenario): number =>
  scenario.request((client) => client.openSession()).revision;

/** Writes once in the session. Returns OK or the error. */
function put(scenario: Scenario, session: number, sequence: number, key: string): string {
  const client = scenario.client(scenario.awaitLeader());
  client.putWithin(session, sequence, key, `${sequence}`);
  const result = client.answer();
  return result === null ? 'no answer' : (result.code ?? 'OK');
}

test("a new cluster at the same addresses does not know the old cluster's session", () => {
  const before = startScenario(3, {}, NO_CLIENTS, '1');
  const old = open(before);
  expect(put(before, old, 1, 'x')).toBe('OK');

  const scenario = startScenario(3, {}, NO_CLIENTS, '2');
  const other = open(scenario);
  for (const sequence of [1, 2]) expect(put(scenario, other, sequence, 'y')).toBe('OK');
  expect(put(scenario, old, 2, 'x')).toBe('SESSION_EXPIRED');
  expect(put(scenario, old, 5_000, 'x')).toBe('SESSION_EXPIRED');
  expect(put(scenario, other, 3, 'y')).toBe('OK');
});

test("an id is from the node's entropy", () => {
  const scenario = startScenario(3, {}, NO_CLIENTS);
  scenario.converge();
  for (const node of [1, 2, 3]) {
    const word = vi.spyOn(scenario.state(node).ports.entropy, 'word').mockReturnValue(node);
    const client = scenario.client(node);
    client.openSession();
    const id = client.answer()!.revision;
    word.mockRestore();
    expect(id).toBe(node * 2 ** 32 + node);
    expect(put(scenario, id, 1, 'x')).toBe('OK');
  }
});

test('a session lost in a power failure is not confused with a newer one', () => {
  const settings = { durability: 'unsafe' } as const;
  const scenario = startScenario(3, { settings, idleMarkMs: 60_000 }, NO_CLIENTS);
  scenario.request((client) => client.put('k', 'old'));
  scenario.pass(500);
  const old = open(scenario);
  const { revision } = scenario.state(scenario.awaitLeader()).groups[0]!.store;
  expect(put(scenario, old, 1, 'x')).toBe('OK');
  scenario.cluster.allowDataLoss();
  for (const id of [1, 2, 3]) {
    scenario.world.disk(nodeId(id)).options.knobs.crash = LOST_TAIL;
    scenario.powerOff(id);
  }
  for (const id of [1, 2, 3]) scenario.start(id);

  // As many writes as before: the next session is opened by a command of the same revision.
  const isNext = () =>
    scenario.state(scenario.awaitLeader()).groups[0]!.store.revision === revision - 1;
  while (!isNext()) scenario.request((client) => client.put('k', 'new'));
  const other = open(scenario);
  for (const sequence of [1, 2]) expect(put(scenario, other, sequence, 'y')).toBe('OK');
  expect(put(scenario, old, 2, 'x')).toBe('SESSION_EXPIRED');
  expect(scenario.read('x')).toBe(null);
});

test('a session in constant use does not expire when a node returns', () => {
  const settings = { sessionIdleMs: 2_000 };
  const scenario = startScenario(3, { settings }, NO_CLIENTS);
  scenario.request((client) => client.put('k', 'old'));
  const leader = scenario.awaitLeader();
  const [late, away] = scenario.others(leader) as [NodeId, NodeId];
  scenario.world.clock(nodeId(late)).step(-3_600_000);
  scenario.powerOff(away);
  // The next leader knows two clocks, and log time waits for the slower one.
  scenario.kill(leader);
  scenario.pass(50);
  scenario.start(leader);
  scenario.pass(2_000);
  const session = open(scenario);
  let sequence = 0;
  const useFor = (times: number): void => {
    for (let n = 0; n < times; n++) {
      expect(put(scenario, session, ++sequence, 'k')).toBe('OK');
      scenario.pass(50);
    }
  };
  useFor(60);
  scenario.start(away);
  useFor(20);
});
