/**
 * Boots a node: reads its identity, recovers its log, and loads its snapshots.
 *
 *   identifying → recovering → loading → serving
 *        ▲           ↘ repairing ↗
 *        └─ discarded ────┘
 *
 * Each step waits for the disk. A step that cannot continue fails the node with an error code. The
 * states and transitions are in charts/lifecycle.ts.
 */

import { millis, NEVER, ZERO_INDEX } from '../../base/units.ts';
import { mayChangeUsers, newBootFilter } from '../../core/apply/boot-entries.ts';
import { isControlEntry } from '../../core/entry.ts';
import { formation } from '../../core/formation/step.ts';
import type { Identity } from '../../core/identity/state.ts';
import { includesMember } from '../../core/members.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import { defaultWalConfig, type WalRecovery } from '../../core/wal/state.ts';
import { wal } from '../../core/wal/step.ts';
import { advance, catalogMembers, findGroup } from '../common.ts';
import { EntryTraffic } from '../entries/state.ts';
import { hasNoHistory } from '../membership/bootstrap.ts';
import { noteEmptyStart } from '../membership/callers.ts';
import { startGossip } from '../membership/gossip.ts';
import { checkOwnMembership } from '../membership/update.ts';
import { awaitState } from '../placement/drop.ts';
import { noteLoggedPrefixes } from '../redelivery/tickets.ts';
import { beginDiscard, beginRepair } from '../repair/log-repair.ts';
import { beginRebuild } from '../repair/rebuild.ts';
import { addGroup, newStore, openFiles } from '../replicas/create-group.ts';
import { routeOf } from '../replicas/create-route.ts';
import { findLoggedRaise } from '../replication/feature-level.ts';
import { Peers } from '../replication/peers.ts';
import { stepWal } from '../replication/persist.ts';
import { checkStoredLevel } from './old-level.ts';
import { applySettings } from './settings.ts';
import type { LifecycleView } from './view.ts';

/** Advances the boot as far as the completed disk operations allow. */
export function continueBoot(node: LifecycleView): void {
  if (node.phase === 'identifying' && node.storedIdentity !== null)
    beginRecovery(node, node.storedIdentity);
  if (node.phase === 'recovering' && node.recovery !== null) walRecovered(node, node.recovery);
  if (node.phase === 'repairing') continueRepair(node);
  if (node.phase === 'loading') finishLoading(node);
}

/** Continues once the log is repaired, or once the replacement store has its id. */
function continueRepair(node: LifecycleView): void {
  const { storedIdentity, recovery } = node;
  if (recovery !== null && recovery.damage === null) loadGroups(node, recovery);
  else if (storedIdentity !== null && storedIdentity.storeId !== node.self!.store) {
    advance(node, 'discarded');
    node.repair = null;
    node.recovery = null;
    node.swim = null;
    node.gossipAt = NEVER;
    beginRecovery(node, storedIdentity);
  }
}

function beginRecovery(node: LifecycleView, identity: Identity): void {
  const { storeId, clusterId, hasLog, isSetBack } = identity;
  node.self = { id: node.config.id, store: storeId };
  node.peers = new Peers(node.ports.net, node.self, node.config.advertised);
  node.cluster = clusterId;
  node.adopting = hasLog ? null : clusterId;
  if (clusterId !== null) {
    node.peers.joinCluster(clusterId);
    startGossip(node, clusterId);
  }
  advance(node, 'identified');
  const { config, wal: discarded } = node;
  node.wal = wal.init({
    ...defaultWalConfig(storeId),
    ...config.logSizes,
    hasBegun: hasLog,
    segmentBytes: config.segmentBytes,
    flushesInFlightMax: config.flushesInFlightMax,
    idleMarkMs: config.idleMarkMs,
    durability: config.settings.durability,
  });
  if (discarded !== null) {
    // Reads of the discarded log may still complete, and must match no operation of the new one.
    node.wal.nextDiskTicket = discarded.nextDiskTicket;
    node.entries = new EntryTraffic();
  }
  if (isSetBack) {
    // The log stays closed, so none of its writes can be in flight when the next store begins.
    beginDiscard(node);
    return;
  }
  const mattersAtBoot = newBootFilter();
  const keepsEntry = (entry: Uint8Array) => isControlEntry(entry) || mattersAtBoot(entry);
  stepWal(node, { kind: 'open', keepsEntry });
}

