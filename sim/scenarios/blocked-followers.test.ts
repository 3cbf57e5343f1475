/** Followers that take no entries, and answer heartbeats: their leader keeps its office, and commits nothing. */
import { expect, test } from 'vitest';
import { NO_STATUS } from '../../src/core/protocol/replies.ts';
import type { Client } from './client.ts';
import { startScenario } from './directed.ts';
import type { Scenario } from './scenario.ts';

const STEP_MS = 5;

/** Asks anew as soon as it is answered. */
class Reader {
  readonly client: Client;
  #asked = 0;

  constructor(scenario: Scenario, id: number) {
    this.client = scenario.client(id);
  }

  go(): void {
    if (this.client.replies.length < this.#asked) return;
    this.client.get('k');
    this.#asked++;
  }

  get values(): number {
    return this.client.replies.filter(({ value }) => value === 'old').length;
  }
}

function begin() {
  const scenario = startScenario(3, {}, { clients: 0 });
  scenario.request((client) => client.put('k', 'old'));
  scenario.converge();
  const leader = scenario.awaitLeader();
  const readers = [1, 2, 3].map((id) => new Reader(scenario, id));
  const writer = scenario.client(leader);
  const peers = scenario.state(leader).peers!;
  const sendRaft = peers.sendRaft.bind(peers);
  let isTaken = false;
  peers.sendRaft = (group, message) => {
    if (isTaken || message.type !== 'append' || message.entries.length === 0) {
      sendRaft(group, message);
    }
  };
  const takeAll = (): void => {
    isTaken = true;
  };
  /** Somebody writes and reads all the while. */
  const work = (forMs: number): void => {
    for (let ms = 0; ms < forMs; ms += STEP_MS) {
      if (ms % 20 === 0) {
        writer.put('other', 'new');
        writer.get('other');
      }
      for (const reader of readers) reader.go();
      scenario.pass(STEP_MS);
    }
  };
  return { scenario, leader, readers, writer, work, takeAll };
}

test('who only reads waits once for what is not committed, however much is written beside it', () => {
  const { scenario, leader, readers, writer, work, takeAll } = begin();
  work(6_000);
  const before = readers.map(({ values }) => values);
  work(4_000);
  expect(scenario.leader()).toBe(leader);
  readers.forEach(({ values }, at) => {
    expect(values - before[at]!).toBeGreaterThan(500);
  });
  // What the writer asked within its patience, and no more.
  const { config, groups } = scenario.state(leader);
  const patience = config.requestTimeoutMs / 20;
  expect(groups[0]!.raft.leading!.reads.length).toBeLessThan(patience + 10);
  // Who wrote sees that, or is told nothing.
  expect(writer.replies.length).toBeGreaterThan(100);
  expect(writer.replies.every(({ status }) => status === NO_STATUS)).toBe(true);
  takeAll();
  writer.get('other');
  expect(writer.answer()?.value).toBe('new');
  scenario.finish();
});

test("nothing is written behind what has waited for half of a request's time: it would end unknown, too", () => {
  const { scenario, leader, work, takeAll } = begin();
  const { config, groups } = scenario.state(leader);
  const [{ raft }] = groups as [(typeof groups)[0]];
  work(config.requestTimeoutMs / 2 + 200);
  const before = raft.log.entries.length;
  const late = scenario.client(leader);
  late.put('other', 'late');
  expect(late.answer()).toMatchObject({ code: 'OVERLOADED', outcome: 'not-applied' });
  work(2 * config.requestTimeoutMs);
  expect(raft.log.entries.length).toBe(before);
  takeAll();
  scenario.pass(500);
  late.put('other', 'newer');
  expect(late.answer()?.code).toBe(null);
});
