/** /api/v1/status: one node's state, read from its counters when someone asks. */

import type { Distribution } from '../../base/histograms/distribution.ts';
import { sum } from '../../base/lists.ts';
import { clientKeys, logicalBytes } from '../../core/engine/totals.ts';
import { cacheOf } from '../../core/features/eviction/public.ts';
import { heldElements, heldPopsOf } from '../../core/features/redelivery/public.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import { dataGroupCount } from '../../core/router/ring.ts';
import { capacityOf } from '../../node/admin/capacity.ts';
import type { Group } from '../../node/group.ts';
import { STAGES } from '../../node/metrics/stages.ts';
import { settingsOf } from '../../runtime/catalog.ts';
import type { StatusFacts } from '../facts.ts';
import { idsOf, positionOf } from '../groups/view.ts';
import { fillRatioOf } from '../health/fill.ts';
import { checksOf, isReady } from '../health/health.ts';
import { phaseNames } from '../health/phase-names.ts';
import type { Sources } from '../host.ts';
import { standbyOf } from '../standby/own-view.ts';
import { withoutTrailingZeros } from './histograms.ts';
import { memoryByPurpose } from './memory-purposes.ts';
import { nodeProblems } from './problems.ts';
import type { GroupStatus, Histogram, Latency, NodeStatus, SettingsStatus } from './types.ts';

export const STARTED_AT = Math.floor(performance.timeOrigin);

export type StatusSources = Sources<
  StatusFacts,
  'version' | 'surroundings' | 'warnings' | 'freeBytes'
>;

export function statusOf(sources: StatusSources): NodeStatus {
  const { node } = sources;
  const around = sources.surroundings();
  const checks = checksOf(node, around);
  const dead = [...(node.swim?.members.values() ?? [])].filter(({ state }) => state === 'dead');
  const { clients, counts } = node.connections.out.call.activity;
  clients.updateCounts();
  const memoryBytes = process.memoryUsage.rss();
  const groups = node.groups.map(groupStatus);
  return {
    node: node.config.id,
    cluster: node.cluster,
    version: sources.version,
    ready: isReady(checks),
    phase: phaseNames(node.phase).phaseName,
    startedAt: STARTED_AT,
    uptimeMs: Math.floor(performance.now()),
    keys: sum(node.groups.map(({ store }) => clientKeys(store))),
    bytes: sum(node.groups.map(({ store }) => logicalBytes(store))),
    fill: Math.max(0, ...groups.map(({ fill = 0 }) => fill)),
    connections: node.connections.count,
    hits: counts.hits,
    misses: counts.misses,
    memoryBytes,
    memory: memoryByPurpose(node, memoryBytes),
    capacity: capacityOf(node),
    diskFreeBytes: sources.freeBytes(),
    peersDown: [...new Set([...around.linksDown, ...dead.map(({ id }) => id)])],
    settings: settingsStatus(node),
    groups,
    standby: standbyOf(node),
    problems: nodeProblems(node.config.id, checks, sources.warnings()),
    latency: latencyOf(node),
  };
}

function settingsStatus(node: StatusFacts): SettingsStatus | null {
  const settings = settingsOf(node);
  if (settings === null) return null;
  const { quotaBytes: quota, durability, groupCount, named } = settings;
  const { tagPatterns, spreadPrefixes, clusterName, redeliverPrefixes } = named;
  const eviction = {
    maxmemory: named.maxmemory,
    ...(named.cacheSize > 0 && { cacheSize: named.cacheSize }),
    policy: named.maxmemoryPolicy,
    prefixes: named.maxmemoryPrefixes,
    databases: named.maxmemoryDatabases,
  };
  return {
    quota,
    durability,
    groups: dataGroupCount(groupCount),
    eviction,
    ...(tagPatterns !== '' && { tagPatterns }),
    ...(spreadPrefixes !== '' && { spreadPrefixes }),
    ...(clusterName !== '' && { clusterName }),
    ...(redeliverPrefixes.length > 0 && { redeliverPrefixes }),
  };
}

function groupStatus(group: Group): GroupStatus {
  const { raft, store } = group;
  const { voters, learners } = currentConfiguration(raft);
  const lags = (raft.leading?.progress ?? []).flatMap(({ member, matchIndex }) => {
    if (member.id === raft.config.self.id) return [[member.id, 0]];
    // A new leader knows nothing about a member's log until that member answers.
    return matchIndex === 0 ? [] : [[member.id, Math.max(0, raft.commitIndex - matchIndex)]];
  });
  return {
    ...positionOf(group),
    voters: idsOf(voters),
    learners: idsOf(learners),
    evictedKeys: cacheOf(store).evictedKeys,
    heldElements: heldElements(store),
    returnedElements: heldPopsOf(store).returnedElements,
    fill: fillRatioOf(store),
    lags: Object.fromEntries(lags),
  };
}

export function latencyOf({ connections, timings }: StatusFacts): Latency {
  const { requests } = connections.latencies;
  // Only reads have a stale variant.
  const reads = new Set(requests.filter(({ isStale }) => isStale).map(({ op }) => op));
  const of = (isRead: boolean): Histogram =>
    histogramOf(requests.filter(({ op }) => reads.has(op) === isRead).map((row) => row.durations));
  const stages = STAGES.map((stage) => [stage, histogramOf([timings.stages[stage]])]);
  return { reads: of(true), writes: of(false), stages: Object.fromEntries(stages) };
}

function histogramOf(parts: readonly Distribution[]): Histogram {
  const counts = Array.from(parts[0]?.counts ?? [], (_, at) =>
    sum(parts.map((part) => part.counts[at]!)),
  );
  return {
    counts: withoutTrailingZeros(counts),
    sumMicros: sum(parts.map((part) => part.sum)),
  };
}
