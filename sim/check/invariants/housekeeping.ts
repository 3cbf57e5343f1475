/**
 * liveness: a turn skips only steps that would have had nothing to do (src/node/housekeeping.ts).
 *
 * 1. Blocking commands, watches and pub/sub are idle while the turn skips their steps.
 * 2. After a turn without housekeeping the node is still steady, and has no timer that only
 *    housekeeping would have found.
 * 3. No periodic step was due in that turn.
 * 4. The settings, users and members that the catalog has are in effect.
 */
import { NEVER } from '../../../src/base/units.ts';
import { CATALOG_GROUP } from '../../../src/core/types.ts';
import { findGroup } from '../../../src/node/common.ts';
import {
  areGroupsSteady,
  isNodeSteady,
  unsteadyTimersDeadline,
} from '../../../src/node/housekeeping.ts';
import { isPubSubUnused } from '../../../src/node/pubsub/step.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { areWaitersIdle } from '../../../src/node/waiters/step.ts';
import { isWatchIdle } from '../../../src/node/watch/step.ts';
import { violate } from '../online/violate.ts';

/** Runs after a turn of a serving node. */
export function checkHousekeeping(node: NodeState): void {
  const work = skippedFeature(node) ?? (node.isHousekeeping ? null : skippedHousekeeping(node));
  if (work !== null) violate('liveness', `node ${node.config.id} has skipped ${work}`);
}

function skippedFeature(node: NodeState): string | null {
  if (!node.usesWaiters && !areWaitersIdle(node.waiters)) return 'its blocking commands';
  if (!node.usesWatch && !isWatchIdle(node)) return 'its watchers';
  return !node.usesPubSub && !isPubSubUnused(node.pubsub) ? 'its subscribers' : null;
}

function skippedHousekeeping(node: NodeState): string | null {
  if (!isNodeSteady(node)) return 'housekeeping although it is not steady';
  if (!areGroupsSteady(node)) return 'the housekeeping of a group';
  if (unsteadyTimersDeadline(node) < NEVER) return 'a timer';
  const { nextReclaim, nextSweep, nextMembershipUpdate, space, setBack } = node;
  const dueAt = Math.min(nextReclaim, nextSweep, nextMembershipUpdate, space.pollAt, setBack.dueAt);
  if (node.now >= dueAt) return 'a periodic step';
  const { store } = findGroup(node, CATALOG_GROUP)!;
  for (const watch of [node.userWatch, node.memberWatch]) {
    if (watch.store !== store || watch.changes !== store.catalogChanges) {
      return 'a change of the catalog';
    }
  }
  const isInEffect = node.connections.admission.clientsMax === store.settings!.named.maxclients;
  return isInEffect ? null : 'a change of the settings';
}
