/**
 * Gossip reports every running node as alive, with the right address. All nodes notice an isolated
 * node, and its return. A stopping node announces that it leaves.
 *
 * sim/swim tests the SWIM machine with far more members. This tests how a node drives it.
 */
import type { NodeId } from '../../../src/base/units.ts';

import type { Stream } from '../../world/streams.ts';
import type { Scenario } from '../scenario.ts';

/** By then every node has probed every other, and has reached those it declared dead. */
const PERIODS_MAX = 60;
/** By then the node has transferred leadership and its clients have disconnected. */
const STOPPED = { ms: 10_000, stepUs: 20_000 };

export function gossip(scenario: Scenario, stream: Stream): void {
  const { nodes } = scenario.world;
  const { probePeriodMs } = scenario.knobs;
  const limit = { ms: PERIODS_MAX * probePeriodMs, stepUs: probePeriodMs * 1_000 };
  const recordsOf = (id: NodeId) => {
    const others = scenario.cluster.running().filter(({ state }) => state.config.id !== id);
    return others.map(({ state }) => state.swim?.members.get(id));
  };
  const addressOf = (id: NodeId): string => scenario.cluster.sites.addressOf(id);
  const isAlive = (id: NodeId): boolean =>
    recordsOf(id).every((record) => record?.state === 'alive' && record.address === addressOf(id));
  scenario.until(() => nodes.every(isAlive), limit, 'gossip misses a running node');
  if (nodes.length < 2) return;
  const node = stream.pick(nodes);
  scenario.isolate(node);
  const isMissed = (): boolean => recordsOf(node).every((record) => record?.state !== 'alive');
  scenario.until(isMissed, limit, `gossip reports the isolated node ${node} as alive`);
  scenario.heal();
  scenario.until(() => nodes.every(isAlive), limit, `gossip misses that node ${node} rejoined`);
  scenario.shutDown(node);
  const hasLeft = (): boolean => recordsOf(node).some((record) => record?.state === 'left');
  scenario.until(hasLeft, STOPPED, `node ${node} stops without announcing it`);
  scenario.until(() => nodes.every(isAlive), limit, `gossip misses that node ${node} restarted`);
}
