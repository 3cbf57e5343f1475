import { afterEach, expect, test } from 'vitest';
import type { Cluster } from '../../core/raft/testing/cluster.ts';
import { newScenarios } from '../../core/raft/testing/convergence.ts';
import type { NodeState } from '../../node/state.ts';
import { checkClock } from './clock-check.ts';

const DAY_MS = 86_400_000;
const { scenario } = newScenarios(afterEach);

function clockOf(cluster: Cluster, id: number): string {
  const { now } = cluster.machine(id);
  const wall = cluster.wall(cluster.machine(id));
  const node = { now, wall, groups: [{ raft: cluster.state(id), store: { clockOffset: 0 } }] };
  return checkClock(node as unknown as NodeState).detail;
}

test.each([
  { wallOffset: DAY_MS, message: '86400 s ahead of' },
  { wallOffset: -60_000, message: '60 s behind' },
])(
  'a leader whose clock is $message the others says so until it is set',
  ({ wallOffset, message }) => {
    const cluster = scenario({ nodes: 3 });
    cluster.machine(1).wallOffset = wallOffset;
    cluster.elect(1);
    cluster.run(100);
    expect(clockOf(cluster, 1)).toContain(
      `CLOCK_SKEW: this leader's clock is ${message} the median`,
    );
    expect(clockOf(cluster, 2)).toBe("near the voters' median");
    cluster.machine(1).wallOffset = 0;
    expect(clockOf(cluster, 1)).toBe("near the voters' median");
  },
);

test('a clock that was compared with no other is not called right', () => {
  expect(clockOf(scenario({ nodes: 3 }), 1)).toMatch(/^not compared/);
  const alone = scenario({ nodes: 1 });
  alone.elect(1);
  expect(clockOf(alone, 1)).toMatch(/^not compared/);
});
