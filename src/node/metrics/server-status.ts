/** What Redis' INFO and its relatives report about this node. */
import type { ServerStatus } from '../../core/protocol/resp/writer.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import { liveKeys, logicalBytes } from '../../core/store/state.ts';
import type { Group } from '../group.ts';
import type { NodeState } from '../state.ts';
import { isCutOff } from './leader-contact.ts';

/** A quorum, without the leader. */
function syncedReplicas({ raft }: Group): number {
  return Math.floor(currentConfiguration(raft).voters.length / 2);
}

export function serverStatus(node: NodeState): ServerStatus {
  const { config, connections, counters, groups } = node;
  const sum = (read: (group: Group) => number): number =>
    groups.reduce((total, group) => total + read(group), 0);
  const first = groups[0];
  return {
    server: config.server,
    nodeId: config.id,
    leaderId: first?.raft.leader ?? 0,
    syncedReplicas: first === undefined ? 0 : syncedReplicas(first),
    isLoading: node.phase !== 'serving',
    isCutOff: isCutOff(node),
    wallMs: node.wall,
    uptimeMs: node.now,
    connections: connections.count,
    connectionsMax: config.limits.connectionsMax,
    connectionsRefused: connections.refused,
    commands: counters.gets + counters.puts,
    keys: sum(({ store }) => liveKeys(store)),
    expiringKeys: sum(({ store }) =>
      store.table.shards.reduce((n, { expiry }) => n + expiry.count, 0),
    ),
    storeBytes: sum(({ store }) => logicalBytes(store)),
    quotaBytes: sum(({ store }) => store.settings?.quotaBytes ?? 0),
  };
}
