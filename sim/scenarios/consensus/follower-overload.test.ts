/** A follower has no space for the leader's entries. */
import { expect, test } from 'vitest';
import { nodeId } from '../../../src/base/units.ts';
import { startWritten } from '../directed.ts';

const MIB = 1024 * 1024;

test('the leader retries with one append per heartbeat, however many reads there are', () => {
  const sizes = { snapshotLogBytes: 50 * MIB, logDiskBytesMax: 500 * MIB };
  const scenario = startWritten(3, { diskReserveBytes: MIB, ...sizes });
  const leader = scenario.awaitLeader();
  const full = scenario.others(leader)[0]!;
  const disk = scenario.world.disk(nodeId(full));
  disk.occupy(disk.freeBytes());
  const client = scenario.client(leader);
  // The state grows too, so that a snapshot does not fit either.
  let keys = 0;
  const write = (): void => {
    client.put(`k${keys++}`, 'x'.repeat(20_000));
    client.answer();
  };
  const isExhausted = (): boolean => scenario.state(full).space.level === 'exhausted';
  for (let n = 0; n < 300 && !isExhausted(); n++) {
    write();
    scenario.pass(10);
  }
  expect(isExhausted()).toBe(true);
  for (let n = 0; n < 50; n++) write();
  const peers = scenario.state(leader).peers!;
  const sendRaft = peers.sendRaft.bind(peers);
  let appends = 0;
  peers.sendRaft = (group, message) => {
    const hasEntries = message.type === 'append' && message.entries.length > 0;
    if (message.to.id === full && hasEntries) appends++;
    sendRaft(group, message);
  };
  const { heartbeatMs } = scenario.cluster.config.node;
  const end = scenario.world.elapsedMs() + 10 * heartbeatMs;
  while (scenario.world.elapsedMs() < end) {
    client.get('k');
    client.answer();
  }
  expect(appends).toBeGreaterThan(0);
  expect(appends).toBeLessThan(15);
  // With free space again, the follower catches up.
  disk.occupy(0);
  scenario.converge();
});
