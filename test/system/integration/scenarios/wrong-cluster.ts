/**
 * Starts a node on another cluster's directory. It must not join or lose data, and both sides must
 * report it in /health and the log. Back on its own directory it is a member again.
 */
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { type Cluster, until } from '../../harness/cluster.ts';
import { readLog } from '../../harness/node-process.ts';
import { demand } from '../../harness/verdict.ts';
import type { Scenario } from '../scenario.ts';

const REPORTED_WITHIN_MS = 20_000;
const CODE = 'WRONG_CLUSTER';

export const wrongCluster: Scenario = {
  name: 'strangers',
  about: "a node started on another cluster's directory",
  cluster: 'direct',
  async run({ cluster, fixture }) {
    const other = await fixture.cluster({ folder: join(cluster.folder, 'strangers') });
    await other.close();
    const foreignNode = cluster.others(await cluster.untilLeader())[0]!;
    await cluster.end(foreignNode, 'SIGTERM');
    const own = cluster.directory(foreignNode);
    const aside = join(other.folder, 'aside');
    renameSync(own, aside);
    renameSync(other.directory(foreignNode), own);
    cluster.start(foreignNode);
    const reported = await Promise.all(cluster.ids.map((id) => untilReported(cluster, id)));
    const isApart = (await cluster.health(foreignNode))?.status === 'unready';
    demand(isApart, 'the node of the other cluster reports that it is ready');

    await cluster.end(foreignNode, 'SIGTERM');
    renameSync(own, other.directory(foreignNode));
    renameSync(aside, own);
    await cluster.bringBack(foreignNode);
    return [`node ${foreignNode} said: ${reported[foreignNode - 1]}`];
  },
};

/** Waits until /health and the log both report the error. Returns the text from /health. */
async function untilReported(cluster: Cluster, id: number): Promise<string> {
  let reported = '';
  await until(`node ${id} reports ${CODE}`, REPORTED_WITHIN_MS, async () => {
    const checks = (await cluster.health(id))?.checks ?? [];
    reported = checks.find(({ detail }) => detail.startsWith(CODE))?.detail ?? '';
    return reported !== '' && readLog(cluster.logFile(id)).some(({ msg }) => msg.startsWith(CODE));
  });
  return reported;
}
