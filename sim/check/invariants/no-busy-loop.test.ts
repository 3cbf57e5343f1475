import { expect, test } from 'vitest';
import type { Millis } from '../../../src/base/units.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { BusyLoopCheck } from './no-busy-loop.ts';

const IDLE = {
  waiters: { laterAt: Number.POSITIVE_INFINITY },
  watch: { watchers: { position: 0, all: [], search: { reads: 0 } } },
  etcd: null,
  storeBudget: { spent: 0 },
  connections: { sender: { execWork: 0 }, intake: { budget: { spent: 0 } } },
};

/** Runs one turn per millisecond. `dueIn` is the time to the node's next deadline. */
function run(turns: number, dueIn: number, group: object = {}): void {
  const check = new BusyLoopCheck();
  const store = { appliedIndex: 3, table: { swapped: null }, featureStates: [], ...group };
  const groups = [{ files: { save: null }, store, applyThrough: 3, ...group }];
  for (let now = 1_000; now < 1_000 + turns; now++) {
    const node = { config: { id: 1 }, groups: [] as object[], records: [], now, ...IDLE };
    if (Object.keys(group).length > 0) node.groups = groups;
    check.afterTurn(node as unknown as NodeState, (now - 1 + dueIn) as Millis);
  }
}

test('an expired timer must be rescheduled', () => {
  run(100, 2);
  run(30, 0);
  expect(() => run(100, 0)).toThrow('keeps waking up');
  expect(() => run(100, 1)).toThrow('keeps waking up');
});

test('sliced work may continue at once', () => {
  run(100, 0, { files: { save: {} } });
  run(100, 0, { applyThrough: 4 });
});
