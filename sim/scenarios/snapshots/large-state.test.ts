/**
 * The state is larger than the free disk space. No snapshot fits until clients delete some of it.
 */
import { expect, test } from 'vitest';
import { nodeId } from '../../../src/base/units.ts';
import { STATUS } from '../../../src/core/types.ts';
import { startScenario } from '../directed.ts';

const KIB = 1024;
const SMALL = {
  segmentBytes: 256 * KIB,
  diskReserveBytes: 512 * KIB,
  logDiskBytesMax: 2048 * KIB,
  snapshotLogBytes: 512 * KIB,
  trailingBytesMax: 128 * KIB,
  snapshotSliceBytes: 64 * KIB,
};
const KEYS = 200;
const VALUE_BYTES = 20_000;

for (const { nodes, leftKib } of [
  { nodes: 1, leftKib: 4_900 },
  { nodes: 3, leftKib: 3_000 },
]) {
  test(`${nodes} with ${leftKib} KiB left beside a state of 4000: deletes pass, and then writes`, () => {
    const scenario = startScenario(nodes, SMALL, { clients: 0 });
    const value = 'v'.repeat(VALUE_BYTES);
    for (let n = 0; n < KEYS; n++) scenario.request((client) => client.put(`k${n}`, value));
    scenario.pass(3_000);
    let failures = 0;
    for (let id = 1; id <= nodes; id++) {
      const disk = scenario.world.disk(nodeId(id));
      disk.onOperation = (phase, _, code) => {
        if (phase === 'completed' && code === 'ENOSPC') failures++;
      };
      // The log removes the dead segments that it has kept.
      const keptBytes = scenario.state(id).wal!.free.length * SMALL.segmentBytes;
      disk.occupy(disk.freeBytes() + keptBytes - leftKib * KIB);
    }
    const client = scenario.client(scenario.awaitLeader());
    let refusal: string | null = null;
    for (let n = 0; n < 400 && refusal === null; n++) {
      client.put(`k${n % KEYS}`, value);
      refusal = client.answer()!.code;
      scenario.pass(20);
    }
    expect(refusal).toBe('DISK_FULL');
    // The failed attempt's space is free again, and the node has noticed.
    scenario.pass(2_000);
    for (let n = 0; n < KEYS; n++) {
      client.remove(`k${n}`);
      expect(client.answer()).toMatchObject({ status: STATUS.OK, code: null });
      scenario.pass(100);
    }
    // The node does not keep retrying a snapshot that cannot fit.
    expect(failures).toBeLessThan(3 * nodes);
    expect(scenario.request((it) => it.put('after', 'v')).status).toBe(STATUS.OK);
  });
}
