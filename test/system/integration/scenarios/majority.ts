/**
 * Two of three data directories are lost. The nodes must not bootstrap an empty cluster.
 *
 * The directories are only moved, to test the remedy that the nodes suggest: one node gets its
 * directory back, and the other is replaced.
 */
import { renameSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster } from '../../harness/cluster.ts';
import { until } from '../../harness/cluster.ts';
import { Connection } from '../../harness/connection.ts';
import { readLog } from '../../harness/node-process.ts';
import { demand } from '../../harness/verdict.ts';
import type { Load } from '../load.ts';
import { getOf, putOf, record, viewOf } from '../requests.ts';
import type { Scenario } from '../scenario.ts';
import { untilReplaced } from './wipe.ts';

const EMPTY_FOR_MS = 6000;
const REPORTED_WITHIN_MS = 10_000;
const TIMEOUT_MS = 7000;

export const majority: Scenario = {
  name: 'majority',
  about: 'two of three directories gone; then one of them brought back',
  cluster: 'direct',
  async run({ cluster, load }) {
    const { acknowledged } = load.ledger;
    await until('an acknowledged write', REPORTED_WITHIN_MS, async () => acknowledged.size > 0);
    await load.restAndVerify();
    const [kept, back, gone] = cluster.ids as [number, number, number];
    const stores = await Promise.all([back, gone].map(async (id) => storeOf(cluster, id)));
    for (const id of [back, gone]) {
      await cluster.end(id, 'SIGKILL');
      renameSync(cluster.directory(id), aside(cluster, id));
      cluster.start(id);
    }
    const reported = await untilReported(cluster, kept, stores);
    await Promise.all([
      demandNothingServed(cluster, load),
      demandNothingFormed(cluster, [back, gone]),
    ]);
    const logged = readLog(cluster.logFile(kept)).some(({ msg }) => msg.includes('QUORUM_LOST'));
    demand(logged, `node ${kept} does not log that a quorum is gone`);

    await cluster.end(back, 'SIGKILL');
    cluster.wipe(back);
    renameSync(aside(cluster, back), cluster.directory(back));
    cluster.start(back);
    await untilReplaced(cluster, gone, stores[1]!);
    await cluster.untilReady();
    load.work();
    return [`node ${kept} said: ${reported}`];
  },
};

const aside = (cluster: Cluster, id: number): string => `${cluster.directory(id)}.aside`;

async function storeOf(cluster: Cluster, id: number): Promise<string> {
  return (await cluster.health(id))?.store ?? '';
}

/** Waits until the survivor's /health names both lost stores and has seen both nodes empty. */
async function untilReported(cluster: Cluster, id: number, stores: string[]): Promise<string> {
  let reported = '';
  await until(`node ${id} says what is missing`, REPORTED_WITHIN_MS, async () => {
    const health = await cluster.health(id);
    reported = health?.checks.find(({ name }) => name === 'leader')?.detail ?? '';
    const namesAll = stores.every((store) => reported.includes(store));
    const met = reported.split('with an empty one').length - 1;
    return namesAll && reported.includes('QUORUM_LOST') && met === stores.length;
  });
  return reported;
}

/** No node may serve a read or a write, with or without its data. */
async function demandNothingServed(cluster: Cluster, load: Load): Promise<void> {
  const [key] = load.ledger.acknowledged.keys();
  await Promise.all(cluster.ids.map((id) => demandRefused(cluster, load, { id, key: key! })));
}

async function demandRefused(
  cluster: Cluster,
  { recorder }: Load,
  { id, key }: { readonly id: number; readonly key: string },
): Promise<void> {
  const connection = await Connection.open(cluster.address(id), TIMEOUT_MS);
  demand(typeof connection !== 'string', `node ${id} cannot be reached: ${connection}`);
  const fresh = `${cluster.name}.orphan.${id}`;
  const answers = [getOf(key), putOf(fresh, 'never')].map(async (action) => {
    const asked = recorder.call(`${cluster.name}-orphan-${id}`, action.key, action.call);
    const { fate } = record(recorder, asked, await connection.request(viewOf(action)));
    const what = action.isWrite ? 'a write' : 'a read';
    demand(fate !== 'answered', `node ${id} answered ${what} without a quorum`);
  });
  await Promise.all(answers);
  connection.close();
}

async function demandNothingFormed(cluster: Cluster, emptied: number[]): Promise<void> {
  const until = performance.now() + EMPTY_FOR_MS;
  while (performance.now() < until) {
    for (const health of await cluster.healthOf(emptied)) {
      demand(health?.status !== 'ready', `node ${health?.node} is ready without its history`);
      const hasLog = health?.groups.some(({ commitIndex }) => commitIndex > 0) === true;
      demand(!hasLog, `the emptied node ${health?.node} has committed entries`);
    }
    await sleep(200);
  }
}
