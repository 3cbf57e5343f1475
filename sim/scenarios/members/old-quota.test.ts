/** An earlier version allowed a quota that exceeds a store's capacity. */
import { expect, test } from 'vitest';
import { NO_STATUS } from '../../../src/core/protocol/replies.ts';
import { QUOTA_BYTES_MAX } from '../../../src/core/settings.ts';
import { STATUS } from '../../../src/core/types.ts';
import { startScenario } from '../directed.ts';

test('writes that grow the state are refused at the maximum quota', () => {
  const settings = { quotaBytes: 2 ** 40 };
  const scenario = startScenario(1, { settings }, { clients: 0 });
  scenario.request((client) => client.put('k', 'v'));
  const { table } = scenario.state(1).groups[0]!.store;
  const { logicalBytes } = table;
  const client = scenario.client(1);
  // Fakes the stored size while no entry is applied.
  table.logicalBytes = QUOTA_BYTES_MAX;
  client.put('k', 'w');
  expect(client.answer()).toMatchObject({ status: NO_STATUS, outcome: 'not-applied' });
  client.get('k');
  expect(client.answer()).toMatchObject({ status: STATUS.VALUE, value: 'v' });
  table.logicalBytes = logicalBytes;
  client.put('k', 'w');
  expect(client.answer()?.status).toBe(STATUS.OK);
});
