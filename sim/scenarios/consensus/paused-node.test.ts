/** A node is paused for longer than the request timeout. */
import { expect, test } from 'vitest';
import { STATUS } from '../../../src/core/types.ts';
import { startWritten } from '../directed.ts';

test('a resumed node reads its messages before it times out requests, and answers committed ones', () => {
  const patient = { electionTimeoutMs: 3_000, heartbeatMs: 500, requestTimeoutMs: 300 };
  const scenario = startWritten(3, patient);
  const leader = scenario.awaitLeader();
  const client = scenario.client(leader);
  const { lastIndex } = scenario.log(leader);
  client.put('k', 'new');
  const isWritten = (id: number): boolean => scenario.log(id).lastIndex > lastIndex;
  scenario.until(() => scenario.others(leader).every(isWritten));
  scenario.pause(leader);
  scenario.pass(2 * patient.requestTimeoutMs);
  expect(client.replies).toEqual([]);
  scenario.resume(leader);
  expect(client.answer()?.status).toBe(STATUS.OK);
  scenario.finish();
});
