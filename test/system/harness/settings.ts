/** Changes a running cluster's replicated settings. */
import { type Cluster, until } from './cluster.ts';

const SET_WITHIN_MS = 30_000;

/** `settings` is the body of a POST to /api/v1/config. */
export async function changeSettings(cluster: Cluster, settings: object): Promise<void> {
  const body = JSON.stringify(settings);
  await until(`the settings ${body}`, SET_WITHIN_MS, async () => {
    const url = `http://${cluster.httpAddress(await cluster.untilLeader())}/api/v1/config`;
    const request = { method: 'POST', headers: { 'x-apex-kv': 'config' }, body };
    const answer = await fetch(url, request).catch(() => null);
    await answer?.arrayBuffer();
    return answer?.ok === true;
  });
}
