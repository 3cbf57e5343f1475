/** A cluster with large collections is raised from feature level 5. */

import { expect, test } from 'vitest';
import { hasOldPages } from '../../../src/core/engine/collections/old-pages.ts';
import { logicalBytes, storedBytes } from '../../../src/core/engine/totals.ts';
import { groupCountFor } from '../../../src/core/router/ring.ts';
import { encodeSetting } from '../../workloads/entries/raw-commands.ts';
import { startScenario } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

test.each([1, 2])('an idle cluster of %i groups counts less and trims its pages', (groups) => {
  const settings = { featureLevel: 5, groupCount: groupCountFor(groups) };
  const scenario = startScenario(3, { settings, levelMin: 5 }, { clients: 0 });
  scenario.converge();
  const client = new ScriptedRedisClient(scenario, scenario.follower());
  const members = Array.from({ length: 200 }, (_, n) => `${n}`.padEnd(150, 'm'));
  for (let key = 0; key < 12; key++) client.ask(['SADD', `{k}${key}`, ...members]);
  scenario.converge();
  const stores = scenario
    .replicas()
    .map((it) => it.store)
    .filter((it) => !it.pages.isUnused);
  const ratios = () => stores.map((it) => storedBytes(it) / logicalBytes(it));
  expect(stores).toHaveLength(3);
  expect(client.ask('MEMORY USAGE {k}0')).toEqual([':34868\r\n']);
  expect(Math.min(...ratios())).toBeGreaterThan(1.3);

  scenario.proposeAtLeader([encodeSetting({ name: 'featureLevel', value: 7 })]);
  scenario.until(() => stores.every((it) => it.settings!.featureLevel === 7 && !hasOldPages(it)));
  scenario.converge();
  expect(Math.max(...ratios())).toBeLessThan(1.15);
  expect(client.ask('MEMORY USAGE {k}0')).toEqual([':33943\r\n']);
});
