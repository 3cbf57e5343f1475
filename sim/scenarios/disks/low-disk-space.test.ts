/** Logs fill the remaining disk space, and snapshots free it. */
import { expect, test } from 'vitest';
import { STATUS } from '../../../src/core/types.ts';
import { startScenario } from '../directed.ts';

const KIB = 1024;
/** The defaults, divided by 32. */
const SMALL = {
  segmentBytes: 1024 * KIB,
  diskReserveBytes: 2048 * KIB,
  logDiskBytesMax: 8192 * KIB,
  snapshotLogBytes: 2048 * KIB,
  trailingBytesMax: 512 * KIB,
  snapshotSliceBytes: 8 * KIB,
  appendBytesMax: 32 * KIB,
};

/** One follower of three is low on space. The client connects to the leader. */
function begin() {
  const scenario = startScenario(3, SMALL, { clients: 0 });
  scenario.request((client) => client.put('k', 'v'));
  scenario.pass(2_000);
  const id = scenario.follower();
  scenario.leaveFree(id, 1_000 * KIB);
  scenario.until(() => scenario.state(id).space.level === 'short');
  const client = scenario.client(scenario.leader()!);
  return { scenario, id, client };
}

test('many groups with short logs free space together', () => {
  const settings = { groupCount: 16 };
  const scenario = startScenario(1, { ...SMALL, settings }, { clients: 0 });
  scenario.request((client) => client.put('k', 'v'));
  scenario.pass(2_000);
  scenario.leaveFree(1, 2_548 * KIB);
  const client = scenario.client(scenario.awaitLeader());
  const isTaken = (n: number): boolean => {
    client.put(`k${n % 64}`, 'v'.repeat(3_500));
    return client.answer()?.status === STATUS.OK;
  };
  for (let n = 0; n < 1_000; n++) {
    if (!isTaken(n)) scenario.pass(5_000);
    scenario.pass(2);
  }
  expect(isTaken(0)).toBe(true);
});

test('a follower that was out of space accepts entries again after a restart', () => {
  const { scenario, id, client } = begin();
  const isStuck = (): boolean => scenario.state(id).wal!.queue.length > 0;
  for (let n = 0; n < 150; n++) {
    client.put(`k${n % 3}`, 'v'.repeat(100_000));
    client.answer();
    scenario.pass(2);
    if (isStuck() && !scenario.wait(() => !isStuck(), { ms: 3_000 })) break;
  }
  scenario.kill(id);
  scenario.start(id);
  scenario.pass(1_000);
  for (let n = 0; n < 5; n++) scenario.request((it) => it.put('k', 'small'));
  scenario.converge({ ms: 30_000 });
});

test('a follower whose disk fills up accepts no entry that would block its snapshot mark', () => {
  const { scenario, id, client } = begin();
  for (let n = 0; n < 40; n++) {
    client.put(`k${n % 3}`, 'v'.repeat(100_000));
    expect(client.answer()?.status).toBe(STATUS.OK);
    scenario.pass(2);
  }
  scenario.converge({ ms: 30_000 });
  expect(scenario.state(id).space.level).toBe('short');
});
