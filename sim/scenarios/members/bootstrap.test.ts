/** A member that loses its disk while its cluster is being formed. */
import { test } from 'vitest';
import { nodeId } from '../../../src/base/units.ts';
import { startScenario } from '../directed.ts';

test('a member whose disk is lost before it holds entry 1 is replaced', () => {
  const scenario = startScenario(3, {}, { clients: 0 });
  const isBootstrapped = (): boolean => scenario.cluster.node(nodeId(1))?.state.groups.length === 1;
  scenario.until(isBootstrapped, { stepUs: 20 });
  scenario.powerOff(3);
  scenario.cluster.wipe(nodeId(3));
  scenario.start(3);
  scenario.until(() => scenario.leader() !== null && scenario.hasConverged(), { ms: 60_000 });
  scenario.request((client) => client.put('k', 'v'));
  scenario.finish();
});
