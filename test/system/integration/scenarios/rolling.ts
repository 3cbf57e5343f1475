/** A cluster of the latest release is upgraded node by node, and then its level is raised. */

import { FEATURE_LEVEL_MAX } from '../../../../src/core/capabilities.ts';
import { latin1Bytes } from '../../../../src/core/commands/arguments.ts';
import { type Cluster, until } from '../../harness/cluster.ts';
import { connect } from '../../harness/redis-server.ts';
import { demand } from '../../harness/verdict.ts';
import { EtcdWriter } from '../../moving/etcd-writer.ts';
import { RandomCommands } from '../../redis/random-commands.ts';
import { demandBarriers } from '../barriers.ts';
import { demandRaiseRefused, levelOf, raiseLevel } from '../feature-levels.ts';
import { type Release, unpackRelease } from '../released.ts';
import type { Scenario, Stage } from '../scenario.ts';
import { demandScriptsAgree } from '../scripts.ts';
import { demandReleasesShown, depose, restartEach } from './upgrade.ts';

const WITHIN_MS = 120_000;
const COMMANDS_PER_NODE = 250;
const ETCD_WRITES_PER_NODE = 20;

export const rolling = (release: Release, groups: number): Scenario => ({
  name: 'upgrade',
  about: `three nodes of ${release.commit} with ${groups} group(s) are upgraded one by one, under load`,
  cluster: `mixed-${groups}-${release.commit}`,
  flags: groups > 1 ? ['--groups', `${groups}`] : [],
  async prepare(folder) {
    const released = await unpackRelease(release, folder);
    return [released, released, released];
  },
  async run(stage) {
    const { cluster } = stage;
    const random = new RandomCommands(groups, release.featureLevel);
    const last = await cluster.untilLeader();
    // First a released node leads the new ones, and then a new one leads the last released node.
    for (const id of cluster.others(last)) {
      await restartEach(stage, [id]);
      await runCommands(stage, random);
      await demandScriptsAgree(cluster, release.featureLevel);
      await demandBarriers(cluster);
    }
    if ((await cluster.untilLeader()) === last) await depose(cluster, last);
    await runCommands(stage, random);
    await demandScriptsAgree(cluster, release.featureLevel);
    await demandBarriers(cluster);
    await demandReleasesShown(cluster, true);
    const refusal = await demandRaiseRefused(cluster, release.featureLevel);
    await restartEach(stage, [last]);
    await untilLevel(cluster, release.featureLevel);
    await demandReleasesShown(cluster, false);
    await Promise.all([runCommands(stage, random), raiseLevel(cluster, release.featureLevel)]);
    await untilLevel(cluster, FEATURE_LEVEL_MAX);
    await runCommands(stage, random);
    await demandScriptsAgree(cluster, FEATURE_LEVEL_MAX);
    // A replica that diverged would have rebuilt its state, and agree again.
    for (const id of cluster.ids) {
      demand(!cluster.output(id).includes('STATE_DIVERGED'), `node ${id} diverged`);
    }
    return [`with an old member the raise said: ${refusal}`];
  },
});

/** Beside the load, every node gets random requests of Redis and etcd. Then all state hashes must agree. */
async function runCommands({ cluster, load }: Stage, random: RandomCommands): Promise<void> {
  load.work();
  await Promise.all(
    cluster.ids.map(async (id) => {
      const commands = Array.from({ length: COMMANDS_PER_NODE }, () => random.data())
        .flat()
        // SWAPDB would move the keys of the load to another database.
        .filter(([name]) => name!.toUpperCase() !== 'SWAPDB');
      const redis = connect(cluster.address(id));
      await redis
        .pipeline(commands.map((words) => words.map(latin1Bytes)))
        .finally(() => redis.close());
      await new EtcdWriter(id).write(cluster.address(id), ETCD_WRITES_PER_NODE);
    }),
  );
  await load.restAndVerify();
}

const untilLevel = (cluster: Cluster, level: number): Promise<void> =>
  until(`every node is at level ${level}`, WITHIN_MS, async () => {
    const levels = await Promise.all(cluster.ids.map((id) => levelOf(cluster, id)));
    return levels.every((found) => found === level);
  });
