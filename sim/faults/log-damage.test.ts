import { expect, test } from 'vitest';
import { nodeId } from '../../src/base/units.ts';
import { startWritten } from '../scenarios/directed.ts';
import type { Scenario } from '../scenarios/scenario.ts';
import { Streams } from '../world/streams.ts';
import { loseLastFlush, loseLog } from './log-damage.ts';

const stream = new Streams('1').stream('test');

/** Three nodes. The returned follower's log ends with an entry. */
function written(): { scenario: Scenario; id: number } {
  const scenario = startWritten(3, { idleMarkMs: 3_600_000 }, 'k', 'v');
  scenario.pass(100);
  scenario.cluster.allowDataLoss();
  return { scenario, id: scenario.follower() };
}

test('a log that lost its last synced flush is damaged at every start, until it is repaired', () => {
  const { scenario, id } = written();
  const { wal } = scenario.state(id);
  scenario.powerOff(id);
  expect(loseLastFlush(scenario.world.disk(nodeId(id)), wal!, stream)).toBe(true);
  scenario.isolate(id);
  for (let starts = 0; starts < 2; starts++) {
    scenario.start(id);
    scenario.until(() => scenario.state(id).phase === 'repairing', { ms: 5_000 });
    scenario.powerOff(id);
  }
  scenario.start(id);
  scenario.heal();
  scenario.converge({ ms: 60_000 });
  expect(scenario.read('k')).toBe('v');
});

test('a node that lost its log returns with a new store', () => {
  const { scenario, id } = written();
  const store = scenario.store(id);
  scenario.powerOff(id);
  expect(loseLog(scenario.world.disk(nodeId(id)))).toBe(true);
  expect(scenario.files(id, 'wal-')).toEqual([]);
  scenario.start(id);
  scenario.converge({ ms: 60_000 });
  expect(scenario.store(id)).not.toBe(store);
});
