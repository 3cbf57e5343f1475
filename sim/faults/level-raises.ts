/** An operator raises the feature level of a running cluster. The other groups follow group 0. */
import type { GroupId } from '../../src/base/units.ts';
import { FEATURE_LEVEL_MAX } from '../../src/core/capabilities.ts';
import type { Cluster } from '../run/cluster.ts';
import { newestLeader } from '../run/membership.ts';
import { recur } from '../run/recur.ts';
import { encodeSetting } from '../workloads/entries/raw-commands.ts';
import { eventKind } from '../world/trace.ts';

const RAISE_EVENT = eventKind('raise');
/** Mean intervals. 0: the run stays at its level. */
const INTERVALS_MS = [0, 2_000, 8_000];
const DENSE_INTERVALS_MS = [0, 300, 600];

export function startLevelRaises(cluster: Cluster, isOver: () => boolean): void {
  const { scheduler, streams } = cluster.world;
  const { featureLevel } = cluster.config.node.settings;
  if (featureLevel === FEATURE_LEVEL_MAX) return;
  const stream = streams.stream('raise');
  const meanMs = stream.pick(cluster.config.dense === null ? INTERVALS_MS : DENSE_INTERVALS_MS);
  recur({ scheduler, kind: RAISE_EVENT, stream, meanMs }, () => {
    if (isOver()) return 'over';
    const group = 0 as GroupId;
    const leader = newestLeader(cluster, group)?.config.self.id;
    const led = leader && cluster.node(leader)?.state.groups.find(({ id }) => id === group);
    const level = led?.store.settings?.featureLevel || FEATURE_LEVEL_MAX;
    if (level === FEATURE_LEVEL_MAX) return 'again';
    const commands = [encodeSetting({ name: 'featureLevel', value: FEATURE_LEVEL_MAX })];
    cluster.admin(leader!, { kind: 'propose', group, commands });
    return 'again';
  });
}
