/**
 * Replies to forwarded requests fill the leader's message. The follower resends the other reads.
 */
import { expect, test } from 'vitest';
import { STATUS } from '../../../src/core/types.ts';
import type { Client, Reply } from '../client.ts';
import { startScenario } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

const READS = 64;
/** Four times the capacity of a message. */
const VALUE = 'v'.repeat(2_048);

function begin(): { scenario: Scenario; client: Client } {
  const knobs = { forwardReplyBytesMax: 32_768, followerReadsMax: 0 };
  const scenario = startScenario(3, knobs, { clients: 0 });
  scenario.request((client) => client.put('k', VALUE));
  scenario.pass(500);
  return { scenario, client: scenario.client(scenario.others(scenario.leader()!)[0]!) };
}

const valuesOf = (replies: readonly Reply[]): string[] =>
  replies.map(({ value, status }) => (status === STATUS.VALUE ? value : `status ${status}`));

test('a follower answers as many reads at once as the leader would', () => {
  const { scenario, client } = begin();
  for (let n = 0; n < READS; n++) client.get('k');
  client.answer();
  expect(valuesOf(client.replies)).toEqual(Array(READS).fill(VALUE));
  scenario.finish();
});

test('replies after a resent read are no older than that read', () => {
  const { scenario, client } = begin();
  const other = scenario.client(scenario.leader()!);
  for (let round = 1; round <= 8; round++) {
    // The short value is never older than the long one.
    other.put('short', `${round}`);
    other.put('k', `${round} ${VALUE}`);
    scenario.pass(0.2);
    for (let n = 0; n < 20; n++) {
      client.get('k');
      client.get('short');
    }
  }
  client.answer();
  const { replies } = client;
  expect(replies.filter(({ outcome }) => outcome !== null)).toEqual([]);
  const rounds = replies.map(({ value }) => Number.parseInt(value, 10) || 0);
  expect(rounds.at(-1)).toBeGreaterThan(1);
  let newest = 0;
  for (const [at, round] of rounds.entries()) {
    if (at % 2 === 0) newest = Math.max(newest, round);
    else expect(round).toBeGreaterThanOrEqual(newest);
  }
  scenario.finish();
});

test('a read does not show a later write of its connection, and may be refused for that', () => {
  const { scenario, client } = begin();
  for (let n = 0; n < READS; n++) client.get('k');
  client.put('k', 'later');
  client.get('k');
  expect(client.answer()?.value).toBe('later');
  const early = client.replies.slice(0, READS);
  expect(early.every(({ value, outcome }) => value === VALUE || outcome === 'not-applied')).toBe(
    true,
  );
  scenario.finish();
});
