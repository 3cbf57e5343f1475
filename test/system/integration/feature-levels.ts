/** Reads a cluster's feature level, and raises it to the highest one. */
import { FEATURE_LEVEL_MAX } from '../../../src/core/capabilities.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import { type Ran, run } from '../harness/programs.ts';
import { demand } from '../harness/verdict.ts';

const WITHIN_MS = 120_000;

/** Call it while a member knows no level above `level`. Returns the error; null: none is higher. */
export async function demandRaiseRefused(cluster: Cluster, level: number): Promise<string | null> {
  if (level === FEATURE_LEVEL_MAX) return null;
  const { status, stderr } = await setLevel(cluster, level + 1);
  demand(status !== 0, 'the level was raised while a member is old');
  return stderr.split('\n')[0]!;
}

/** Raises the cluster from `level` to the highest one, if that is higher. */
export async function raiseLevel(cluster: Cluster, level: number): Promise<void> {
  if (level === FEATURE_LEVEL_MAX) return;
  // A leader that has just started may not have heard from every member yet.
  await until('the raise is accepted', WITHIN_MS, async () => {
    return (await setLevel(cluster, FEATURE_LEVEL_MAX)).status === 0;
  });
}

export async function levelOf(cluster: Cluster, id: number): Promise<number | undefined> {
  const answer = await fetch(`http://${cluster.httpAddress(id)}/api/v1/config`, {
    signal: AbortSignal.timeout(WITHIN_MS),
  });
  return ((await answer.json()) as { featureLevel?: number }).featureLevel;
}

function setLevel(cluster: Cluster, level: number): Promise<Ran> {
  const http = cluster.ids.map((id) => cluster.httpAddress(id)).join(',');
  return run([LAUNCHER, 'config', 'set', 'feature-level', `${level}`, '--http', http]);
}
