/** Which turns run housekeeping (src/node/housekeeping.ts). */
import { expect, test } from 'vitest';
import { groupCountFor } from '../../../src/core/router/ring.ts';
import { startThree } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

/** With it, no periodic step is due for 100 ms. */
const RARE_RECLAIM = { reclaimMs: 1_000 };

/** The share of all nodes' turns during `work` that run housekeeping. */
function housekeepingShare(scenario: Scenario, work: () => void): number {
  const turns = { all: 0, housekeeping: 0 };
  for (const id of scenario.world.nodes) {
    const process = scenario.world.process(id);
    const { afterTurn } = process;
    process.afterTurn = () => {
      turns.all++;
      if (scenario.state(id).isHousekeeping) turns.housekeeping++;
      afterTurn?.();
    };
  }
  work();
  return turns.housekeeping / turns.all;
}

test.each([1, 2])('most turns of a lone writer skip housekeeping, with %i groups', (groups) => {
  const settings = { groupCount: groups === 1 ? 1 : groupCountFor(groups) };
  const { scenario, one, connect } = startThree({ ...RARE_RECLAIM, settings });
  const client = connect(one);
  const share = housekeepingShare(scenario, () => {
    for (let write = 0; write < 100; write++) client.ask(`SET k${write} v`);
  });
  expect(share).toBeGreaterThan(0);
  expect(share).toBeLessThan(0.5);
});

test('a setting and a user are in effect when their commands are answered', () => {
  const { scenario, leader, connect } = startThree(RARE_RECLAIM);
  const { connections } = scenario.state(leader);
  const client = connect(leader);
  for (const clients of [500, 600, 700]) {
    client.ask(`CONFIG SET maxclients ${clients}`);
    expect(connections.admission.clientsMax).toBe(clients);
    const { revision } = connections.logins.users;
    client.ask(`ACL SETUSER user${clients} reset on nopass ~* +@all`);
    expect(connections.logins.users.revision).toBeGreaterThan(revision);
  }
});

test('a snapshot begins in the turn that makes it due', () => {
  const entries = 50;
  const { scenario, leader, connect } = startThree({
    ...RARE_RECLAIM,
    snapshotLogEntries: entries,
  });
  const client = connect(leader);
  while (scenario.snapshotIndex(leader) === 0) client.ask('SET k v');
  expect(scenario.snapshotIndex(leader)).toBe(entries);
});
