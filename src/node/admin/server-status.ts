/** What Redis' INFO and its relatives report about this node. */

import { HOLDINGS } from '../../core/apply/features.ts';
import { cacheOf } from '../../core/features/eviction/public.ts';
import { incompletenessOf } from '../../core/features/follow/public.ts';
import { countFieldOf } from '../../core/features/gap.ts';
import { heldElements, heldPopsOf } from '../../core/features/redelivery/public.ts';
import type { DataSizes, ServerStatus } from '../../core/protocol/resp/server.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import { dataGroupCount } from '../../core/router/ring.ts';
import { CATALOG_GROUP, DATABASES } from '../../core/types.ts';
import { figuresOf, peakBytesOf } from '../metrics/data-figures.ts';
import { isCutOff } from '../metrics/leader-contact.ts';
import { memberLevels } from '../replication/feature-level.ts';
import type { Route } from '../route.ts';
import { capacityOf } from './capacity.ts';
import { roomLimitsOf } from './room.ts';
import type { AdminView } from './view.ts';

/** The smallest quorum of any group, without its leader. */
function syncedReplicas(routes: readonly Route[]): number {
  const counts = routes.flatMap(({ replica, heard }) => {
    const own = replica === null ? undefined : currentConfiguration(replica.raft);
    const voters = (own ?? heard?.configuration)?.voters.length ?? 0;
    return voters === 0 ? [] : [Math.floor(voters / 2)];
  });
  return counts.length === 0 ? 0 : Math.min(...counts);
}

function incompletenessAt({ groups, routes }: AdminView): string | null {
  const stores = groups.map(({ store }) => store).filter(({ settings }) => settings !== null);
  const found = stores.map((it) => incompletenessOf(it, 'redis')).find((state) => state !== null);
  return found ?? (stores.length > 0 && stores.length === routes.length ? 'no' : null);
}

/** A node that lacks a group can tell only that a holding is not empty. */
function holdingsAt({ groups, routes }: AdminView): Record<string, number> {
  const stores = groups.map(({ store }) => store).filter(({ settings }) => settings !== null);
  const counts = HOLDINGS.filter(({ isData }) => isData).map(
    (it) => [countFieldOf(it), stores.reduce((sum, store) => it.count(store, sum), 0)] as const,
  );
  const hasAll = stores.length > 0 && stores.length === routes.length;
  return Object.fromEntries(counts.filter(([, count]) => hasAll || count > 0));
}

function sizesAt(node: AdminView): DataSizes {
  const figures = node.routes.map(figuresOf);
  const sum = (at: number): number => figures.reduce((all, it) => all + (it.databases[at] ?? 0), 0);
  return {
    databases: Array.from({ length: DATABASES }, (_, at) => ({
      keys: sum(2 * at),
      expiringKeys: sum(2 * at + 1),
    })),
    storeBytes: figures.reduce((all, { bytes }) => all + bytes, 0),
    peakBytes: peakBytesOf(node),
    groupBytes: figures.map(({ bytes }) => bytes),
  };
}

export function serverStatus(node: AdminView): ServerStatus {
  const { config, connections, groups, routes } = node;
  const { outage } = connections;
  const first = routes[CATALOG_GROUP]?.replica ?? undefined;
  return {
    server: config.server,
    nodeId: config.id,
    leaderId: first?.raft.leader ?? 0,
    syncedReplicas: syncedReplicas(routes),
    isDurable: (first?.store.settings?.durability ?? 'unsafe') !== 'unsafe',
    appliedIndex: first?.store.appliedIndex ?? 0,
    isLoading: node.phase !== 'serving' || (outage.isStarting && outage.saysLoading),
    isCutOff: outage.isStarting || isCutOff(node),
    leaderSilenceMs: node.leaderContactAt === null ? null : node.now - node.leaderContactAt,
    incompleteness: () => incompletenessAt(node),
    holdings: () => holdingsAt(node),
    memberLevels: () => memberLevels(node),
    arePeersProtected: () => node.ports.access.arePeersProtected(),
    process: () => node.ports.processFacts?.() ?? null,
    cluster: node.cluster ?? '',
    wallMs: node.wall,
    uptimeMs: node.now,
    connections: connections.count,
    connectionsMax: Math.min(config.limits.connectionsMax, connections.admission.clientsMax),
    connectionsRefused: connections.refused,
    connectionsEvicted: connections.evicted,
    slowReadersClosed: connections.slowReadersClosed,
    blockedClients: node.waiters.blocked,
    trackingClients: node.watch.trackers.byConnection.size,
    trackedKeys: node.watch.trackers.names.size,
    revocationsRevision: node.userWatch.revoked.revision,
    usersRevision: connections.logins.users.revision,
    topics: node.pubsub.subscribers.topics.byKind.map(({ size }) => size),
    expiredKeys: groups.reduce((all, { store }) => all + store.expiredKeys, 0),
    evictedKeys: groups.reduce((all, { store }) => all + cacheOf(store).evictedKeys, 0),
    heldElements: groups.reduce((all, { store }) => all + heldElements(store), 0),
    returnedElements: groups.reduce(
      (all, { store }) => all + heldPopsOf(store).returnedElements,
      0,
    ),
    droppedElements: groups.reduce((all, { store }) => all + heldPopsOf(store).droppedElements, 0),
    sizes: () => sizesAt(node),
    capacity: () => capacityOf(node),
    room: () => roomLimitsOf(node),
    dataGroups: dataGroupCount(routes.length),
    quotaBytes: (first?.store.settings?.quotaBytes ?? 0) * dataGroupCount(routes.length),
  };
}
