/** The data of each release opens with this version, and is raised to its highest feature level. */
import { hash } from 'node:crypto';
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ApexClient } from '../../../../clients/js/apex_kv.mjs';
import { EXIT } from '../../../../src/base/exit.ts';
import {
  firstDifference,
  TRANSCRIPT_COMMANDS,
} from '../../../../src/cli/client/testing/transcript.ts';
import { FEATURE_LEVEL_MAX, SERVED_LEVEL_MIN, SINCE } from '../../../../src/core/capabilities.ts';
import { textOf } from '../../../../src/core/protocol/resp/client.ts';
import { type Cluster, until } from '../../harness/cluster.ts';
import { CURRENT, LAUNCHER } from '../../harness/node-process.ts';
import { run } from '../../harness/programs.ts';
import { connect } from '../../harness/redis-server.ts';
import { demand } from '../../harness/verdict.ts';
import { demandContents } from '../contents.ts';
import { levelOf, raiseLevel } from '../feature-levels.ts';
import { runScript } from '../prompt.ts';
import { flagsToOpen, type Release, releasedKeys, unpackReleasedData } from '../released.ts';
import { nodesOf, type Scenario, type Stage } from '../scenario.ts';
import { untilAgreed } from '../verify.ts';

const WITHIN_MS = 120_000;

export const releasedData = (release: Release): Scenario => ({
  name: 'released-data',
  about: `the data of ${release.commit} opens, and takes all commands at the newest level`,
  cluster: `released-data-${release.commit}`,
  flags: flagsToOpen(release),
  async prepare(folder) {
    await unpackReleasedData(release, folder);
    return [CURRENT, CURRENT, CURRENT];
  },
  async run(stage) {
    const { cluster, load } = stage;
    await load.restAndVerify();
    const count = await demandReleasedKeys(cluster);
    const hasContents = release.featureLevel >= SINCE.collections;
    if (hasContents) await demandContents(stage, release, 'data');
    await raiseLevel(cluster, release.featureLevel);
    await restartEach(stage, nodesOf(stage));
    if (hasContents) await demandContents(stage, release, 'data');
    await demandReleasedKeys(cluster);
    await demandAllCommands(stage);
    return [`${count} keys found at every node, also after a restart at ${FEATURE_LEVEL_MAX}`];
  },
});

export const absentNode = (release: Release, name: 'data' | 'groups'): Scenario => ({
  name: 'raise',
  about: `two of three nodes open ${name} of ${release.commit}, which stays unchanged without the flag`,
  cluster: `released-data-raise-${name}-${release.commit}`,
  flags: flagsToOpen(release),
  from: name === 'groups' && release.featureLevel === SINCE.groups ? 'short' : 'full',
  startsEmpty: true,
  async prepare(folder) {
    await unpackReleasedData(release, folder, name);
    const before = digestsIn(folder);
    const { status, stdout, stderr } = await run([
      LAUNCHER,
      'serve',
      '--id',
      '1',
      '--wal-dir',
      folder,
    ]);
    const isRefused =
      status === EXIT.ERROR && /DATA_DIR_TOO_OLD.*--raise-level/.test(stdout + stderr);
    demand(isRefused, `without the flag, the node said: ${stdout}${stderr}`);
    demand(digestsIn(folder) === before, 'the node has changed a file');
    return [CURRENT, CURRENT, CURRENT];
  },
  async run(stage) {
    const { cluster, load } = stage;
    await Promise.all(cluster.ids.map((id) => cluster.end(id, 'SIGKILL')));
    for (const id of cluster.ids) rmSync(cluster.directory(id), { recursive: true });
    await unpackReleasedData(release, cluster.folder, name);
    for (const id of [1, 2]) cluster.start(id);
    await cluster.untilReady([1, 2], WITHIN_MS);
    demand((await levelOf(cluster, 1)) === SERVED_LEVEL_MIN, 'two nodes have not raised the level');
    if (release.featureLevel >= SINCE.collections) await demandContents(stage, release, name, [1]);
    await cluster.bringBack(3);
    if (name === 'data') await demandReleasedKeys(cluster);
    load.work();
    return [];
  },
});

/** The names and hashes of all files below `folder`. */
function digestsIn(folder: string): string {
  const entries = readdirSync(folder, { recursive: true, withFileTypes: true });
  const files = entries.filter((it) => it.isFile()).map((it) => join(it.parentPath, it.name));
  return files.map((file) => `${file} ${hash('sha256', readFileSync(file))}`).join('\n');
}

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

/** INFO tells whether two releases run. Only a leader knows that none is older. */
export async function demandReleasesShown(cluster: Cluster, isMixed: boolean): Promise<void> {
  const field = `apex_releases_differ:${Number(isMixed)}`;
  await until(`INFO with ${field}`, WITHIN_MS, async () => {
    const connection = connect(cluster.address(await cluster.untilLeader()));
    const info = await connection.call('INFO', 'server').finally(() => connection.close());
    return textOf(info)!.includes(field);
  });
}

export async function depose(cluster: Cluster, leader: number): Promise<void> {
  cluster.signal(leader, 'SIGSTOP');
  await cluster.untilLeader(cluster.others(leader));
  cluster.signal(leader, 'SIGCONT');
  await cluster.untilReady();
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
