import { readFileSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import { start } from './contestant.ts';
import { nodes } from './nodes.ts';

test.each([
  { warmUpSeconds: undefined, inherited: 'on', mode: 'off' },
  { warmUpSeconds: 0, inherited: 'off', mode: 'on' },
])('a node warms itself up only if its benchmark asks: $mode', async (row) => {
  vi.stubEnv('APEX_WARM_UP', row.inherited);
  await using server = await start(nodes('one node', { warmUpSeconds: row.warmUpSeconds }));
  const variables = readFileSync(`/proc/${server.pids[0]}/environ`, 'utf8').split('\0');
  expect(variables).toContain(`APEX_WARM_UP=${row.mode}`);
});
