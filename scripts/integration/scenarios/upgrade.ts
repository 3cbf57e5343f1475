/** From the first release to this version and feature level 3, as an operator does it. */
import { ApexClient } from '../../../clients/js/apex_kv.mjs';
import { addressText } from '../../../src/client/address.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { connect } from '../../redis/redis-server.ts';
import { type Cluster, until } from '../cluster.ts';
import { CURRENT, LAUNCHER } from '../node-process.ts';
import { RELEASE, releasedKeys, unpackRelease, unpackReleasedData } from '../released.ts';
import { type Ran, run } from '../run.ts';
import type { Scenario, Stage } from '../scenario.ts';
import { firstDifference, TRANSCRIPT_COMMANDS } from '../transcript.ts';
import { demand } from '../verdict.ts';
import { untilAgreed } from '../verify.ts';

const WITHIN_MS = 120_000;
const WRITES_PER_LEADER = 30;
const NEW_NODE = 1;
const NEW_OPERATIONS = [
  'SET a 1 EX 10',
  'SET a 1 NX',
  'TTL a',
  'SCAN 0',
  'MSET a 1 b 2',
  'FLUSHALL',
];

export const releasedData: Scenario = {
  name: 'released-data',
  about: `the data of ${RELEASE} opens, and takes the new operations after the raise`,
  cluster: 'released-data',
  async prepare(folder) {
    await unpackReleasedData(folder);
    return [CURRENT, CURRENT, CURRENT];
  },
  async run(stage) {
    const { cluster, load } = stage;
    await load.restAndVerify();
    const count = await demandReleasedKeys(cluster);
    await demandNewOperationsRefused(cluster, NEW_NODE);
    await raiseLevel(cluster);
    await restartEach(stage, cluster.ids);
    await demandReleasedKeys(cluster);
    await demandAllCommands(cluster);
    return [`${count} keys found at every node, before and after the raise`];
  },
};

export const upgrade: Scenario = {
  name: 'upgrade',
  about: `one new node and two of ${RELEASE}; then a rolling upgrade and the raise`,
  cluster: 'mixed',
  async prepare(folder) {
    const released = await unpackRelease(folder);
    return [CURRENT, released, released];
  },
  async run(stage) {
    const { cluster } = stage;
    const [second, third] = cluster.others(NEW_NODE) as [number, number];
    await demandMixedService(stage, [second, third]);
    const refusal = await demandMixedService(stage, [NEW_NODE]);
    await restartEach(stage, [second]);
    await demandMixedService(stage, [NEW_NODE, second]);
    await restartEach(stage, [third]);
    await demandNewOperationsRefused(cluster, third);
    await raiseLevel(cluster);
    await demandAllCommands(cluster);
    return [`with an old member the raise said: ${refusal}`];
  },
};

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
 * While one of `leaders` leads and a member is old, the cluster serves, and refuses the new
 * operations and the raise. Returns the refusal of the raise.
 */
async function demandMixedService({ cluster, load }: Stage, leaders: number[]): Promise<string> {
  let refusal = '';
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
    await writeAsRedisClient(cluster);
    await demandNewOperationsRefused(cluster, NEW_NODE);
    const { status, complaints } = await setLevel(cluster);
    demand(status !== 0, 'the level was raised while a member is old');
    refusal = complaints.split('\n')[0]!;
    if ((await termOf(cluster, leader)) !== term) return false;
    demand(refusal.startsWith('BAD_SETTING'), `the raise failed for another reason: ${refusal}`);
    return true;
  });
  return refusal;
}

/** A new leader records the origins of forwarded Redis writes. Old members must apply them alike. */
async function writeAsRedisClient(cluster: Cluster): Promise<void> {
  for (const id of cluster.ids) {
    if (cluster.member(id).program !== CURRENT) continue;
    const connection = connect(cluster.address(id));
    await until(`a Redis write at node ${id}`, WITHIN_MS, async () => {
      return textOf(await connection.call('SET', 'redis', `${id}`)) === 'OK';
    }).finally(() => connection.close());
  }
  await untilAgreed(cluster);
}

async function depose(cluster: Cluster, leader: number): Promise<void> {
  cluster.signal(leader, 'SIGSTOP');
  await cluster.untilLeader(cluster.others(leader));
  cluster.signal(leader, 'SIGCONT');
  await cluster.untilReady();
}

async function termOf(cluster: Cluster, id: number): Promise<number | undefined> {
  return (await cluster.health(id))?.groups[0]?.term;
}

/** Restarts the nodes with this version, one at a time and under load. */
async function restartEach({ cluster, load }: Stage, ids: readonly number[]): Promise<void> {
  load.work();
  for (const id of ids) {
    await cluster.end(id, 'SIGTERM');
    cluster.member(id).program = CURRENT;
    cluster.start(id);
    await cluster.untilReady();
  }
  await load.restAndVerify();
}

async function demandNewOperationsRefused(cluster: Cluster, id: number): Promise<void> {
  const { out } = await runScript(cluster, id, NEW_OPERATIONS);
  const refusals = out.split('\n').filter((line) => line.startsWith('FEATURE_LEVEL_TOO_LOW '));
  demand(refusals.length === NEW_OPERATIONS.length, `before the raise, node ${id} said: ${out}`);
}

/** A leader that has just started may not have heard from every member yet. */
async function raiseLevel(cluster: Cluster): Promise<void> {
  await until(
    'the raise is accepted',
    WITHIN_MS,
    async () => (await setLevel(cluster)).status === 0,
  );
}

function setLevel(cluster: Cluster): Promise<Ran> {
  const http = cluster.ids.map((id) => cluster.httpAddress(id)).join(',');
  return run(LAUNCHER, ['config', 'set', 'feature-level', '3', '--http', http]);
}

/** The transcript removes all keys, so the load must have ended. */
async function demandAllCommands(cluster: Cluster): Promise<void> {
  for (const id of cluster.ids) {
    const difference = firstDifference((await runScript(cluster, id, TRANSCRIPT_COMMANDS)).out);
    demand(difference === null, `at node ${id}, ${difference}`);
  }
  await untilAgreed(cluster);
}

function runScript(cluster: Cluster, id: number, commands: readonly string[]): Promise<Ran> {
  const input = commands.join('\n');
  return run(LAUNCHER, ['client', addressText(cluster.address(id))], { input });
}
