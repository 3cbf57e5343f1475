/** The first attempt at a snapshot is abandoned, and then the cluster goes idle. */
import { expect, test } from 'vitest';
import { encodePut } from '../../workloads/entries/raw-commands.ts';
import { startScenario } from '../directed.ts';

/** Enough that the snapshot is still being written when the next entries are applied. */
const KEYS = 2_000;
/** Few enough that the log hardly grows, because the slices grow with it. */
const CHANGED_KEYS = 20;

test('a requested snapshot is taken even if too much changed during the first attempt', () => {
  const scenario = startScenario(
    1,
    { preimageBytesMax: 1_000, snapshotSliceBytes: 300 },
    { clients: 0 },
  );
  scenario.request((client) => client.put('k', 'v'));
  const leader = scenario.awaitLeader();
  const group = scenario.state(leader).groups[0]!;
  const write = (keys: number): void => {
    const applied = group.store.appliedIndex;
    for (let n = 0; n < keys; n++) {
      scenario.propose(leader, encodePut(`k${n}`, new Uint8Array(200)));
    }
    scenario.until(() => group.store.appliedIndex > applied && scenario.hasConverged());
  };
  write(KEYS);
  scenario.snapshot(leader);
  write(CHANGED_KEYS);
  expect(group.saving.sliceFactor).toBeGreaterThan(1);
  scenario.until(() => group.raft.snapshotIndex > 0);
  scenario.finish();
});