/** WAL recovery has finished. */
function walRecovered(node: LifecycleView, recovery: WalRecovery): void {
  node.setBack.found = node.wal!.durableEnd;
  node.syncedEnd = node.wal!.durableEnd;
  if (recovery.damage !== null) beginRepair(node, recovery.damage);
  else loadGroups(node, recovery);
}

/** The log is intact or repaired. */
function loadGroups(node: LifecycleView, recovery: WalRecovery): void {
  advance(node, node.repair === null ? 'recovered' : 'repaired');
  node.repair = null;
  stepWal(node, { kind: 'begin' });
  for (const recovered of recovery.groups) {
    const { group, snapshotIndex, isDropped = false } = recovered;
    routeOf(node, group);
    if (isDropped && recovered.entries.length === 0 && recovered.outline === undefined) {
      node.placement.vacancies.set(group, { tombstone: recovered, ticket: 0, files: null });
      continue;
    }
    const files = openFiles(node, group, isDropped ? ZERO_INDEX : snapshotIndex);
    const storeState = newStore(node, group);
    node.loading.push({ recovered, storeState, files, isDone: false, fault: null });
  }
}

/** Starts serving once every group has loaded its state. */
function finishLoading(node: LifecycleView): void {
  if (node.loading.some(({ isDone }) => !isDone) || node.failure !== null) return;
  for (const loading of node.loading) {
    const group = addGroup(node, loading);
    node.userWatch.hasPendingChange ||= mayChangeUsers(loading.recovered.entries);
    if (group.id === CATALOG_GROUP) {
      node.loggedRaise = findLoggedRaise(group);
      noteLoggedPrefixes(node, group, loading.recovered.entries);
    }
    if (loading.fault !== null) beginRebuild(node, group, 'SNAPSHOT_DAMAGED', loading.fault.detail);
    if (loading.recovered.isDropped === true) awaitState(node, group);
  }
  node.loading = [];
  // Drop the references to the recovered entries, so that log compaction can free them.
  if (node.recovery !== null) node.recovery = { ...node.recovery, groups: [] };
  checkStoredLevel(node);
  if (node.failure !== null) return;
  applySettings(node);
  serve(node);
}

function serve(node: LifecycleView): void {
  advance(node, 'loaded');
  node.formation = formation.init({
    self: node.self!,
    ids: node.roster.ids,
    nonce: node.nonce,
    announceMs: node.config.announceMs,
    formsAt: millis(node.now + node.config.formationWaitMs),
    isEmpty: hasNoHistory(node),
    spreadPrefixes: node.config.settings.named.spreadPrefixes,
  });
  if (node.formation.isEmpty) noteEmptyStart(node);
  checkOwnMembership(node);
  const { userWatch, roster } = node;
  userWatch.lacksCatalog = lacksCatalog(node);
  const isJoining = !roster.mayForm && roster.standing !== 'removed' && !isInCatalogGroup(node);
  userWatch.hasPendingChange ||= isJoining;
}

/**
 * Such a node has not seen the whole catalog, and no peer need have told it that there are users.
 * An emptied node cannot tell its cluster from a new one.
 */
function lacksCatalog(node: LifecycleView): boolean {
  const group = findGroup(node, CATALOG_GROUP);
  if (group === null || group.rebuild !== null) return true;
  return node.roster.standing !== 'removed' && !isInCatalogGroup(node);
}

const isInCatalogGroup = (node: LifecycleView): boolean =>
  includesMember(catalogMembers(node), node.self!);
