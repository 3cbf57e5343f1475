/** A read changes nothing: whatever becomes of the leader that it was passed on to, it may be asked again. */
import { expect, test } from 'vitest';
import { startScenario } from './directed.ts';

test('a read that its leader does not answer is refused, and a write behind it ends unknown', () => {
  const scenario = startScenario(3, {}, { clients: 0 });
  scenario.request((client) => client.put('k', 'v'));
  scenario.pass(500);
  const leader = scenario.leader()!;
  const client = scenario.client(scenario.others(leader)[0]!);
  scenario.isolate(leader);
  client.get('k');
  client.put('k', 'w');
  client.get('k');
  client.answer();
  expect(client.replies.map(({ outcome }) => outcome)).toEqual([
    'not-applied',
    'unknown',
    'not-applied',
  ]);
  scenario.finish();
});
