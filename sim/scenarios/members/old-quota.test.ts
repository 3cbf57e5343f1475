/** A group's capacity may end before its quota, also one that an earlier version allowed. */
import { expect, test } from 'vitest';
import { NO_STATUS } from '../../../src/core/protocol/replies.ts';
import { OPERATION, STATUS } from '../../../src/core/types.ts';
import { exceedsQuotaMax } from '../../../src/node/storage/disk-space.ts';
import { startScenario } from '../directed.ts';

const GIB = 2 ** 30;

test.each([
  { dataGib: 900, memoryGib: 47, isRefused: false },
  { dataGib: 900, memoryGib: 49, isRefused: true },
  { dataGib: 1024, memoryGib: 16, isRefused: true },
])('writes that grow the state are refused at the maximum quota: %j', (row) => {
  const settings = { quotaBytes: 2048 * GIB };
  const scenario = startScenario(1, { settings }, { clients: 0 });
  scenario.request((client) => client.put('k', 'v'));
  const { store } = scenario.state(1).groups[0]!;
  const [{ table }, { blocks }] = [store, store.slab];
  const client = scenario.client(1);
  const fakeSizes = (sign: number): void => {
    table.logicalBytes += sign * row.dataGib * GIB;
    blocks.reservedBytes += sign * row.memoryGib * GIB;
  };
  // No entry may be applied to the faked sizes, because the checkers would notice them.
  fakeSizes(1);
  expect(exceedsQuotaMax(scenario.state(1).groups[0]!, OPERATION.PUT)).toBe(row.isRefused);
  if (row.isRefused) {
    client.put('k', 'w');
    expect(client.answer()).toMatchObject({ status: NO_STATUS, outcome: 'not-applied' });
    client.get('k');
    expect(client.answer()).toMatchObject({ status: STATUS.VALUE, value: 'v' });
  }
  fakeSizes(-1);
  client.put('k', 'w');
  expect(client.answer()?.status).toBe(STATUS.OK);
});
