/** A group's first snapshot waits for the entry which says that the group has formed. */
import { expect, test } from 'vitest';
import type { Group } from '../../../src/node/group.ts';
import { maySnapshot } from '../../../src/node/storage/log-limits.ts';
import { startScenario } from '../directed.ts';

// A commit alone causes no housekeeping, so a snapshot that it allowed would not begin.
test('the commit of that entry allows no snapshot before the store has applied it', () => {
  const scenario = startScenario(3, {}, { clients: 0 });
  scenario.request((client) => client.put('k', 'v'));
  const group = scenario.state(scenario.awaitLeader()).groups[0]!;
  const formedAt = group.raft.configurations.at(-1)!.index;
  const mayAt = (appliedIndex: number): boolean =>
    maySnapshot({ ...group, store: { appliedIndex } } as Group);
  expect([mayAt(formedAt - 1), mayAt(formedAt)]).toEqual([false, true]);
});
