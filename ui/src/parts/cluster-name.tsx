/** Says which cluster a page or a question is about, if the cluster has a name. */
import { live } from '../live.ts';
import { useShared } from '../shared-value.ts';

export function ClusterName() {
  const name = useShared(live).view?.settings?.clusterName;
  if (name === undefined) return null;
  return (
    <div class="cluster-name">
      Cluster <b class="mono">{name}</b>
    </div>
  );
}
