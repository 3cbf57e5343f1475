/** A cluster that a release has formed is upgraded, and then grows with `kv member`. */
import { type Cluster, until } from '../../harness/cluster.ts';
import { CURRENT, LAUNCHER } from '../../harness/node-process.ts';
import { type Ran, run } from '../../harness/programs.ts';
import { demand } from '../../harness/verdict.ts';
import { raiseLevel } from '../feature-levels.ts';
import { type Release, unpackRelease } from '../released.ts';
import type { Scenario } from '../scenario.ts';

const WITHIN_MS = 120_000;

export const grow = (release: Release): Scenario => ({
  name: 'grow',
  about: `a cluster of ${release.commit} is upgraded, grows to five and restarts without --peers`,
  cluster: `mixed-grow-${release.commit}`,
  async prepare(folder) {
    const released = await unpackRelease(release, folder);
    return [released, released, released];
  },
  async run({ cluster, load }) {
    await until('an acknowledged write', WITHIN_MS, async () => load.ledger.acknowledged.size > 0);
    // The scenario `upgrade` restarts nodes under load.
    await load.restAndVerify();
    const added = [await cluster.addNode(1), await cluster.addNode(2)];
    const add = ['add', ...added.flatMap((id) => [`${id}`, cluster.nodes([id])])];
    const advice = [await demandAdvice(cluster, add, /First upgrade every node/)];
    await upgradeNodes(cluster, [1, 2]);
    advice.push(await demandAdvice(cluster, add, /First upgrade node 3, which runs an older/));
    await upgradeNodes(cluster, [3]);
    advice.push(
      await demandAdvice(cluster, add, /First run `kv config set feature-level 4 --(to|http) /),
    );
    for (const id of added) cluster.start(id);
    await raiseLevel(cluster, release.featureLevel);
    load.work();
    await demandDone(cluster, add);
    await cluster.untilReady(cluster.ids, WITHIN_MS);
    await demandVoters(cluster);
    await demandDone(cluster, ['transfer-leader', `${added[1]}`]);
    await load.restAndVerify();

    await Promise.all(cluster.ids.map((id) => cluster.end(id, 'SIGTERM')));
    for (const node of cluster.members) node.findsPeers = 'saved';
    for (const id of cluster.ids) cluster.start(id);
    await cluster.untilReady(cluster.ids, WITHIN_MS);
    await demandVoters(cluster);
    load.work();
    return advice;
  },
});

/** It names only the first three nodes, and must find the others itself. */
function member(cluster: Cluster, args: readonly string[]): Promise<Ran> {
  return run([LAUNCHER, 'member', ...args, '--nodes', cluster.nodes([1, 2, 3])]);
}

/** A node that has just started or been elected may not know the others' versions yet. */
async function demandAdvice(cluster: Cluster, args: string[], advice: RegExp): Promise<string> {
  let said = '';
  await until(`kv member says ${advice}`, WITHIN_MS, async () => {
    const { status, stderr } = await member(cluster, [...args, '--no-wait']);
    demand(status !== 0, 'members changed below feature level 4');
    said = stderr.split('\n')[0]!;
    return advice.test(said);
  });
  return said;
}

/** An election may fail it, or a leader may not have applied the new level yet. */
function demandDone(cluster: Cluster, args: string[]): Promise<void> {
  return until(`kv member ${args.join(' ')}`, WITHIN_MS, async () => {
    const { status, stderr } = await member(cluster, args);
    demand(!stderr.includes('BAD_MEMBER_CHANGE') || args[0] !== 'add', stderr);
    return status === 0;
  });
}

async function upgradeNodes(cluster: Cluster, ids: readonly number[]): Promise<void> {
  for (const id of ids) {
    await cluster.end(id, 'SIGTERM');
    cluster.member(id).program = CURRENT;
  }
  for (const id of ids) cluster.start(id);
  await cluster.untilReady([1, 2, 3], WITHIN_MS);
}

function demandVoters(cluster: Cluster): Promise<void> {
  return until('every node knows five voters', WITHIN_MS, async () => {
    const healths = await cluster.healthOf(cluster.ids);
    return healths.every((health) => health?.groups[0]?.configuration.voters.length === 5);
  });
}
