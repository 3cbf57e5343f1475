/** Completely full disks block all writes and no reads. */
import { expect, test } from 'vitest';
import { asciiBytes } from '../../../src/base/text.ts';
import { nodeId } from '../../../src/base/units.ts';
import { encodeCommand } from '../../../src/core/command.ts';
import { lastIndex } from '../../../src/core/raft/log.ts';
import { OPERATION } from '../../../src/core/types.ts';
import type { Client } from '../client.ts';
import { startScenario } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

function begin(): { readonly scenario: Scenario; readonly leader: number } {
  const scenario = startScenario(3, { diskReserveBytes: 1_048_576 }, { clients: 0 });
  scenario.request((client) => client.put('k', 'old'));
  scenario.pass(1_500);
  return { scenario, leader: scenario.leader()! };
}

/** Fills these disks. Then a client deletes until it is refused, and for a while longer. */
function exhaust(scenario: Scenario, ids: readonly number[]): Client {
  for (const id of ids) {
    scenario.leaveFree(id, 0);
  }
  scenario.pass(1_000);
  const deleter = scenario.client(scenario.leader()!);
  const remove = (): void => {
    deleter.remove('none');
    scenario.pass(20);
  };
  const isRefused = (): boolean => deleter.replies.at(-1)?.code === 'DISK_FULL';
  for (let n = 0; n < 500 && !isRefused(); n++) remove();
  for (let n = 0; n < 50; n++) remove();
  return deleter;
}

test('a leader refuses deletes that its followers cannot store, so that no read waits for them', () => {
  const { scenario, leader } = begin();
  const deleter = exhaust(scenario, scenario.others(leader));
  expect(deleter.answer()).toMatchObject({ code: 'DISK_FULL', outcome: 'not-applied' });
  expect(deleter.replies.some(({ outcome }) => outcome === 'unknown')).toBe(false);
  const { raft } = scenario.state(leader).groups[0]!;
  expect(raft.commitIndex).toBe(lastIndex(raft.log));
  deleter.get('k');
  expect(deleter.answer()?.value).toBe('old');
  scenario.finish();
});

test('a leader elected while all disks are full serves reads', () => {
  const { scenario, leader } = begin();
  exhaust(scenario, [1, 2, 3]);
  const { raft } = scenario.state(leader).groups[0]!;
  // Operator commands skip the space check, so the followers end up accepting nothing.
  const remove = encodeCommand({ operation: OPERATION.DELETE, key: asciiBytes('none') });
  for (let n = 0; n < 100 && raft.commitIndex === lastIndex(raft.log); n++) {
    scenario.propose(leader, remove);
    scenario.pass(100);
  }
  expect(raft.commitIndex).toBeLessThan(lastIndex(raft.log));
  for (let n = 0; n < 3; n++) {
    const old = scenario.awaitLeader();
    scenario.kill(old);
    scenario.awaitNewLeader(old);
    scenario.start(old);
    expect(scenario.request((client) => client.get('k')).value).toBe('old');
  }
  for (const id of [1, 2, 3]) scenario.world.disk(nodeId(id)).occupy(0);
  scenario.finish();
});
