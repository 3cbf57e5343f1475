/**
 * The turn's step for a cluster of several groups (ADR 0036).
 *
 *   announce    leaders and nodes tell all nodes about themselves
 *   hosts       what that says about each node, and which are dead
 *   quorums     which groups have too few voters left
 *   coordinate  the catalog's leader writes the record: first homes, then one move at a time
 *   found       nodes write entry 1 of their groups
 *   steer       each leader takes its group to its homes, and copies the catalog's libraries
 *   settings    each leader copies the catalog's settings
 *   drop        nodes give up replicas, and let only a later leader bring them back
 *   balance     leaders hand over until they are spread evenly
 */
import { millis } from '../../base/units.ts';
import { latin1 } from '../../core/commands/arguments.ts';
import { readCatalog } from '../../core/engine/catalog.ts';
import { PLACEMENT_RECORD, readPlacement } from '../../core/placement/record.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import { findGroup } from '../common.ts';
import type { Group } from '../group.ts';
import { watchDeaths } from '../membership/hosts.ts';
import { notePinnedLogs } from '../storage/shares.ts';
import { announceNews, tellAll } from './announce.ts';
import { balanceLeaders } from './balance.ts';
import { coordinate } from './coordinate.ts';
import { dropReplicas, sweepFiles } from './drop.ts';
import { foundGroups } from './found.ts';
import { watchQuorums } from './quorums.ts';
import { steerPlacement } from './steer.ts';
import type { PlacementView } from './view.ts';

const UPDATES_PER_TIMEOUT = 5;
/** A follower that has not heard the catalog's leader for this long does not act on the record. */
const CURRENT_TIMEOUTS = 2;

/** Only with several groups. Needs no deadline: the timers of Raft cause enough turns. */
export function updatePlacement(node: PlacementView): void {
  if (node.phase !== 'serving') return;
  const { placement, now, config } = node;
  const catalog = findGroup(node, CATALOG_GROUP);
  if (catalog !== null) followRecord(node, catalog);
  if (now >= placement.nextUpdate) {
    placement.nextUpdate = millis(now + Math.ceil(config.electionTimeoutMs / UPDATES_PER_TIMEOUT));
    update(node, catalog);
  }
  announceNews(node);
}

function update(node: PlacementView, catalog: Group | null): void {
  if (catalog !== null && isCurrent(node, catalog)) {
    node.placement.currentAt = node.now;
    coordinate(node, catalog);
    steerPlacement(node, catalog);
  }
  foundGroups(node);
  watchDeaths(node);
  dropReplicas(node);
  sweepFiles(node);
  notePinnedLogs(node);
  balanceLeaders(node);
  tellAll(node);
  watchQuorums(node);
}

function followRecord({ placement, now }: PlacementView, { store }: Group): void {
  if (store === placement.store && store.catalogChanges === placement.changes) return;
  placement.store = store;
  placement.changes = store.catalogChanges;
  const found = readCatalog(store, PLACEMENT_RECORD);
  if (found === null) return;
  if (placement.record === null) placement.recordSince = now;
  placement.record = readPlacement(latin1(found.value));
  placement.nextUpdate = now;
}

/** A node that replays its log passes old records, and must not move groups back to them. */
function isCurrent(
  { now, config }: PlacementView,
  { raft, store, freshness, rebuild }: Group,
): boolean {
  if (rebuild !== null || store.appliedTerm !== raft.currentTerm) return false;
  if (raft.leading !== null) return true;
  const since = now - CURRENT_TIMEOUTS * config.electionTimeoutMs;
  const { goal } = freshness;
  const keepsUp = store.appliedIndex >= goal.index || (goal.since ?? since) > since;
  return raft.leaderMember !== null && raft.lastLeaderContact > since && keepsUp;
}
