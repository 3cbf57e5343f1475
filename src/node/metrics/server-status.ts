/** What Redis' INFO and its relatives report about this node. */
import type { DatabaseStatus, ServerStatus } from '../../core/protocol/resp/server.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import { logicalBytes } from '../../core/store/state.ts';
import { DATABASES } from '../../core/types.ts';
import type { Group } from '../group.ts';
import type { NodeState } from '../state.ts';
import { isCutOff } from './leader-contact.ts';

/** A quorum, without the leader. */
function syncedReplicas({ raft }: Group): number {
  return Math.floor(currentConfiguration(raft).voters.length / 2);
}

function databasesOf(groups: readonly Group[]): DatabaseStatus[] {
  const databases = Array.from({ length: DATABASES }, () => ({ keys: 0, expiringKeys: 0 }));
  for (const { database, keys, expiringKeys } of groups.flatMap(({ store }) => store.tables)) {
    if (database >= DATABASES) continue;
    databases[database]!.keys += keys;
    databases[database]!.expiringKeys += expiringKeys;
  }
  return databases;
}

export function serverStatus(node: NodeState): ServerStatus {
  const { config, connections, groups } = node;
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
    arePeersProtected: () => node.ports.access.arePeersProtected(),
    wallMs: node.wall,
    uptimeMs: node.now,
    connections: connections.count,
    connectionsMax: config.limits.connectionsMax,
    connectionsRefused: connections.refused,
    connectionsEvicted: connections.evicted,
    slowReadersClosed: connections.slowReadersClosed,
    blockedClients: node.waiters.blocked,
    trackingClients: node.watch.trackers.byConnection.size,
    trackedKeys: node.watch.trackers.names.size,
    usersRevision: connections.logins.users.revision,
    topics: node.pubsub.subscribers.topics.byKind.map(({ size }) => size),
    expiredKeys: sum(({ store }) => store.expiredKeys),
    databases: databasesOf(groups),
    storeBytes: sum(({ store }) => logicalBytes(store)),
    quotaBytes: sum(({ store }) => store.settings?.quotaBytes ?? 0),
  };
}
