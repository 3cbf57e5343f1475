/**
 * Two clients read in one turn of the leader, and one of them has a write that is on no disk yet.
 * If the other client sees that write, its next read must see it too.
 */
import { REQUEST } from '../../../src/core/protocol/wire.ts';
import type { Scenario } from '../scenario.ts';

const KEY = 'company';
const PLAIN = { flags: 0 };
/** Too short to make a leader step down. */
const STALL_MS = 150;
const ARRIVAL_MS = 20;
const SOON = { ms: 5_000 };

export function monotonicReads(scenario: Scenario): void {
  const id = scenario.groupOf(KEY);
  const leader = scenario.leader(id);
  if (leader === null) return;
  const writer = scenario.connect(leader, KEY);
  const reader = scenario.connect(leader, KEY);
  scenario.wait(() => writer.isConnected && reader.isConnected, SOON);
  writer.send(REQUEST.PUT, KEY, 'old', PLAIN);
  writer.answer(SOON);
  for (const node of scenario.world.nodes) scenario.stallDisk(node, STALL_MS);
  const group = scenario.replica(leader, id);
  writer.send(REQUEST.PUT, KEY, 'new', PLAIN);
  scenario.wait(() => group === null || group.proposals.waiting.length > 0, SOON);
  // Requests that arrive during a pause share one turn.
  scenario.pause(leader);
  for (const client of [writer, reader]) client.send(REQUEST.GET, KEY, '', PLAIN);
  scenario.pass(ARRIVAL_MS);
  scenario.resume(leader);
  scenario.wait(
    () => group === null || group.readRounds.requested.length + group.readRounds.safe.length > 0,
    SOON,
  );
  reader.send(REQUEST.GET, KEY, '', PLAIN);
  scenario.wait(() => reader.replies.length === 2, SOON);
  for (const client of [writer, reader]) client.connection.close(true);
  const [first, second] = reader.replies.map(({ value }) => value);
  const message = `node ${leader} shows a client the new value and then the old one`;
  scenario.check(first !== 'new' || second !== 'old', message, 'program-order');
}
