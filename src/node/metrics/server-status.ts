/** What Redis' INFO and its relatives report about this node. */

import { isVoter } from '../../core/members.ts';
import type { ServerStatus } from '../../core/protocol/resp/server.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import { dataGroupCount } from '../../core/router/ring.ts';
import { incompletenessOf } from '../../core/store/completeness.ts';
import { databaseCounts, logicalBytes } from '../../core/store/state.ts';
import { CATALOG_GROUP, DATABASES } from '../../core/types.ts';
import type { Heard, Route } from '../route.ts';
import type { NodeState } from '../state.ts';
import { isCutOff } from './leader-contact.ts';

/** The smallest quorum of any group, without its leader. */
function syncedReplicas(routes: readonly Route[]): number {
  const counts = routes.flatMap(({ replica, heard }) => {
    const own = replica === null ? undefined : currentConfiguration(replica.raft);
    const voters = (own ?? heard?.configuration)?.voters.length ?? 0;
    return voters === 0 ? [] : [Math.floor(voters / 2)];
  });
  return counts.length === 0 ? 0 : Math.min(...counts);
}

/** A voter's own figures, or else those that the group's leader has announced. */
function figuresOf({ replica, heard }: Route): Pick<Heard, 'databases' | 'bytes'> {
  const isVoting =
    replica !== null && heard !== null && isVoter(heard.configuration, replica.raft.config.self);
  if (replica === null || (heard !== null && !isVoting))
    return heard ?? { databases: [], bytes: 0 };
  return { databases: databaseCounts(replica.store), bytes: logicalBytes(replica.store) };
}

/** The most that `storeBytes` has been. Peaks that groups reach between two samples add up. */
function peakBytesOf({ routes, peakBytes }: NodeState): number {
  let bytes = 0;
  for (const route of routes)
    bytes += Math.max(figuresOf(route).bytes, route.replica?.store.peakBytes ?? 0);
  return Math.max(peakBytes, bytes);
}

/** Takes the samples for INFO's peak and rates. Call it after the reader's answers were counted. */
export function sampleStatus(node: NodeState): void {
  const { counts } = node.connections.out.call.activity;
  counts.rates.sample(node.now, counts);
  node.peakBytes = peakBytesOf(node);
  for (const { store } of node.groups) store.peakBytes = 0;
}

function incompletenessAt({ groups, routes }: NodeState): string | null {
  const stores = groups.map(({ store }) => store).filter(({ settings }) => settings !== null);
  const found = stores.map((it) => incompletenessOf(it, 'redis')).find((state) => state !== null);
  return found ?? (stores.length > 0 && stores.length === routes.length ? 'no' : null);
}

export function serverStatus(node: NodeState): ServerStatus {
  const { config, connections, groups, routes } = node;
  const figures = routes.map(figuresOf);
  const sum = (at: number): number => figures.reduce((all, it) => all + (it.databases[at] ?? 0), 0);
  const first = routes[CATALOG_GROUP]?.replica ?? undefined;
  return {
    server: config.server,
    nodeId: config.id,
    leaderId: first?.raft.leader ?? 0,
    syncedReplicas: syncedReplicas(routes),
    isDurable: (first?.store.settings?.durability ?? 'unsafe') !== 'unsafe',
    appliedIndex: first?.store.appliedIndex ?? 0,
    isLoading: node.phase !== 'serving',
    isCutOff: isCutOff(node),
    leaderSilenceMs: node.leaderContactAt === null ? null : node.now - node.leaderContactAt,
    incompleteness: () => incompletenessAt(node),
    arePeersProtected: () => node.ports.access.arePeersProtected(),
    process: () => node.ports.processFacts?.() ?? null,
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
    evictedKeys: groups.reduce((all, { store }) => all + store.evictedKeys, 0),
    databases: Array.from({ length: DATABASES }, (_, at) => ({
      keys: sum(2 * at),
      expiringKeys: sum(2 * at + 1),
    })),
    storeBytes: figures.reduce((all, { bytes }) => all + bytes, 0),
    peakBytes: peakBytesOf(node),
    largestGroupBytes: figures.reduce((most, { bytes }) => Math.max(most, bytes), 0),
    quotaBytes: (first?.store.settings?.quotaBytes ?? 0) * dataGroupCount(routes.length),
  };
}
