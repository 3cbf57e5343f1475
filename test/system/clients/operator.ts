/** What an operator does to a cluster with TLS and users. */
import { renameSync, writeFileSync } from 'node:fs';
import { ApexClient, type ClientOptions } from '../../../clients/js/apex_kv.mjs';
import { addressText } from '../../../src/client/address.ts';
import { type Cluster, type ClusterNode, until } from '../harness/cluster.ts';

export const WITHIN_MS = 120_000;

export const addressesOf = (cluster: Cluster): string[] =>
  cluster.ids.map((id) => addressText(cluster.address(id)));

/** Ends a node, starts it with these changes, and waits until all nodes are ready. */
export async function restart(
  cluster: Cluster,
  id: number,
  signal: NodeJS.Signals,
  change: Partial<ClusterNode> = {},
): Promise<void> {
  await cluster.end(id, signal);
  Object.assign(cluster.member(id), change);
  cluster.start(id);
  await cluster.untilReady(cluster.ids, WITHIN_MS);
}

/** A reader sees the old content or the new one. */
export function replaceFile(path: string, content: string | Buffer): void {
  writeFileSync(`${path}.new`, content, { mode: 0o600 });
  renameSync(`${path}.new`, path);
}

/** Runs ACL SETUSER, and waits until every node has applied it. The rules must be repeatable. */
export async function setUser(
  cluster: Cluster,
  admin: ClientOptions,
  user: string,
  rules: string,
): Promise<void> {
  // A busy node hashes a password for seconds. Each retry would add another hash.
  const options = { ...admin, timeoutMs: WITHIN_MS, stallTimeoutMs: WITHIN_MS };
  await using client = new ApexClient(addressesOf(cluster), options);
  await until(`ACL SETUSER ${user}`, WITHIN_MS, async () => {
    const reply = client.call(['ACL', 'SETUSER', user, ...rules.split(' ')]);
    return (await reply.catch((error) => isPassing(error) || Promise.reject(error))) === 'OK';
  });
  const applied = async () =>
    (await cluster.healthOf(cluster.ids)).map((health) => health?.groups[0]?.appliedIndex ?? -1);
  let goal = 0;
  await until('all nodes answer', WITHIN_MS, async () => {
    const indexes = await applied();
    goal = Math.max(...indexes);
    return !indexes.includes(-1);
  });
  await until(
    `all nodes know ${user}`,
    WITHIN_MS,
    async () => Math.min(...(await applied())) >= goal,
  );
}

/** An election may fail the command. */
const isPassing = ({ message }: Error): boolean =>
  /UNCERTAIN|LOADING|CLUSTERDOWN|TRYAGAIN|REFUSED/.test(message);

/** The sum of a node's samples whose line matches. NaN if it does not answer. */
export async function metricOf(cluster: Cluster, id: number, line: RegExp): Promise<number> {
  const lines = (await cluster.get(id, '/metrics'))?.split('\n').filter((one) => line.test(one));
  return lines?.reduce((sum, one) => sum + Number(one.split(' ').at(-1)), 0) ?? Number.NaN;
}
