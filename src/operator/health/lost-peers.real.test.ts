/** What the log and the dashboard tell an operator who loses one node, and then the quorum. */
import { expect, test } from 'vitest';
import { closeCluster, isSettled, type Member, until } from '../../runtime/testing/cluster.ts';
import { HOST } from '../../runtime/testing/ports.ts';
import { stageOfTest } from '../../runtime/testing/stage.ts';
import type { LogPage } from '../dashboard/types.ts';
import type { ClusterView } from '../status/types.ts';

const stage = stageOfTest();

async function get<Body>({ listeners }: Member, path: string): Promise<Body> {
  const response = await fetch(`http://${HOST}:${listeners.ports.httpPort}/api/v1/${path}`);
  return (await response.json()) as Body;
}

async function warnings(member: Member): Promise<string[]> {
  const { lines } = await get<LogPage>(member, 'logs');
  return lines.filter(({ level }) => level === 'warn').map(({ message }) => message);
}

test('a lost leader and a lost link are warnings, except at the node that was told to stop', async () => {
  await stage.boot(3);
  await stage.settle();
  const leader = stage.members.find(({ daemon }) => daemon.node.state.groups[0]!.raft.leading)!;
  const others = stage.members.filter((member) => member !== leader);
  const counts = await Promise.all(
    stage.members.map(async (each) => (await warnings(each)).length),
  );
  const added = async (each: Member) => (await warnings(each)).slice(counts[each.id - 1]);
  leader.daemon.stop();
  await leader.daemon.ended;
  await until(() => isSettled(others));
  for (const other of others) {
    await until(() => other.daemon.net.peers.links.some((link) => !link.isUp));
    expect(await added(other)).toContain(`the link to node ${leader.id} is down`);
    expect((await added(other)).join()).toContain(`node ${leader.id} no longer leads`);
  }
  expect((await added(leader)).join()).not.toMatch(/link|leads/);
});

test('without a quorum no remedy advises an empty node', async () => {
  await stage.boot(3);
  await stage.settle();
  await closeCluster(stage.members.splice(1));
  const problems = async () => (await get<ClusterView>(stage.members[0]!, 'cluster')).problems;
  await until(async () => (await problems()).some(({ code }) => code === 'QUORUM_LOST'));
  const remedy = expect.stringContaining('Do not empty any directory');
  expect(await problems()).toMatchObject([
    { code: 'QUORUM_LOST', remedy },
    { code: 'NODE_DOWN', nodes: [2, 3], remedy },
  ]);
});
