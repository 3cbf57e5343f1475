/** First nodes that lose their directories, and restart without `--join` after the cluster has grown. */
import { expect, test } from 'vitest';
import { nodeId } from '../../../src/base/units.ts';
import { currentConfiguration } from '../../../src/core/raft/state.ts';
import { startGrowing } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

const SLOWLY = { stepUs: 10_000 };

/** A cluster that has grown from its `founders` to all `nodes`, and has the key `order`. */
function startGrown(founders: number, nodes: number) {
  const scenario = startGrowing(founders, nodes, { formationWaitMs: 400 });
  for (const client of scenario.workload) client.isStopped = true;
  scenario.request((client) => client.put('order', 'paid'));
  const added = scenario.world.nodes.slice(founders).map((id) => `${id} node:${id}`);
  const admin = new ScriptedRedisClient(scenario, scenario.awaitLeader(), '127.0.0.1:1');
  expect(admin.ask(`MEMBER ADD ${added.join(' ')}`)).toEqual(['+OK\r\n']);
  const hasVote = (id: number): boolean => {
    const leader = scenario.leaderState();
    if (leader === null) return false;
    const { voters, outgoing } = currentConfiguration(leader);
    return outgoing.length === 0 && voters.some(({ store }) => store === scenario.store(id));
  };
  scenario.until(() => scenario.world.nodes.every(hasVote) && scenario.hasConverged(), SLOWLY);
  const startEmpty = (id: number): void => {
    scenario.cluster.wipe(nodeId(id));
    scenario.cluster.sites.forgetJoin(nodeId(id));
    scenario.start(id);
  };
  return { scenario, cluster: scenario.state(1).cluster, hasVote, startEmpty };
}

test.each([
  { founders: 1, nodes: 3, lost: [1] },
  { founders: 2, nodes: 5, lost: [1, 2] },
  { founders: 3, nodes: 5, lost: [1, 2] },
])(
  'empty founders $lost of $founders return to their $nodes nodes',
  ({ founders, nodes, lost }) => {
    const { scenario, cluster, hasVote, startEmpty } = startGrown(founders, nodes);
    for (const id of lost) startEmpty(id);
    scenario.pass(100);
    scenario.until(() => lost.every(hasVote), { ...SLOWLY, ms: 60_000 });
    for (const id of lost) expect(scenario.state(id).cluster).toBe(cluster);
    expect(scenario.read('order')).toBe('paid');
  },
);

test.each([
  { founders: 1, nodes: 2 },
  { founders: 3, nodes: 5 },
])('all $founders founders of $nodes nodes are empty, and wait without a quorum', (shape) => {
  const { scenario, startEmpty } = startGrown(shape.founders, shape.nodes);
  const founders = scenario.world.nodes.slice(0, shape.founders);
  for (const id of founders) startEmpty(id);
  scenario.pass(10_000);
  for (const id of founders) expect(scenario.state(id).groups).toEqual([]);
});

test('a new first node forms its cluster after the wait, although empty nodes ask to join', () => {
  const scenario = startGrowing(1, 3, { formationWaitMs: 400 });
  scenario.pass(390);
  expect(scenario.state(1).cluster).toBeNull();
  scenario.until(() => scenario.leader() === 1, { ms: 600 });
  scenario.pass(5000);
  expect(scenario.state(1).roster.standing).toBe('member');
});
