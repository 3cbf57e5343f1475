/** From a release to this version and its highest feature level, as an operator does it. */
import { ApexClient } from '../../../../clients/js/apex_kv.mjs';
import {
  firstDifference,
  TRANSCRIPT_COMMANDS,
} from '../../../../src/cli/client/testing/transcript.ts';
import { addressText } from '../../../../src/client/address.ts';
import { FEATURE_LEVEL_MAX } from '../../../../src/core/capabilities.ts';
import { textOf } from '../../../../src/core/protocol/resp/client.ts';
import { type Cluster, until } from '../../harness/cluster.ts';
import { CURRENT, LAUNCHER } from '../../harness/node-process.ts';
import { run } from '../../harness/programs.ts';
import { connect } from '../../harness/redis-server.ts';
import { demand } from '../../harness/verdict.ts';
import { demandContents } from '../contents.ts';
import {
  demandLevel,
  demandRaiseRefused,
  demandRefusedAbove,
  raiseLevel,
} from '../feature-levels.ts';
import { demandLevel4Written, writeLevel4 } from '../level-4.ts';
import { runScript } from '../prompt.ts';
import { type Release, releasedKeys, unpackRelease, unpackReleasedData } from '../released.ts';
import { nodesOf, type Scenario, type Stage } from '../scenario.ts';
import { untilAgreed } from '../verify.ts';

const WITHIN_MS = 120_000;
const WRITES_PER_LEADER = 30;
const NEW_NODE = 1;

export const releasedData = (release: Release): Scenario => ({
  name: 'released-data',
  about: `the data of ${release.commit} opens, and takes all commands at the newest level`,
  cluster: `released-data-${release.commit}`,
  async prepare(folder) {
    await unpackReleasedData(release, folder);
    return [CURRENT, CURRENT, CURRENT];
  },
  async run(stage) {
    const { cluster, load } = stage;
    await load.restAndVerify();
    const count = await demandReleasedKeys(cluster);
    const hasCommands = release.featureLevel >= 4;
    if (hasCommands) {
      await demandContents(stage, release, 'data');
      await demandRefusedAbove(cluster, NEW_NODE, release.featureLevel);
    } else await demandLevel(cluster, NEW_NODE, release.featureLevel);
    await raiseLevel(cluster, release.featureLevel);
    if (!hasCommands) await writeLevel4(cluster);
    await restartEach(stage, nodesOf(stage));
    if (hasCommands) await demandContents(stage, release, 'data');
    else await demandLevel4Written(cluster);
    await demandReleasedKeys(cluster);
    await demandAllCommands(stage);
    return [
      `${count} keys found at every node, at level ${release.featureLevel} and after a restart at ${FEATURE_LEVEL_MAX}`,
    ];
  },
});

export const upgrade = (release: Release): Scenario => ({
  name: 'upgrade',
  about: `one new node and two of ${release.commit}; then a rolling upgrade to the newest level`,
  cluster: `mixed-${release.commit}`,
  async prepare(folder) {
    const released = await unpackRelease(release, folder);
    return [CURRENT, released, released];
  },
  async run(stage) {
    const { cluster, load } = stage;
    const [second, third] = cluster.others(NEW_NODE) as [number, number];
    await demandMixedService(stage, release, [second, third]);
    const refusal = await demandMixedService(stage, release, [NEW_NODE]);
    await demandReleasesShown(cluster, true);
    await restartEach(stage, [second]);
    await demandMixedService(stage, release, [NEW_NODE, second]);
    await restartEach(stage, [third]);
    await demandLevel(cluster, third, release.featureLevel);
    await demandReleasesShown(cluster, false);
    load.work();
    await raiseLevel(cluster, release.featureLevel);
    await writeLevel4(cluster);
    await load.restAndVerify();
    await demandLevel4Written(cluster);
    await demandLevel(cluster, third, FEATURE_LEVEL_MAX);
    await demandAllCommands(stage);
    return refusal === null ? [] : [`with an old member the raise said: ${refusal}`];
  },
});

