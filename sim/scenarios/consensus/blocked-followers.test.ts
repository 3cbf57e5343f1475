/** Followers answer heartbeats but accept no entries. The leader stays, and commits nothing. */

import { expect, test } from 'vitest';
import { NO_STATUS } from '../../../src/core/protocol/replies.ts';
import { entriesOf } from '../../check/online/whole-log.ts';
import type { Client } from '../client.ts';
import { startWritten } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

const STEP_MS = 5;

/** Sends the next request as soon as it gets a reply. */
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
  const scenario = startWritten(3);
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
  /** Another client keeps writing and reading. */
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

test('a client that only reads waits once for uncommitted entries, however much others write', () => {
  const { scenario, leader, readers, writer, work, takeAll } = begin();
  work(6_000);
  const before = readers.map(({ values }) => values);
  work(4_000);
  expect(scenario.leader()).toBe(leader);
  readers.forEach(({ values }, at) => {
    expect(values - before[at]!).toBeGreaterThan(500);
  });
  // Only the writes sent within one timeout.
  const { config, groups } = scenario.state(leader);
  const patience = config.requestTimeoutMs / 20;
  expect(groups[0]!.raft.leading!.reads.length).toBeLessThan(patience + 10);
  // The writer sees its write, or gets no value.
  expect(writer.replies.length).toBeGreaterThan(100);
  expect(writer.replies.every(({ status }) => status === NO_STATUS)).toBe(true);
  takeAll();
  writer.get('other');
  expect(writer.answer()?.value).toBe('new');
  scenario.finish();
});

test('no write is appended behind one that has waited for half the request timeout', () => {
  const { scenario, leader, work, takeAll } = begin();
  const { config, groups } = scenario.state(leader);
  const [{ raft }] = groups as [(typeof groups)[0]];
  work(config.requestTimeoutMs / 2 + 200);
  const before = entriesOf(raft.log).length;
  const late = scenario.client(leader);
  late.put('other', 'late');
  expect(late.answer()).toMatchObject({ code: 'OVERLOADED', outcome: 'not-applied' });
  work(2 * config.requestTimeoutMs);
  expect(entriesOf(raft.log).length).toBe(before);
  takeAll();
  scenario.pass(500);
  late.put('other', 'newer');
  expect(late.answer()?.code).toBe(null);
});
