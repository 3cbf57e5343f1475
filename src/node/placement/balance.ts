/**
 * Spreads the leaders. Every node computes the same next transfer from the announcements, and the
 * one that it names makes it. So one runs at a time.
 */
import { millis, type NodeId } from '../../base/units.ts';
import { type Led, nextHandOver } from '../../core/placement/leaders.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import { findGroup } from '../common.ts';
import { isTransferring } from '../group.ts';
import { transferLeadership } from '../leadership/transfer.ts';
import { chooseTransferTarget } from '../leadership/transfer-target.ts';
import { presenceOf } from '../membership/hosts.ts';
import { freshAnnouncement, type Route } from '../route.ts';
import type { PlacementView } from './view.ts';

/** A node gets groups to lead once it has been well for this long. */
const STEADY_TIMEOUTS = 4;
/** A transfer that fails holds writes up. The pause after it doubles this often. */
const DOUBLINGS_MAX = 5;

export function balanceLeaders(node: PlacementView): void {
  const { placement, config, now } = node;
  if (config.balanceMs === 0 || now < placement.nextBalance || node.stopping !== null) return;
  if (placement.record === null || node.groups.some(isTransferring)) return;
  const next = nextHandOver(node.routes.flatMap((route) => ledOf(node, route)));
  const group = next?.from === config.id ? findGroup(node, next.group) : null;
  if (group === null || now < group.membership.handOverAt) return;
  const target = chooseTransferTarget(node, group, ({ id }) => id === next!.to);
  if (target === null) return;
  const timeouts = STEADY_TIMEOUTS << Math.min(target.transferAttempts, DOUBLINGS_MAX);
  group.membership.handOverAt = millis(now + timeouts * config.electionTimeoutMs);
  placement.nextBalance = millis(now + config.balanceMs);
  transferLeadership(node, group, target.member);
}

function ledOf(node: PlacementView, route: Route): Led[] {
  const heard = route.id === CATALOG_GROUP ? null : freshAnnouncement(node, route);
  if (heard === null) return [];
  const { homes, move } = node.placement.record!;
  const leader = heard.leader.id;
  const isFixed = !heard.isSettled || move?.group === route.id;
  const isHeir = (id: NodeId): boolean =>
    id !== leader && homes[route.id]!.includes(id) && isSteady(node, id);
  return [{ group: route.id, leader, heirs: isFixed ? [] : heard.able.filter(isHeir) }];
}

function isSteady(node: PlacementView, id: NodeId): boolean {
  const presence = presenceOf(node, id);
  const since = node.now - STEADY_TIMEOUTS * node.config.electionTimeoutMs;
  return presence?.mayLead === true && presence.steadySince <= since;
}