/** Each node answers from its own copy, once all have applied their logs. */
async function demandReleasedKeys(cluster: Cluster): Promise<number> {
  const keys = await releasedKeys();
  await untilAgreed(cluster);
  for (const id of cluster.ids) {
    const client = new ApexClient([cluster.address(id)], {
      redirects: false,
      timeoutMs: WITHIN_MS,
    });
    const values = await Promise.all(keys.map(([key]) => client.getBytes(key, { stale: true })));
    await client.close();
    for (const [at, [key, value]] of keys.entries()) {
      demand(values[at]?.equals(value) === true, `node ${id} lost ${key.subarray(0, 40)}`);
    }
  }
  return keys.length;
}

/**
 * While one of `leaders` leads and a member is old, the cluster serves at the release's level and
 * refuses a higher one. Returns that refusal, or null if there is no higher level.
 */
async function demandMixedService(
  { cluster, load }: Stage,
  release: Release,
  leaders: number[],
): Promise<string | null> {
  let refusal: string | null = null;
  await until(`checks while one of ${leaders} leads`, WITHIN_MS, async () => {
    const leader = await cluster.untilLeader();
    if (!leaders.includes(leader)) {
      await depose(cluster, leader);
      return false;
    }
    const term = await termOf(cluster, leader);
    load.work();
    const { acknowledged } = load.ledger;
    const wanted = acknowledged.size + WRITES_PER_LEADER;
    await until('acknowledged writes', WITHIN_MS, async () => acknowledged.size >= wanted);
    await load.restAndVerify();
    await writeAsRedisClient(cluster, release);
    await demandLevel(cluster, NEW_NODE, release.featureLevel);
    await untilAgreed(cluster);
    refusal = await demandRaiseRefused(cluster, release.featureLevel);
    if ((await termOf(cluster, leader)) !== term) return false;
    demand(
      refusal?.startsWith('BAD_SETTING') ?? true,
      `the raise failed for another reason: ${refusal}`,
    );
    return true;
  });
  return refusal;
}

/** INFO and `kv status` tell whether two releases run. Only a leader knows that none is older. */
async function demandReleasesShown(cluster: Cluster, isMixed: boolean): Promise<void> {
  const field = `apex_releases_differ:${Number(isMixed)}`;
  await until(`INFO with ${field}`, WITHIN_MS, async () => {
    const connection = connect(cluster.address(isMixed ? NEW_NODE : await cluster.untilLeader()));
    const info = await connection.call('INFO', 'server').finally(() => connection.close());
    return textOf(info)!.includes(field);
  });
  const addresses = cluster.ids.map((id) => addressText(cluster.address(id)));
  const { stderr } = await run([LAUNCHER, 'status', ...addresses]);
  demand(/different releases: .*0\.1\.0 on/.test(stderr) === isMixed, `kv status: ${stderr}`);
}

/** A leader records the origins of forwarded Redis writes. All members must apply them alike. */
async function writeAsRedisClient(cluster: Cluster, { hasRedisProtocol }: Release): Promise<void> {
  for (const id of cluster.ids) {
    if (cluster.member(id).program !== CURRENT && !hasRedisProtocol) continue;
    const connection = connect(cluster.address(id));
    await until(`a Redis write at node ${id}`, WITHIN_MS, async () => {
      return textOf(await connection.call('SET', 'redis', `${id}`)) === 'OK';
    }).finally(() => connection.close());
  }
}

export async function depose(cluster: Cluster, leader: number): Promise<void> {
  cluster.signal(leader, 'SIGSTOP');
  await cluster.untilLeader(cluster.others(leader));
  cluster.signal(leader, 'SIGCONT');
  await cluster.untilReady();
}

async function termOf(cluster: Cluster, id: number): Promise<number | undefined> {
  return (await cluster.health(id))?.groups[0]?.term;
}

/** Restarts the nodes with this version, one at a time and under load. */
export async function restartEach({ cluster, load }: Stage, ids: readonly number[]): Promise<void> {
  load.work();
  for (const id of ids) {
    await cluster.end(id, 'SIGTERM');
    cluster.member(id).program = CURRENT;
    await cluster.bringBack(id);
  }
  await load.restAndVerify();
}

/** The transcript removes all keys, so the load must have ended. */
async function demandAllCommands(stage: Stage): Promise<void> {
  const { cluster } = stage;
  for (const id of nodesOf(stage)) {
    const difference = firstDifference(
      (await runScript(cluster.address(id), TRANSCRIPT_COMMANDS)).stdout,
    );
    demand(difference === null, `at node ${id}, ${difference}`);
  }
  await untilAgreed(cluster);
}
