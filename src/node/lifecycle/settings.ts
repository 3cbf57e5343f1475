/**
 * Applies the replicated settings in the turn in which an entry, a snapshot or the boot has changed
 * them.
 *
 * 1. All groups share one log. Group 0's settings decide its durability.
 * 2. A leader that demands stronger durability gets it. Settings travel in the log, and the leader
 *    may have applied less of it than this node.
 * 3. The log reaches a stronger durability only once all earlier writes are synced.
 * 4. A group without read leases needs no promises.
 */

import { groupId, NOBODY } from '../../base/units.ts';
import { evictionOf } from '../../core/features/eviction/public.ts';
import { MESSAGE_OVERHEAD_BYTES } from '../../core/protocol/http/limits.ts';
import { ringOf } from '../../core/router/ring.ts';
import { DURABILITIES } from '../../core/settings.ts';
import type { Durability } from '../../core/types.ts';
import { guaranteedDurability } from '../../core/wal/queue.ts';
import type { WalState } from '../../core/wal/state.ts';
import { findGroup } from '../common.ts';
import type { Group } from '../group.ts';
import { routeOf } from '../replicas/create-route.ts';
import { applyTimeouts } from '../replicas/timeouts.ts';
import { stepWal } from '../replication/persist.ts';
import { stepRaft } from '../replication/step-raft.ts';
import { guessWorkOf } from '../requests/guesses.ts';
import type { LifecycleView } from './view.ts';

const GROUP_ZERO = groupId(0);

export function applySettings(node: LifecycleView): void {
  const zero = findGroup(node, GROUP_ZERO);
  if (node.wal === null) return;
  for (let at = 0; at < node.awake.length; at++) {
    const group = node.awake[at]!;
    const { settings: own } = group.store;
    if (group.store.hooks.uses !== null && evictionOf(group.store) !== null) node.cache.isOn = true;
    const areWaived = own !== null && !own.readLeases;
    if (areWaived !== group.raft.waivesPromises)
      stepRaft(node, group, { kind: 'promises', areWaived });
  }
  const settings = zero?.store.settings ?? null;
  if (settings !== null) {
    const { named } = settings;
    node.connections.admission.clientsMax = named.maxclients;
    node.connections.out.messageBytesMax = named.etcdRequestBytesMax + MESSAGE_OVERHEAD_BYTES;
    const { call } = node.connections.out;
    call.named = named;
    call.wholeBytesMax = Math.min(named.pieceThreshold, named.protoMaxBulkLen);
    node.summary.guessWork = guessWorkOf(settings, node.config.limits);
    node.compactsEtcd = named.etcdHistoryAgeMs > 0 || named.etcdHistoryRevisions > 0;
  }
  node.redelivery.follow(node.connections.out.call.heldKeys, zero, node.groups);
  const { accessControl } = node.connections.logins;
  if (accessControl.isSentinelOpen !== (settings?.named.sentinelWithoutLogin === 'on')) {
    accessControl.isSentinelOpen = !accessControl.isSentinelOpen;
    node.pubsub.subscribers.admitStrangers(accessControl.isSentinelOpen);
  }
  applyTimeouts(node, zero);
  if (node.ring === null) learnRing(node);
  applyDurability(node, node.wal, requiredDurability(node, zero));
}

/** The catalog may have no quorum. No request is parsed before this and routed after it. */
function learnRing(node: LifecycleView): void {
  const known = node.groups.find(({ store }) => store.settings !== null);
  node.ring = known === undefined ? node.placement.ring : ringOf(known.store.settings!);
  if (node.ring !== null) routeOf(node, groupId(node.ring.groups - 1));
}

/** From this time on, a follower that has not heard its leader again doubts its settings. */
export const leaderLostAt = ({ config }: LifecycleView, { raft }: Group): number =>
  raft.lastLeaderContact + 2 * config.electionTimeoutMs;

/**
 * Uses at least 'durable' while the settings are unknown, lost or possibly outdated. They may be
 * outdated on a node without a leader, and on a leader until its first entry is committed.
 */
function requiredDurability(node: LifecycleView, zero: Group | null): Durability {
  const { config, now } = node;
  const settings = zero?.store.settings ?? null;
  if (zero === null || settings === null) return strongerOf(config.settings.durability, 'durable');
  const { leading, leader, demanded } = zero.raft;
  const { appliedIndex } = zero.store;
  const hasLeader = leader !== NOBODY && now < leaderLostAt(node, zero);
  const isCurrent = leading === null ? hasLeader : appliedIndex >= leading.noopIndex;
  return strongerOf(settings.durability, isCurrent ? demanded : 'durable');
}

function applyDurability(node: LifecycleView, wal: WalState, durability: Durability): void {
  let wanted = durability;
  // A sleeping group may have made the log as strong as it is.
  const asking = wal.durability === durability ? node.awake : node.groups;
  for (const { raft } of asking) wanted = strongerOf(wanted, raft.demanded);
  if (wal.durability !== wanted) stepWal(node, { kind: 'durability', durability: wanted });
  const kept = guaranteedDurability(wal);
  const { toldDurability: told } = node;
  const isOld = told?.durability === durability && told.kept === kept;
  if (!isOld) node.toldDurability = { durability, kept };
  for (const group of isOld ? node.awake : node.groups) {
    if (group.raft.durability === durability && group.raft.kept === kept) continue;
    stepRaft(node, group, { kind: 'durability', durability, kept });
  }
}

function strongerOf(left: Durability, right: Durability): Durability {
  if (left === right || right === 'unsafe') return left;
  return DURABILITIES.indexOf(left) < DURABILITIES.indexOf(right) ? right : left;
}
