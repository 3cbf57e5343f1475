/** Whether this node can serve etcd's calls. */

import { ETCD_ERROR, type EtcdError } from '../../core/etcd/errors.ts';
import { isClosing } from '../common.ts';
import { isTied } from '../group.ts';
import { knownLevel } from '../replication/feature-level.ts';
import { leaderOf } from '../route.ts';
import { NO_MEMBER, NOT_READY } from './errors.ts';
import type { EtcdView } from './view.ts';

/** A call that needs a leader outlasts an election of this many timeouts. */
const LEADERLESS_TIMEOUTS = 6;

/** Whether group 0's replica may be read. */
export function hasState(node: EtcdView): boolean {
  const group = node.routes[0]?.replica ?? null;
  if (node.phase !== 'serving' || group === null || group.store.settings === null) return false;
  return group.rebuild === null && !isTied(group);
}

/** Why the node takes no calls, and waiting does not help. */
export function dismissal({ stopping, roster: { standing } }: EtcdView): EtcdError | null {
  if (isClosing(stopping)) return ETCD_ERROR.STOPPED;
  return standing === 'leaving' || standing === 'removed' ? NO_MEMBER : null;
}

export function isLeaderless(node: EtcdView): boolean {
  const { now, leaderContactAt, config, routes } = node;
  const silentMs = now - (leaderContactAt ?? Number.NEGATIVE_INFINITY);
  const isOverdue = silentMs > LEADERLESS_TIMEOUTS * config.electionTimeoutMs;
  return isOverdue && (routes[0] === undefined || leaderOf(node, routes[0]) === null);
}

/** Why a call cannot start now, or null. A call may wait for the end of NOT_READY. */
export function obstacleOf(node: EtcdView, needsLeader: boolean): EtcdError | null {
  const error =
    dismissal(node) ?? (needsLeader && isLeaderless(node) ? ETCD_ERROR.NO_LEADER : null);
  if (error !== null) return error;
  if (knownLevel(node) === 0 || !hasState(node)) return NOT_READY;
  const isCurrent = node.roster.standing === 'member' && node.connections.logins.users.isKnown;
  return isCurrent ? null : NOT_READY;
}

/** etcd's client does not repeat a write after `Unavailable`, so it must not choose a node that would say that. */
export function followReadiness(node: EtcdView): void {
  const { http, outage } = node.connections;
  http.withholdGreetings(outage.isStarting || obstacleOf(node, false) === NOT_READY);
}
