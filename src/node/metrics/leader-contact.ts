/** Tells a lost quorum from an election, for the balancers that check a node with Redis' INFO. */

import { NOBODY } from '../../base/units.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import type { MetricsView, StatusView } from './view.ts';

/**
 * An election with several split votes still ends within this many election timeouts. A shorter
 * time would make a balancer drop all nodes at once, and with them the requests that wait.
 */
const LEADERLESS_TIMEOUTS_MAX = 10;

/**
 * A leader counts as its own contact, because it steps down when it loses its quorum. Only group 0
 * counts: a balancer must keep a node that serves all groups but one.
 */
export function noteLeaderContact(node: MetricsView): void {
  const raft = node.routes[CATALOG_GROUP]?.replica?.raft;
  if (node.phase !== 'serving' || raft === undefined || raft.leader === NOBODY) return;
  const isOwn = raft.role === 'leader' || raft.lastLeaderContact > node.now;
  node.leaderContactAt = isOwn ? node.now : raft.lastLeaderContact;
}

/** The node is no member, or has had no leader since its start or for longer than an election takes. */
export function isCutOff({ phase, now, leaderContactAt, config, roster }: StatusView): boolean {
  if (phase !== 'serving' || leaderContactAt === null || roster.standing !== 'member') return true;
  return now - leaderContactAt > LEADERLESS_TIMEOUTS_MAX * config.electionTimeoutMs;
}
