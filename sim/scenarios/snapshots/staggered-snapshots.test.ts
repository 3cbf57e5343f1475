/** Replicas apply the same entries, but take their snapshots one after the other. */
import { expect, test } from 'vitest';
import { startScenario } from '../directed.ts';

const WRITES_PER_SNAPSHOT = 30;

test('the replicas take turns with their snapshots, and take no more of them', () => {
  const knobs = { snapshotLogBytes: WRITES_PER_SNAPSHOT * 1_000 };
  const scenario = startScenario(3, knobs, { clients: 0 });
  scenario.request((client) => client.put('k', ''));
  const writer = scenario.client(scenario.awaitLeader());
  const taken = new Map<string, number>();
  for (let write = 0; write < 4 * WRITES_PER_SNAPSHOT + 5; write++) {
    writer.put('k', 'v'.repeat(930));
    scenario.pass(10);
    for (const id of scenario.world.nodes) {
      const index = scenario.snapshotIndex(id);
      if (index > 0) taken.set(`${id} ${index}`, index);
    }
  }
  const indexes = [...taken.values()].sort((left, right) => left - right);
  expect(indexes).toHaveLength(12);
  const gaps = indexes.slice(1).map((index, at) => index - indexes[at]!);
  expect(Math.min(...gaps)).toBeGreaterThan(WRITES_PER_SNAPSHOT / 6);
  scenario.finish();
});
