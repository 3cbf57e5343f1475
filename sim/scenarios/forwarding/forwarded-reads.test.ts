/** A forwarded read has no effect, so a client may retry it whatever happens to the leader. */
import { expect, test } from 'vitest';
import { startScenario } from '../directed.ts';

test('a read that the leader does not answer is refused, and a later write has an unknown outcome', () => {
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
