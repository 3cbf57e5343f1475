import { fieldsOfPage } from '../../client/http.ts';
import type { HttpResponse } from '../../client/http-request.ts';

/** The cluster's id in a node's `/health`. Null: the node has none yet, or has not answered. */
export function clusterIn(health: HttpResponse | string): string | null {
  const { cluster } = fieldsOfPage(health);
  return typeof cluster === 'string' && /^[0-9a-f]+$/.test(cluster) ? cluster : null;
}

/** Names the nodes of each cluster. Null: there is at most one. */
export function mixedClustersText(
  nodes: readonly { readonly address: string; readonly cluster?: string | null }[],
): string | null {
  const known = nodes.filter(({ cluster }) => cluster);
  const lists = [...Map.groupBy(known, ({ cluster }) => cluster)].map(
    ([cluster, all]) => `${all.map(({ address }) => address).join(', ')} to ${cluster}`,
  );
  return lists.length < 2 ? null : `the nodes belong to different clusters: ${lists.join('; ')}`;
}
